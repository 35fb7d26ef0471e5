"""Values of `ad_content.unread`, which records why OCR got no text from an ad's picture.

Any other value names a writing system whose OCR model is missing.
"""

UNCLEAR = "unclear"
"""The picture has no text, or OCR was not confident enough."""
UNSUPPORTED = "unsupported"
"""The text is in a writing system that no OCR model supports."""
