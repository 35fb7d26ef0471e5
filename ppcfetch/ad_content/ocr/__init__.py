"""Two OCR engines, with image preparation, model selection and installation. Start at `engine`.

Tesseract is quicker but needs a system package, and RapidOCR needs only pip.
"""
