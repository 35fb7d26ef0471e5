"""Work out which statements in a shared report are no longer valid, and why; called by `links`.

Ada has sent her client a link that says "Elm cut a price". The stored page lists its
*dependencies*, the keys of the facts that it relies on, such as `event:12` (see `dependencies`).
When the client opens the link, a dependency may have become invalid in three ways:

- We have withdrawn the claim, say because the price was misread. The report loses the claim, and
  shows a correction.
- A user has removed or hidden something, such as Elm. The report loses that part silently.
- An ad was edited later, or another event now reports the same change. The claim stays.

A *fall* is a stop or cutback in advertising, and an *idle claim* is a remark such as "no ads since
22 September". `options.sent_at` is when the link was created. The column `events.move` holds the
details of a copy change as JSON. Withdrawal dates are in `revised_claims`. That table, events and
mentions are never pruned, so corrections last.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import REPLACEMENT_GRACE, REPLACING_KINDS
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, SHORTEST_STOP
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.brand_alerts.mentions import read_ads_with_quote
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD, archive_day, archive_day_sql, start_of
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.dependencies import (
    FALL,
    IDLE,
    blank_copy_change,
    event_ids_in,
    keys_of_kind,
    read_invalid_dependencies,
    supports_claim,
)
from ppcfetch.reports.edits import key_domain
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
    removed = {key for key in invalid if not key.startswith(("event:", "mention:"))}
    claims = dict(_read_withdrawn_falls(connection, options, dependencies))

    withdrawn_ids = _read_withdrawn_ids(connection, invalid, reported_kinds)
    for event in _read_reported_events(connection, options, event_ids_in(dependencies)):
        reported_kind = reported_kinds.get(str(event.id))
        claim = _build_claim(event, reported_kind, is_withdrawn=event.id in withdrawn_ids)
        # A withdrawn fall keeps the claim from above, which knows whether it was a cutback.
        claims.setdefault(f"event:{event.id}", claim)

    claims.update(_read_misread_uses(connection, options, dependencies))

    # A quotation naming the client is gone. Its ads show whether it was edited or misread.
    for key in keys_of_kind(MENTION, invalid):
        dependency = f"{MENTION}:{key}"
        rival = key_domain(key)
        quote = find_quotation(key, page.texts)
        # For each ad: when OCR corrected its text, or None if the quotation was not misread.
        reread_times = read_ads_with_quote(
            connection, options.user_id, options.list_id, (options.client.name, rival), quote=quote
        )
        correction_times = [time for time in reread_times.values() if time]
        if not reread_times:  # A user has dismissed the ads.
            removed.add(dependency)
        elif len(correction_times) == len(reread_times):
            withdrawn_on = archive_day(max(correction_times))
            claims[dependency] = ReportedClaim(rival, MENTION, quote, withdrawn_on)

    return InvalidatedParts(removed=removed - claims.keys(), claims=claims)


def _read_reported_events(
    connection: Connection, options: ReportOptions, event_ids: list[int]
) -> Sequence[Row[Any]]:
    """Return one row per event, with its phrase and the dates of its revisions."""
    query = t"""
        SELECT events.id, events.domain, phrases.text AS phrase,
            coalesce(events.move ->> 'kind', events.kind) AS kind,
            {archive_day_sql(t"coalesce(revised_claims.revised_at, now())")} AS revised_on,
            (
                -- When the event was redated to before the period, if that was after the sharing.
                SELECT redating.revised_at
                FROM revised_claims redating
                WHERE redating.domain = events.domain AND redating.claim = 'day:' || events.id
                    AND redating.revised_at > {options.sent_at}
                    AND events.day < {options.period.first}
            ) AS backdated_at
        FROM events
        LEFT JOIN revised_claims ON revised_claims.domain = events.domain
            AND revised_claims.claim = 'event:' || events.id
        LEFT JOIN phrases ON phrases.domain = events.domain
            AND phrases.id = CAST(events.move ->> 'phrase_id' AS integer)
        WHERE events.id = ANY(CAST({event_ids} AS bigint[]))
    """
    return run_sql(connection, query).all()


def _read_withdrawn_ids(
    connection: Connection, invalid: Collection[str], reported_kinds: Mapping[str, str]
) -> set[int]:
    """Return the IDs of the invalidated events whose claim no other event has taken over."""
    withdrawn_ids = set(event_ids_in(invalid))
    if not withdrawn_ids:
        return withdrawn_ids
    for successor in _read_successors(connection, list(withdrawn_ids)):
        if supports_claim(successor, reported_kinds.get(str(successor.reported_id))):
            withdrawn_ids.discard(successor.reported_id)
    return withdrawn_ids


def _read_successors(connection: Connection, event_ids: list[int]) -> Sequence[Row[Any]]:
    """Return one row per withdrawn copy change and event at about the same time that replaces it.

    A *topic* is the ID that equivalent phrases share. An event with `away_since` is an *ending*.
    """
    replacing_kinds = [str(kind) for kind in REPLACING_KINDS]
    max_days_apart = RECENT_PERIOD.days
    max_days_before_ending = (REPLACEMENT_GRACE + RECENT_PERIOD).days

    # An ending may be replaced by a change from its topic, as "80 ended" is by "80 cut to 60".
    replaces_ending = t"""
        CAST(successor.move ->> 'old_topic' AS integer) = same_text.topic
        AND successor.move ->> 'kind' = ANY(CAST({replacing_kinds} AS text[]))
    """
    reports_same_change = t"""
        CAST(successor.move ->> 'topic' AS integer) = same_text.topic
        -- Both or neither are endings.
        AND (successor.away_since IS NULL) = (reported.away_since IS NULL)
        AND successor.day >= reported.day - {max_days_apart:literal}
        -- Products with one price share a topic, so a change must also share an ad with it.
        AND (reported.old_creative_id IS NULL OR successor.creative_ids && reported.creative_ids)
    """
    query = t"""
        SELECT reported.id AS reported_id, successor.is_withdrawn, successor.is_doubted,
            successor.move ->> 'kind' AS copy_change_kind
        FROM events reported
        JOIN phrases quoted ON quoted.domain = reported.domain
            AND quoted.id = CAST(reported.move ->> 'phrase_id' AS integer)
        -- The quoted phrase, or a later evaluation of its text, which may have a new topic.
        JOIN phrases same_text ON same_text.domain = reported.domain
            AND same_text.id >= quoted.id
            AND (same_text.advertiser_id, same_text.text) = (quoted.advertiser_id, quoted.text)
        JOIN events successor ON successor.domain = reported.domain
            AND NOT successor.is_withdrawn
            AND successor.day BETWEEN reported.day - {max_days_before_ending:literal}
                AND reported.day + {max_days_apart:literal}
        WHERE reported.id = ANY(CAST({event_ids} AS bigint[]))
            AND reported.is_withdrawn
            -- The text has moved to a new topic, or both events quote the very same phrase.
            AND (same_text.topic <> quoted.topic
                OR successor.move -> 'phrase_id' = reported.move -> 'phrase_id')
            AND CASE
                WHEN reported.away_since IS NOT NULL AND successor.away_since IS NULL
                    THEN {replaces_ending}
                ELSE {reports_same_change}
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
    if event.backdated_at and not blank_copy_change(claim.kind).is_minor:
        return replace(claim, withdrawn_on=archive_day(event.backdated_at), is_backdated=True)
    return claim


def _read_withdrawn_falls(
    connection: Connection, options: ReportOptions, dependencies: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (dependency, claim) for withdrawn stops and cutbacks, and figures that show them."""
    # One row per stop or cutback that was withdrawn after the link was created.
    query = t"""
        SELECT claim, domain, kind, day, revised_at,
            kind = {Kind.ADS_STOPPED} AND EXISTS (
                SELECT FROM events cutback
                WHERE domain = events.domain AND kind = {Kind.ADS_CUT_BACK} AND NOT is_withdrawn
                    AND day BETWEEN events.day - {MONTH:literal}
                        AND events.day + {CONFIRM_DAYS:literal}
            ) AS is_cutback
        FROM events
        JOIN revised_claims USING (domain)
        -- The page's domains are among its dependencies. The other keys match nothing here.
        WHERE domain = ANY(CAST({list(dependencies)} AS text[]))
            AND claim = 'event:' || events.id
            AND is_withdrawn AND kind IN ({Kind.ADS_STOPPED}, {Kind.ADS_CUT_BACK})
            AND day < {options.period.last}
            AND revised_at > {options.sent_at}
        ORDER BY revised_at DESC
    """
    falls = run_sql(connection, query).all()
    for fall in falls:
        day = archive_day(fall.revised_at)
        claim = ReportedClaim(fall.domain, fall.kind, withdrawn_on=day, is_cutback=fall.is_cutback)
        yield fall.claim, claim
        # A remark such as "down from 40" is still true if the stop has proved to be a cutback.
        remark_dependency = f"{FALL}:{fall.domain}"
        if remark_dependency in dependencies and not fall.is_cutback:
            yield remark_dependency, ReportedClaim(fall.domain, FALL, withdrawn_on=day)

    for key in keys_of_kind(IDLE, dependencies):
        if idle_claim := _read_disproved_idle_claim(connection, options, key, falls):
            yield f"{IDLE}:{key}", idle_claim


def _read_disproved_idle_claim(
    connection: Connection, options: ReportOptions, key: str, withdrawn_falls: Sequence[Row[Any]]
) -> ReportedClaim | None:
    """Return a "no ads since" claim as withdrawn if ads listed later disprove it, else None."""
    # `oak.example/2026-09-22/2026-10-01` claims that on 1 October no ad had run since 22 September.
    domain, first_day, second_day = key.split("/")
    since = date.fromisoformat(first_day)
    counted_on = date.fromisoformat(second_day)

    for fall in withdrawn_falls:
        is_stop_of_domain = fall.domain == domain and fall.kind == Kind.ADS_STOPPED
        if is_stop_of_domain and fall.day >= since - RECENT_PERIOD:
            return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(fall.revised_at))

    found_at = _read_late_ad_time(connection, options, domain, since=since, counted_on=counted_on)
    if found_at is None:
        return None
    return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(found_at))


def _read_late_ad_time(
    connection: Connection, options: ReportOptions, domain: str, *, since: date, counted_on: date
) -> datetime | None:
    """Return when a check after the sharing first found an ad that was running on `counted_on`."""
    formats = sorted(FORMATS_BY_CODE)
    # The archive's dates lag, so an ad that was last shown a little earlier counts as running.
    # It must have been shown after `since`, though, or the claim would still be true.
    first_idle_day = since + timedelta(days=1)
    shown_from = start_of(max(first_idle_day, counted_on - ARCHIVE_LAG))
    found_at = t"coalesce(fetches.finished_at, fetch_times.finished_at)"
    query = t"""
        SELECT min({found_at})
        FROM ads
        LEFT JOIN fetches ON fetches.id = ads.first_fetch_id
        -- This table keeps the times of checks that have been deleted.
        LEFT JOIN fetch_times ON fetch_times.fetch_id = ads.first_fetch_id
        WHERE ads.format = ANY(CAST({formats} AS smallint[])) AND ads.domain = {domain}
            AND ads.last_shown >= {shown_from} AND ads.first_shown < {start_of(counted_on)}
            AND {found_at} > {options.sent_at}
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
            AND revised_at > {options.sent_at}
    """
    for dependency, revised_at in run_sql(connection, query).all():
        remaining = read_brand_uses(connection, options, keys_of_kind(BRAND_USE, [dependency]))
        if not any(use.ads for use in remaining):
            day = archive_day(revised_at)
            yield dependency, ReportedClaim(options.client.name, BRAND_USE, withdrawn_on=day)
