"""Phrases, and changes in the text of ads."""
