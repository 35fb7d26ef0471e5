"""Lock the checks whose jobs have ended, and gather the facts that decide their final states.

Say a job has just read 300 ads of shop.example and finished. Whether its check is complete depends
on more than the job: how many ads the archive announced, how many were stored before, and whether
the previous check met the same trouble. This module collects all that in an `EndedCheck`, which
`ends` passes on to `lifecycle.ending.decide_ending`.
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
from ppcfetch.checks.lifecycle.postgres.domain_history import read_domain_history
from ppcfetch.checks.lifecycle.postgres.missing_ads import count_missing_ads, detect_takedown
from ppcfetch.checks.lifecycle.reading import ListingEnd, Reading
from ppcfetch.checks.lifecycle.remainder import EarlierChecks
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared
from ppcfetch.queue.job import ACTIVE_JOB_STATES, JobState

# One row per check of the given jobs, with its state and the facts for `EndedCheck`.
_LOCK_CHECKS = b"""
WITH locked_domains AS MATERIALIZED (
    SELECT domain, ads, walked_in, checked_at, doubted_from, partly_read_at, mark, stays_short,
        gap_before, gap_after, may_be_cut_since
    FROM domains
    WHERE domain IN (SELECT domain FROM fetches WHERE job_id = ANY(CAST(%(jobs)s AS bigint[])))
    ORDER BY domain
    FOR NO KEY UPDATE
)
SELECT clock_timestamp() AS now,
    -- The check.
    fetches.id, fetches.domain, fetches.state, fetches.kind, fetches.until,
    fetches.pages, fetches.found, fetches.new, fetches.total_lower, fetches.total_upper,
    (fetches.reason = 'person' AND fetches.asked_by IS NOT NULL) AS is_by_user,
    -- Its job, which may have been deleted by hand.
    jobs.state AS job_state, jobs.error,
    jobs.needs_consent IS true AS needs_consent,  -- It stopped at its spending limit.
    (jobs.task ? 'confirmed_by') IS true AS is_read_all,
    jobs.checkpoint -> 'reading' AS reading,  -- How far it got in the archive's listing.
    -- Its domain.
    locked_domains.ads, locked_domains.checked_at, locked_domains.partly_read_at,
    locked_domains.walked_in AS last_full_check_id,
    locked_domains.mark AS high_water_mark,  -- All ads last shown before this time are stored.
    locked_domains.doubted_from AS missing_ads_since,  -- The ads shown since then seem lost.
    -- What the domain's stored ads lack.
    locked_domains.stays_short,  -- The listing keeps ending too early, or may have been cut.
    locked_domains.gap_before,  -- Ads last shown before this time may be unread.
    locked_domains.gap_after,  -- The checks since this time may have missed running ads.
    -- When the first listing ended on a full page. An earlier release may have ended `stays_short`
    -- without resetting this column.
    CASE WHEN locked_domains.stays_short THEN locked_domains.may_be_cut_since END
        AS may_be_cut_since
FROM fetches
-- This join ensures that the domains are locked before the first check.
JOIN locked_domains ON locked_domains.domain = fetches.domain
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
    ended_checks = []
    for row in lock_checks(raw, job_ids):
        if row.state == CheckState.ACTIVE and row.job_state not in ACTIVE_JOB_STATES:
            check = _read_ended_check(raw, row)
            if check.may_find_losses:
                check = replace(check, shrinkage=_find_loss(raw, check))
            ended_checks.append(check)
    return ended_checks


def _read_ended_check(raw: RawConnection, row: Any) -> EndedCheck:
    history = read_domain_history(
        raw, row.domain, row.id, now=row.now, has_complete_check=row.checked_at is not None
    )
    job_state = None
    if row.job_state is not None:
        job_state = JobState(row.job_state)

    return EndedCheck(
        id=row.id,
        domain=row.domain,
        kind=CheckKind(row.kind),
        pages=row.pages,
        found=row.found,
        new=row.new,
        total_lower=row.total_lower,
        until=row.until,
        coverage=_read_coverage(raw, row, history.found_a_day_ago),
        is_by_user=row.is_by_user,
        job_state=job_state,
        error=row.error,
        needs_consent=row.needs_consent,
        is_read_all=row.is_read_all,
        ads=row.ads,
        checked_at=row.checked_at,
        partly_read_at=row.partly_read_at,
        high_water_mark=row.high_water_mark,
        gaps=Gaps(row.stays_short, row.gap_before, row.gap_after, row.may_be_cut_since),
        broke_off_before=history.broke_off_before,
        last_full_check_id=row.last_full_check_id,
        doubted_for=history.doubted_for,
        doubted_from=row.missing_ads_since,
        earlier_total=history.total,
        earlier_total_age=history.total_age,
    )


def _find_loss(raw: RawConnection, check: EndedCheck) -> Shrinkage:
    takedown = detect_takedown(raw, check)
    if takedown.is_doubted or check.may_confirm_loss:
        return takedown
    # A smaller loss is suspected too if only a part of the domain's ads is stored. Believing the
    # shorter listing would make that part look like the whole.
    return Shrinkage(is_doubted=check.found_implausibly_few)


def _read_coverage(raw: RawConnection, row: Any, found_a_day_ago: int | None) -> Coverage:
    reading = msgspec.convert(row.reading or {}, Reading)
    if row.job_state == JobState.DONE and reading.end is ListingEnd.UNFINISHED:
        # A job that ends without a page, as that of an unknown advertiser does, has read all.
        end = ListingEnd.FAR_ENOUGH
        if row.kind == CheckKind.FULL:
            end = ListingEnd.LAST_PAGE
        reading = msgspec.structs.replace(reading, end=end)

    # Find the last-shown time before which earlier checks have stored all ads.
    stored_until = row.high_water_mark
    if stored_until is None:  # A suspected loss clears the mark, and records its own time.
        stored_until = row.missing_ads_since
    if stored_until is None and row.checked_at is not None:
        stored_until = row.until  # The time back to which this check had to read, if it is short.

    missing_ads = 0
    may_be_cut = reading.end in {ListingEnd.ABRUPT, ListingEnd.EMPTY_PAGE}
    if may_be_cut:
        missing_ads = count_missing_ads(raw, row.domain, row.id, row.last_full_check_id)

    earlier = EarlierChecks(
        stored_until=stored_until,
        is_size_known=_is_size_known(row),
        missing_ads=missing_ads,
        found_a_day_ago=found_a_day_ago,
    )
    return assess(reading, now=row.now, found=row.found, total=_total_of(row), earlier=earlier)


def _is_size_known(row: Any) -> bool:
    if row.may_be_cut_since is not None:
        # The first listing may have been cut by a fault, which is unlikely to last for a day.
        return bool(row.now - row.may_be_cut_since >= CONFIRM_LOSS_AFTER)
    # Otherwise it takes a complete check that has left no older ads unread.
    return row.checked_at is not None and row.gap_before is None


def _total_of(row: Any) -> TotalRange | None:
    if row.total_lower is None:
        return None
    return TotalRange(row.total_lower, row.total_upper)
