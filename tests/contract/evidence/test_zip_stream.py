"""Other programs read our ZIP files, also beyond the limits of the original format."""

import subprocess
from contextlib import closing
from datetime import UTC, datetime
from shutil import which
from zipfile import ZipFile

import pytest

from ppcfetch.evidence.zip_stream import ZipStream
from tests.support.programs import require

pytestmark = pytest.mark.proof


def test_more_members_than_sixteen_bits_can_count(tmp_path):
    require("Debian's unzip", found=which("unzip"))
    path, made_at = tmp_path / "many.zip", datetime(2026, 12, 31, 23, 59, 58, tzinfo=UTC)

    with path.open("wb") as file, closing(ZipStream(made_at)) as out:
        for number in range(2**16):
            file.writelines(out.add_file(str(number), b"%d" % number))
        file.writelines(out.finish())

    subprocess.run(["unzip", "-tqq", path], check=True)
    with ZipFile(path) as read:
        assert read.read("SHA256SUMS").count(b"\n") == 2**16
        assert read.read("65535") == b"65535"
        assert read.getinfo("0").date_time == (2026, 12, 31, 23, 59, 58)
