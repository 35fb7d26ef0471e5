"""Count the ads that a check expected but did not find, to detect a takedown.

Say shop.example had 40 running ads on Monday, and on Tuesday Google's ad archive lists only one.
That may be a *takedown*, or just a fault of the archive. So the loss is only suspected
(`is_doubted`) until a full check sees it again. `ended_checks` calls this module as a check
finishes, and `lifecycle.missing_ads` has the rules.

Check IDs grow with time, and each ad stores the IDs of the first and the last check that found it.
So `last_fetch_id >= 12` means that check 12 or a later one has found the ad. The *baseline* is the
last earlier check that is complete, suspected no loss, and missed no running ads.
"""

import json
from datetime import datetime
from string.templatelib import Template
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
from ppcfetch.infrastructure.database.sql import fragment_text

_SHORTCUT_MIN_ADS = 10_000
"""If a check finds this many known ads again, the counters alone may rule out a takedown."""

_SHORTCUT_MIN_RUNNING = 1_000
"""The same threshold for a short check, which must also find over half of the running ads."""

# `ended` counts the ads that were last shown on a day. The advertiser '' stands for all.
_COUNT_SHOWN_SINCE = b"""
SELECT coalesce(sum(ended), 0) AS ads FROM ad_days
WHERE domain = %(domain)s AND advertiser_id = '' AND day >= %(day)s
"""

# `start_mark` is the newest last-shown time on the check's first page.
_SELECT_BASELINE = b"""
SELECT id, start_mark FROM complete_checks
WHERE domain = %(domain)s AND id < %(check_id)s AND NOT is_doubted AND NOT has_recent_gap
ORDER BY id DESC LIMIT 1
"""

# The ads that a check ought to find again. `fetches` is that check.
_IS_EXPECTED_SQL = t"""(
    -- The baseline knew the ad. Later ads may belong to a third party.
    first_fetch_id <= %(baseline_id)s
    -- The last full check, or a later check, has found it.
    AND last_fetch_id >= %(last_full_check_id)s
    -- This check has found it, or else it is too recent to have aged out of the archive.
    AND (
        last_fetch_id >= fetches.id
        OR coalesce(last_shown >= asked_at - %(listed_for)s, true)
    )
)"""


def _count_by_advertiser_sql(tables: Template, which_ads: Template) -> bytes:
    """Return a statement with one row per advertiser: its expected, missing and found ads."""
    return fragment_text(t"""
        SELECT advertiser_id,
            count(*) FILTER (WHERE is_expected) AS expected,
            count(*) FILTER (WHERE is_expected AND NOT is_found) AS missing,
            count(*) FILTER (WHERE is_found) AS found
        FROM {tables}, LATERAL (
            SELECT advertiser_id,
                last_fetch_id >= fetches.id AS is_found,
                {_IS_EXPECTED_SQL} AS is_expected
            FROM ads
            WHERE {which_ads}
            OFFSET 0  -- This keeps the planner from merging the subquery.
        ) stored
        WHERE fetches.id = %(check_id)s
        GROUP BY advertiser_id
    """).encode()


_COUNT_ALL_ADS = _count_by_advertiser_sql(tables=t"fetches", which_ads=t"domain = %(domain)s")
# The index on `last_shown` begins with the format, so each format is looked up separately.
_COUNT_RUNNING_ADS = _count_by_advertiser_sql(
    tables=t"fetches, unnest(CAST(%(formats)s AS smallint[])) AS wanted (format)",
    which_ads=t"domain = %(domain)s AND format = wanted.format AND last_shown >= %(running_from)s",
)

# Sets `ads_left` of each advertiser that has lost ads, from a JSON object of counts by advertiser.
# Those that still have `ads_left` from an earlier takedown are updated too, because the return of
# their ads can also end this takedown.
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
    AND last_fetch_id >= %(last_full_check_id)s AND last_fetch_id < %(check_id)s
    AND last_shown >= now() - %(listed_for)s
"""


def count_missing_ads(
    raw: RawConnection, domain: str, check_id: int, last_full_check_id: int | None
) -> int:
    """Return how many known ads a check did not find, although they cannot have expired."""
    parameters = {
        "domain": domain,
        "check_id": check_id,
        "last_full_check_id": last_full_check_id or 0,
        "listed_for": LISTED_FOR,
    }
    return int(run_prepared(raw, _COUNT_MISSING_ADS, parameters).fetchall()[0].ads)


def detect_takedown(raw: RawConnection, check: EndedCheck) -> Shrinkage:
    """Return whether a finished check suspects or confirms a takedown, and record who lost ads.

    The caller must have locked the domain.
    """
    if _counters_rule_out_takedown(raw, check):  # This saves the queries that read every ad.
        return Shrinkage()

    baseline = _read_baseline(raw, check)
    baseline_id = check.id - 1  # Without a baseline, the ads of all earlier checks are expected.
    if baseline:
        baseline_id = baseline.id
    parameters = {
        "domain": check.domain,
        "check_id": check.id,
        "baseline_id": baseline_id,
        "last_full_check_id": check.last_full_check_id or 0,
        "listed_for": LISTED_FOR,
        "formats": sorted(FORMATS_BY_CODE),
        "running_from": running_from(raw, check),
    }
    running_ads = _sum_rows(run_prepared(raw, _COUNT_RUNNING_ADS, parameters).fetchall())

    # Only a full check has read far enough to miss an old ad.
    advertisers = []
    all_ads = None
    if check.kind == CheckKind.FULL:
        advertisers = run_prepared(raw, _COUNT_ALL_ADS, parameters).fetchall()
        all_ads = _sum_rows(advertisers)

    shrinkage = evaluate_missing_ads(running_ads, all_ads, was_doubted=check.may_confirm_loss)
    if shrinkage.lost:  # The takedown is confirmed.
        ads_left = {
            "domain": check.domain,
            "advertisers": [row.advertiser_id for row in advertisers if row.missing],
            "found": json.dumps({row.advertiser_id: row.found for row in advertisers}),
        }
        run_prepared(raw, _RECORD_ADS_LEFT, ads_left)
    return shrinkage


def running_from(raw: RawConnection, check: EndedCheck) -> datetime | None:
    """Return the last-shown time from which ads count as running."""
    # While a loss is suspected, the time stays fixed, so that each check looks for the same ads.
    if check.doubted_from is not None:
        return check.doubted_from
    if check.until is not None:  # A short check has read back to this time.
        return check.until
    baseline = _read_baseline(raw, check)
    if baseline is None or baseline.start_mark is None:
        return None
    newest_shown_at: datetime = baseline.start_mark
    return newest_shown_at - RUNNING_FOR


def _read_baseline(raw: RawConnection, check: EndedCheck) -> Any:
    parameters = {"domain": check.domain, "check_id": check.id}
    return run_prepared(raw, _SELECT_BASELINE, parameters).fetchone()


def _counters_rule_out_takedown(raw: RawConnection, check: EndedCheck) -> bool:
    """Return whether a check has found so many ads that they need not be compared one by one."""
    if check.found >= check.ads:  # It has found every stored ad.
        return True
    found_again = check.found - check.new
    if found_again >= max(_SHORTCUT_MIN_ADS, check.ads * TAKEDOWN_FRACTION):
        return True

    # For a short check, it is also enough to have found most of the running ads.
    if check.kind != CheckKind.SHORT or check.until is None:
        return False
    is_loss_suspected = check.doubted_for is not None
    if is_loss_suspected or found_again < _SHORTCUT_MIN_RUNNING:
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
