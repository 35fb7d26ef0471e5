"""Which OCR engine is installed: Tesseract if it has its model, else RapidOCR."""

import os
import platform
import sys
from importlib.util import find_spec
from pathlib import Path

TESSERACT = "Tesseract"
RAPID = "RapidOCR"
MODEL = "Latin"
FOLDER = Path("/usr/share/tesseract-ocr/5/tessdata")
"""Where Debian puts Tesseract's models."""
ADDED = Path(sys.prefix, "ocr")
"""Where `make run` puts RapidOCR, beside the packages that are in use."""


def model_folder() -> Path:
    """Return where Tesseract's model is looked for; its own variable names another place."""
    return Path(os.environ.get("TESSDATA_PREFIX") or FOLDER)


def installed_engines() -> list[str]:
    """Return the names of the engines that can be used, the quicker one first."""
    found = {
        TESSERACT: find_spec("tesserocr") and (model_folder() / f"{MODEL}.traineddata").is_file(),
        RAPID: ADDED.is_dir() or (find_spec("rapidocr") and find_spec("onnxruntime")),
    }
    return [name for name, is_there in found.items() if is_there]


def has_rapid_wheels() -> bool:
    """Return whether RapidOCR can be installed here, as the extra `local` says it too."""
    return sys.version_info < (3, 15) and (sys.platform == "linux" or platform.machine() == "arm64")


def missing_part() -> str | None:
    """Return what is missing to read pictures and how to install it, or None if nothing is."""
    if installed_engines():
        return None
    if not has_rapid_wheels():
        return (
            "no OCR engine is installed, and RapidOCR has no wheels for this Python or processor:"
            " run `apt-get install tesseract-ocr-script-latn` and `pip install '.[read]'` in the"
            " source folder, or use Python 3.14 on Linux or Apple silicon"
        )
    advice = "no OCR engine is installed: run `pip install '.[ocr]'` in the source folder"
    if find_spec("tesserocr"):
        return f"{advice}, or `apt-get install tesseract-ocr-script-latn`"
    return advice
