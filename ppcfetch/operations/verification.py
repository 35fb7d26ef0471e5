"""The last result of verifying the archive's answers, and what is to be asked next.

Verification is rare, and never automatic with a provider: each request brings a block or the end of
a plan nearer, and real checks show most changes by failing. The price is that a filter which the
archive starts to ignore can go unnoticed for a week.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum

import msgspec
from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.verify import Check
from ppcfetch.infrastructure.database.engine import translated

_STORE = text("""
INSERT INTO facts (name, value)
VALUES ('verification', json_build_object(
    'at', clock_timestamp(), 'checks', CAST(:checks AS integer), 'held', CAST(:held AS integer),
    'broken', CAST(:broken AS text[])
)::text)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_LAST = text("SELECT value FROM facts WHERE name = 'verification'")

_NOTE_ANSWER = text("""
INSERT INTO facts (name, value) VALUES ('archive answered', CAST(clock_timestamp() AS text))
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_FORGET = text("DELETE FROM facts WHERE name IN ('verification', 'archive answered')")

_ACTIVITY = text("""
SELECT clock_timestamp() AS now,
    (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'archive answered') AS answered,
    (SELECT max(finished_at) FROM fetches WHERE state <> 'active') AS checked,
    (
        SELECT max(finished_at)
        FROM (SELECT finished_at FROM jobs WHERE state = 'dead' ORDER BY id DESC LIMIT 100) newest
    ) AS died
""")


class Due(StrEnum):
    """What is to be asked now, to notice a change of the archive."""

    FIRST_PAGE = "first page"
    """All that one search shows. Some addresses are blocked after a handful."""
    EVERYTHING = "everything"
    ONE_QUESTION = "one question"
    """If its answer is not as expected, everything is asked."""


@dataclass(frozen=True, slots=True)
class Verification:
    """What the archive was last found to do as expected."""

    at: datetime
    checks: int
    held: int
    """How many checks found what they expected; others may have been impossible."""
    broken: tuple[str, ...]
    """The names of those that found something else."""

    @property
    def lasts(self) -> timedelta:
        """How long it is believed on a site that checks domains."""
        if not self.held:
            return timedelta(hours=1)  # Repeating it ends with the first search if that fails.
        return timedelta(days=1 if self.broken else 7)


def store_verification(engine: Engine, checks: Sequence[Check]) -> None:
    """Keep a result in place of the last one. Raises: DatabaseUnavailable."""
    values = {
        "checks": len(checks),
        "held": sum(check.holds is True for check in checks),
        "broken": [check.name for check in checks if check.holds is False],
    }
    with translated(), engine.begin() as connection:
        connection.execute(_STORE, values)


def last_verification(connection: Connection) -> Verification | None:
    """Return the last result, or None before the first."""
    value: str | None = connection.scalar(_LAST)
    return None if value is None else msgspec.json.decode(value, type=Verification)


def forget_verification(connection: Connection) -> None:
    """Delete the last result, which says nothing about another source."""
    connection.execute(_FORGET)


def note_answer(engine: Engine) -> None:
    """Note that the archive has just answered as expected. Raises: DatabaseUnavailable."""
    with translated(), engine.begin() as connection:
        connection.execute(_NOTE_ANSWER)


def due_question(engine: Engine) -> Due | None:
    """Return what to ask now. After its first start, an idle site asks nothing.

    One that checks domains asks everything when the last result is old, and one question after a
    job has died.
    Raises: DatabaseUnavailable.
    """
    with translated(), engine.connect() as connection:
        last, seen = last_verification(connection), connection.execute(_ACTIVITY).one()
    if last is None:
        return Due.FIRST_PAGE
    if seen.checked and seen.checked > last.at and seen.now - last.at > last.lasts:
        return Due.EVERYTHING
    has_died = seen.died and seen.died > max(last.at, seen.answered or last.at)
    return Due.ONE_QUESTION if has_died else None
