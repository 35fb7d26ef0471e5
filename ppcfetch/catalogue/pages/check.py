"""Load the data for a check's page: its result, and the ads that were new or changed.

The page of oak.example reports "4 new ads" for today's check. A user follows that link to see the
four ads, and the known ads that this check found to have changed.

A check (a row of `fetches`) is compared with the *previous check*: the last one before it that did
not stop or fail midway, and that cannot have missed running ads (`has_recent_gap`). An ad is *new*
if it was first stored since then, and also first shown recently. Without a previous check, nothing
is new or changed.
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
    """End of the previous check; None if there is nothing to compare with."""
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
    """End of the previous check; None if there is nothing to compare with."""
    new: CheckAds = CheckAds()
    """Ads that are new since `before`, the newest first."""
    changed: CheckAds = CheckAds()
    """Ads whose most recent change was found by this check."""


@dataclass(frozen=True, slots=True)
class _Selection:
    """Selects a domain's ads by the check that added or changed them, and by one of their dates."""

    domain: str
    check_column: Template
    """The column of `ads` that must be between the two check IDs."""
    first_check_id: int
    last_check_id: int
    date_column: Template
    """The column of `ads` that must be between the two dates. The ads are also sorted by it."""
    earliest: datetime | str = "-infinity"
    latest: datetime | str = "infinity"


def read_check(connection: Connection, domain: DomainName, check_id: int) -> CheckPage:
    """Load a check with its new and changed ads. Raises: NotFound."""
    check = find_check(connection, check_id)
    if check is None or check.domain.name != domain.name:
        raise NotFound(f"there is no check {check_id} of {domain}")
    previous = _read_previous_check(connection, check)
    if previous is None:
        return CheckPage(check, None)
    changed_ads = _Selection(
        domain=check.domain.name,
        check_column=t"changed_fetch_id",
        first_check_id=check.id,
        last_check_id=check.id,
        date_column=t"last_shown",
    )
    return CheckPage(
        check=check,
        before=previous.checked_at,
        new=_read_selected_ads(connection, _select_new_ads(check, previous)),
        changed=_read_selected_ads(connection, changed_ads),
    )


def read_outcome(connection: Connection, check: Check) -> CheckOutcome:
    """Count the ads that the page of a check lists as new."""
    previous = _read_previous_check(connection, check)
    if previous is None:
        return CheckOutcome()
    selection = _select_new_ads(check, previous)

    # Counts all ads that these checks stored for the first time, even those too old to be "new".
    query = t"""
        SELECT sum(new) FROM fetches
        WHERE domain = {check.domain.name} AND id BETWEEN {selection.first_check_id} AND {check.id}
    """
    added_count = run_sql(connection, query).scalar()
    if not added_count:
        return CheckOutcome(previous.checked_at)

    format_rows = _count_by_format(connection, selection)
    new_ads = sum(row.selected_ads for row in format_rows)
    reached_limit = any(row.scanned_ads == MAX_SCANNED_PER_FORMAT for row in format_rows)
    may_be_more = reached_limit and new_ads < added_count
    return CheckOutcome(previous.checked_at, new_ads, may_be_more)


def read_first_complete_id(connection: Connection, domain: DomainName) -> int | None:
    """Return the ID of a domain's first complete check; None if there is none, or it is deleted.

    Retention deletes old checks, so the oldest remaining check may not have been the first. If it
    found 100 ads, but the remaining checks up to it stored only 5, a deleted check stored the rest.
    """
    query = t"""
        SELECT id
        FROM (
            SELECT id, found AS found_ads FROM fetches
            WHERE id = (
                SELECT min(id) FROM complete_checks
                WHERE domain = {domain.name} AND NOT has_recent_gap
            )
        ) oldest
        WHERE oldest.found_ads <= (
            SELECT sum(new) FROM fetches WHERE domain = {domain.name} AND id <= oldest.id
        )
    """
    check_id: int | None = run_sql(connection, query).scalar()
    return check_id


def _read_previous_check(connection: Connection, check: Check) -> Row[Any] | None:
    query = t"""
        SELECT id, checked_at,
            -- Whether the later check read old ads that earlier checks had missed.
            (SELECT fills_gap FROM fetches WHERE id = {check.id}) AS is_followed_by_gap_fill
        FROM complete_checks
        WHERE domain = {check.domain.name} AND id < {check.id} AND NOT has_recent_gap
        ORDER BY id DESC
        LIMIT 1
    """
    return run_sql(connection, query).one_or_none()


def _select_new_ads(check: Check, previous: Row[Any]) -> _Selection:
    first_check_id = check.id
    if check.state is CheckState.DONE:
        # A complete check includes the ads that stopped or failed checks found in between.
        # Otherwise it would report "no new ads" for a period that had some.
        first_check_id = previous.id + 1

    ended_at = check.finished_at or check.asked_at
    first_day = first_new_day(
        found_on=archive_day(ended_at),
        compared_on=archive_day(previous.checked_at),
        after_gap=previous.is_followed_by_gap_fill,
    )
    return _Selection(
        domain=check.domain.name,
        check_column=t"first_fetch_id",
        first_check_id=first_check_id,
        last_check_id=check.id,
        date_column=t"first_shown",
        earliest=start_of(first_day),
        latest=ended_at + ARCHIVE_DATE_MARGIN,
    )


def _count_by_format(connection: Connection, selection: _Selection) -> Sequence[Row[Any]]:
    """Count the scanned and the selected ads of each format, without reading their content."""
    query = t"""
        SELECT count(*) AS scanned_ads,
            count(*) FILTER (WHERE {_is_from_checks_sql(selection)}) AS selected_ads
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS formats (format)
        CROSS JOIN LATERAL ({_scan_sql(selection, selection.check_column)}) scanned
        GROUP BY formats.format
    """
    return run_sql(connection, query).all()


def _read_selected_ads(connection: Connection, selection: _Selection) -> CheckAds:
    # One row per ad. The imported fragments expect the ads under the name `selected`.
    query = t"""
        SELECT selected.*, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(CAST({sorted(FORMATS_BY_CODE)} AS smallint[])) AS formats (format)
        CROSS JOIN LATERAL (
            SELECT scanned.*,
                count(*) OVER () AS format_total  -- This is counted before the LIMIT applies.
            FROM ({_scan_sql(selection, t"*")}) scanned
            WHERE {_is_from_checks_sql(selection)}
            LIMIT {MAX_ADS_PER_FORMAT}
        ) selected
        LEFT JOIN advertisers ON advertisers.advertiser_id = selected.advertiser_id
        {JOIN_CONTENT_SQL}
        ORDER BY selected.{selection.date_column} DESC, selected.advertiser_id, selected.creative_id
    """
    rows = run_sql(connection, query).all()
    total_by_format = {row.format: row.format_total for row in rows}
    return CheckAds(ads=[stored_ad(row) for row in rows], count=sum(total_by_format.values()))


def _scan_sql(selection: _Selection, columns: Template) -> Template:
    """Return a subquery for the newest ads of `formats.format` within the selection's dates."""
    return t"""
        SELECT {columns} FROM ads
        WHERE format = formats.format AND domain = {selection.domain}
            AND {selection.date_column} >= {selection.earliest}
            AND {selection.date_column} <= {selection.latest}
        ORDER BY {selection.date_column} DESC NULLS LAST, advertiser_id, creative_id
        LIMIT {MAX_SCANNED_PER_FORMAT}  -- Bounds the cost, however many ads the domain has.
    """


def _is_from_checks_sql(selection: _Selection) -> Template:
    return t"""
        {selection.check_column} BETWEEN {selection.first_check_id} AND {selection.last_check_id}
    """
