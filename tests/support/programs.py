"""Programs that only some tests need.

Tests of a missing program are skipped. `REQUIRE_ALL=1` makes them fail instead, and `BARE=1` runs
as if none of these programs were installed.
"""

import os
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

import pytest

from ppcfetch.ad_content.model import RAPID, has_rapid_wheels

IS_BARE = os.environ.get("BARE") == "1"
OPTIONAL = {
    "chromium",
    "docker-compose",
    "faketime",
    "git",
    "haproxy",
    "initdb",
    "micromamba",
    "nginx",
    "openssl",
    "pg_config",
    "pgbouncer",
    "postgres",
    "promtool",
    "redis-server",
    "systemd-analyze",
    "tesseract",
    "unzip",
    "valkey-server",
}


def require(what: str, *, found: object) -> None:
    """Skip the test if a program is missing, or fail it with REQUIRE_ALL=1."""
    if found and not IS_BARE:
        return
    if what == RAPID and not has_rapid_wheels():
        pytest.skip(f"{RAPID} has no wheels for this Python")
    if os.environ.get("REQUIRE_ALL") == "1":
        pytest.fail(f"{what} is missing, and REQUIRE_ALL=1 says that it must be here")
    pytest.skip(f"{what} is not installed")


def link_all_but_optional(folder: Path) -> None:
    """Fill a folder that replaces PATH, so that a test that forgot `require` fails."""
    for place in os.get_exec_path():
        for program in Path(place).absolute().glob("*"):
            link = folder / program.name
            if program.name not in OPTIONAL and not link.is_symlink():
                link.symlink_to(program)


def summary_of_skips(reports: Iterable[pytest.TestReport]) -> list[str]:
    """Return one line for each reason why tests were skipped."""
    reasons = Counter(report.longrepr[2].removeprefix("Skipped: ") for report in reports)
    return [f"{count} skipped: {reason}" for reason, count in sorted(reasons.items())]
