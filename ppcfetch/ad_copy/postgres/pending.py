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

In the SQL, `OFFSET 0` makes PostgreSQL run a subquery as one index lookup per outer row.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, datetime, timedelta
from itertools import product
from typing import Literal, NamedTuple

import msgspec
from sqlalchemy import Connection

from ppcfetch.ad_copy.postgres.older_ads import OlderAds, awaits_rereading, read_coverage
from ppcfetch.catalogue.figures import new_ad_cutoff
from ppcfetch.days import archive_day, archive_day_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.text.prices.terms import OfferKind, Terms, changed_terms

OCR_RETRY_TIMEOUT = timedelta(days=7)
"""How long versions wait for OCR to retry older pictures, in case the OCR worker has stopped."""
_PAST_TIMEOUT = timedelta(days=1)
"""How long `past` and `first` versions wait for the domain's other ads to be read."""
INFERRED = frozenset({"past", "first"})
"""The values of `pending` whose copy changes no check has seen."""

type PendingState = Literal["news", "first", "past", "inherited", "corrected"]


class NewsBoundary(NamedTuple):
    """Where the earliest pending news begins.

    `past` versions are normally evaluated first, as the history that news is compared with. But one
    that a check after `check_id` found, and that began on `day` or later, is no older than the
    news. It is *after* the boundary, and is evaluated last.
    """

    check_id: int
    day: date


class PendingGroup(NamedTuple):
    """Pending versions whose copy changes are reported in the same way."""

    pending: PendingState
    check_id: int = 0
    checked_at: datetime | None = None
    """When their check ended."""
    boundary: NewsBoundary | None = None
    """Splits the `past` versions into two groups, if news is pending too."""
    is_after_boundary: bool = False
    offer_topics: tuple[int, ...] = ()
    """If given, the group is limited to the ads that have ever shown one of these offers."""


class _CheckGroup(NamedTuple):
    """The versions that one check has left in one pending state."""

    pending: PendingState
    check_id: int
    recorded_at: datetime
    """When the first of the versions was stored."""
    checked_at: datetime | None
    """When the check ended. None unless it is complete."""
    previous_check_id: int
    previous_check_at: datetime | None
    """When the complete check before it ended. Without such a check, this is None and the ID 0."""

    @property
    def new_ads_from(self) -> datetime | None:
        """The earliest start of an ad that was new in this check. None without two checks."""
        if self.checked_at is None or self.previous_check_at is None:
            return None
        # The clock may have been set back between the two checks.
        return new_ad_cutoff(min(self.previous_check_at, self.checked_at))


class Readiness(NamedTuple):
    """The groups of versions that can be evaluated now."""

    groups: Sequence[PendingGroup]
    can_detect_endings: bool
    """Whether all active ads are read and no group waits. Only then is an absent offer gone."""
    read_ads: int | None = None
    """How many of the active ads count as read, if not all."""


def read_readiness(
    connection: Connection, active_ads: OlderAds, now: datetime, first_check_id: int
) -> Readiness:
    """Return the groups that are ready, in the order in which to evaluate them.

    `active_ads` must select all active ads of the domain.
    """
    coverage = read_coverage(connection, active_ads)
    check_groups = _select_pending_groups(connection, active_ads.domain, first_check_id)
    ready_groups = _select_ready(
        connection, check_groups, active_ads, now, is_all_read=coverage.is_enough
    )
    nothing_ready = Readiness((), can_detect_endings=False)
    if not ready_groups and not coverage.is_enough:
        return nothing_ready
    # Query this last, so that all text that was counted as read is also stored as versions.
    if has_queued_text(connection, active_ads.domain):
        return nothing_ready

    can_detect_endings = coverage.is_enough and len(ready_groups) == len(check_groups)
    ordered_groups = _order_groups(ready_groups, check_groups)
    return Readiness(ordered_groups, can_detect_endings, coverage.read_ads)


def _select_pending_groups(
    connection: Connection, domain: str, first_check_id: int
) -> Sequence[_CheckGroup]:
    """Return a domain's groups: those that are `past`, then the others, each in order of checks."""
    query = t"""
        SELECT waiting.pending, waiting.fetch_id AS check_id, waiting.recorded_at,
            own.finished_at AS checked_at,
            coalesce(previous.id, 0) AS previous_check_id,
            previous.finished_at AS previous_check_at
        FROM (
            SELECT pending, fetch_id, min(recorded_at) AS recorded_at FROM ad_versions
            WHERE domain = {domain} AND pending <> 'corrected' GROUP BY pending, fetch_id
        ) waiting
        LEFT JOIN complete_checks own ON own.id = waiting.fetch_id
        LEFT JOIN LATERAL (
            SELECT id, finished_at FROM complete_checks
            WHERE domain = {domain} AND id < waiting.fetch_id
                -- A check with a recent gap has missed some running ads. The first check counts
                -- even so, or nothing after it would ever be news.
                AND (NOT has_recent_gap OR id = {first_check_id})
            ORDER BY id DESC LIMIT 1
        ) previous ON true
        ORDER BY pending = 'past' DESC, check_id, pending
    """
    return [_CheckGroup(**row._asdict()) for row in run_sql(connection, query)]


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
    is_of_check = t"(fetch_id = {group.check_id}) IS NOT false"  # Also true without a check.
    if group.pending in {"past", "corrected"}:
        is_of_check = t"true"  # These groups span all checks.

    is_after_boundary = t"false"
    if group.boundary:
        is_after_boundary = t"""
            coalesce(fetch_id > {group.boundary.check_id} AND day >= {group.boundary.day}, false)
        """

    is_of_wanted_ad = t"true"
    if group.offer_topics:
        is_of_wanted_ad = t"""EXISTS (
            SELECT FROM ad_versions same_ad
            WHERE same_ad.domain = {domain} AND same_ad.creative_id = ad_versions.creative_id
                AND same_ad.advertiser_id = ad_versions.advertiser_id
                AND same_ad.offer_topics && CAST({list(group.offer_topics)} AS integer[])
            OFFSET 0
        )"""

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
            AND {is_of_wanted_ad}
            AND {is_after_boundary} = {group.is_after_boundary}
        ORDER BY day, id
        LIMIT {limit}
    """
    return list(run_sql(connection, version_ids_query).scalars())


def read_swapped_offers(connection: Connection, domain: str) -> tuple[int, ...]:
    """Return the topics of the offers that pending edits have swapped, such as $80 and $60.

    An edit from $80 to 20% off changes no amount. It stays pending, so that its new offer is news
    once a check has read all running ads.
    """
    # One row for each distinct edit, with the ad's offers before and after it.
    edits_query = t"""
        SELECT DISTINCT previous.offer_topics AS before, edit.offer_topics AS after
        FROM ad_versions edit
        CROSS JOIN LATERAL (
            SELECT offer_topics FROM ad_versions
            WHERE domain = {domain} AND creative_id = edit.creative_id
                AND advertiser_id = edit.advertiser_id AND id + 0 < edit.id
            -- `id + 0` keeps PostgreSQL from scanning the primary key through all versions.
            ORDER BY id + 0 DESC LIMIT 1
        ) previous
        WHERE edit.domain = {domain} AND edit.pending = 'news'
    """
    swaps = []
    for edit in run_sql(connection, edits_query):
        before, after = set(edit.before), set(edit.after)
        if before - after and after - before:
            swaps.append((before - after, after - before))
    if not swaps:
        return ()

    # All phrases of a topic have the same terms, and the topic is the ID of the first of them.
    swapped = [topic for dropped, added in swaps for topic in dropped | added]
    terms_query = t"""
        SELECT id, CAST(terms AS text) AS terms FROM phrases
        WHERE domain = {domain} AND id = ANY(CAST({swapped} AS integer[])) AND terms IS NOT NULL
    """
    terms = {}
    for phrase in run_sql(connection, terms_query):
        terms[phrase.id] = msgspec.json.decode(phrase.terms, type=Terms)

    topics: set[int] = set()
    for dropped, added in swaps:
        pairs = product(dropped & terms.keys(), added & terms.keys())
        if any(_changes_amount(terms[old], terms[new]) for old, new in pairs):
            topics |= dropped | added
    return tuple(topics)


def _changes_amount(old: Terms, new: Terms) -> bool:
    if old.kind is new.kind and old.kind in {OfferKind.TRIAL, OfferKind.BUNDLE}:
        return True  # Their numbers, as in "3 for 2", are not stored as amounts.
    return bool(changed_terms(old, new))


def _select_ready(
    connection: Connection,
    check_groups: Sequence[_CheckGroup],
    active_ads: OlderAds,
    now: datetime,
    *,
    is_all_read: bool,
) -> list[_CheckGroup]:
    """Return the ready groups: the inferred ones, then those that checks saw, oldest first."""
    inferred = [group for group in check_groups if group.pending in INFERRED]
    observed = [group for group in check_groups if group.pending not in INFERRED]

    ready_observed = []
    for group in observed:
        # Checks are evaluated in order, so a group that waits also holds back all later groups.
        if not is_all_read and not _are_older_ads_read(connection, group, active_ads):
            break
        if _waits_for_ocr_retry(connection, group, active_ads.domain, now):
            break
        ready_observed.append(group)

    # News is compared with the inferred versions, so those cannot wait once any news is ready.
    has_timed_out = any(group.recorded_at <= now - _PAST_TIMEOUT for group in inferred)
    if ready_observed or is_all_read or has_timed_out:
        return inferred + ready_observed
    return []


def _are_older_ads_read(connection: Connection, group: _CheckGroup, active_ads: OlderAds) -> bool:
    """Return whether the ads are read that the previous check knew, or that are not new."""
    older = active_ads
    if new_ads_from := group.new_ads_from:
        older = replace(
            active_ads, found_by_check_id=group.previous_check_id, began_before=new_ads_from
        )
    return read_coverage(connection, older).is_enough


def _waits_for_ocr_retry(
    connection: Connection, group: _CheckGroup, domain: str, now: datetime
) -> bool:
    if group.pending != "news":
        return False
    if group.checked_at and group.checked_at <= now - OCR_RETRY_TIMEOUT:
        return False
    models = _read_ocr_models(connection, domain, group.check_id)
    return awaits_rereading(connection, domain, models)


def _read_ocr_models(connection: Connection, domain: str, check_id: int) -> Sequence[str]:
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
    ready_groups: Sequence[_CheckGroup], all_groups: Sequence[_CheckGroup]
) -> list[PendingGroup]:
    """Put the `past` versions before the other groups, except those after the `NewsBoundary`."""
    past_groups = []
    other_groups = []
    for group in ready_groups:
        if group.pending == "past":
            past_groups.append(group)
        else:
            other_groups.append(PendingGroup(group.pending, group.check_id, group.checked_at))
    if not past_groups:
        return other_groups

    # One group covers the `past` versions of all checks.
    boundary = _find_news_boundary(all_groups)
    past = PendingGroup("past", past_groups[0].check_id, boundary=boundary)
    groups = [past, *other_groups]
    if boundary and len(ready_groups) == len(all_groups):  # No news still waits.
        groups.append(past._replace(is_after_boundary=True))
    return groups


def _find_news_boundary(check_groups: Sequence[_CheckGroup]) -> NewsBoundary | None:
    for group in check_groups:
        if group.pending not in INFERRED and group.new_ads_from:
            return NewsBoundary(group.check_id, archive_day(group.new_ads_from))
    return None
