"""Select the events of some domains, with the viewer's verdicts.

`read_events` returns every event in scope, without names or words, so that all can be ranked before
a page is cut. `with_details` then reads the rest for those that are shown.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime
from functools import cache
from itertools import islice
from typing import Any

import msgspec
from sqlalchemy import Connection, TextClause, text

from ppcfetch.activity.acts import Act, dated_from, established_on, lead_day
from ppcfetch.catalogue.ads import AD, CONTENT, WITH_CONTENT, stored_ads
from ppcfetch.catalogue.titles import read_advertiser_names, read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.events.kinds import ACTS, OPENED, SHOWN, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.act_reading import (
    with_act_details,
    with_explained_endings,
    with_explained_messages,
    with_payers,
    with_running_ads,
)
from ppcfetch.tracking.news.reading.message_quotes import read_message_quotes
from ppcfetch.tracking.news.reading.restored_prices import with_restored_prices
from ppcfetch.tracking.news.reading.shown_payers import ShownPayer, read_payers_of_moves
from ppcfetch.tracking.phrases.moves import Move
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.tracking.phrases.postgres.phrase_store import read_phrases_by_key
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import MARKED_OTHER, Key, seen_verdicts

REPORTED = frozenset(Kind) - {Kind.TRACKING_BEGAN, Kind.BRAND}
"""The stored kinds that are worth telling."""
_KINDS = {kind.value: kind for kind in Kind}
_MOVES = msgspec.json.Decoder(Move)
_ACTS = msgspec.json.Decoder(Act)
_VARIANTS = 5
"""Further phrases that a row names."""

# The names come as one text and through a subquery: thousands of them would take longer to send
# and to plan with than to look up.
_OF_DOMAINS = "domain = ANY(CAST((SELECT string_to_array(:domains, ' ')) AS text[]))"
# The columns are the first fields of `Event`. Reading them by position takes a third of the time.
_DOMAIN, _DAY, _ADVERTISER, _AWAY_SINCE, _MOVE = 1, 2, 7, 11, 15
_SELECT = """
SELECT kind, domain, day, known_at, id, position, fetch_id, advertiser_id, ads, creative_ids,
    old_creative_id, away_since, read_ads, is_doubted, is_offer, CAST(coalesce(move, act) AS text)
FROM events
"""
_EVENTS = f"""
{_SELECT} WHERE {_OF_DOMAINS} AND kind = ANY(CAST(:kinds AS text[])) AND {{limits}}
"""
# Acts are few and have an index of their own, so one plan suits every domain.
_ONLY_ACTS = f"""
{_SELECT} WHERE {_OF_DOMAINS} AND {{limits}}
    AND kind IN ({", ".join(f"'{kind}'" for kind in sorted(ACTS))})
"""
_BY_ID = planned_once(f"{_SELECT} WHERE id = ANY(CAST(:ids AS bigint[]))")
# `ranking.merge` tells an arrival's own ads from earlier and later ones, so those are summed apart.
# Arrivals are looked up in an object: the planner might join them row by row.
_SUMMED = f"""
WITH chosen AS ({_EVENTS}), arrivals AS (
    SELECT jsonb_object_agg(concat(domain, ' ', advertiser_id), fetch_id ORDER BY day, id) AS found,
        jsonb_object_agg(concat(domain, ' ', advertiser_id), day ORDER BY day, id) AS days
    FROM chosen WHERE kind = '{Kind.ADVERTISER_ACTIVE}'
)
SELECT * FROM chosen WHERE kind <> '{Kind.NEW_ADS}'
UNION ALL
SELECT kind, domain, max(day), max(known_at), max(id), max(position), min(fetch_id), advertiser_id,
    CAST(sum(ads) AS bigint), CAST(ARRAY[] AS text[]), NULL, NULL, NULL, false, false, NULL
FROM chosen WHERE kind = '{Kind.NEW_ADS}'
GROUP BY kind, domain, advertiser_id,
    sign(fetch_id - CAST((SELECT found FROM arrivals) -> (domain || ' ' || advertiser_id) AS int8)),
    sign(day - CAST((SELECT days FROM arrivals) ->> (domain || ' ' || advertiser_id) AS date))
"""
# Anybody's verdict will do here. The one that counts for the viewer is looked up afterwards.
_NOT_ROUTINE = f"""
(kind <> '{Kind.NEW_ADS}' OR (domain, advertiser_id) IN (
    SELECT domain, advertiser_id FROM ({MARKED_OTHER}) marked WHERE {_OF_DOMAINS}
    UNION ALL
    SELECT domain, advertiser_id FROM events
    WHERE {_OF_DOMAINS} AND kind = '{Kind.ADVERTISER_ACTIVE}' AND {{limits}}
))
"""
_SOMEBODY_ELSE = f"""
SELECT domain, advertiser_id FROM ({seen_verdicts(_OF_DOMAINS)}) seen
WHERE verdict = '{Verdict.OTHER}'
"""
_BEGUN_OR_WARNED = f"""(
    day >= :warned_from
    OR is_news AND known_at >= {start_of_sql("CAST(:warned_from AS date)")}
        AND kind IN ('{Kind.NEW_ADS}', '{Kind.ADVERTISER_ACTIVE}')
        AND (domain, advertiser_id) IN ({_SOMEBODY_ELSE})
)"""
_LIMITS = {
    "after": "position > :after",
    "until": "position <= :until",
    "known_after": "is_news AND known_at > :known_after",
    "first_day": "day >= :first_day",
    "last_day": "day <= :last_day",
    "warned_from": _BEGUN_OR_WARNED,
    "with_move": "(move IS NOT NULL) = :with_move",
}
# `ranking.merge` tells the new ads of these advertisers with their name, so none is left out.
_UNCOUNTED = f"""
kind = '{Kind.NEW_ADS}' AND day < :counted_from AND (domain, advertiser_id) NOT IN (
    {_SOMEBODY_ELSE}
    UNION ALL
    SELECT domain, advertiser_id FROM events
    WHERE {_OF_DOMAINS} AND kind = '{Kind.ADVERTISER_ACTIVE}' AND {{limits}}
)
"""
_LEAVES_OUT_MORE = f"""
SELECT EXISTS (SELECT FROM events WHERE {_OF_DOMAINS} AND {{limits}} AND {_UNCOUNTED} OFFSET :most)
"""

_TRACKING_BEGAN = text(f"""
SELECT domain, min(day) AS day FROM events
WHERE domain = ANY(CAST(:domains AS text[])) AND kind = '{Kind.TRACKING_BEGAN}'
    AND advertiser_id IS NULL
GROUP BY domain
""")

_ADS = planned_once(f"""
SELECT {AD}, advertisers.name, {CONTENT}
FROM unnest(CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]))
    AS asked (domain, advertiser_id, creative_id)
CROSS JOIN LATERAL (
    SELECT * FROM ads
    WHERE domain = asked.domain AND advertiser_id = asked.advertiser_id
        AND creative_id = asked.creative_id
    OFFSET 0
) kept
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
""")

_AdKey = tuple[str, str, str]


@dataclass(frozen=True, slots=True)
class Span:
    """Which events are wanted: those within every limit that is given.

    Limits of position or of `known_after` select only news. Days alone also select the past that
    was filled in afterwards, which has taken the place of events about whole headlines.
    """

    after: int | None = None
    """The position that was seen already."""
    until: int | None = None
    """The last position."""
    known_after: datetime | None = None
    first_day: date | None = None
    last_day: date | None = None
    counted_from: date | None = None
    """The first day of new ads, unless their advertiser became active or is somebody else."""
    warned_from: date | None = None
    """Like `first_day`, but also selects the older ads of somebody else that were found since."""
    with_move: bool | None = None
    """False leaves out the moves, of which `biggest_moves` reads only the first."""


def read_events(
    connection: Connection,
    domains: Iterable[DomainName | str],
    span: Span,
    viewer: int | None = None,
    *,
    kinds: Collection[Kind] = REPORTED,
    summed: bool = False,
    routine: bool = True,
) -> list[Event]:
    """Return all events of some domains in a span, in no order. A viewer of None is a visitor.

    If `summed`, the new ads of an advertiser come as a few events that name none. That keeps
    a long span cheap. Without `routine`, new ads are left out unless `ranking.merge` may tell them
    with their advertiser: one that became active, or is somebody else.
    """
    limits = _limits_of(span)
    values = {"domains": " ".join(map(str, domains)), "kinds": list(map(str, kinds)), **limits}
    values |= {"viewer": viewer, "counted_from": span.counted_from}
    template = _SUMMED if summed else _ONLY_ACTS if kinds == ACTS else _EVENTS
    statement = _statement(template, *limits, routine=routine, is_cut=bool(span.counted_from))
    rows = connection.execute(statement, values).all() if values["domains"] else ()
    return _events_in(connection, rows, viewer, summed=summed)


def read_events_by_id(
    connection: Connection, ids: Collection[int], viewer: int | None = None
) -> list[Event]:
    """Return some events, in no order."""
    rows = connection.execute(_BY_ID, {"ids": list(ids)}).all() if ids else ()
    return _events_in(connection, rows, viewer)


def _events_in(
    connection: Connection,
    rows: Sequence[Sequence[Any]],
    viewer: int | None,
    *,
    summed: bool = False,
) -> list[Event]:
    keys = {(row[_DOMAIN], row[_ADVERTISER]) for row in rows}
    payers = [(domain, payer) for domain, payer in keys if payer not in {None, domain}]
    # The evidence never makes a warning, so summed new ads need none.
    told = {(row[_DOMAIN], row[_ADVERTISER]) for row in rows if row[0] != Kind.NEW_ADS}
    said_only = keys - told if summed else ()
    verdicts, _main = read_verdicts_and_owners(connection, payers, viewer, said_only)
    moves = {
        ((row[_DOMAIN], row[_ADVERTISER]), row[_AWAY_SINCE] or row[_DAY])
        for row in rows
        if row[_MOVE] and row[0] not in ACTS
    }
    owners = read_payers_of_moves(connection, moves, verdicts, viewer)
    names = {domain: DomainName(domain) for domain, _payer in keys}
    events = [_event(row, names, verdicts, owners) for row in rows]
    events = with_explained_endings(connection, with_payers(connection, events, viewer))
    events = with_explained_messages(connection, events)
    return with_restored_prices(connection, with_running_ads(connection, events))


def read_acts(
    connection: Connection,
    domains: Iterable[DomainName | str],
    first: date,
    last: date,
    *,
    viewer: int | None,
) -> list[Event]:
    """Return the acts that happened in a period, or that could only be established in it.

    An act that is in two periods leads one of them, and `is_only_listed` in the other.
    """

    def is_within(event: Event) -> bool:
        dated = dated_from(event.kind, event.day) if event.act else event.day
        established = established_on(event.kind, event.day, event.act) if event.act else event.day
        return dated <= last and (dated >= first or first <= established <= last)

    found = read_events(connection, domains, Span(last_day=last), viewer, kinds=ACTS)
    acts = list(filter(is_within, found))
    began = read_tracking_began(connection, {event.domain for event in acts}) if acts else {}

    def leads(event: Event) -> bool:
        tracked_from = began.get(event.domain.name, date.min)
        day = lead_day(event.kind, event.day, event.act, tracked_from) if event.act else event.day
        return first <= day <= last

    return [replace(event, is_only_listed=not leads(event)) for event in acts]


def leaves_out_more(
    connection: Connection, domains: Iterable[str], span: Span, viewer: int, *, most: int
) -> bool:
    """Return whether a span's `counted_from` leaves out more than so many events."""
    limits = _limits_of(span)
    values = {"domains": " ".join(domains), "viewer": viewer, "counted_from": span.counted_from}
    statement = _statement(_LEAVES_OUT_MORE, *limits)
    return bool(connection.scalar(statement, {**values, **limits, "most": most}))


def read_last_position(connection: Connection) -> int:
    """Return the position up to which this snapshot sees all news. Later news gets a larger one."""
    position: int = connection.execute(text("SELECT last_position()")).scalar_one()
    return position


def read_tracking_began(
    connection: Connection, domains: Iterable[DomainName | str]
) -> Mapping[str, date]:
    """Return the day of the first complete check of each domain that has had one."""
    rows = connection.execute(_TRACKING_BEGAN, {"domains": list(map(str, domains))})
    return {row.domain: row.day for row in rows}


def with_details(connection: Connection, events: Sequence[Event], ads: int = 1) -> list[Event]:
    """Return the events with their names, and each with at most this many of its ads.

    An act that is to have any ads gets up to three distinct ones.
    """
    steps = [step for one in events for step in one.steps]
    detailed = with_act_details(connection, _with_own_details(connection, [*events, *steps], ads))
    rest = iter(detailed[len(events) :])
    rows = [
        replace(one, steps=[next(rest) for _ in one.steps]) if one.steps else one
        for one in detailed[: len(events)]
    ]
    return _with_opened(connection, rows)


def _with_opened(connection: Connection, rows: Sequence[Event]) -> list[Event]:
    """Give folded rows their first members, which need only their phrases."""
    members = [(row.parts if row.move else row.under)[:OPENED] for row in rows]
    keys = {key for own in members for one in own for key in _phrase_keys(one)}
    phrases = read_phrases_by_key(connection, keys) if keys else {}
    return [
        replace(row, opened=[_with_phrases(one, phrases) for one in own]) if own else row
        for row, own in zip(rows, members, strict=True)
    ]


def _with_phrases(event: Event, phrases: Mapping[tuple[str, int], Phrase]) -> Event:
    if event.move is None:
        return event
    own = [phrases[key] for key in _phrase_keys(event)]
    old = [own.pop()] if event.move.old_phrase_id else []
    return replace(
        event,
        phrase=own[0].excerpt,
        old_phrase=old[0].excerpt if old else "",
        variants=[one.excerpt for one in own[1:]],
        former_topics=[topic for one in own for topic in one.former_topics],
        phrases=[own[0], *old],
    )


def _with_own_details(connection: Connection, events: Sequence[Event], ads: int) -> list[Event]:
    wanted = [
        [(event.domain.name, *key) for key in islice(dict.fromkeys(event.ad_keys), most)]
        for event in events
        for most in [SHOWN if event.act and ads else ads]
    ]
    old = {key for key in map(_old_key, events) if key}
    stored = read_ads_by_key(connection, old.union(*wanted))
    labels = _read_labels(connection, events)
    quotes = read_message_quotes(connection, events)
    brands = read_brand_names(
        connection, {one.domain for one in events if "{who}" in one.row.sentence}
    )
    phrases = read_phrases_by_key(connection, {key for one in events for key in _phrase_keys(one)})
    return [
        replace(
            _with_phrases(event, phrases),
            title=labels.get(event.domain.name) or event.domain.unicode,
            advertiser=labels.get(event.advertiser_id or "") or event.advertiser_id or "",
            shown=[stored[key] for key in keys if key in stored],
            old=stored.get(old_key) if (old_key := _old_key(event)) else None,
            brand=brands.get(event.domain.name, ""),
            message_quote=quotes.get(event.id, ""),
        )
        for event, keys in zip(events, wanted, strict=True)
    ]


def _limits_of(span: Span) -> dict[str, object]:
    return {name: value for name in _LIMITS if (value := getattr(span, name)) is not None}


@cache
def _statement(
    template: str, *limits: str, routine: bool = True, is_cut: bool = False
) -> TextClause:
    within = " AND ".join(_LIMITS[name] for name in limits) or "true"
    if not {"after", "known_after"}.intersection(limits):
        within += " AND NOT is_superseded"
    else:
        within += f" AND (NOT only_warns OR (domain, advertiser_id) IN ({_SOMEBODY_ELSE}))"
    within += " AND NOT is_withdrawn"
    if is_cut:
        within += f" AND ({_UNCOUNTED.format(limits=within)}) IS NOT true"
    if not routine:
        within += f" AND {_NOT_ROUTINE.format(limits=within)}"
    return (planned_once if template is _ONLY_ACTS else text)(template.format(limits=within))


def _event(
    row: Sequence[Any],
    names: Mapping[str, DomainName],
    verdicts: Mapping[Key, Verdict | None],
    owners: Mapping[Key, ShownPayer],
) -> Event:
    kind, domain, *others = row[:_MOVE]
    key = domain, row[_ADVERTISER]
    others.append(verdicts.get(key))
    if row[_MOVE] is None:
        return Event(_KINDS[kind], names[domain], *others)
    about: dict[str, Any]
    if kind in ACTS:
        about = {"act": _ACTS.decode(row[_MOVE])}
    elif key in owners and owners[key].is_shown_on(row[_AWAY_SINCE] or row[_DAY]):
        about = {"move": _MOVES.decode(row[_MOVE]), "payer": owners[key].name}
    else:
        about = {"move": _MOVES.decode(row[_MOVE]), "is_owners": key not in verdicts}
    return Event(_KINDS[kind], names[domain], *others, **about)


def _phrase_keys(event: Event) -> list[tuple[str, int]]:
    """Return the keys of an event's phrase, of its first variants, and of its old phrase."""
    if event.move is None:
        return []
    moves = [one.move for one in (event.parts or [event])[: _VARIANTS + 1] if one.move]
    ids = [*(one.phrase_id for one in moves), event.move.old_phrase_id]
    return [(event.domain.name, one) for one in ids if one]


def _old_key(event: Event) -> _AdKey | None:
    if event.advertiser_id is None or event.old_creative_id is None:
        return None
    return event.domain.name, event.advertiser_id, event.old_creative_id


def read_ads_by_key(connection: Connection, keys: Collection[_AdKey]) -> Mapping[_AdKey, StoredAd]:
    """Return the stored ones among some ads, each asked for by domain, advertiser and creative."""
    if not keys:
        return {}
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    values = {"domains": domains, "advertisers": advertisers, "creatives": creatives}
    found = stored_ads(connection.execute(_ADS, values).all())
    return {(one.domain.name, one.ad.advertiser_id, one.ad.creative_id): one for one in found}


def _read_labels(connection: Connection, events: Sequence[Event]) -> Mapping[str, str]:
    """Return what to call the advertisers of some events, also those in place of a domain."""
    ids = {key for one in events for key in (one.advertiser_id, one.domain.advertiser_id) if key}
    return read_advertiser_names(connection, ids)
