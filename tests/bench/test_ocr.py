"""How well each OCR engine reads the demo domain, and what pictures cost in CPU time and memory."""

import json
import os
import subprocess
import sys
import time
from io import BytesIO
from pathlib import Path

import pytest
from PIL import Image, ImageOps

from ppcfetch.ad_content.model import (
    PACKAGES,
    RAPID,
    TESSERACT,
    installed_engines,
    installed_models,
)
from ppcfetch.ad_content.ocr.choice import LATIN, Models
from ppcfetch.ad_content.ocr.photos import without_photos
from ppcfetch.ad_content.screenshots import BORDER, WIDTH, PictureReader
from tests.contract.ad_content.test_emulated import check_headlines
from tests.contract.database_rig import RealRig
from tests.support.programs import require
from tests.unit.ad_content.test_writing_systems import ADS, ENGLISH, SYSTEMS, picture_of

pytestmark = pytest.mark.bench

LOOKS = range(8)
READ_IN_A_PROCESS = """
import json, re, sys, time
from pathlib import Path
from ppcfetch.ad_content.screenshots import PictureReader

found = {}
with PictureReader(sys.argv[1]) as reader:
    for folder in map(Path, sys.argv[2:]):
        bodies = [file.read_bytes() for file in sorted(folder.iterdir())]
        reader.transcribe(bodies[0])
        began = time.process_time()
        read = sum(bool(reader.read(body)) for body in bodies)
        peak = re.search(r"VmHWM:\\s*(\\d+)", Path("/proc/self/status").read_text())[1]
        found[folder.name] = (time.process_time() - began) / len(bodies), read, int(peak) // 1024
print(json.dumps(found))
"""


@pytest.mark.parametrize("name", [TESSERACT, RAPID])
def test_headlines_of_the_demo_domain(database_url, name):
    postgres = RealRig(database_url)
    try:
        ads, found, exact = check_headlines(postgres, name, every=1)
    finally:
        postgres.engine.dispose()

    print(f"\n{name}: {found} of {ads} active text ads have a headline; {exact} are exact")
    assert ads > 200


@pytest.mark.parametrize("name", [TESSERACT, RAPID])
def test_a_latin_picture_costs_about_one_pass_of_the_engine(name):
    """The baseline removes photos, enlarges the picture and reads it as one block."""
    require(name, found=name in installed_engines())
    models, baseline, ours = Models(name), 0.0, 0.0
    engine = models.load(models.names(LATIN)[0])
    with PictureReader(name) as reader:
        for body in (picture_of(wording, look) for wording in ENGLISH for look in LOOKS):
            began = time.process_time()
            picture = without_photos(Image.open(BytesIO(body)).convert("RGB"))
            large = ImageOps.scale(picture, WIDTH / picture.width, Image.Resampling.LANCZOS)
            assert engine.lines(ImageOps.expand(large, BORDER, "white"), is_block=True)
            between = time.process_time()
            assert reader.read(body)
            baseline, ours = baseline + between - began, ours + time.process_time() - between
    models.close()

    print(f"\n{name}: a Latin picture costs {ours / baseline:.2f} times one pass")
    assert ours <= 1.2 * baseline


@pytest.mark.parametrize("name", [TESSERACT, RAPID, pytest.param("", id="both")])
def test_what_each_writing_system_costs(name, tmp_path: Path):
    require("an OCR model", found={*PACKAGES, RAPID} <= set(installed_models()))
    systems = {"en": LATIN, **SYSTEMS}
    for language, system in systems.items():
        (tmp_path / system).mkdir()
        for look in LOOKS:
            (tmp_path / system / str(look)).write_bytes(picture_of(ADS[language], look))

    command = [sys.executable, "-c", READ_IN_A_PROCESS, name, *systems.values()]
    environment = os.environ | {"OMP_THREAD_LIMIT": "1"}
    found = json.loads(subprocess.check_output(command, cwd=tmp_path, env=environment))

    print(
        f"\n{name or 'Both engines'}: CPU seconds, times Latin, pictures read, peak memory so far"
    )
    for system, (seconds, read, peak) in found.items():
        ratio = seconds / found[LATIN][0]
        print(f"{system:11} {seconds:.2f} s  {ratio:.1f}  {read} of {len(LOOKS)}  {peak} MiB")
    assert found[LATIN][1] == len(LOOKS)
    assert max(peak for _seconds, _read, peak in found.values()) < 1024
