"""Data for the public `/status` page, which shows whether checks are working."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.pace import Pace, read_pace
from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.verification import Verification, last_verification
from ppcfetch.pool import Pool

MAX_COUNTED_CHECKS = 10_000
"""The cap on the counts of active checks, and of checks that ended in the last day."""


@dataclass(frozen=True, slots=True)
class PublicStatus:
    """The health of the service, as shown to any visitor."""

    now: datetime
    active: int
    """The number of queued or running checks."""
    last_done: datetime | None
    """When a domain was last read completely."""
    ended: Mapping[CheckState, int]
    """Checks that ended within the last day, by their result."""
    pauses: Sequence[str]
    """The operators' reasons for pausing checks, or ppcfetch's own; empty if nothing is paused."""
    has_alarm: bool
    has_workers: bool
    verification: Verification | None
    """The last test of whether the archive behaves as expected; None if never tested."""
    pace: Pace = field(default_factory=Pace)
    """The request rate allowed for background checks, which are the first to be stopped."""
    look_ups_wait: bool = False
    """Whether even the checks that a user is waiting for are delayed."""
    is_only_bulk_paused: bool = False

    @property
    def mostly_fails(self) -> bool:
        """Whether at least as many checks have failed as were complete."""
        failed = self.ended.get(CheckState.FAILED, 0)
        return failed > 0 and failed >= self.ended.get(CheckState.DONE, 0)


def read_status(connection: Connection) -> PublicStatus:
    """Read the current status from the database."""
    summary = _read_summary(connection)
    problem = read_origin(connection).problem
    active_pauses_query = t"""
        SELECT pool, coalesce(reason, '') AS reason FROM pauses
        WHERE ends_at IS NULL OR ends_at > now()
    """
    pauses = run_sql(connection, active_pauses_query).all()
    if problem:
        pause_reasons = [problem]
    else:
        pause_reasons = sorted({pause.reason for pause in pauses})
    count_ended_checks = t"""
        SELECT state, count(*) AS checks
        FROM (
            SELECT state FROM fetches
            WHERE state <> 'active' AND finished_at > statement_timestamp() - interval '1 day'
            ORDER BY finished_at DESC LIMIT {MAX_COUNTED_CHECKS}
        ) ended
        GROUP BY state
    """
    ended = run_sql(connection, count_ended_checks).all()
    return PublicStatus(
        now=summary.now,
        active=summary.active,
        last_done=summary.last_done,
        ended={CheckState(row.state): row.checks for row in ended},
        pauses=pause_reasons,
        is_only_bulk_paused=not problem and [pause.pool for pause in pauses] == [Pool.BULK],
        has_alarm=summary.has_alarm,
        has_workers=summary.has_workers,
        verification=last_verification(connection),
        pace=read_pace(connection),
        look_ups_wait=bool(read_pace(connection, pool=Pool.INTERACTIVE).wait),
    )


def _read_summary(connection: Connection) -> Row[Any]:
    """Return one row, whose columns are named after fields of `PublicStatus`."""
    summary_query = t"""
        SELECT clock_timestamp() AS now,
            (SELECT count(*) FROM (
                SELECT FROM fetches WHERE state = 'active' LIMIT {MAX_COUNTED_CHECKS}
            ) capped) AS active,
            -- The redundant test for 'active' matches a partial index.
            (SELECT finished_at FROM fetches WHERE state <> 'active' AND state = 'done'
                ORDER BY finished_at DESC LIMIT 1) AS last_done,
            EXISTS (
                SELECT FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
                    -- These alarms do not delay checks.
                    AND name NOT IN (
                        'backup_fails', 'certificate_expires', 'closed_after_restore',
                        'mixed_releases'
                    )
            ) AS has_alarm,
            EXISTS (SELECT FROM workers WHERE expires_at > clock_timestamp()) AS has_workers
    """
    return run_sql(connection, summary_query).one()
