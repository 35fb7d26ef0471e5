"""Store how checks have ended: their final states, the changes to their domains, and their events.

When a check of shop.example ends, its row of `fetches` gets its final state. The shop's row of
`domains` gets what the next check needs to know, such as how far back it must read. Then events,
such as "new advertiser", are written. `ends` calls this module once it has locked the checks.

- A check is *complete* if it ends as 'done'.
- The *mark* (high-water mark) is the time before which all of a domain's ads are stored.
- A *gap* is a part of the archive's listing that a check may have missed; see `lifecycle.gaps`.
- A loss of ads is *doubted* until a later check confirms it; see `lifecycle.missing_ads`.
"""

import json
from collections.abc import Mapping
from datetime import datetime
from typing import Any

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.ending import EndedCheck, Ending, EventScope
from ppcfetch.checks.lifecycle.postgres.early_counts import store_early_count
from ppcfetch.checks.lifecycle.postgres.missing_ads import running_from
from ppcfetch.events.checks import AcceptedCheck, write_events
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared

# Writes each ending to its check. Returns one row per check, with all that its domain needs.
_UPDATE_CHECKS = b"""
UPDATE fetches SET
    state = ended.state,
    finished_at = clock_timestamp(),
    error = ended.error,
    needs_consent = ended.at_ceiling,
    is_doubted = ended.is_doubted,
    shrunk = ended.shrunk,
    lost = ended.lost,
    broke_off = ended.broke_off,
    as_of = ended.as_of,
    has_recent_gap = ended.has_recent_gap,
    fills_gap = ended.fills_gap,
    -- The stored ads that the check did not find. Subtracting avoids counting millions.
    unseen = CASE
        WHEN %(saw_all)s AND ended.state = 'done' AND NOT ended.shrunk AND NOT ended.broke_off
        THEN greatest(domains.ads - fetches.found, 0)
    END
FROM domains, json_to_recordset(%(endings)s) AS ended (
    -- These are the keys of `_ending_row`, which explains them.
    id bigint, state text, error text, at_ceiling boolean, was_refused boolean,
    as_of timestamptz, broke_off boolean, has_recent_gap boolean, keeps_old_mark boolean,
    fills_gap boolean, stays_short boolean, gap_before timestamptz, gap_after timestamptz,
    may_be_cut_since timestamptz,
    is_doubted boolean, shrunk boolean, lost bigint, doubted_from timestamptz,
    kept_total_lower bigint, kept_total_upper bigint
)
WHERE fetches.id = ended.id AND domains.domain = fetches.domain
    -- The IDs are passed twice, because the planner cannot see how few rows the JSON has.
    AND fetches.id = ANY(CAST(%(ids)s AS bigint[]))
RETURNING fetches.id, fetches.domain, fetches.finished_at, fetches.found,
    fetches.state = 'done' AS is_complete,
    -- A retried job may end after a newer check, whose results it must not replace.
    (ended.state = 'done' AND fetches.id >= coalesce(domains.complete_fetch_id, 0)) AS is_newest,
    -- A full check does not count as one while it shows a large, unconfirmed loss of ads.
    (fetches.kind = 'full' AND NOT ended.shrunk) AS counts_as_full,
    NOT (ended.is_doubted OR ended.keeps_old_mark) AS is_trusted,
    -- The time that the result describes. It is earlier than the end if the check was slow.
    coalesce(fetches.as_of, fetches.finished_at) AS checked_at,
    CASE
        WHEN ended.keeps_old_mark AND domains.mark IS NOT NULL THEN domains.mark
        -- `start_mark` is the newest last-shown time on the check's first page.
        WHEN fetches.in_order AND NOT ended.is_doubted THEN fetches.start_mark
        ELSE NULL  -- The next check must read all pages.
    END AS mark,
    coalesce(ended.kept_total_lower, fetches.total_lower) AS total_lower,
    coalesce(ended.kept_total_upper, fetches.total_upper) AS total_upper,
    ended.at_ceiling, ended.was_refused, ended.doubted_from,
    ended.stays_short, ended.gap_before, ended.gap_after, ended.may_be_cut_since
"""

# Updates the domain of each check in `saved`, the result of `_UPDATE_CHECKS`. Returns one row per
# check, with its ID, its end, and the time that its result describes.
_UPDATE_DOMAINS = b"""
UPDATE domains SET
    -- After any check. `attempted_at` is the time of the last check with any outcome.
    -- It equals `checked_at` if that check was complete.
    attempted_at = CASE
        WHEN saved.is_complete THEN saved.checked_at
        -- A recent attempt would keep a colleague's visit from starting a check.
        WHEN saved.was_refused THEN domains.attempted_at
        ELSE saved.finished_at
    END,
    total_lower = coalesce(saved.total_lower, domains.total_lower),
    total_upper = coalesce(saved.total_upper, domains.total_upper),
    -- Until there is a complete check: when a check last stopped at its spending limit (ceiling).
    partly_read_at = CASE
        WHEN saved.is_complete OR domains.checked_at IS NOT NULL THEN NULL
        WHEN saved.at_ceiling AND saved.found > 0 THEN saved.finished_at
        ELSE domains.partly_read_at
    END,

    -- After a complete check.
    checked_at = CASE WHEN saved.is_complete THEN saved.checked_at ELSE domains.checked_at END,
    complete_fetch_id = CASE WHEN saved.is_complete
        THEN greatest(domains.complete_fetch_id, saved.id) ELSE domains.complete_fetch_id END,
    -- The most ads of any complete check. Reading as many again needs no agreement.
    agreed_ads = greatest(domains.agreed_ads, CASE WHEN saved.is_complete THEN saved.found END),

    -- Only the newest complete check decides what the next check must read.
    mark = CASE WHEN saved.is_newest THEN saved.mark ELSE domains.mark END,
    stays_short = CASE WHEN saved.is_newest THEN saved.stays_short ELSE domains.stays_short END,
    gap_before = CASE WHEN saved.is_newest THEN saved.gap_before ELSE domains.gap_before END,
    gap_after = CASE WHEN saved.is_newest THEN saved.gap_after ELSE domains.gap_after END,
    may_be_cut_since = CASE WHEN saved.is_newest
        THEN saved.may_be_cut_since ELSE domains.may_be_cut_since END,
    doubted_from = CASE WHEN saved.is_newest THEN saved.doubted_from ELSE domains.doubted_from END,

    -- A "walk" is a full check. `walked_at` is the end of the last one. `walked_ads` and
    -- `walked_in` are the number of ads and the ID of the last one that is trusted.
    walked_at = CASE WHEN saved.is_newest AND saved.counts_as_full
        THEN saved.finished_at ELSE domains.walked_at END,
    walked_ads = CASE WHEN saved.is_newest AND saved.counts_as_full AND saved.is_trusted
        THEN saved.found ELSE domains.walked_ads END,
    walked_in = CASE WHEN saved.is_newest AND saved.counts_as_full AND saved.is_trusted
        THEN saved.id ELSE domains.walked_in END
FROM saved
WHERE domains.domain = saved.domain
RETURNING saved.id, saved.finished_at, saved.checked_at
"""

_END_CHECKS = b"WITH saved AS (" + _UPDATE_CHECKS + b")" + _UPDATE_DOMAINS


def store_endings(
    raw: RawConnection, endings: Mapping[EndedCheck, Ending], *, saw_all: bool, with_events: bool
) -> None:
    """Write the checks' final states, update their domains, and record the resulting events.

    `saw_all` means that the jobs found every ad in the archive's listing, so that the other stored
    ads are counted as unseen.
    """
    rows = [_ending_row(raw, check, ending) for check, ending in endings.items()]
    parameters = {
        "endings": json.dumps(rows, default=datetime.isoformat),
        "ids": [check.id for check in endings],
        "saw_all": saw_all,
    }
    saved_rows = run_prepared(raw, _END_CHECKS, parameters).fetchall()
    times = {row.id: row for row in saved_rows}

    for check, ending in endings.items():
        # A domain without any complete check gets a provisional count of its running ads.
        is_unfinished = ending.state is not CheckState.DONE and check.checked_at is None
        if is_unfinished and check.found and not check.shrinkage.is_doubted:
            store_early_count(raw, check.id, check.coverage)
        if with_events and ending.events is not EventScope.NOTHING:
            _write_events(raw, check, ending, times[check.id])


def _ending_row(raw: RawConnection, check: EndedCheck, ending: Ending) -> dict[str, object]:
    coverage, gaps, shrinkage = check.coverage, check.gaps_afterwards, check.shrinkage

    as_of = None
    if coverage.was_slow:
        as_of = coverage.as_of

    doubted_from = None
    if shrinkage.is_doubted:
        doubted_from = running_from(raw, check)

    # Until a loss is confirmed, a partial domain is still measured against its earlier total.
    kept_total_lower = kept_total_upper = None
    if check.doubts_partial_domain and check.earlier_total:
        kept_total_lower = check.earlier_total.lower
        kept_total_upper = check.earlier_total.upper

    return {
        "id": check.id,
        "state": ending.state,
        "error": ending.error,
        "at_ceiling": check.at_ceiling,
        "was_refused": check.was_refused,
        # What the check has read.
        "as_of": as_of,  # The time that the result of a slow check describes.
        "broke_off": coverage.broke_off,  # The archive's listing ended too early.
        "has_recent_gap": coverage.has_recent_gap,  # The check may have missed running ads.
        # If the check ended among recent ads, the next one must read back to the old mark.
        "keeps_old_mark": coverage.gap_before is not None and coverage.has_recent_gap,
        # What the domain's stored ads still lack.
        "fills_gap": _fills_gap(check, ending),
        "stays_short": gaps.stays_short,  # The listing keeps breaking off, or may be cut.
        "gap_before": gaps.gap_before,  # Ads last shown before this time may be unread.
        "gap_after": gaps.gap_after,  # The checks since this time may have missed running ads.
        "may_be_cut_since": gaps.may_be_cut_since,  # When the first listing ended on a full page.
        # Any loss of ads.
        "is_doubted": shrinkage.is_doubted,
        "shrunk": shrinkage.shrunk,  # The doubted loss is of almost all ads.
        "lost": shrinkage.lost,  # How many ads have gone, once the loss is confirmed.
        "doubted_from": doubted_from,  # The next check looks for the ads shown since this time.
        "kept_total_lower": kept_total_lower,
        "kept_total_upper": kept_total_upper,
    }


def _fills_gap(check: EndedCheck, ending: Ending) -> bool:
    """Return whether a check is complete, and has read ads that earlier checks had missed."""
    return ending.state is CheckState.DONE and check.gaps.is_filled_in(check.gaps_afterwards)


def _write_events(raw: RawConnection, check: EndedCheck, ending: Ending, times: Any) -> None:
    """Write the events that the ending allows. `times` is the check's row of `_END_CHECKS`."""
    is_partial = ending.events is EventScope.ARRIVALS
    had_recent_gap = check.gaps.gap_after is not None
    summary = AcceptedCheck(
        domain=check.domain,
        check_id=check.id,
        finished_at=times.finished_at,
        checked_before=ending.since,
        found=check.found,
        lost=check.shrinkage.lost,
        as_of=times.checked_at,
        has_recent_gap=check.coverage.has_recent_gap,
        may_fill_gap=had_recent_gap or _fills_gap(check, ending),
    )
    write_events(raw, summary, is_partial=is_partial)
