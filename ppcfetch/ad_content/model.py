"""Which OCR engines and models are installed, and which writing systems they read."""

import os
import platform
import sys
from collections.abc import Iterable
from importlib.util import find_spec
from pathlib import Path

from ppcfetch.errors import ConfigurationError

TESSERACT = "Tesseract"
RAPID = "RapidOCR"
DEFAULT_MODEL = "Latin"
"""Tesseract's default model."""
FOLDER = Path("/usr/share/tesseract-ocr/5/tessdata")
"""Where Debian puts Tesseract's models."""
RAPID_FOLDER = Path(sys.prefix, "ocr")
"""Where `make run` puts RapidOCR, beside the packages that are in use."""
_RAPID_FILES = ("PP-OCRv6_det_small.onnx", "PP-OCRv6_rec_small.onnx")

WRITING_SYSTEMS = {
    "Latin": ("Tesseract Latin", RAPID),
    "Vietnamese": ("Tesseract Vietnamese",),
    "Cyrillic": ("Tesseract Cyrillic",),
    "Greek": ("Tesseract Greek",),
    "Arabic": ("Tesseract Arabic",),
    "Hebrew": ("Tesseract Hebrew",),
    "Devanagari": ("Tesseract Devanagari",),
    "Thai": ("Tesseract Thai",),
    "Korean": ("Tesseract Hangul",),
    "Japanese": (RAPID, "Tesseract Japanese"),
    "Chinese": (RAPID, "Tesseract HanS", "Tesseract HanT"),
}
"""The models for each writing system, in the order in which they are tried."""
PACKAGES = {
    f"{TESSERACT} {name}": f"tesseract-ocr-script-{code}"
    for name, code in {
        "Latin": "latn", "Vietnamese": "viet", "Cyrillic": "cyrl", "Greek": "grek",
        "Arabic": "arab", "Hebrew": "hebr", "Devanagari": "deva", "Thai": "thai", "Hangul": "hang",
        "Japanese": "jpan", "HanS": "hans", "HanT": "hant",
    }.items()
}  # fmt: skip
"""Debian's package for each model of Tesseract."""


def model_folder() -> Path:
    """Return the folder of Tesseract's models, which `TESSDATA_PREFIX` can override."""
    return Path(os.environ.get("TESSDATA_PREFIX") or FOLDER)


def rapid_model_files(folder: Path) -> list[Path]:
    """Return RapidOCR's two models in a folder: one that locates text, and one that reads it.

    Raises: ConfigurationError if either is missing or unreadable.
    """
    files = [folder / name for name in _RAPID_FILES]
    missing = [file.name for file in files if not (os.access(file, os.R_OK) and file.is_file())]
    if missing:
        raise ConfigurationError(
            f"{folder} has no readable {' or '.join(missing)}: set PPCFETCH_RAPIDOCR_MODELS_DIR to"
            " a folder with both of RapidOCR's models"
        )
    return files


def installed_models() -> list[str]:
    """Return the names of the models that can be used. RapidOCR has only one."""
    files = {name: model_folder() / f"{name.split()[1]}.traineddata" for name in PACKAGES}
    tesseract_models = [
        name for name, file in files.items() if file.is_file() and find_spec("tesserocr")
    ]
    has_rapid = RAPID_FOLDER.is_dir() or (find_spec("rapidocr") and find_spec("onnxruntime"))
    if has_rapid:
        return [*tesseract_models, RAPID]
    return tesseract_models


def installed_engines() -> list[str]:
    """Return the names of the engines that can read Latin letters, the quicker one first."""
    installed = installed_models()
    return [name.split()[0] for name in WRITING_SYSTEMS["Latin"] if name in installed]


def install_command(writing_systems: Iterable[str]) -> str:
    """Return the command that installs Tesseract's models for these writing systems."""
    models = (model for name in writing_systems for model in WRITING_SYSTEMS.get(name, ()))
    command = " ".join(
        ["apt-get install", *(PACKAGES[name] for name in models if name in PACKAGES)]
    )
    if find_spec("tesserocr"):
        return command
    return f"pip install '.[read]' && {command}"


def has_rapid_wheels() -> bool:
    """Return whether RapidOCR can be installed here. Mirrors the marker of the `local` extra."""
    return sys.version_info < (3, 15) and (sys.platform == "linux" or platform.machine() == "arm64")


def ocr_install_advice() -> str | None:
    """Return installation advice if no OCR engine is installed, otherwise None."""
    if installed_engines():
        return None
    if not has_rapid_wheels():
        return (
            "no OCR engine is installed, and RapidOCR has no wheels for this Python or processor:"
            " use Python 3.14 on Linux or Apple silicon, or install Tesseract"
            " (see docs/reading.md#install-an-ocr-engine)"
        )
    advice = "no OCR engine is installed: run `pip install '.[ocr]'` in the source folder"
    if find_spec("tesserocr"):
        return f"{advice}, or `apt-get install tesseract-ocr-script-latn`"
    return advice
