"""Advertising vocabulary in several languages, and language detection. Start at `loader`."""

from ppcfetch.text.languages.detection import language_of
from ppcfetch.text.languages.loader import fingerprint

__all__ = ["fingerprint", "language_of"]
