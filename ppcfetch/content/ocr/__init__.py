"""OCR: the two engines, what they are given, and how one is installed.

Tesseract is quicker but needs a system package, and RapidOCR needs only pip.
"""
