"""Time and memory of reading a list grow no faster than its length."""

import subprocess
import sys

import pytest

from tests.support.workbooks import xlsx

FEW, MANY = 20_000, 200_000
MAX_WORKBOOK_MIB = 280
"""A sheet is read whole: `MANY` rows take about 200 MiB."""
READ = """
import os, resource, sys
from pathlib import Path
from ppcfetch.list_import import DomainList
before = sum(os.times()[:4])
with open(sys.argv[1], "rb") as file:
    count = sum(entry.domain is not None for entry in DomainList(file))
own = int(Path("/proc/self/status").read_text().split("VmHWM:")[1].split()[0])
peak = max(own, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
print(count, sum(os.times()[:4]) - before, peak / 1024)
"""


def rows(count):
    return [["Name", "Website"], *([f"Shop {n}", f"www.shop-{n}.com"] for n in range(count))]


FORMS = {
    "text": lambda count: "".join(f"- see shop-{n}.com today.\n" for n in range(count)).encode(),
    "csv": lambda count: "\n".join(map(";".join, rows(count))).encode(),
    "xlsx": lambda count: xlsx(Sheet=rows(count)),
}


@pytest.mark.parametrize("form", FORMS)
def test_ten_times_the_lines(form, tmp_path):
    def read(count):
        file = tmp_path / "list"
        file.write_bytes(FORMS[form](count))
        said = subprocess.check_output([sys.executable, "-c", READ, file])
        found, seconds, peak = map(float, said.split())
        assert found == count
        return seconds, peak

    (short, small), (long, large) = read(FEW), read(MANY)

    print(
        f"\n{form}: {MANY:,} lines take {long / short:.1f} times the CPU time of {FEW:,}"
        f" ({long:.1f} s) and {large / small:.1f} times the memory ({large:.0f} MiB)"
    )
    assert long / short < 1.5 * MANY / FEW
    assert large < (MAX_WORKBOOK_MIB if form == "xlsx" else 2 * small)
