"""An operator can supply the files of RapidOCR's models."""

import os
import subprocess
import sys
from contextlib import closing
from importlib.machinery import PathFinder
from pathlib import Path

import pytest

from ppcfetch.ad_content.model import RAPID, RAPID_FOLDER, installed_engines, rapid_model_files
from ppcfetch.ad_content.reader_process import ReaderProcess
from ppcfetch.errors import ConfigurationError, PpcFetchError
from tests.support.programs import require
from tests.unit.ad_content.test_screenshots import ADDRESS, HEADLINE, drawn, saved


def test_the_model_that_a_folder_lacks_is_named(tmp_path):
    (tmp_path / "PP-OCRv6_det_small.onnx").touch()

    with pytest.raises(ConfigurationError, match=r"has no readable PP-OCRv6_rec_small\.onnx: set"):
        rapid_model_files(tmp_path)


@pytest.mark.soak
@pytest.mark.parametrize("command", ["up", "transcribe"])
def test_a_command_refuses_to_start_without_the_models(command, tmp_path):
    require("an OCR engine", found=installed_engines())
    refused = subprocess.run(
        [sys.executable, "-m", "ppcfetch", command],
        cwd=tmp_path,
        env=os.environ | {"HOME": str(tmp_path), "PPCFETCH_RAPIDOCR_MODELS_DIR": "~/models"},
        capture_output=True,
        text=True,
        check=False,
    )

    assert refused.returncode == 2
    assert f"{tmp_path}/models has no readable PP-OCRv6_det_small.onnx or" in refused.stderr


@pytest.mark.soak
def test_pictures_are_read_with_the_supplied_files(tmp_path, monkeypatch):
    require(RAPID, found=RAPID in installed_engines())
    monkeypatch.setenv("TESSDATA_PREFIX", str(tmp_path))  # Tesseract finds no model there.
    package = PathFinder.find_spec("rapidocr", [*sys.path, str(RAPID_FOLDER)])
    for bundled in rapid_model_files(Path(package.origin).with_name("models")):
        (tmp_path / bundled.name).symlink_to(bundled)

    def read():
        with closing(ReaderProcess(rapid_models=tmp_path)) as reader:
            return reader.transcribe(saved(drawn(ADDRESS, HEADLINE))).text

    assert read().headline == HEADLINE[0]
    for supplied in rapid_model_files(tmp_path):
        supplied.unlink()
        supplied.write_text("not a model")
    with pytest.raises(PpcFetchError):
        read()
