"""Work out which statements in a shared report are no longer valid, and why; called by `links`.

Ada has sent her client a link that says "Elm cut a price". The stored page lists its
*dependencies*, the keys of the facts that it relies on, such as `event:12` (see `dependencies`).
When the client opens the link, a dependency may have become invalid in three ways:

- We have withdrawn the claim, say because the price was misread. The report loses the claim, and
  shows a correction.
- A user has removed or hidden something, such as Elm. The report loses that part silently.
- An ad was edited later, or another event now reports the same change. The claim stays.

The dates of withdrawals are in `revised_claims`. That table, events and mentions are never pruned,
so a link keeps its corrections for ever.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import REPLACEMENT_GRACE, REPLACING_KINDS
from ppcfetch.brand_alerts.mentions import read_ads_with_quote
from ppcfetch.days import RECENT_PERIOD, archive_day, archive_day_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.claims import BRAND_USE, MENTION, ReportedClaim
from ppcfetch.reports.dependencies import (
    event_ids_in,
    is_minor_kind,
    keys_of_kind,
    read_invalid_dependencies,
    supports_claim,
)
from ppcfetch.reports.edits import key_domain
from ppcfetch.reports.mention_rows import find_quotation
from ppcfetch.reports.report import ReportOptions
from ppcfetch.reports.stored_page import StoredPage
from ppcfetch.reports.withdrawn_stops import read_withdrawn_stops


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
    """Return a stored report's invalid parts.

    `reported_kinds` says, by event ID, as what kind the page reported each confirmed change of ad
    text: as a price cut, for example. The event may have been given another kind since.
    """
    dependencies = page.dependencies
    invalid = read_invalid_dependencies(connection, options, dependencies, reported_kinds)
    # Events and mentions are examined below. Any other invalid dependency was removed by a user,
    # unless it turns out to have a withdrawn claim.
    removed = {key for key in invalid if not key.startswith(("event:", "mention:"))}
    claims = dict(read_withdrawn_stops(connection, options, dependencies))

    withdrawn_ids = _read_ids_without_successor(connection, invalid, reported_kinds)
    for event in _read_reported_events(connection, options, event_ids_in(dependencies)):
        dependency = f"event:{event.id}"
        if dependency in claims:
            continue  # `read_withdrawn_stops` has described it, and knows if it was a cutback.
        reported_kind = reported_kinds.get(str(event.id))
        is_withdrawn = event.id in withdrawn_ids
        claims[dependency] = _build_claim(event, reported_kind, is_withdrawn=is_withdrawn)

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
    # If an event is a change of ad text, `move` has its details as JSON.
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


def _read_ids_without_successor(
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
    """Return the events that now report what some withdrawn changes of ad text reported.

    Evaluating a domain's ads again may withdraw "80 cut to 60" and store it anew, which needs no
    correction. Each row pairs a withdrawn event with such a successor. Events are matched by their
    `topic`, the ID that equivalent phrases share.
    """
    replacing_kinds = [str(kind) for kind in REPLACING_KINDS]
    max_days_apart = RECENT_PERIOD.days
    max_days_before_ending = (REPLACEMENT_GRACE + RECENT_PERIOD).days

    # Only an event that says that a phrase is no longer shown has `away_since`.
    only_reported_is_ending = t"reported.away_since IS NOT NULL AND successor.away_since IS NULL"
    # "80 ended" may be succeeded by a change away from the same phrase: "80 cut to 60".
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
                WHEN {only_reported_is_ending} THEN {replaces_ending}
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
    if event.backdated_at and not is_minor_kind(claim.kind):
        return replace(claim, withdrawn_on=archive_day(event.backdated_at), is_backdated=True)
    return claim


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
