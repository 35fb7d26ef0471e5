"""Lock the checks whose jobs have ended, and gather the facts that decide their final states.

`ends` calls this module, and passes the facts to `lifecycle.ending.decide_ending`.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import Any

import msgspec

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import CheckKind, CheckState
from ppcfetch.checks.lifecycle.ending import EndedCheck
from ppcfetch.checks.lifecycle.gaps import Gaps
from ppcfetch.checks.lifecycle.postgres.missing_ads import count_missing_ads, detect_takedown
from ppcfetch.checks.lifecycle.reading import EarlierChecks, Knowledge, ListingEnd, Reading, assess
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared
from ppcfetch.queue.job import ACTIVE_JOB_STATES, JobState

# One row per check of the given jobs, with its state and the facts for `EndedCheck`. The join with
# `locked` ensures that the domains are locked before the first check.
_LOCK_CHECKS = b"""
WITH locked AS MATERIALIZED (
    SELECT domain, ads, walked_in, complete_fetch_id, checked_at, doubted_from, partly_read_at,
        mark, stays_short, gap_before, gap_after
    FROM domains
    WHERE domain IN (SELECT domain FROM fetches WHERE job_id = ANY(CAST(%(jobs)s AS bigint[])))
    ORDER BY domain
    FOR NO KEY UPDATE
)
SELECT fetches.id, fetches.state, fetches.kind, fetches.pages, fetches.found, fetches.total_lower,
    fetches.new, fetches.until, fetches.domain, locked.checked_at, locked.ads, locked.walked_in,
    locked.doubted_from, (
        SELECT shrunk OR is_doubted FROM fetches previous
        WHERE previous.id = locked.complete_fetch_id AND previous.id < fetches.id
    ) IS true AS was_doubted,
    locked.partly_read_at, jobs.state AS job_state, jobs.error,
    jobs.needs_consent IS true AS needs_consent,
    (jobs.task ? 'confirmed_by') IS true AS is_read_all,
    locked.mark, locked.stays_short, locked.gap_before, locked.gap_after, fetches.total_upper,
    jobs.checkpoint -> 'reading' AS reading, clock_timestamp() AS now, (
        SELECT CASE WHEN broke_off THEN found END FROM fetches previous
        -- Stopped and failed checks say nothing about the listing's end.
        WHERE previous.domain = fetches.domain AND previous.id < fetches.id
            AND (previous.state = 'done' OR previous.broke_off)
        ORDER BY previous.id DESC LIMIT 1
    ) AS broke_off_after
FROM fetches JOIN locked ON locked.domain = fetches.domain
LEFT JOIN jobs ON jobs.id = fetches.job_id
WHERE fetches.job_id = ANY(CAST(%(jobs)s AS bigint[]))
ORDER BY fetches.id
FOR UPDATE OF fetches
"""


def lock_checks(raw: RawConnection, job_ids: Collection[int]) -> list[Any]:
    """Lock the domains and checks of some jobs; return the rows of `_LOCK_CHECKS`."""
    return run_prepared(raw, _LOCK_CHECKS, {"jobs": list(job_ids)}).fetchall()


def lock_ended_checks(raw: RawConnection, job_ids: Collection[int]) -> list[EndedCheck]:
    """Lock the checks of some jobs; return those that are active although their jobs have ended."""
    return [
        _read_ended_check(raw, row)
        for row in lock_checks(raw, job_ids)
        if row.state == CheckState.ACTIVE and row.job_state not in ACTIVE_JOB_STATES
    ]


def _read_ended_check(raw: RawConnection, row: Any) -> EndedCheck:
    """Return the facts about a check in a row of `_LOCK_CHECKS`, with any loss of ads."""
    check = EndedCheck(
        id=row.id,
        domain=row.domain,
        kind=CheckKind(row.kind),
        pages=row.pages,
        found=row.found,
        new=row.new,
        total_lower=row.total_lower,
        until=row.until,
        knowledge=_read_knowledge(raw, row),
        job_state=row.job_state and JobState(row.job_state),
        error=row.error,
        needs_consent=row.needs_consent,
        is_read_all=row.is_read_all,
        ads=row.ads,
        checked_at=row.checked_at,
        partly_read_at=row.partly_read_at,
        mark=row.mark,
        gaps=Gaps(row.stays_short, row.gap_before, row.gap_after),
        broke_off_before=row.broke_off_after is not None,
        last_full_check_id=row.walked_in,
        was_doubted=row.was_doubted,
        doubted_from=row.doubted_from,
    )
    return replace(check, shrinkage=detect_takedown(raw, check)) if check.may_find_losses else check


def _read_knowledge(raw: RawConnection, row: Any) -> Knowledge:
    reading = msgspec.convert(row.reading or {}, Reading)
    if row.job_state == JobState.DONE and reading.end is ListingEnd.NONE:
        # A job that ends without a page, as that of an unknown advertiser does, has read all.
        end = ListingEnd.LAST_PAGE if row.kind == CheckKind.FULL else ListingEnd.FAR_ENOUGH
        reading = msgspec.structs.replace(reading, end=end)
    is_unsure = reading.end in {ListingEnd.UNSURE, ListingEnd.EMPTY}
    earlier = EarlierChecks(
        mark=row.mark or row.doubted_from or (row.until if row.checked_at else None),
        missing_ads=count_missing_ads(raw, row.domain, row.id, row.walked_in) if is_unsure else 0,
        broke_off_after=row.broke_off_after,
    )
    total = None if row.total_lower is None else TotalRange(row.total_lower, row.total_upper)
    return assess(reading, now=row.now, found=row.found, total=total, earlier=earlier)
