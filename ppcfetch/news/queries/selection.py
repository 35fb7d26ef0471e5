"""Load the stored events of domains, for pages, notifications, reports and the API.

`read_events` returns all matching events without names or ad text, so that they can be ranked
before pagination. `with_details` then completes the events that are shown.

Events carry the viewer's *verdict* on their advertiser: own account, partner or "somebody else".
*News* is the events with a *position*, a serial number that backfilled events lack. A *span* is an
`EventFilter`, and `limits` in the SQL stands for its conditions.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from enum import Enum, auto
from itertools import islice
from string.templatelib import Template
from typing import Any

import msgspec
from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.ad_volume.volume_changes import VolumeChange, effective_date, established_on, lead_day
from ppcfetch.catalogue.ads import CONTENT_COLUMNS, JOIN_CONTENT_SQL, STORED_AD_COLUMNS, stored_ads
from ppcfetch.catalogue.titles import read_advertiser_names, read_brand_names
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import start_of, start_of_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_AD_IDS, MAX_EXPANDED, VOLUME_CHANGE_KINDS
from ppcfetch.infrastructure.database.sql import join_sql, run_sql
from ppcfetch.news.event import DetailedRow, Event, NewsRow, as_row
from ppcfetch.news.queries.message_quotes import read_message_quotes
from ppcfetch.news.queries.owner_advertisers import OwnerAdvertiser, read_change_advertisers
from ppcfetch.news.queries.rough_days import AdKey, with_rough_days
from ppcfetch.news.queries.volume_details import (
    attribute_volume_changes,
    with_explained_endings,
    with_explained_messages,
    with_running_ads,
    with_volume_change_details,
)
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts_and_owners
from ppcfetch.verdicts.store import MARKED_OTHER, AdvertiserKey, viewer_verdicts_sql

REPORTED_KINDS = frozenset(Kind) - {Kind.TRACKING_BEGAN, Kind.BRAND}
"""The stored kinds that are worth reporting."""
_KINDS_BY_VALUE = {kind.value: kind for kind in Kind}
_COPY_CHANGE_DECODER = msgspec.json.Decoder(CopyChange)
_VOLUME_CHANGE_DECODER = msgspec.json.Decoder(VolumeChange)
_MAX_VARIANTS = 5
"""The maximum number of phrases that a news row names besides its first."""

# Indexes into a row of `_SELECT_SQL`, whose columns are the first fields of `Event` and then the
# JSON of `move` or `act`. Access by index takes a third of the time.
_KIND, _DOMAIN, _DAY, _ADVERTISER, _AWAY_SINCE, _PAYLOAD = 0, 1, 2, 7, 11, 15
_SELECT_SQL = t"""
SELECT kind, domain, day, known_at, id, position, fetch_id, advertiser_id, ads, creative_ids,
    old_creative_id, away_since, read_ads, is_doubted, is_offer, CAST(coalesce(move, act) AS text)
FROM events
"""


@dataclass(frozen=True, slots=True)
class EventFilter:
    """A filter for events. An event must satisfy every limit that is set.

    Limits on the position, `known_after` or `found_in` select only news. Limits on days alone also
    select backfilled events, which supersede the stored events about whole headlines.
    """

    after: int | None = None
    """The last position already seen (exclusive)."""
    until: int | None = None
    """The last position to include."""
    known_after: datetime | None = None
    found_in: tuple[date, date] | None = None
    """The first and last day on which an event may have become news."""
    first_day: date | None = None
    last_day: date | None = None
    counted_from: date | None = None
    """Skip new ads before this day, unless their advertiser became active or is somebody else."""
    warned_from: date | None = None
    """Like `first_day`, but also selects the older ads of somebody else that were found since."""
    with_copy_change: bool | None = None
    """False excludes copy changes, for callers that load them through `biggest_changes`."""


class PeriodRule(Enum):
    """Which events belong to a period. An offer may begin in one week and be found in the next."""

    HAPPENED = auto()
    HAPPENED_OR_FOUND = auto()
    """Also the earlier events that became news in it, which no earlier report could have had."""
    FOUND = auto()
    """Only the events that became news in it, so that consecutive periods have each event once."""


def found_between(first: date, last: date) -> tuple[datetime, datetime]:
    """Return the first moment of some days, and the first moment after them."""
    return start_of(first), start_of(last + timedelta(days=1))


def read_events(
    connection: Connection,
    domains: Iterable[DomainName | str],
    span: EventFilter,
    viewer: int | None = None,
    *,
    kinds: Collection[Kind] = REPORTED_KINDS,
    summed: bool = False,
    routine: bool = True,
) -> list[Event]:
    """Return the domains' events in a span, unordered. `viewer` is None for anonymous visitors.

    With `summed`, each advertiser's new ads are summed into a few events without ad IDs, which
    keeps a long span cheap. With `routine=False`, new ads are omitted unless their advertiser
    became active or is somebody else.
    """
    names = list(map(str, domains))
    if not names:
        return _build_events(connection, (), viewer)
    of_domains = _of_domains_sql(names)
    limits = _limits_sql(of_domains, span, viewer)
    if span.counted_from:
        limits += t" AND ({_is_skipped_sql(of_domains, span, viewer, limits)}) IS NOT true"
    if not routine:
        limits += t" AND {_not_routine_sql(of_domains, limits)}"
    if summed:
        rows = _read_summed_rows(connection, _events_sql(of_domains, kinds, limits))
    elif kinds == VOLUME_CHANGE_KINDS:
        # Volume changes are few and have an index of their own, so one query plan suits every
        # domain.
        query = t"""
            {_SELECT_SQL} WHERE {of_domains} AND {limits}
                AND kind IN ({join_sql(t", ", sorted(VOLUME_CHANGE_KINDS))})
        """
        rows = run_sql(connection, query, plan_once=True).all()
    else:
        rows = run_sql(connection, _events_sql(of_domains, kinds, limits)).all()
    return _build_events(connection, rows, viewer, summed=summed)


def read_events_by_id(
    connection: Connection, ids: Collection[int], viewer: int | None = None
) -> list[Event]:
    """Return the events with the given IDs, unordered."""
    query = t"{_SELECT_SQL} WHERE id = ANY(CAST({list(ids)} AS bigint[]))"
    rows = run_sql(connection, query, plan_once=True).all() if ids else ()
    return _build_events(connection, rows, viewer)


def _build_events(
    connection: Connection,
    rows: Sequence[Sequence[Any]],
    viewer: int | None,
    *,
    summed: bool = False,
) -> list[Event]:
    """Convert database rows to events, and add the viewer's verdicts and other derived fields."""
    keys = {(row[_DOMAIN], row[_ADVERTISER]) for row in rows}
    accounts = [(domain, account) for domain, account in keys if account not in {None, domain}]
    # Only a user's verdict can make a warning, so summed new ads need no inferred verdict.
    keys_with_other_events = {
        (row[_DOMAIN], row[_ADVERTISER]) for row in rows if row[_KIND] != Kind.NEW_ADS
    }
    user_verdict_only = keys - keys_with_other_events if summed else ()
    verdicts, _main = read_verdicts_and_owners(connection, accounts, viewer, user_verdict_only)
    change_days = {
        ((row[_DOMAIN], row[_ADVERTISER]), row[_AWAY_SINCE] or row[_DAY])
        for row in rows
        if row[_PAYLOAD] and row[_KIND] not in VOLUME_CHANGE_KINDS
    }
    owners = read_change_advertisers(connection, change_days, verdicts, viewer)
    domain_names = {domain: DomainName(domain) for domain, _account in keys}
    events = [_build_event(row, domain_names, verdicts, owners) for row in rows]
    events = attribute_volume_changes(connection, events, viewer)
    events = with_explained_endings(connection, events)
    events = with_explained_messages(connection, events)
    events = with_running_ads(connection, events)
    return with_rough_days(connection, events)


def read_volume_changes(
    connection: Connection,
    domains: Iterable[DomainName | str],
    first: date,
    last: date,
    *,
    viewer: int | None,
) -> list[Event]:
    """Return the volume changes that happened in a period, or were only confirmed in it.

    A volume change that thus belongs to two periods may open the report of only one, and has
    `is_only_listed` set in the other.
    """

    def is_within(event: Event) -> bool:
        if event.volume_change is None:
            return first <= event.day <= last
        happened_on = effective_date(event.kind, event.day)
        confirmed_on = established_on(event.kind, event.day, event.volume_change)
        if happened_on < first:
            return first <= confirmed_on <= last
        return happened_on <= last

    candidates = read_events(
        connection, domains, EventFilter(last_day=last), viewer, kinds=VOLUME_CHANGE_KINDS
    )
    changes = [event for event in candidates if is_within(event)]
    began = read_tracking_began(connection, {event.domain for event in changes}) if changes else {}

    def may_open_report(event: Event) -> bool:
        tracked_from = began.get(event.domain.name, date.min)
        day = (
            lead_day(event.kind, event.day, event.volume_change, tracked_from)
            if event.volume_change
            else event.day
        )
        return first <= day <= last

    return [replace(event, is_only_listed=not may_open_report(event)) for event in changes]


def skips_more_than(
    connection: Connection, domains: Iterable[str], span: EventFilter, viewer: int, *, limit: int
) -> bool:
    """Return whether a span's `counted_from` leaves out more than `limit` events."""
    of_domains = _of_domains_sql(domains)
    limits = _limits_sql(of_domains, span, viewer)
    is_skipped = _is_skipped_sql(of_domains, span, viewer, limits)
    query = t"""
        SELECT EXISTS (
            SELECT FROM events WHERE {of_domains} AND {limits} AND {is_skipped} OFFSET {limit}
        )
    """
    return bool(run_sql(connection, query).scalar())


def read_last_position(connection: Connection) -> int:
    """Return the position up to which this snapshot sees all news. Later news gets a larger one."""
    position: int = run_sql(connection, t"SELECT last_position()").scalar_one()
    return position


def read_tracking_began(
    connection: Connection, domains: Iterable[DomainName | str]
) -> Mapping[str, date]:
    """Return the day of the first complete check of each domain that has had one."""
    names = list(map(str, domains))
    query = t"""
        SELECT domain, min(day) AS day FROM events
        WHERE domain = ANY(CAST({names} AS text[])) AND kind = {Kind.TRACKING_BEGAN}
            AND advertiser_id IS NULL
        GROUP BY domain
    """
    return {row.domain: row.day for row in run_sql(connection, query)}


def with_details(
    connection: Connection, events: Sequence[Event], ads: int = 1
) -> list[DetailedRow]:
    """Return rows or single events with their names, phrases and up to `ads` example ads each.

    Unless `ads` is 0, a volume change gets up to three distinct examples.
    """
    # Load the events and their steps (an offer's successive changes) together, then nest them.
    blank_rows = [DetailedRow.blank(as_row(event)) for event in events]
    steps = [step for row in blank_rows for step in row.steps]
    named = _with_names_and_ads(connection, [*blank_rows, *steps], ads)
    detailed = with_volume_change_details(connection, named)
    detailed_steps = iter(detailed[len(events) :])
    rows = [
        replace(event, steps=[next(detailed_steps) for _ in event.steps]) if event.steps else event
        for event in detailed[: len(events)]
    ]
    return _with_opened(connection, rows)


def _with_opened(connection: Connection, rows: Sequence[DetailedRow]) -> list[DetailedRow]:
    """Set `opened`, the events that an expanded row lists. These need only their phrases."""
    events_by_row = [(row.parts if row.copy_change else row.under)[:MAX_EXPANDED] for row in rows]
    keys = {key for events in events_by_row for event in events for key in _phrase_keys(event)}
    phrases = read_phrases_by_key(connection, keys) if keys else {}
    expandable = []
    for row, events in zip(rows, events_by_row, strict=True):
        opened = [_with_phrases(DetailedRow.blank(event), phrases) for event in events]
        expandable.append(replace(row, opened=opened) if opened else row)
    return expandable


def _with_phrases(event: DetailedRow, phrases: Mapping[tuple[str, int], Phrase]) -> DetailedRow:
    if event.copy_change is None:
        return event
    current = [phrases[key] for key in _phrase_keys(event)]
    # The old phrase's key is last.
    old = [current.pop()] if event.copy_change.old_phrase_id else []
    return replace(
        event,
        phrase=current[0].excerpt,
        old_phrase=old[0].excerpt if old else "",
        variants=[phrase.excerpt for phrase in current[1:]],
        former_topics=[topic for phrase in current for topic in phrase.former_topics],
        phrases=[current[0], *old],
    )


def _with_names_and_ads(
    connection: Connection, events: Sequence[DetailedRow], ads: int
) -> list[DetailedRow]:
    keys_by_event = [_example_ad_keys(event, ads) for event in events]
    old_keys = {key for key in map(_old_ad_key, events) if key}
    ads_by_key = read_ads_by_key(connection, old_keys.union(*keys_by_event))
    labels = _read_labels(connection, events)
    quotes = read_message_quotes(connection, events)
    brands = read_brand_names(
        connection, {event.domain for event in events if "{who}" in event.news_kind.sentence}
    )
    phrases = read_phrases_by_key(
        connection, {key for event in events for key in _phrase_keys(event)}
    )
    return [
        replace(
            _with_phrases(event, phrases),
            title=labels.get(event.domain.name) or event.domain.unicode,
            advertiser=labels.get(event.advertiser_id or "") or event.advertiser_id or "",
            shown=[ads_by_key[key] for key in keys if key in ads_by_key],
            old=ads_by_key.get(old_key) if (old_key := _old_ad_key(event)) else None,
            brand=brands.get(event.domain.name, ""),
            message_quote=quotes.get(event.id, ""),
        )
        for event, keys in zip(events, keys_by_event, strict=True)
    ]


def _example_ad_keys(event: NewsRow, max_ads: int) -> list[AdKey]:
    """Return the keys of the ads to load. A volume change needs all, to choose distinct ones."""
    limit = MAX_AD_IDS if event.volume_change and max_ads else max_ads
    distinct_keys = dict.fromkeys(event.ad_keys)
    return [(event.domain.name, *key) for key in islice(distinct_keys, limit)]


def _events_sql(of_domains: Template, kinds: Collection[Kind], limits: Template) -> Template:
    kind_names = list(map(str, kinds))
    return t"""
        {_SELECT_SQL} WHERE {of_domains} AND kind = ANY(CAST({kind_names} AS text[])) AND {limits}
    """


def _read_summed_rows(connection: Connection, events: Template) -> Sequence[Row[Any]]:
    # The rows of the query `events`, with a sum of each advertiser's new ads. Ads from before, with
    # and after the advertiser's arrival are summed separately, because `ranking.merge`
    # distinguishes them. Arrivals are looked up in a JSON object, since the planner might join them
    # row by row.
    query = t"""
        WITH chosen AS ({events}), arrivals AS (
            SELECT jsonb_object_agg(concat(domain, ' ', advertiser_id), fetch_id ORDER BY day, id)
                AS found,
                jsonb_object_agg(concat(domain, ' ', advertiser_id), day ORDER BY day, id) AS days
            FROM chosen WHERE kind = {Kind.ADVERTISER_ACTIVE}
        )
        SELECT * FROM chosen WHERE kind <> {Kind.NEW_ADS}
        UNION ALL
        SELECT kind, domain, max(day), max(known_at), max(id), max(position), min(fetch_id),
            advertiser_id, CAST(sum(ads) AS bigint), CAST(ARRAY[] AS text[]), NULL, NULL, NULL,
            false, false, NULL
        FROM chosen WHERE kind = {Kind.NEW_ADS}
        GROUP BY kind, domain, advertiser_id,
            sign(fetch_id
                - CAST((SELECT found FROM arrivals) -> (domain || ' ' || advertiser_id) AS int8)),
            sign(day
                - CAST((SELECT days FROM arrivals) ->> (domain || ' ' || advertiser_id) AS date))
    """
    return run_sql(connection, query).all()


def _of_domains_sql(domains: Iterable[str]) -> Template:
    # Domain names are bound as one string and split in a subquery: an array of thousands would take
    # longer to send and to plan with than to look up.
    names = " ".join(domains)
    return t"domain = ANY(CAST((SELECT string_to_array({names}, ' ')) AS text[]))"


def _limits_sql(of_domains: Template, span: EventFilter, viewer: int | None) -> Template:
    """Return the condition that an event is in a span, ignoring the span's `counted_from`."""
    somebody_else = _somebody_else_sql(of_domains, viewer)
    conditions = []
    if span.after is not None:
        conditions.append(t"position > {span.after}")
    if span.until is not None:
        conditions.append(t"position <= {span.until}")
    if span.known_after is not None:
        conditions.append(t"is_news AND known_at > {span.known_after}")
    if span.found_in is not None:
        found_from, found_until = found_between(*span.found_in)
        conditions.append(t"is_news AND known_at >= {found_from} AND known_at < {found_until}")
    if span.first_day is not None:
        conditions.append(t"day >= {span.first_day}")
    if span.last_day is not None:
        conditions.append(t"day <= {span.last_day}")
    if span.warned_from is not None:
        # Events from the day `warned_from` on, plus older ads of somebody else that were found
        # since.
        begun_or_warned = t"""(
            day >= {span.warned_from}
            OR is_news AND known_at >= {start_of_sql(t"CAST({span.warned_from} AS date)")}
                AND kind IN ({Kind.NEW_ADS}, {Kind.ADVERTISER_ACTIVE})
                AND (domain, advertiser_id) IN ({somebody_else})
        )"""
        conditions.append(begun_or_warned)
    if span.with_copy_change is not None:
        conditions.append(t"(move IS NOT NULL) = {span.with_copy_change}")
    limits = join_sql(t" AND ", conditions or [t"true"])
    is_for_news = span.after is not None or span.known_after is not None or span.found_in
    if is_for_news:
        # Ads that were found too late to be new (`only_warns`) are news only if somebody else's.
        limits += t" AND (NOT only_warns OR (domain, advertiser_id) IN ({somebody_else}))"
    else:
        limits += t" AND NOT is_superseded"  # Skips the stored events about whole headlines.
    return t"{limits} AND NOT is_withdrawn"


def _somebody_else_sql(of_domains: Template, viewer: int | None) -> Template:
    return t"""
        SELECT domain, advertiser_id FROM ({viewer_verdicts_sql(of_domains, viewer)}) seen
        WHERE verdict = {Verdict.OTHER}
    """


def _is_skipped_sql(
    of_domains: Template, span: EventFilter, viewer: int | None, limits: Template
) -> Template:
    somebody_else = _somebody_else_sql(of_domains, viewer)
    # The new ads that `EventFilter.counted_from` skips. Arriving advertisers and "somebody else"
    # are exempt, because `ranking.merge` reports their ads by name.
    return t"""
        kind = {Kind.NEW_ADS} AND day < {span.counted_from} AND (domain, advertiser_id) NOT IN (
            {somebody_else}
            UNION ALL
            SELECT domain, advertiser_id FROM events
            WHERE {of_domains} AND kind = {Kind.ADVERTISER_ACTIVE} AND {limits}
        )
    """


def _not_routine_sql(of_domains: Template, limits: Template) -> Template:
    # Keeps new ads only if their advertiser has arrived in the span, or any user has marked it as
    # somebody else. The viewer's verdict is applied afterwards.
    return t"""
        (kind <> {Kind.NEW_ADS} OR (domain, advertiser_id) IN (
            SELECT domain, advertiser_id FROM ({MARKED_OTHER}) marked WHERE {of_domains}
            UNION ALL
            SELECT domain, advertiser_id FROM events
            WHERE {of_domains} AND kind = {Kind.ADVERTISER_ACTIVE} AND {limits}
        ))
    """


def _build_event(
    row: Sequence[Any],
    names: Mapping[str, DomainName],
    verdicts: Mapping[AdvertiserKey, Verdict | None],
    owners: Mapping[AdvertiserKey, OwnerAdvertiser],
) -> Event:
    kind, domain, *fields = row[:_PAYLOAD]
    key = domain, row[_ADVERTISER]
    extra_fields: dict[str, Any] = {"verdict": verdicts.get(key)}
    if row[_PAYLOAD] is None:
        return Event(_KINDS_BY_VALUE[kind], names[domain], *fields, **extra_fields)
    if kind in VOLUME_CHANGE_KINDS:
        extra_fields["volume_change"] = _VOLUME_CHANGE_DECODER.decode(row[_PAYLOAD])
    else:
        extra_fields["copy_change"] = _COPY_CHANGE_DECODER.decode(row[_PAYLOAD])
        owner = owners.get(key)
        if owner and owner.is_shown_on(row[_AWAY_SINCE] or row[_DAY]):
            extra_fields |= {"payer": owner.name, "may_be_reseller": owner.may_be_reseller}
        else:  # A key is absent only if the advertiser is unknown or is followed directly.
            extra_fields["is_owners"] = key not in verdicts
    return Event(_KINDS_BY_VALUE[kind], names[domain], *fields, **extra_fields)


def _phrase_keys(event: NewsRow) -> list[tuple[str, int]]:
    """Return the keys of an event's phrase, of its first variants, and of its old phrase."""
    if event.copy_change is None:
        return []
    changes = [
        part.copy_change
        for part in (event.parts or [event])[: _MAX_VARIANTS + 1]
        if part.copy_change
    ]
    ids = [*(change.phrase_id for change in changes), event.copy_change.old_phrase_id]
    return [(event.domain.name, phrase_id) for phrase_id in ids if phrase_id]


def _old_ad_key(event: Event) -> AdKey | None:
    if event.advertiser_id is None or event.old_creative_id is None:
        return None
    return event.domain.name, event.advertiser_id, event.old_creative_id


def read_ads_by_key(connection: Connection, keys: Collection[AdKey]) -> Mapping[AdKey, StoredAd]:
    """Return ads by (domain, advertiser ID, creative ID), omitting ads that are not stored."""
    if not keys:
        return {}
    domains, advertisers, creatives = map(list, zip(*keys, strict=True))
    query = t"""
        SELECT {STORED_AD_COLUMNS}, advertisers.name, {CONTENT_COLUMNS}
        FROM unnest(CAST({domains} AS text[]), CAST({advertisers} AS text[]),
            CAST({creatives} AS text[]))
            AS asked (domain, advertiser_id, creative_id)
        CROSS JOIN LATERAL (
            SELECT * FROM ads
            WHERE domain = asked.domain AND advertiser_id = asked.advertiser_id
                AND creative_id = asked.creative_id
            OFFSET 0
        ) kept
        LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
        {JOIN_CONTENT_SQL}
    """
    ads = stored_ads(run_sql(connection, query, plan_once=True).all())
    return {(item.domain.name, item.ad.advertiser_id, item.ad.creative_id): item for item in ads}


def _read_labels(connection: Connection, events: Sequence[Event]) -> Mapping[str, str]:
    """Return display names by ID for the events' advertisers, including those followed directly."""
    ids = {
        key for event in events for key in (event.advertiser_id, event.domain.advertiser_id) if key
    }
    return read_advertiser_names(connection, ids)
