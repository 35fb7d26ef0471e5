"""Count the ads that a check expected but did not find, to detect a takedown.

In a takedown, almost all ads vanish from Google's ad archive. The loss is unconfirmed
(`is_doubted`) until a full check sees it again. `ended_checks` calls this module as a check
finishes, and `lifecycle.missing_ads` has the rules.
"""

import json
from datetime import datetime
from typing import Any

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.checks.lifecycle.check import TAKEDOWN_FRACTION, CheckKind, Shrinkage
from ppcfetch.checks.lifecycle.ending import EndedCheck
from ppcfetch.checks.lifecycle.missing_ads import (
    RUNNING_FOR,
    AdCounts,
    evaluate_missing_ads,
)
from ppcfetch.checks.lifecycle.remainder import LISTED_FOR
from ppcfetch.days import archive_day
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared

_SHORTCUT_MIN_ADS = 10_000
"""If a check finds this many known ads again, the counters alone may rule out a takedown."""

_SHORTCUT_MIN_RUNNING = 1_000
"""The same threshold for a short check, which must also find over half of the running ads."""

# `ended` counts the ads that were last shown on a day. The advertiser '' stands for all.
_COUNT_SHOWN_SINCE = b"""
SELECT coalesce(sum(ended), 0) AS ads FROM ad_days
WHERE domain = %(domain)s AND advertiser_id = '' AND day >= %(day)s
"""

# The baseline is the last earlier check that is complete, with no unconfirmed loss or recent gap.
# Its `start_mark` is the newest last-shown time on its first page.
_SELECT_BASELINE = b"""
SELECT id, start_mark FROM complete_checks
WHERE domain = %(domain)s AND id < %(fetch)s AND NOT is_doubted AND NOT has_recent_gap
ORDER BY id DESC LIMIT 1
"""

# One row per advertiser, with its numbers of expected, missing and found ads. OFFSET 0 keeps the
# planner from merging the subquery.
_TALLY_SQL = """
SELECT advertiser_id, count(*) FILTER (WHERE is_expected) AS expected,
    count(*) FILTER (WHERE is_expected AND NOT is_found) AS missing,
    count(*) FILTER (WHERE is_found) AS found
FROM fetches, {formats} LATERAL (
    SELECT advertiser_id, last_fetch_id >= fetches.id AS is_found,
        -- An ad is expected if the baseline check knew it. Later ads may belong to a third party.
        first_fetch_id <= %(believed)s
        -- It must have been seen in or since the last full check,
        AND last_fetch_id >= %(walked_in)s
        -- and must not simply have aged out of the archive.
        AND (
            last_fetch_id >= fetches.id OR coalesce(last_shown >= asked_at - %(listed_for)s, true)
        ) AS is_expected
    FROM ads WHERE domain = %(domain)s {within}
    OFFSET 0
) stored
WHERE fetches.id = %(fetch)s
GROUP BY advertiser_id
"""
_TALLY_ALL = _TALLY_SQL.format(formats="", within="").encode()
# The index on `last_shown` begins with the format, so each format is looked up separately.
_TALLY_RUNNING = _TALLY_SQL.format(
    formats="unnest(CAST(%(formats)s AS smallint[])) AS wanted (format),",
    within="AND format = wanted.format AND last_shown >= %(running_from)s",
).encode()

# Records how many ads each affected advertiser has left. This includes the advertisers of an
# earlier, ongoing takedown, because the return of their ads can end this takedown too.
_RECORD_ADS_LEFT = b"""
UPDATE domain_advertisers
SET ads_left = coalesce(CAST(CAST(%(found)s AS jsonb) ->> advertiser_id AS bigint), 0)
WHERE domain = %(domain)s
    AND (ads_left IS NOT NULL OR advertiser_id = ANY(CAST(%(advertisers)s AS text[])))
"""

_COUNT_MISSING_ADS = b"""
SELECT count(*) AS ads FROM ads
WHERE domain = %(domain)s
    -- Seen in or since the last full check, but not by this check.
    AND last_fetch_id >= %(walked_in)s AND last_fetch_id < %(fetch)s
    AND last_shown >= now() - %(listed_for)s
"""


def count_missing_ads(
    raw: RawConnection, domain: str, check_id: int, last_full_check_id: int | None
) -> int:
    """Return how many known ads a check did not find, although they cannot have expired."""
    parameters = {
        "domain": domain,
        "fetch": check_id,
        "walked_in": last_full_check_id or 0,
        "listed_for": LISTED_FOR,
    }
    return int(run_prepared(raw, _COUNT_MISSING_ADS, parameters).fetchall()[0].ads)


def detect_takedown(raw: RawConnection, check: EndedCheck) -> Shrinkage:
    """Return whether a finished check suspects or confirms a takedown, and record who lost ads.

    The caller must have locked the domain.
    """
    if _counters_rule_out_takedown(raw, check):  # This saves the queries that read every ad.
        return Shrinkage()
    parameters: dict[str, Any] = {"domain": check.domain, "fetch": check.id}
    baseline = run_prepared(raw, _SELECT_BASELINE, parameters).fetchone()
    parameters |= {
        "formats": sorted(FORMATS_BY_CODE),
        "believed": baseline.id if baseline else check.id - 1,
        "walked_in": check.last_full_check_id or 0,
        "listed_for": LISTED_FOR,
        "running_from": running_from(raw, check),
    }
    running = _sum_rows(run_prepared(raw, _TALLY_RUNNING, parameters).fetchall())
    is_short = check.kind == CheckKind.SHORT
    rows = [] if is_short else run_prepared(raw, _TALLY_ALL, parameters).fetchall()
    all_ads = None if is_short else _sum_rows(rows)
    shrinkage = evaluate_missing_ads(running, all_ads, was_doubted=check.may_confirm_loss)
    if shrinkage.lost:  # The takedown is confirmed.
        parameters["advertisers"] = [row.advertiser_id for row in rows if row.missing]
        parameters["found"] = json.dumps({row.advertiser_id: row.found for row in rows})
        run_prepared(raw, _RECORD_ADS_LEFT, parameters)
    return shrinkage


def running_from(raw: RawConnection, check: EndedCheck) -> datetime | None:
    """Return the last-shown time from which ads count as running. An unconfirmed loss pins it."""
    since = check.doubted_from or check.until
    if since is not None:
        return since
    parameters = {"domain": check.domain, "fetch": check.id}
    baseline = run_prepared(raw, _SELECT_BASELINE, parameters).fetchone()
    return baseline.start_mark - RUNNING_FOR if baseline and baseline.start_mark else None


def _counters_rule_out_takedown(raw: RawConnection, check: EndedCheck) -> bool:
    found_again = check.found - check.new
    enough_ads = max(_SHORTCUT_MIN_ADS, check.ads * TAKEDOWN_FRACTION)
    if check.found >= check.ads or found_again >= enough_ads:
        return True
    # For a short check, it is also enough to have found most of the running ads.
    if check.kind != CheckKind.SHORT or check.until is None:
        return False
    if check.doubted_for is not None or found_again < _SHORTCUT_MIN_RUNNING:
        return False
    parameters = {"domain": check.domain, "day": archive_day(check.until)}
    running_ads: int = run_prepared(raw, _COUNT_SHOWN_SINCE, parameters).fetchall()[0].ads
    return 2 * found_again > running_ads


def _sum_rows(rows: list[Any]) -> AdCounts:
    return AdCounts(
        expected=sum(row.expected for row in rows),
        missing=sum(row.missing for row in rows),
        remaining=sum(row.found for row in rows if row.expected),
    )
