"""Work out which statements in a shared report are no longer valid, and why; called by `links`.

A stored report lists its dependencies, the keys of the facts that it relies on, such as `event:12`.
An invalid dependency has one of three causes:

- We have withdrawn the claim. The report loses the claim, and shows a correction.
- A user has removed or hidden something. The report loses that part silently.
- An ad was edited later, or another event now reports the same change. The claim stays.

A fall is a stop or cutback in advertising. Withdrawal dates are in `revised_claims`. That table,
events and mentions are never pruned, so corrections last.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import REPLACEMENT_GRACE, REPLACING_KINDS, CopyChange
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, SHORTEST_STOP
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.brand_alerts.mentions import read_ads_with_quote
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD, archive_day, archive_day_sql, start_of
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.dependencies import (
    FALL,
    IDLE,
    keys_of_kind,
    read_invalid_dependencies,
    supports_claim,
)
from ppcfetch.reports.mention_rows import find_quotation
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.stored_page import StoredPage

MENTION, BRAND_USE = "mention", "use"
"""The kinds of claim that are not events: a rival naming the client, and a use of its brand."""


@dataclass(frozen=True, slots=True)
class ReportedClaim:
    """A statement in a stored report, such as an event, a mention or a use of the brand."""

    domain: str
    kind: str
    """The kind of claim. For a copy change, this is its kind when the report was shared."""
    phrase: str = ""
    withdrawn_on: date | None = None
    is_backdated: bool = False
    """Whether the phrase is correct, but turned out to predate the period."""
    is_cutback: bool = False
    """Whether a withdrawn stop has proved to be a cutback."""


@dataclass(frozen=True, slots=True)
class InvalidatedParts:
    """The parts of a stored report that have become invalid since its link was created."""

    removed: Collection[str] = ()
    """The dependencies that users have removed, such as a rival deleted from the list."""
    claims: Mapping[str, ReportedClaim] = field(default_factory=dict)
    """By dependency: the withdrawn claims, and the events that may share a row with those."""


def read_invalid_parts(
    connection: Connection,
    options: ReportOptions,
    page: StoredPage,
    reported_kinds: Mapping[str, str],
) -> InvalidatedParts:
    """Return a stored report's invalid parts. `reported_kinds` is keyed by event ID."""
    dependencies = page.dependencies
    invalid = read_invalid_dependencies(connection, options, dependencies, reported_kinds)
    removed = {
        dependency for dependency in invalid if not dependency.startswith(("event:", "mention:"))
    }
    claims = dict(_read_withdrawn_falls(connection, options, dependencies))
    withdrawn_ids = _read_withdrawn_ids(connection, invalid, reported_kinds)
    ids = list(map(int, keys_of_kind("event", dependencies)))
    for event in _read_reported_events(connection, options, ids):
        reported_kind = reported_kinds.get(str(event.id))
        claim = _build_claim(event, reported_kind, is_withdrawn=event.id in withdrawn_ids)
        claims.setdefault(f"event:{event.id}", claim)  # A withdrawn fall already has its claim.
    claims.update(_read_misread_uses(connection, options, dependencies))
    # A quotation naming the client is gone. Its ads show whether it was edited or misread.
    for key in keys_of_kind(MENTION, invalid):
        dependency, rival = f"{MENTION}:{key}", key.partition("/")[0]
        quote = find_quotation(key, page.texts)
        # For each ad: when OCR corrected its text, or None if the quotation was not misread.
        reread_times = read_ads_with_quote(
            connection, options.user_id, options.list_id, (options.client.name, rival), quote=quote
        )
        if not reread_times:  # A user has dismissed the ads.
            removed.add(dependency)
        elif all(reread_times.values()):
            day = archive_day(max(filter(None, reread_times.values())))
            claims[dependency] = ReportedClaim(rival, MENTION, quote, day)
    return InvalidatedParts(removed - claims.keys(), claims)


def _read_reported_events(
    connection: Connection, options: ReportOptions, ids: list[int]
) -> Sequence[Row[Any]]:
    # One row per event: when it was revised, and when it was redated to before the period, if ever.
    query = t"""
        SELECT events.id, events.domain, coalesce(move ->> 'kind', kind) AS kind,
            phrase.text AS phrase,
            {archive_day_sql(t"coalesce(revised_at, now())")} AS revised_on, (
                SELECT revised_at FROM revised_claims
                WHERE domain = events.domain AND claim = 'day:' || events.id
                    AND revised_at > {options.listed_by} AND day < {options.period.first}
            ) AS backdated_at
        FROM events
        LEFT JOIN revised_claims revised ON revised.domain = events.domain
            AND claim = 'event:' || id
        LEFT JOIN phrases phrase
            ON phrase.domain = events.domain AND phrase.id = CAST(move ->> 'phrase_id' AS integer)
        WHERE events.id = ANY(CAST({ids} AS bigint[]))
    """
    return run_sql(connection, query).all()


def _read_withdrawn_ids(
    connection: Connection, invalid: Collection[str], reported_kinds: Mapping[str, str]
) -> set[int]:
    """Return the IDs of the invalidated events whose claim no other event has taken over."""
    ids = set(map(int, keys_of_kind("event", invalid)))
    successors = _read_successors(connection, list(ids)) if ids else ()
    return ids - {
        row.id for row in successors if supports_claim(row, reported_kinds.get(str(row.id)))
    }


def _read_successors(connection: Connection, ids: list[int]) -> Sequence[Row[Any]]:
    replacing = list(map(str, REPLACING_KINDS))
    # One row per withdrawn copy change (`reported`) and event at about the same time that replaces
    # it (`later`). A topic is the ID of equivalent phrases, and `away_since` marks the end of an
    # offer.
    query = t"""
        SELECT reported.id, later.is_withdrawn, later.is_doubted, later.move ->> 'kind' AS move
        FROM events reported
        JOIN phrases quoted
            ON quoted.domain = reported.domain
            AND quoted.id = CAST(reported.move ->> 'phrase_id' AS integer)
        -- The same text, which may have been evaluated again and given a new topic.
        JOIN phrases reread ON reread.domain = reported.domain AND reread.id >= quoted.id
            AND (reread.advertiser_id, reread.text) = (quoted.advertiser_id, quoted.text)
        JOIN events later ON later.domain = reported.domain AND NOT later.is_withdrawn
            AND later.day BETWEEN reported.day - {(REPLACEMENT_GRACE + RECENT_PERIOD).days:literal}
                AND reported.day + {RECENT_PERIOD.days:literal}
        WHERE reported.id = ANY(CAST({ids} AS bigint[])) AND reported.is_withdrawn AND (
            reread.topic <> quoted.topic OR later.move -> 'phrase_id' = reported.move -> 'phrase_id'
        ) AND CASE
            -- An ending may be replaced by a change from that topic, as "80 ended" by "80 cut to
            -- 60".
            WHEN reported.away_since IS NOT NULL AND later.away_since IS NULL
                THEN CAST(later.move ->> 'old_topic' AS integer) = reread.topic
                    AND later.move ->> 'kind' = ANY(CAST({replacing} AS text[]))
            -- Otherwise the successor has that topic, and both or neither are endings.
            ELSE CAST(later.move ->> 'topic' AS integer) = reread.topic
                AND (later.away_since IS NULL) = (reported.away_since IS NULL)
                AND later.day >= reported.day - {RECENT_PERIOD.days:literal}
                -- Products with one price share a topic, so a change must also share an ad with it.
                AND (reported.old_creative_id IS NULL
                    OR later.creative_ids && reported.creative_ids)
        END
    """
    return run_sql(connection, query).all()


def _build_claim(
    event: Row[Any], reported_kind: str | None, *, is_withdrawn: bool
) -> ReportedClaim:
    """Return an event's claim. A major change that predates the period counts as withdrawn."""
    claim = ReportedClaim(event.domain, reported_kind or event.kind, sanitise_text(event.phrase))
    if is_withdrawn:
        return replace(claim, withdrawn_on=event.revised_on)
    if event.backdated_at and not CopyChange(CopyChangeKind(claim.kind), 0, 0).is_minor:
        return replace(claim, withdrawn_on=archive_day(event.backdated_at), is_backdated=True)
    return claim


def _read_withdrawn_falls(
    connection: Connection, options: ReportOptions, dependencies: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (dependency, claim) for withdrawn stops and cutbacks, and figures that show them."""
    # One row per stop or cutback that was withdrawn after the link was created.
    query = t"""
        SELECT claim, domain, kind, day, revised_at, kind = {Kind.ADS_STOPPED} AND EXISTS (
            SELECT FROM events cutback
            WHERE domain = events.domain AND kind = {Kind.ADS_CUT_BACK} AND NOT is_withdrawn
                AND day BETWEEN events.day - {MONTH:literal} AND events.day + {CONFIRM_DAYS:literal}
        ) AS is_cutback
        FROM events JOIN revised_claims USING (domain)
        WHERE domain = ANY(CAST({list(dependencies)} AS text[])) AND claim = 'event:' || id
            AND is_withdrawn AND kind IN ({Kind.ADS_STOPPED}, {Kind.ADS_CUT_BACK})
            AND day < {options.period.last} AND revised_at > {options.listed_by}
        ORDER BY revised_at DESC
    """
    falls = run_sql(connection, query).all()
    for row in falls:
        day = archive_day(row.revised_at)
        fall = ReportedClaim(row.domain, row.kind, withdrawn_on=day, is_cutback=row.is_cutback)
        yield row.claim, fall
        dependency = f"{FALL}:{row.domain}"
        if dependency in dependencies and not row.is_cutback:
            yield dependency, ReportedClaim(row.domain, FALL, withdrawn_on=day)
    for key in keys_of_kind(IDLE, dependencies):
        if claim := _read_disproved_idle_claim(connection, options, key, falls):
            yield f"{IDLE}:{key}", claim


def _read_disproved_idle_claim(
    connection: Connection, options: ReportOptions, key: str, withdrawn_falls: Sequence[Row[Any]]
) -> ReportedClaim | None:
    """Return a "no ads since" claim as withdrawn if ads listed later disprove it, else None."""
    # `oak.example/2026-09-22/2026-10-01` claims that on 1 October no ad had run since 22 September.
    domain, *days = key.split("/")
    since, counted_on = map(date.fromisoformat, days)
    withdrawal_times = (
        fall.revised_at
        for fall in withdrawn_falls
        if (fall.domain, fall.kind) == (domain, Kind.ADS_STOPPED)
        and fall.day >= since - RECENT_PERIOD
    )
    found_at = next(withdrawal_times, None) or _read_late_ad_time(
        connection, options, domain, since=since, counted_on=counted_on
    )
    return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(found_at)) if found_at else None


def _read_late_ad_time(
    connection: Connection, options: ReportOptions, domain: str, *, since: date, counted_on: date
) -> datetime | None:
    formats = sorted(FORMATS_BY_CODE)
    shown_from = start_of(max(since + timedelta(days=1), counted_on - ARCHIVE_LAG))
    # One value: the end of the first check that found an ad which ran on a day reported to have
    # none.
    query = t"""
        SELECT min(coalesce(checks.finished_at, pruned.finished_at)) FROM ads
        LEFT JOIN fetches checks ON checks.id = first_fetch_id
        -- For checks since deleted.
        LEFT JOIN fetch_times pruned ON pruned.fetch_id = first_fetch_id
        WHERE ads.format = ANY(CAST({formats} AS smallint[])) AND ads.domain = {domain}
            AND last_shown >= {shown_from} AND first_shown < {start_of(counted_on)}
            AND coalesce(checks.finished_at, pruned.finished_at) > {options.listed_by}
            -- Skip ads that merely shift the date of a stop.
            AND NOT EXISTS (
                SELECT FROM events
                WHERE domain = {domain} AND kind = {Kind.ADS_STOPPED} AND NOT is_withdrawn
                    AND day >= {since} AND fetch_id < ads.first_fetch_id
                    AND {archive_day_sql(t"ads.first_shown")} <= day + {SHORTEST_STOP:literal}
            )
    """
    return run_sql(connection, query).scalar()


def _read_misread_uses(
    connection: Connection, options: ReportOptions, dependencies: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (dependency, claim) for each brand use with no ads left after an OCR correction."""
    uses = [f"{BRAND_USE}:{target}" for target in keys_of_kind(BRAND_USE, dependencies)]
    if not uses:
        return
    query = t"""
        SELECT claim, revised_at FROM revised_claims
        WHERE domain = {options.client.name} AND claim = ANY(CAST({uses} AS text[]))
            AND revised_at > {options.listed_by}
    """
    for dependency, revised_at in run_sql(connection, query).all():
        remaining = read_brand_uses(connection, options, keys_of_kind(BRAND_USE, [dependency]))
        if not any(use.ads for use in remaining):
            day = archive_day(revised_at)
            yield dependency, ReportedClaim(options.client.name, BRAND_USE, withdrawn_on=day)
