"""The emulator runs in its Docker image, which has only what the Dockerfile puts into it."""

import re
import subprocess
import sys
from importlib.metadata import files
from pathlib import Path

import pytest

pytestmark = pytest.mark.proof

ROOT = Path(__file__).parents[3]


def test_the_emulator_starts_with_nothing_but_what_its_image_installs(tmp_path: Path) -> None:
    whole = (ROOT / "Dockerfile").read_text(encoding="utf-8")
    stage = whole.partition(" AS emulator\n")[2].partition("\nFROM ")[0]
    locks = re.findall(r"pip install .*-r (\S+)", stage)
    pinned = "\n".join((ROOT / lock).read_text(encoding="utf-8") for lock in locks)
    packages = re.findall(r"^([\w-]+)==", pinned, re.MULTILINE)
    for part in {file.locate() for name in packages for file in files(name) or ()}:
        place = Path(str(part))
        top = next(one for one in (place, *place.parents) if one.parent.name == "site-packages")
        link = tmp_path / top.name
        if top.suffix != ".dist-info" and not link.exists():
            link.symlink_to(top)
    (tmp_path / "fixtures").symlink_to(ROOT / "fixtures")

    done = subprocess.run(
        [sys.executable, "-S", "-m", "fixtures.emulator", "--help"],
        cwd=tmp_path,
        env={},
        capture_output=True,
        text=True,
        check=False,
    )

    assert (done.returncode, done.stderr) == (0, "")
