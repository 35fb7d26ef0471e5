"""Split the ads into partitions with the statements in `deploy/partitions`."""

import re
from contextlib import suppress
from pathlib import Path

import psycopg

from tests.support.servers.embedded import libpq

FOLDER = Path(__file__).parents[2] / "deploy" / "partitions"
STEPS = ("prepare", "copy", "swap", "analyze")
TRIES = 20
"""A step that waited too long for a lock is repeated, as the manual says."""


def take_step(url: str, step: str) -> None:
    """Run the statements of a step one by one, as psql does."""
    for _ in range(TRIES):
        with (
            suppress(psycopg.errors.LockNotAvailable),
            psycopg.connect(libpq(url), autocommit=True) as connection,
        ):
            for statement in _split(statements(step)):
                connection.execute(statement.encode())
            return
    raise AssertionError(f"{step} always waited too long for a lock")


def statements(step: str) -> str:
    """Return the SQL of one step."""
    [file] = FOLDER.glob(f"?-{step}.sql")
    return file.read_text("utf-8")


def _split(script: str) -> list[str]:
    parts, quoted, statement = [], False, ""
    for line in script.splitlines():
        statement += f"{line}\n"
        quoted ^= line.count("$$") % 2 == 1
        if not quoted and re.search(r";( --.*)?$", line):
            parts.append(statement)
            statement = ""
    assert not statement.strip(), statement
    return parts
