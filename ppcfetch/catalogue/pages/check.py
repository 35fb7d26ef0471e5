"""Load the data for a check's page: its result, and the ads that were new or changed.

A check is compared with the previous complete check: the last one that did not stop or fail midway.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, stored_ad
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.checks.lifecycle.check import Check, CheckState
from ppcfetch.checks.lifecycle.postgres.checks import find_check
from ppcfetch.days import archive_day, first_new_day, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.sql import run_sql

MAX_SCANNED_PER_FORMAT = 5_000
"""Per ad format, this many of the newest ads are scanned for new or changed ones."""
MAX_ADS_PER_FORMAT = 300
"""Per ad format, at most this many new ads and this many changed ads are loaded."""
ARCHIVE_DATE_MARGIN = timedelta(days=1)
"""Ads may be dated this long after the check, because the archive's days may begin before ours."""


@dataclass(frozen=True, slots=True)
class CheckOutcome:
    """How many ads are new in a check."""

    before: datetime | None = None
    """End of the last complete check before it; None if there is nothing to compare with."""
    new_ads: int = 0
    may_be_more: bool = False
    """Whether the scan hit its limit before it had found all the ads that were added."""


@dataclass(frozen=True, slots=True)
class CheckAds:
    """The new or the changed ads of a check."""

    ads: Sequence[StoredAd] = ()
    """A few hundred at most, so possibly fewer than `count`."""
    count: int = 0


@dataclass(frozen=True, slots=True)
class CheckPage:
    """The data for a check's page."""

    check: Check
    before: datetime | None
    """End of the last complete check before it; None if there is nothing to compare with."""
    new: CheckAds = CheckAds()
    """Ads that are new since `before`, the newest first."""
    changed: CheckAds = CheckAds()
    """Ads whose most recent change was found by this check."""


@dataclass(frozen=True, slots=True)
class _Window:
    """Selects the ads that the checks from `first_id` to `check` found, within a range of dates."""

    check: Check
    first_id: int
    start: datetime | str
    """The earliest date, or "-infinity"."""
    until: datetime | str
    """The latest date, or "infinity"."""


def read_check(connection: Connection, domain: DomainName, check_id: int) -> CheckPage:
    """Load a check with its new and changed ads. Raises: NotFound."""
    check = find_check(connection, check_id)
    if check is None or check.domain.name != domain.name:
        raise NotFound(f"there is no check {check_id} of {domain}")
    previous = _read_previous_check(connection, check)
    if previous is None:
        return CheckPage(check, None)
    new_window = _new_ads_window(check, previous)
    changed_window = _Window(check, check.id, "-infinity", "infinity")
    return CheckPage(
        check=check,
        before=previous.checked_at,
        new=_read_check_ads(connection, new_window, t"first_fetch_id", t"first_shown"),
        changed=_read_check_ads(connection, changed_window, t"changed_fetch_id", t"last_shown"),
    )


def read_outcome(connection: Connection, check: Check) -> CheckOutcome:
    """Count the ads that the page of a check lists as new."""
    previous = _read_previous_check(connection, check)
    if previous is None:
        return CheckOutcome()
    window = _new_ads_window(check, previous)
    # Counts all ads that these checks stored for the first time, even those too old to be "new".
    query = t"""
        SELECT sum(new) FROM fetches
        WHERE domain = {check.domain.name} AND id BETWEEN {window.first_id} AND {check.id}
    """
    added_count = run_sql(connection, query).scalar()
    if not added_count:
        return CheckOutcome(previous.checked_at)
    format_rows = _count_new_by_format(connection, window)
    new_ads = sum(row.new_ads for row in format_rows)
    reached_limit = any(row.looked_at == MAX_SCANNED_PER_FORMAT for row in format_rows)
    return CheckOutcome(previous.checked_at, new_ads, reached_limit and new_ads < added_count)


def read_first_complete_id(connection: Connection, domain: DomainName) -> int | None:
    """Return the ID of a domain's first complete check; None if there is none, or it is deleted."""
    query = t"""
        SELECT id FROM (
            SELECT id, found FROM fetches
            WHERE id = (
                SELECT min(id) FROM complete_checks
                WHERE domain = {domain.name} AND NOT has_recent_gap
            )
        ) oldest
        -- Retention may have deleted earlier checks. Then the checks that are left do not account
        -- for the ads which this check found.
        WHERE found <= (
            SELECT sum(new) FROM fetches WHERE domain = {domain.name} AND id <= oldest.id
        )
    """
    check_id: int | None = run_sql(connection, query).scalar()
    return check_id


def _read_previous_check(connection: Connection, check: Check) -> Row[Any] | None:
    # The first complete check of a domain has none before it, so nothing is new in it.
    query = t"""
        SELECT id, checked_at, (SELECT fills_gap FROM fetches WHERE id = {check.id}) AS had_gap
        FROM complete_checks
        WHERE domain = {check.domain.name} AND id < {check.id} AND NOT has_recent_gap
        ORDER BY id DESC LIMIT 1
    """
    return run_sql(connection, query).one_or_none()


def _new_ads_window(check: Check, previous: Row[Any]) -> _Window:
    """Return the window that selects the ads new since the previous complete check.

    A complete check includes the ads that stopped or failed checks found in between. Otherwise it
    would report "no new ads" for a period that had some.
    """
    ended_at = check.finished_at or check.asked_at
    first_day = first_new_day(
        archive_day(ended_at), archive_day(previous.checked_at), after_gap=previous.had_gap
    )
    first_id = previous.id + 1 if check.state is CheckState.DONE else check.id
    return _Window(check, first_id, start_of(first_day), ended_at + ARCHIVE_DATE_MARGIN)


def _count_new_by_format(connection: Connection, window: _Window) -> Sequence[Row[Any]]:
    """Count the new ads that `_read_check_ads` lists, without reading their content."""
    query = t"""
        SELECT count(*) AS looked_at,
            count(*) FILTER (WHERE first_fetch_id BETWEEN {window.first_id} AND {window.check.id})
                AS new_ads
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT first_fetch_id FROM ads
            WHERE format = wanted.format AND domain = {window.check.domain.name}
                AND first_shown >= {window.start} AND first_shown <= {window.until}
            ORDER BY first_shown DESC NULLS LAST, advertiser_id, creative_id
            LIMIT {MAX_SCANNED_PER_FORMAT}
        ) shown_then
        GROUP BY wanted.format
    """
    return run_sql(connection, query).all()


def _read_check_ads(
    connection: Connection, window: _Window, column: Template, shown: Template
) -> CheckAds:
    """Load the ads that a window's checks added or changed. `column` holds that check's ID."""
    # To bound the cost, `shown_then` scans only the newest ads per format, by the date `shown`.
    # `counted` is the number of matches in the row's format, before the last limit.
    query = t"""
        SELECT kept.*, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS wanted (format)
        CROSS JOIN LATERAL (
            SELECT shown_then.*, count(*) OVER () AS counted FROM (
                SELECT * FROM ads
                WHERE format = wanted.format AND domain = {window.check.domain.name}
                    AND {shown} >= {window.start} AND {shown} <= {window.until}
                ORDER BY {shown} DESC NULLS LAST, advertiser_id, creative_id
                LIMIT {MAX_SCANNED_PER_FORMAT}
            ) shown_then
            WHERE {column} BETWEEN {window.first_id} AND {window.check.id}
            LIMIT {MAX_ADS_PER_FORMAT}
        ) kept
        LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY kept.{shown} DESC, kept.advertiser_id, kept.creative_id
    """
    rows = run_sql(connection, query).all()
    return CheckAds(
        [stored_ad(row) for row in rows],
        # Every row repeats its format's total, so add up one value per format.
        sum({row.format: row.counted for row in rows}.values()),
    )
