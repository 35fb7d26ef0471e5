"""Decide which stored ad texts can now be evaluated for copy changes, such as price cuts.

A check may find a new ad with "20% off". That is only news if no older active ad says so too, but
OCR may take hours to read those. So the new text waits for them, as a *version*: a row of
`ad_versions`. Pictures that were pruned unread are not waited for.

Until a version is evaluated, its column `pending` says how to report its copy changes:

- `news`: a check saw the ad begin or change.
- `first`: the ad began in the week before the domain's first check. Only major offers are news.
- `past`: the copy changes are inferred from the ads' dates, and are not news.
- `inherited`: a release before 0.5 may have reported the ad, so its copy changes are backdated.
- `corrected`: better OCR has corrected the text, which is not a copy change.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.postgres.older_ads import OlderAds, awaits_rereading, read_coverage
from ppcfetch.catalogue.figures import new_ad_cutoff
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.infrastructure.database.sql import run_sql

OCR_RETRY_TIMEOUT = timedelta(days=7)
"""How long versions wait for OCR to retry older pictures, in case the OCR worker has stopped."""
_PAST_TIMEOUT = timedelta(days=1)
"""How long `past` and `first` versions wait for the domain's other ads to be read."""
INFERRED = frozenset({"past", "first"})
"""The values of `pending` whose copy changes no check has seen."""


class NewsBoundary(NamedTuple):
    """Where the earliest pending news begins.

    A `past` version is *after* the boundary if a later check found it, and it began on `day` or
    later. It is then no older than the news, and must not be evaluated before the news.
    """

    check_id: int
    day: date


class PendingGroup(NamedTuple):
    """Pending versions whose copy changes are reported in the same way."""

    pending: str
    check_id: int = 0
    checked_at: datetime | None = None
    """When their check ended."""
    boundary: NewsBoundary | None = None
    """Splits the `past` versions into two groups, if news is pending too."""
    is_after_boundary: bool = False


class Readiness(NamedTuple):
    """The groups of versions that can be evaluated now."""

    groups: Sequence[PendingGroup]
    is_everything_read: bool
    """Whether all active ads are read and no other version waits, so that endings are certain."""
    read_ads: int | None = None
    """How many of the active ads count as read, if not all."""


def read_readiness(
    connection: Connection, active_ads: OlderAds, now: datetime, first_check_id: int
) -> Readiness:
    """Return the groups that are ready, in the order in which to evaluate them.

    `active_ads` must select all active ads of the domain.
    """
    coverage = read_coverage(connection, active_ads)
    group_rows = _select_pending_groups(connection, active_ads.domain, first_check_id)
    ready_rows = _ready_groups(
        connection, group_rows, active_ads, now, is_all_read=coverage.is_enough
    )
    nothing_ready = Readiness((), is_everything_read=False)
    if not ready_rows and not coverage.is_enough:
        return nothing_ready
    # Query this last, so that all text that was counted as read is also stored as versions.
    if has_queued_text(connection, active_ads.domain):
        return nothing_ready

    is_everything_read = coverage.is_enough and len(ready_rows) == len(group_rows)
    return Readiness(_order_groups(ready_rows, group_rows), is_everything_read, coverage.read_ads)


def _select_pending_groups(
    connection: Connection, domain: str, first_check_id: int
) -> Sequence[Row[Any]]:
    """Return a row for each value of `pending` and check, with the complete check before it."""
    query = t"""
        SELECT waiting.*, own.finished_at AS checked_at,
            previous.id AS previous_check_id, previous.finished_at AS previous_check_at
        FROM (
            SELECT pending, fetch_id, min(recorded_at) AS recorded_at FROM ad_versions
            WHERE domain = {domain} AND pending <> 'corrected' GROUP BY pending, fetch_id
        ) waiting
        LEFT JOIN complete_checks own ON own.id = waiting.fetch_id
        LEFT JOIN LATERAL (
            SELECT id, finished_at FROM complete_checks
            WHERE domain = {domain} AND id < waiting.fetch_id
                AND (NOT has_recent_gap OR id = {first_check_id}) -- As in `wording_queue`.
            ORDER BY id DESC LIMIT 1
        ) previous ON true
        ORDER BY pending = 'past' DESC, fetch_id, pending
    """
    return run_sql(connection, query).all()


def has_queued_text(connection: Connection, domain: str) -> bool:
    """Return whether the text of any checked ad still waits to be stored as a version."""
    # Ignores the ads of an unfinished check, which cannot be older than any pending version.
    statement = t"""
        SELECT EXISTS (
            SELECT FROM wording_queue queued
            CROSS JOIN LATERAL (
                SELECT FROM ads
                WHERE domain = {domain} AND advertiser_id = queued.advertiser_id
                    AND creative_id = queued.creative_id
                    AND first_fetch_id <= (
                        SELECT max(id) FROM complete_checks
                        WHERE domain = {domain} AND NOT has_recent_gap
                    )
                OFFSET 0
            ) checked
            WHERE domain = {domain}
        )
    """
    return bool(run_sql(connection, statement).scalar())


def read_pending_ids(
    connection: Connection, domain: str, group: PendingGroup, limit: int
) -> list[int]:
    """Return up to `limit` version IDs of a group, the earliest first."""
    is_of_check = t"(fetch_id = {group.check_id}) IS NOT false"
    if group.pending in {"past", "corrected"}:
        is_of_check = t"true"  # These groups span all checks.

    is_after_boundary = t"false"
    if group.boundary:
        is_after_boundary = t"""
            coalesce(fetch_id > {group.boundary.check_id} AND day >= {group.boundary.day}, false)
        """

    version_ids_query = t"""
        SELECT id FROM ad_versions
        CROSS JOIN LATERAL (
            SELECT coalesce(edited_on, {archive_day_sql(t"first_shown")}, '-infinity') AS day
            FROM ads
            WHERE domain = {domain} AND advertiser_id = ad_versions.advertiser_id
                AND creative_id = ad_versions.creative_id
            OFFSET 0
        ) ad
        WHERE domain = {domain} AND pending = {group.pending}
            AND {is_of_check}
            AND {is_after_boundary} = {group.is_after_boundary}
        ORDER BY day, id
        LIMIT {limit}
    """
    return list(run_sql(connection, version_ids_query).scalars())


def _ready_groups(
    connection: Connection,
    group_rows: Sequence[Row[Any]],
    active_ads: OlderAds,
    now: datetime,
    *,
    is_all_read: bool,
) -> list[Row[Any]]:
    """Return the ready groups: the inferred ones, then those that checks saw, oldest first."""
    inferred = [row for row in group_rows if row.pending in INFERRED]
    observed = [row for row in group_rows if row.pending not in INFERRED]

    ready_observed = []
    for row in observed:
        # Checks are evaluated in order, so a group that waits also holds back all later groups.
        if not is_all_read and not _are_older_ads_read(connection, row, active_ads):
            break
        if _waits_for_ocr_retry(connection, row, active_ads.domain, now):
            break
        ready_observed.append(row)

    # Inferred versions are the history that news is compared with, so a ready check frees them.
    has_timed_out = any(row.recorded_at <= now - _PAST_TIMEOUT for row in inferred)
    if ready_observed or is_all_read or has_timed_out:
        return inferred + ready_observed
    return []


def _are_older_ads_read(connection: Connection, group_row: Row[Any], active_ads: OlderAds) -> bool:
    """Test the ads that the previous check knew, and those that began too early to be new."""
    older = active_ads
    if _has_previous_check(group_row):
        older = replace(
            active_ads,
            found_by_check_id=group_row.previous_check_id,
            began_before=_new_ad_cutoff(group_row),
        )
    return read_coverage(connection, older).is_enough


def _waits_for_ocr_retry(
    connection: Connection, group_row: Row[Any], domain: str, now: datetime
) -> bool:
    if group_row.pending != "news":
        return False
    if group_row.checked_at and group_row.checked_at <= now - OCR_RETRY_TIMEOUT:
        return False
    models = _read_ocr_models(connection, domain, group_row.fetch_id)
    return awaits_rereading(connection, domain, models)


def _read_ocr_models(connection: Connection, domain: str, check_id: int) -> Sequence[str]:
    # `OFFSET 0`, here and above, makes PostgreSQL run the subquery as one index lookup per row.
    query = t"""
        SELECT DISTINCT split_part(read_by, '/', 1) FROM ad_versions
        CROSS JOIN LATERAL (
            SELECT read_by FROM ad_content
            WHERE domain = {domain} AND advertiser_id = ad_versions.advertiser_id
                AND creative_id = ad_versions.creative_id AND read_by IS NOT NULL
            OFFSET 0
        ) content
        WHERE domain = {domain} AND pending = 'news' AND fetch_id = {check_id}
    """
    return run_sql(connection, query).scalars().all()


def _order_groups(
    ready_rows: Sequence[Row[Any]], all_rows: Sequence[Row[Any]]
) -> list[PendingGroup]:
    """Put the `past` versions before the other groups, except those after the `NewsBoundary`."""
    past_rows = []
    other_groups = []
    for row in ready_rows:
        if row.pending == "past":
            past_rows.append(row)
        else:
            other_groups.append(PendingGroup(row.pending, row.fetch_id, row.checked_at))
    if not past_rows:
        return other_groups

    # One group covers the `past` versions of all checks.
    boundary = _find_news_boundary(all_rows)
    past = PendingGroup("past", past_rows[0].fetch_id, boundary=boundary)
    groups = [past, *other_groups]
    if boundary and len(ready_rows) == len(all_rows):
        groups.append(past._replace(is_after_boundary=True))
    return groups


def _find_news_boundary(group_rows: Sequence[Row[Any]]) -> NewsBoundary | None:
    for row in group_rows:
        if row.pending not in INFERRED and _has_previous_check(row):
            return NewsBoundary(row.fetch_id, archive_day(_new_ad_cutoff(row)))
    return None


def _has_previous_check(group_row: Row[Any]) -> bool:
    """Return whether a group's check is complete, and can be compared with an earlier check."""
    return bool(group_row.previous_check_id and group_row.checked_at)


def _new_ad_cutoff(group_row: Row[Any]) -> datetime:
    # The clock may have been set back between the two checks.
    return new_ad_cutoff(min(group_row.previous_check_at, group_row.checked_at))
