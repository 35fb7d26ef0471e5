"""Lock the checks whose jobs have ended, and gather the facts that decide their final states.

`ends` calls this module, and passes the facts to `lifecycle.ending.decide_ending`.
"""

from collections.abc import Collection
from dataclasses import replace
from typing import Any

import msgspec

from ppcfetch.archive.ad import TotalRange
from ppcfetch.checks.lifecycle.check import (
    CONFIRM_LOSS_AFTER,
    CheckKind,
    CheckState,
    Shrinkage,
)
from ppcfetch.checks.lifecycle.coverage import Coverage, assess
from ppcfetch.checks.lifecycle.ending import EndedCheck
from ppcfetch.checks.lifecycle.gaps import Gaps
from ppcfetch.checks.lifecycle.postgres.missing_ads import count_missing_ads, detect_takedown
from ppcfetch.checks.lifecycle.reading import ListingEnd, Reading
from ppcfetch.checks.lifecycle.remainder import EarlierChecks
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared
from ppcfetch.queue.job import ACTIVE_JOB_STATES, JobState

# One row per check of the given jobs, with its state and the facts for `EndedCheck`. The join with
# `locked` ensures that the domains are locked before the first check.
_LOCK_CHECKS = b"""
WITH locked AS MATERIALIZED (
    SELECT domain, ads, walked_in, checked_at, doubted_from, partly_read_at, mark, stays_short,
        gap_before, gap_after, may_be_cut_since
    FROM domains
    WHERE domain IN (SELECT domain FROM fetches WHERE job_id = ANY(CAST(%(jobs)s AS bigint[])))
    ORDER BY domain
    FOR NO KEY UPDATE
)
SELECT fetches.id, fetches.state, fetches.kind, fetches.pages, fetches.found,
    fetches.total_lower, fetches.total_upper, fetches.new, fetches.until, fetches.domain,
    locked.checked_at, locked.ads, locked.walked_in, locked.doubted_from, locked.partly_read_at,
    locked.mark, locked.stays_short, locked.gap_before, locked.gap_after,
    -- An earlier release may have ended `stays_short` without resetting this column.
    CASE WHEN locked.stays_short THEN locked.may_be_cut_since END AS may_be_cut_since,
    fetches.reason = 'person' AND fetches.asked_by IS NOT NULL AS is_by_user,
    jobs.state AS job_state, jobs.error, jobs.needs_consent IS true AS needs_consent,
    (jobs.task ? 'confirmed_by') IS true AS is_read_all,
    jobs.checkpoint -> 'reading' AS reading, clock_timestamp() AS now
FROM fetches JOIN locked ON locked.domain = fetches.domain
LEFT JOIN jobs ON jobs.id = fetches.job_id
WHERE fetches.job_id = ANY(CAST(%(jobs)s AS bigint[]))
ORDER BY fetches.id
FOR UPDATE OF fetches
"""

# One row about the checks of a domain that came before the check `fetch`.
_SELECT_EARLIER_CHECKS = b"""
WITH earlier AS NOT MATERIALIZED (
    SELECT id, state, finished_at, found, total_lower, total_upper, broke_off,
        shrunk OR is_doubted AS is_doubted
    FROM fetches WHERE domain = %(domain)s AND id < %(fetch)s
), unbroken AS (
    -- Stopped and failed checks say nothing about the listing's end.
    SELECT coalesce(max(id), 0) AS id FROM earlier WHERE state = 'done' AND NOT broke_off
), believed AS (
    -- Until a check is complete, any check that finds ads ends the suspicion of a loss.
    SELECT coalesce(max(id), 0) AS id FROM earlier
    WHERE NOT is_doubted AND (state = 'done' OR %(is_first)s AND found > 0)
)
SELECT EXISTS (SELECT FROM earlier WHERE broke_off AND id > unbroken.id) AS broke_off_before,
    (
        SELECT found FROM earlier
        WHERE broke_off AND id > unbroken.id AND finished_at <= %(lasting_before)s
        ORDER BY id DESC LIMIT 1
    ) AS found_a_day_ago,
    (SELECT min(finished_at) FROM earlier WHERE is_doubted AND id > believed.id) AS doubted_at,
    announced.total_lower, announced.total_upper, announced.finished_at AS total_at
FROM unbroken CROSS JOIN believed LEFT JOIN (
    SELECT total_lower, total_upper, finished_at FROM earlier
    WHERE NOT is_doubted AND total_lower IS NOT NULL ORDER BY id DESC LIMIT 1
) announced ON true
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
    parameters = {
        "domain": row.domain,
        "fetch": row.id,
        "is_first": row.checked_at is None,
        "lasting_before": row.now - CONFIRM_LOSS_AFTER,
    }
    [earlier] = run_prepared(raw, _SELECT_EARLIER_CHECKS, parameters).fetchall()
    check = EndedCheck(
        id=row.id,
        domain=row.domain,
        kind=CheckKind(row.kind),
        pages=row.pages,
        found=row.found,
        new=row.new,
        total_lower=row.total_lower,
        until=row.until,
        coverage=_read_coverage(raw, row, earlier.found_a_day_ago),
        is_by_user=row.is_by_user,
        job_state=row.job_state and JobState(row.job_state),
        error=row.error,
        needs_consent=row.needs_consent,
        is_read_all=row.is_read_all,
        ads=row.ads,
        checked_at=row.checked_at,
        partly_read_at=row.partly_read_at,
        mark=row.mark,
        gaps=Gaps(row.stays_short, row.gap_before, row.gap_after, row.may_be_cut_since),
        broke_off_before=earlier.broke_off_before,
        last_full_check_id=row.walked_in,
        doubted_for=earlier.doubted_at and row.now - earlier.doubted_at,
        doubted_from=row.doubted_from,
        earlier_total=_total_of(earlier),
        earlier_total_age=row.now - (earlier.total_at or row.now),
    )
    return replace(check, shrinkage=_find_loss(raw, check)) if check.may_find_losses else check


def _find_loss(raw: RawConnection, check: EndedCheck) -> Shrinkage:
    """Return whether a check suspects or confirms a takedown, or suspects a smaller loss."""
    takedown = detect_takedown(raw, check)
    if takedown.is_doubted or check.may_confirm_loss:
        return takedown
    return Shrinkage(is_doubted=check.would_complete_with_less)


def _read_coverage(raw: RawConnection, row: Any, found_a_day_ago: int | None) -> Coverage:
    reading = msgspec.convert(row.reading or {}, Reading)
    if row.job_state == JobState.DONE and reading.end is ListingEnd.UNFINISHED:
        # A job that ends without a page, as that of an unknown advertiser does, has read all.
        end = ListingEnd.LAST_PAGE if row.kind == CheckKind.FULL else ListingEnd.FAR_ENOUGH
        reading = msgspec.structs.replace(reading, end=end)
    may_be_cut = reading.end in {ListingEnd.ABRUPT, ListingEnd.EMPTY_PAGE}
    earlier = EarlierChecks(
        stored_until=row.mark or row.doubted_from or (row.until if row.checked_at else None),
        is_size_known=_is_size_known(row),
        missing_ads=count_missing_ads(raw, row.domain, row.id, row.walked_in) if may_be_cut else 0,
        found_a_day_ago=found_a_day_ago,
    )
    return assess(reading, now=row.now, found=row.found, total=_total_of(row), earlier=earlier)


def _is_size_known(row: Any) -> bool:
    """Return whether a check has read the whole listing, or one that may be cut is a day old."""
    if row.may_be_cut_since is not None:
        return bool(row.now - row.may_be_cut_since >= CONFIRM_LOSS_AFTER)
    return row.checked_at is not None and row.gap_before is None


def _total_of(row: Any) -> TotalRange | None:
    return None if row.total_lower is None else TotalRange(row.total_lower, row.total_upper)
