"""OCR: the two engines, what they are given, and how one is installed."""
