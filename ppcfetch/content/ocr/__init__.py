"""OCR: the two engines, what they are given, and how one is installed. Start at `engine`.

Tesseract is quicker but needs a system package, and RapidOCR needs only pip.
"""
