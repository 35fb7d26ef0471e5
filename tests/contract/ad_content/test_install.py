"""RapidOCR is installed whole or not at all, and needs nothing from the system or the network."""

import os
import subprocess
import sys
import tomllib
from hashlib import sha256
from zipfile import ZipFile

import pytest

from ppcfetch.ad_content.model import RAPID, installed_engines
from ppcfetch.ad_content.ocr.install import install
from tests.support.programs import require
from tests.support.source import ROOT
from tests.unit.ad_content.test_screenshots import ADDRESS, HEADLINE, drawn, saved

READ = """
import os, sys
sys.addaudithook(lambda event, _: event in ("socket.connect", "socket.getaddrinfo") and os._exit(3))
from ppcfetch.ad_content.screenshots import PictureReader
reader = PictureReader()
print(reader.name, reader.read(sys.stdin.buffer.read()).headline)
print(open("/proc/self/maps").read())
"""


def lock_for(folder, version, digest=None):
    wheel, info = folder / f"tiny-{version}-py3-none-any.whl", f"tiny-{version}.dist-info"
    with ZipFile(wheel, "w") as files:
        files.writestr("tiny.py", version)
        files.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: tiny\nVersion: {version}")
        files.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true")
        files.writestr(f"{info}/RECORD", "")
    digest = digest or sha256(wheel.read_bytes()).hexdigest()
    lock = folder / "tiny.lock"
    lock.write_text(f"--no-index\n{wheel.as_uri()} --hash=sha256:{digest}\n")
    return lock


@pytest.mark.proof
def test_an_update_that_fails_leaves_the_engine_as_it_was(tmp_path):
    folder = tmp_path / "with spaces"
    assert install(lock_for(tmp_path, "1"), folder)

    assert not install(lock_for(tmp_path, "2", digest="0" * 64), folder)
    assert (folder / "tiny.py").read_text() == "1"
    assert install(lock := lock_for(tmp_path, "3"), folder)
    assert (folder / "tiny.py").read_text() == "3"

    next(tmp_path.glob("tiny-3*")).unlink()
    assert install(lock, folder), "what is installed is not downloaded again"


@pytest.mark.parametrize("name", ["ocr", "read"])
def test_make_run_installs_what_the_extra_names(name):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))

    assert project["dependency-groups"][name] == project["project"]["optional-dependencies"][name]


@pytest.mark.soak
def test_without_tesseract_rapidocr_reads_offline_and_without_desktop_libraries(tmp_path):
    require(RAPID, found=RAPID in installed_engines())
    empty = dict.fromkeys(("HOME", "TESSDATA_PREFIX", "TMPDIR", "XDG_CACHE_HOME"), str(tmp_path))
    ad = saved(drawn(ADDRESS, HEADLINE))

    printed = subprocess.check_output(
        [sys.executable, "-c", READ], input=ad, env=os.environ | empty
    )

    words, _, loaded = printed.decode().partition("\n")
    assert words == f"{RAPID} {HEADLINE[0]}"
    assert not [name for name in ("libGL.", "libglib", "libX11.", "libgomp.") if name in loaded]
    assert not list(tmp_path.iterdir()), "no download, and no device ID for telemetry"
