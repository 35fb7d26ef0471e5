"""Download and store what ads say and look like, and where they are shown.

The ad archive lists ads without their text. Each ad links to a preview, a script or picture that
has to be downloaded separately. Start at `previews`; `transcribe` runs OCR on the pictures.
"""
