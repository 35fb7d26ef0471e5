"""Why a picture gave no words: for a reason below, or because its writing system has no model."""

UNCLEAR = "unclear"
"""It has no words, or the reader was not sure of them."""
UNSUPPORTED = "unsupported"
"""Its words are in a writing system that no model reads."""
