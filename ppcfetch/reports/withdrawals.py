"""Work out which statements in a shared report are no longer valid, and why; called by `links`.

A stored report lists its grounds, the keys of the facts that it depends on, such as `event:12`. An
invalidated ground has one of three causes:

- We have withdrawn the claim. The report loses the claim, and shows a correction.
- A user has removed or hidden something. The report loses that part silently.
- An ad was edited later, or another event now reports the same change. The claim stays.

A move is a change to an offer or phrase, and a fall is a stop or cutback in advertising. Withdrawal
dates are in `revised_claims`. That table, events and mentions are never pruned, so corrections
last.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.moves import REPLACEMENT_GRACE, REPLACING_KINDS, Move
from ppcfetch.ad_volume.thresholds import CONFIRM_DAYS, MONTH, SHORTEST_STOP
from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.brand_alerts.mentions import read_ads_that_said
from ppcfetch.days import ARCHIVE_LAG, RECENT_PERIOD, archive_day, archive_day_sql, start_of
from ppcfetch.formatting import sanitise_text
from ppcfetch.news_kinds import Kind, MoveKind
from ppcfetch.reports.brand_use import read_brand_uses
from ppcfetch.reports.grounds import (
    FALL,
    IDLE,
    keys_of_kind,
    read_invalid_grounds,
    supports_claim,
)
from ppcfetch.reports.mention_rows import find_quotation
from ppcfetch.reports.report import Brief
from ppcfetch.reports.stored_page import StoredPage

MENTION, BRAND_USE = "mention", "use"
"""The kinds of claim that are not events: a rival naming the client, and a use of its brand."""

# One row per event: when it was revised, and when it was redated to before the period, if ever.
_SELECT_EVENTS = text(f"""
SELECT events.id, events.domain, coalesce(move ->> 'kind', kind) AS kind, phrase.text AS phrase,
    {archive_day_sql("coalesce(revised_at, now())")} AS revised_on, (
        SELECT revised_at FROM revised_claims
        WHERE domain = events.domain AND claim = 'day:' || events.id
            AND revised_at > :created AND day < :first
    ) AS backdated_at
FROM events
LEFT JOIN revised_claims revised ON revised.domain = events.domain AND claim = 'event:' || id
LEFT JOIN phrases phrase
    ON phrase.domain = events.domain AND phrase.id = CAST(move ->> 'phrase_id' AS integer)
WHERE events.id = ANY(CAST(:ids AS bigint[]))
""")

# One row per withdrawn move (`told`) and event at about the same time that replaces it (`later`).
# Re-evaluating the move's phrase (`quoted`, now `reread`) may give it a new topic, the ID of
# equivalent phrases. In the CASE, `away_since` marks an ending:
# - An ending may be replaced by a change from that topic: "$80 ended" became "$80 cut to $60".
# - Otherwise the successor has that topic, and both or neither are endings. Products with one price
#   share a topic, so a change (`old_creative_id` is set) must also share an ad with it.
_SELECT_SUCCESSORS = text(f"""
SELECT told.id, later.is_withdrawn, later.is_doubted, later.move ->> 'kind' AS move
FROM events told
JOIN phrases quoted
    ON quoted.domain = told.domain AND quoted.id = CAST(told.move ->> 'phrase_id' AS integer)
JOIN phrases reread ON reread.domain = told.domain AND reread.id >= quoted.id
    AND (reread.advertiser_id, reread.text) = (quoted.advertiser_id, quoted.text)
JOIN events later ON later.domain = told.domain AND NOT later.is_withdrawn
    AND later.day BETWEEN told.day - {(REPLACEMENT_GRACE + RECENT_PERIOD).days}
        AND told.day + {RECENT_PERIOD.days}
WHERE told.id = ANY(CAST(:ids AS bigint[])) AND told.is_withdrawn AND (
    reread.topic <> quoted.topic OR later.move -> 'phrase_id' = told.move -> 'phrase_id'
) AND CASE
    WHEN told.away_since IS NOT NULL AND later.away_since IS NULL
        THEN CAST(later.move ->> 'old_topic' AS integer) = reread.topic
            AND later.move ->> 'kind' = ANY(CAST(:replacing AS text[]))
    ELSE CAST(later.move ->> 'topic' AS integer) = reread.topic
        AND (later.away_since IS NULL) = (told.away_since IS NULL)
        AND later.day >= told.day - {RECENT_PERIOD.days}
        AND (told.old_creative_id IS NULL OR later.creative_ids && told.creative_ids)
END
""")

# One row per stop or cutback that was withdrawn after the link was created.
_SELECT_WITHDRAWN_FALLS = text(f"""
SELECT claim, domain, kind, day, revised_at, kind = '{Kind.ADS_STOPPED}' AND EXISTS (
    SELECT FROM events cutback
    WHERE domain = events.domain AND kind = '{Kind.ADS_CUT_BACK}' AND NOT is_withdrawn
        AND day BETWEEN events.day - {MONTH} AND events.day + {CONFIRM_DAYS}
) AS is_cutback
FROM events JOIN revised_claims USING (domain)
WHERE domain = ANY(CAST(:domains AS text[])) AND claim = 'event:' || id AND is_withdrawn
    AND kind IN ('{Kind.ADS_STOPPED}', '{Kind.ADS_CUT_BACK}')
    AND day < :last AND revised_at > :created
ORDER BY revised_at DESC
""")

# When we first found an ad that ran on a day reported as having none: the end of that check, from
# `fetches` or, once pruned, `fetch_times`. NOT EXISTS skips ads that merely shift a stop's date.
_SELECT_LATE_AD_TIME = text(f"""
SELECT min(coalesce(kept.finished_at, pruned.finished_at)) FROM ads
LEFT JOIN fetches kept ON kept.id = first_fetch_id
LEFT JOIN fetch_times pruned ON pruned.fetch_id = first_fetch_id
WHERE ads.format = ANY(CAST(:formats AS smallint[])) AND ads.domain = :domain
    AND last_shown >= :shown_from AND first_shown < :begun_before
    AND coalesce(kept.finished_at, pruned.finished_at) > :created
    AND NOT EXISTS (
        SELECT FROM events
        WHERE domain = :domain AND kind = '{Kind.ADS_STOPPED}' AND NOT is_withdrawn
            AND day >= :since AND fetch_id < ads.first_fetch_id
            AND {archive_day_sql("ads.first_shown")} <= day + {SHORTEST_STOP}
    )
""")

_SELECT_MISREAD_USES = text("""
SELECT claim, revised_at FROM revised_claims
WHERE domain = :client AND claim = ANY(CAST(:grounds AS text[])) AND revised_at > :created
""")


@dataclass(frozen=True, slots=True)
class ReportedClaim:
    """A statement in a stored report, such as an event, a mention or a use of the brand."""

    domain: str
    kind: str
    """The kind of claim. For a move, this is its kind when the author shared the report."""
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
    """The grounds that users have removed, such as a rival deleted from the list."""
    claims: Mapping[str, ReportedClaim] = field(default_factory=dict)
    """By ground: the withdrawn claims, and the events that may share a row with one of those."""


def read_losses(
    connection: Connection, brief: Brief, page: StoredPage, told_moves: Mapping[str, str]
) -> InvalidatedParts:
    """Return a stored report's invalid parts. `told_moves` maps event IDs to reported kinds."""
    grounds = page.grounds
    invalid = read_invalid_grounds(connection, brief, grounds, told_moves)
    removed = {ground for ground in invalid if not ground.startswith(("event:", "mention:"))}
    claims = dict(_read_withdrawn_falls(connection, brief, grounds))
    withdrawn_ids = _read_withdrawn_ids(connection, invalid, told_moves)
    ids = list(map(int, keys_of_kind("event", grounds)))
    parameters = {"ids": ids, "first": brief.period.first, "created": brief.listed_by}
    for event in connection.execute(_SELECT_EVENTS, parameters):
        reported_kind = told_moves.get(str(event.id))
        claim = _build_claim(event, reported_kind, is_withdrawn=event.id in withdrawn_ids)
        claims.setdefault(f"event:{event.id}", claim)
    claims.update(_read_misread_uses(connection, brief, grounds))
    # A quotation naming the client is gone. Its ads show whether it was edited or misread.
    for key in keys_of_kind(MENTION, invalid):
        rival, quote = key.partition("/")[0], find_quotation(key, page.texts)
        pair = brief.client.name, rival
        reread_times = read_ads_that_said(
            connection, brief.user_id, brief.list_id, pair, quote=quote
        )
        # No ads left means that a user dismissed them. An ad has a time only if it was misread.
        if not reread_times:
            removed.add(f"{MENTION}:{key}")
        elif all(reread_times.values()):
            day = archive_day(max(filter(None, reread_times.values())))
            claims[f"{MENTION}:{key}"] = ReportedClaim(rival, MENTION, quote, day)
    return InvalidatedParts(removed - claims.keys(), claims)


def _read_withdrawn_ids(
    connection: Connection, invalid: Collection[str], move_kinds: Mapping[str, str]
) -> set[int]:
    """Return the IDs of the invalidated events whose claim no other event has taken over."""
    ids = set(map(int, keys_of_kind("event", invalid)))
    parameters = {"ids": list(ids), "replacing": list(map(str, REPLACING_KINDS))}
    successors = connection.execute(_SELECT_SUCCESSORS, parameters) if ids else ()
    return ids - {row.id for row in successors if supports_claim(row, move_kinds.get(str(row.id)))}


def _build_claim(
    event: Row[Any], reported_kind: str | None, *, is_withdrawn: bool
) -> ReportedClaim:
    """Return an event's claim. A major move that predates the period counts as withdrawn."""
    claim = ReportedClaim(event.domain, reported_kind or event.kind, sanitise_text(event.phrase))
    if is_withdrawn:
        return replace(claim, withdrawn_on=event.revised_on)
    if event.backdated_at and not Move(MoveKind(claim.kind), 0, 0).is_minor:
        return replace(claim, withdrawn_on=archive_day(event.backdated_at), is_backdated=True)
    return claim


def _read_withdrawn_falls(
    connection: Connection, brief: Brief, grounds: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (ground, claim) for withdrawn stops and cutbacks, and for figures that show them."""
    parameters = {"domains": list(grounds), "last": brief.period.last, "created": brief.listed_by}
    falls = connection.execute(_SELECT_WITHDRAWN_FALLS, parameters).all()
    for row in falls:
        day = archive_day(row.revised_at)
        yield (
            row.claim,
            ReportedClaim(row.domain, row.kind, withdrawn_on=day, is_cutback=row.is_cutback),
        )
        if not row.is_cutback and (ground := f"{FALL}:{row.domain}") in grounds:
            yield ground, ReportedClaim(row.domain, FALL, withdrawn_on=day)
    for key in keys_of_kind(IDLE, grounds):
        if claim := _read_disproved_idle_claim(connection, brief, key, falls):
            yield f"{IDLE}:{key}", claim


def _read_disproved_idle_claim(
    connection: Connection, brief: Brief, key: str, withdrawn_falls: Sequence[Row[Any]]
) -> ReportedClaim | None:
    """Return a "no ads since" claim as withdrawn if ads listed later disprove it, else None."""
    # `oak.example/2026-09-22/2026-10-01` claims that on 1 October no ad had run since 22 September.
    domain, *days = key.split("/")
    since, counted_on = map(date.fromisoformat, days)
    parameters = {
        "domain": domain,
        "formats": sorted(FORMATS_BY_CODE),
        "since": since,
        "shown_from": start_of(max(since + timedelta(days=1), counted_on - ARCHIVE_LAG)),
        "begun_before": start_of(counted_on),
        "created": brief.listed_by,
    }
    withdrawal_times = (
        fall.revised_at
        for fall in withdrawn_falls
        if (fall.domain, fall.kind) == (domain, Kind.ADS_STOPPED)
        and fall.day >= since - RECENT_PERIOD
    )
    found_at = next(withdrawal_times, None) or connection.scalar(_SELECT_LATE_AD_TIME, parameters)
    return ReportedClaim(domain, IDLE, withdrawn_on=archive_day(found_at)) if found_at else None


def _read_misread_uses(
    connection: Connection, brief: Brief, grounds: Collection[str]
) -> Iterator[tuple[str, ReportedClaim]]:
    """Yield (ground, claim) for each brand use that has no ads left after an OCR correction."""
    uses = [f"{BRAND_USE}:{target}" for target in keys_of_kind(BRAND_USE, grounds)]
    parameters = {"client": brief.client.name, "grounds": uses, "created": brief.listed_by}
    for ground, revised_at in (
        connection.execute(_SELECT_MISREAD_USES, parameters).all() if uses else ()
    ):
        remaining = read_brand_uses(connection, brief, keys_of_kind(BRAND_USE, [ground]))
        if not any(use.ads for use in remaining):
            day = archive_day(revised_at)
            yield ground, ReportedClaim(brief.client.name, BRAND_USE, withdrawn_on=day)
