"""What an operator is told when no OCR engine is installed."""

from ppcfetch.ad_content import model


def test_without_wheels_for_rapidocr_the_advice_suits_every_system(monkeypatch):
    monkeypatch.setattr(model, "installed_engines", list)
    monkeypatch.setattr(model, "has_rapid_wheels", lambda: False)

    advice = model.ocr_install_advice()

    assert "use Python 3.14 on Linux or Apple silicon, or install Tesseract" in advice
    assert "docs/reading.md#install-an-ocr-engine" in advice
    assert "apt-get" not in advice
