"""Store the result of the last archive verification, and decide when the next is due.

Google can change its ad archive without notice. A *verification* detects that with *probes*,
each of which tests one thing that we rely on, such as that a search filter works; see
`ppcfetch.archive.verify`. The result is kept in `facts`, a key-value table.

Verification is rare, and never automatic with a paid provider: each request risks a block or uses
up quota, and most changes make ordinary checks of domains fail anyway. The trade-off is that a
search filter which the archive starts to ignore can go unnoticed for a week.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum

import msgspec
from sqlalchemy import Connection, Engine

from ppcfetch.archive.verify import ProbeResult
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import read_fact, upsert_fact_sql
from ppcfetch.infrastructure.database.sql import run_sql

_MAX_DEAD_JOBS_READ = 100
"""Only the newest failed jobs are searched for the last failure, which keeps the query cheap."""


class DueVerification(StrEnum):
    """The extent of the verification that is due."""

    FIRST_PAGE = "first page"
    """Only the probes that one search can serve. Some IP addresses are blocked after a handful."""
    EVERYTHING = "everything"
    TEST_REQUEST = "one question"
    """One test request, followed by a full verification if its response is unexpected."""


@dataclass(frozen=True, slots=True)
class Verification:
    """The summary of one verification run. The field names are the keys of the stored JSON."""

    at: datetime
    checks: int
    """The total number of probes."""
    held: int
    """How many probes passed. The others failed or could not be run."""
    broken: tuple[str, ...]
    """The names of the probes that failed."""

    @property
    def valid_for(self) -> timedelta:
        """How long the result stays valid on a site that is in use."""
        if not self.held:
            return timedelta(hours=1)  # A retry is cheap: it stops if its first search fails.
        if self.broken:
            return timedelta(days=1)
        return timedelta(days=7)


def store_verification(engine: Engine, probes: Sequence[ProbeResult]) -> None:
    """Replace the stored result with a summary of these probes. Raises: DatabaseUnavailable."""
    passed_count = sum(probe.holds is True for probe in probes)
    failed_names = [probe.name for probe in probes if probe.holds is False]
    # PostgreSQL builds the JSON, so that the time comes from the database's clock.
    summary = t"""json_build_object(
        'at', clock_timestamp(),
        'checks', CAST({len(probes)} AS integer),
        'held', CAST({passed_count} AS integer),
        'broken', CAST({failed_names} AS text[])
    )::text"""
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, upsert_fact_sql(t"'verification'", summary))


def last_verification(connection: Connection) -> Verification | None:
    """Return the last result, or None before the first."""
    value = read_fact(connection, "verification")
    if value is None:
        return None
    return msgspec.json.decode(value, type=Verification)


def forget_verification(connection: Connection) -> None:
    """Delete the stored result, which no longer applies once the source of ads changes."""
    run_sql(connection, t"DELETE FROM facts WHERE name IN ('verification', 'archive answered')")


def record_good_response(engine: Engine) -> None:
    """Record that the archive has just responded as expected. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.begin() as connection:
        statement = upsert_fact_sql(t"'archive answered'", t"CAST(clock_timestamp() AS text)")
        run_sql(connection, statement)


def find_due_verification(engine: Engine) -> DueVerification | None:
    """Return the verification that is due, or None. An idle site verifies only on first start.

    A full verification is due if the last result has expired and a domain was checked since.
    Otherwise, one test request is due after a job has failed permanently.
    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.connect() as connection:
        last = last_verification(connection)
        latest_activity_query = t"""
            SELECT clock_timestamp() AS now,
                (SELECT CAST(value AS timestamptz) FROM facts WHERE name = 'archive answered')
                    AS good_response_at,
                (SELECT max(finished_at) FROM fetches WHERE state <> 'active') AS last_check_at,
                (
                    SELECT max(finished_at) FROM (
                        SELECT finished_at FROM jobs WHERE state = 'dead'
                        ORDER BY id DESC LIMIT {_MAX_DEAD_JOBS_READ:literal}
                    ) newest
                ) AS last_failure_at
        """
        activity = run_sql(connection, latest_activity_query).one()
    if last is None:
        return DueVerification.FIRST_PAGE

    has_expired = activity.now - last.at > last.valid_for
    was_used_since = activity.last_check_at is not None and activity.last_check_at > last.at
    if has_expired and was_used_since:
        return DueVerification.EVERYTHING

    last_tested_at = last.at
    if activity.good_response_at is not None:
        last_tested_at = max(last.at, activity.good_response_at)
    if activity.last_failure_at is not None and activity.last_failure_at > last_tested_at:
        return DueVerification.TEST_REQUEST
    return None
