"""Decide which stored ad texts can now be evaluated for copy changes, such as price cuts.

A check may find a new ad with "20% off". That is only news if no older active ad says so too, but
OCR may take hours to read those. So the new text, a row of `ad_versions`, waits for them. Pictures
that were pruned unread are not waited for.

Until a version is evaluated, its column `pending` says how to report its copy changes:

- `news`: a check saw the ad begin or change.
- `first`: the ad began in the week before the domain's first check. Only major offers are news.
- `past`: the copy changes are inferred from the ads' dates, and are not news.
- `inherited`: a release before 0.5 may have reported the ad, so its copy changes are backdated.
- `corrected`: better OCR has corrected the text, which is not a copy change.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.postgres.older_ads import (
    NewAds,
    awaits_rereading,
    read_ready_domains,
)
from ppcfetch.catalogue.figures import new_ad_cutoff
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.infrastructure.database.sql import run_sql

OCR_RETRY_TIMEOUT = timedelta(days=7)
"""How long versions wait for OCR to retry older pictures, in case the OCR worker has stopped."""
_PAST_TIMEOUT = timedelta(days=1)
"""How long `past` and `first` versions wait for the domain's other ads to be read."""
INFERRED = frozenset({"past", "first"})
"""The values of `pending` whose copy changes no check has seen."""


class PendingGroup(NamedTuple):
    """Pending versions whose copy changes are reported in the same way."""

    pending: str
    check_id: int = 0
    found_at: datetime | None = None
    """When their check ended."""
    news_check: int | None = None
    news_day: date | None = None
    is_later: bool = False
    """Selects the `past` versions found after check `news_check` that began on or after `news_day`.
    They are not older than the pending news, so they are evaluated after it."""


class Readiness(NamedTuple):
    """The groups of versions that can be evaluated now."""

    groups: Sequence[PendingGroup]
    is_everything_read: bool
    """Whether all active ads are read and no other version waits, so that endings are certain."""
    read_ads: int | None = None
    """How many of the active ads count as read, if not all."""


def read_readiness(
    connection: Connection, active_ads: NewAds, now: datetime, first_check_id: int
) -> Readiness:
    """Return the groups that are ready, in the order in which to evaluate them.

    `active_ads` has the domain's name, and cut-offs by which all its active ads count as older.
    """
    # This mapping has an entry for the domain only if enough of its active ads are read.
    ready_domains = read_ready_domains(connection, [active_ads])
    group_rows = _select_pending_groups(connection, active_ads.domain, first_check_id)
    ready = list(
        _ready_groups(connection, group_rows, active_ads, now, is_all_read=bool(ready_domains))
    )
    # Query this last, so that all text that was counted as read is also stored as versions.
    if not (ready or ready_domains) or has_unrecorded(connection, active_ads.domain):
        return Readiness((), is_everything_read=False)
    is_all = bool(ready_domains) and len(ready) == len(group_rows)
    return Readiness(
        list(_order_groups(ready, group_rows)), is_all, ready_domains.get(active_ads.domain)
    )


def _select_pending_groups(
    connection: Connection, domain: str, first_check_id: int
) -> Sequence[Row[Any]]:
    # One row per `pending` value and check. `base` is the previous check, which ended at
    # `compared`.
    query = t"""
        SELECT waiting.*, own.finished_at AS found_at, base.id AS base, base.finished_at AS compared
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
        ) base ON true
        ORDER BY pending = 'past' DESC, fetch_id, pending
    """
    return run_sql(connection, query).all()


def has_unrecorded(connection: Connection, domain: str) -> bool:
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
    only_check = None if group.pending in {"past", "corrected"} else group.check_id
    # Selects the versions of one `PendingGroup`. `IS NOT false` lets a NULL `only_check` match any
    # check. The `coalesce` computes a version's `is_later`, which is false if there is no
    # `news_check`.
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
            AND (fetch_id = {only_check}) IS NOT false
            AND coalesce(fetch_id > {group.news_check} AND day >= {group.news_day}, false)
                = {group.is_later}
        ORDER BY day, id LIMIT {limit}
    """
    return list(run_sql(connection, version_ids_query).scalars())


def _ready_groups(
    connection: Connection,
    group_rows: Sequence[Row[Any]],
    active_ads: NewAds,
    now: datetime,
    *,
    is_all_read: bool,
) -> Iterator[Row[Any]]:
    """Yield the ready rows: inferred ones first, then each check until one has to wait."""
    checks = []
    for check in (row for row in group_rows if row.pending not in INFERRED):
        # Wait for the ads that the previous check knew, or that began too early to be new.
        older = active_ads
        if check.base and check.found_at:
            older = replace(active_ads, base=check.base, start=_new_ad_cutoff(check))
        if not (is_all_read or read_ready_domains(connection, [older])):
            break
        is_recent = (check.found_at or now) > now - OCR_RETRY_TIMEOUT
        if check.pending == "news" and is_recent:
            models = _read_ocr_models(connection, active_ads.domain, check.fetch_id)
            if awaits_rereading(connection, active_ads.domain, models):
                break
        checks.append(check)
    # Inferred versions are the history that news is compared with, so a ready check frees them.
    inferred = [row for row in group_rows if row.pending in INFERRED]
    has_timed_out = any(row.recorded_at <= now - _PAST_TIMEOUT for row in inferred)
    if checks or is_all_read or has_timed_out:
        yield from inferred
    yield from checks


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
    ready: Sequence[Row[Any]], group_rows: Sequence[Row[Any]]
) -> Iterator[PendingGroup]:
    """Yield `past` versions as one group, then the other groups, then later `past` versions."""
    news = [row for row in group_rows if row.pending not in INFERRED and row.base and row.found_at]
    # One group covers the `past` versions of all checks.
    past = next(
        (PendingGroup("past", row.fetch_id) for row in ready if row.pending == "past"), None
    )
    if past and news:
        day = archive_day(_new_ad_cutoff(news[0]))
        past = past._replace(news_check=news[0].fetch_id, news_day=day)
    if past:
        yield past
    for row in ready:
        if row.pending != "past":
            yield PendingGroup(row.pending, row.fetch_id, row.found_at)
    if past and news and len(ready) == len(group_rows):
        yield past._replace(is_later=True)


def _new_ad_cutoff(check: Row[Any]) -> datetime:
    return new_ad_cutoff(min(check.compared, check.found_at))  # The clock may have been set back.
