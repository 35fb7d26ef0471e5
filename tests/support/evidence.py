"""Evidence as its receiver opens it."""

import csv
import io
import subprocess
from shutil import which
from zipfile import ZipFile

from tests.support.programs import require


def unpack(file, folder):
    """Unpack a ZIP with `unzip`, and have `sha256sum` check every file."""
    require("Debian's unzip", found=which("unzip"))
    subprocess.run(["unzip", "-q", file, "-d", folder], check=True)
    command = ["sha256sum", "--strict", "-c", "SHA256SUMS"]
    checked = subprocess.run(command, cwd=folder, check=True, capture_output=True).stdout
    assert checked.count(b"\n") == sum(path.is_file() for path in folder.rglob("*")) - 1
    return folder


def files_in(body):
    with ZipFile(io.BytesIO(body)) as file:
        assert len(set(file.namelist())) == len(file.namelist())
        return {name: file.read(name) for name in file.namelist()}


def rows_in(files, name="ads.csv"):
    return list(csv.DictReader(io.StringIO(files[name].decode("utf-8-sig"), newline="")))
