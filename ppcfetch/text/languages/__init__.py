"""The words that shops use in each language, and which language a text is in. Start at `loader`."""

from ppcfetch.text.languages.detection import language_of
from ppcfetch.text.languages.loader import fingerprint

__all__ = ["fingerprint", "language_of"]
