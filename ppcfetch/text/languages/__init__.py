"""Advertising vocabulary in several languages, and language detection. Start at `loader`."""

from ppcfetch.text.languages.detection import language_of
from ppcfetch.text.languages.loader import vocab_checksum

__all__ = ["language_of", "vocab_checksum"]
