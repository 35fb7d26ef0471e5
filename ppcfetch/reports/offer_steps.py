"""Read an offer's price or discount history for a step chart, such as $80, then $60, then $80.

List overviews and ad pages show these charts. A topic is an offer's ID, and a story is a chain of
copy changes to one offer. Only changes with a direction (claim level 1) make a step: a cut, a rise,
or a bigger or smaller discount. See `ppcfetch.ad_copy`.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.ad_copy.postgres.phrase_store import read_phrases_by_key
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day_sql
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.stories import chain_copy_changes
from ppcfetch.news.queries.selection import read_events_by_id, read_tracking_began
from ppcfetch.reports.period import DAY, ReportPeriod
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.roles import AmountRole

_MAX_STEPS = 8
"""A chart shows this many of the latest steps, and only counts earlier ones."""
type _Phrases = Mapping[tuple[str, int], Phrase]


class OfferInAd(NamedTuple):
    """Identifies an offer (`topic`) and one ad that makes it."""

    domain: str
    advertiser_id: str
    creative_id: str
    topic: int


@dataclass(frozen=True, slots=True)
class OfferStep:
    """A price or discount, and the days on which it applied."""

    amount: Amount
    first_day: date
    last_day: date
    """When the amount was last shown, but no later than the start of the next step."""
    creative_id: str
    is_doubted: bool
    has_start: bool
    """Whether `first_day` is when the amount began, rather than just when its ad did."""
    has_rough_start: bool = False
    """Whether `first_day` is only when a check noticed the amount, which may be much older."""


@dataclass(frozen=True, slots=True)
class OfferSteps:
    """An offer's amounts over time."""

    quote: str
    """The ad text of the latest step."""
    advertiser_id: str
    shown: Sequence[OfferStep]
    """The steps to draw, oldest first; never empty."""
    earlier: int
    """How many older steps in the period are omitted."""
    tracked_since: date
    """The day of the domain's first check. What lies before it is inferred."""


def read_steps(
    connection: Connection, offers: Mapping[OfferInAd, date | None], period: ReportPeriod
) -> Mapping[OfferInAd, OfferSteps]:
    """Return the chart of each offer that has exactly one price or one discount.

    `offers` maps each offer to its first day, if known, which is used if the amount never changed.
    """
    sightings = _read_sightings(connection, list(offers), period)
    stories = _read_stories(connection, sightings, period)
    # A chart ends with the offer's latest successor, which may be in another ad.
    final_offers = {offer: _offer_after(story[-1]) for offer, story in stories.items()}
    successors = set(final_offers.values()) - set(sightings)
    all_sightings = sightings | _read_sightings(connection, list(successors), period)
    phrase_keys = {(offer.domain, row.phrase_id) for offer, row in all_sightings.items()}
    for offer, story in stories.items():
        phrase_keys |= {
            (offer.domain, event.copy_change.old_phrase_id or 0)
            for event in story
            if event.copy_change
        }
    phrases = read_phrases_by_key(connection, phrase_keys)
    tracked_since = (
        read_tracking_began(connection, {offer.domain for offer in sightings}) if sightings else {}
    )
    # Build each chart from its final amount backwards.
    charts = {}
    for offer in sightings:
        row = all_sightings.get(final_offers.get(offer, offer))
        if row is None:
            continue
        phrase = phrases.get((offer.domain, row.phrase_id))
        amount = _single_amount(phrase)
        if phrase is None or amount is None:
            continue
        since = offers[offer]
        first_day = since or row.first_day or period.first
        last_day = min(row.last_day, period.last)
        last_step = OfferStep(
            amount, first_day, last_day, row.creative, is_doubted=False, has_start=bool(since)
        )
        steps = list(_steps_backwards(last_step, stories.get(offer, ()), phrases, period))
        charts[offer] = OfferSteps(
            quote=phrase.excerpt,
            advertiser_id=offer.advertiser_id,
            shown=steps[:_MAX_STEPS][::-1],
            earlier=len(steps[_MAX_STEPS:]),
            tracked_since=tracked_since.get(offer.domain, date.max),
        )
    return charts


def read_steps_of_ad(
    connection: Connection, stored: StoredAd, period: ReportPeriod
) -> Sequence[OfferSteps]:
    """Return the steps of those offers of an ad whose amount has changed in a period."""
    domain, ad = stored.domain.name, stored.ad
    query = t"""
        SELECT unnest(offer_topics) FROM ad_versions
        WHERE domain = {domain} AND advertiser_id = {ad.advertiser_id}
            AND creative_id = {ad.creative_id} AND replaced_on IS NULL
    """
    topics = run_sql(connection, query, plan_once=True).scalars()
    offers = {OfferInAd(domain, ad.advertiser_id, ad.creative_id, topic): None for topic in topics}
    charts = read_steps(connection, offers, period).values()
    return [chart for chart in charts if len(chart.shown) > 1]


def _read_sightings(
    connection: Connection, offers: Sequence[OfferInAd], period: ReportPeriod
) -> dict[OfferInAd, Row[Any]]:
    if not offers:
        return {}
    domains, advertisers, creatives, topics = map(list, zip(*offers, strict=True))
    # One row (a "sighting") per requested `OfferInAd`: the offer's phrase in that ad, and the days
    # on which it was shown. Here and below, `domain || ''` only steers the planner's choice of
    # index.
    query = t"""
        SELECT offer_domain, advertiser, creative, offer_topic, phrase_id,
            nullif(first_day, '-infinity') AS first_day, latest.last_day
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertisers} AS text[]), CAST({creatives} AS text[]),
            CAST({topics} AS integer[])
        ) AS requested (offer_domain, advertiser, creative, offer_topic)
        CROSS JOIN LATERAL (
            -- The latest phrase with which this ad made the offer.
            SELECT phrase_id, first_day FROM offer_ads
            WHERE creative_id = creative AND advertiser_id = advertiser
                AND domain || '' = offer_domain
                AND topic = offer_topic AND first_day <= {period.last}
            ORDER BY first_day DESC LIMIT 1
        ) own
        CROSS JOIN LATERAL (
            -- The last day on which any ad showed that phrase, in the same unbroken run of the
            -- offer.
            SELECT coalesce(nullif(last_day, 'infinity'), greatest(first_day, (
                SELECT {archive_day_sql(t"last_shown")} FROM ads
                WHERE domain = offer_domain AND advertiser_id = advertiser
                    AND creative_id = same.creative_id
            ))) AS last_day
            FROM offer_ads same
            WHERE domain = offer_domain AND topic = offer_topic AND advertiser_id = advertiser
                AND phrase_id = own.phrase_id AND last_day <= (
                    SELECT max(last_day) FROM offer_runs
                    WHERE domain = offer_domain AND topic = offer_topic
                        AND advertiser_id = advertiser AND first_day <= own.first_day
                )
            ORDER BY same.last_day DESC LIMIT 1
        ) latest
    """
    return {_offer_of(row): row for row in run_sql(connection, query, plan_once=True)}


def _read_stories(
    connection: Connection, sightings: Mapping[OfferInAd, Row[Any]], period: ReportPeriod
) -> Mapping[OfferInAd, Sequence[Event]]:
    """Return the changes before and after each offer, the oldest first, if it has any."""
    if not sightings:
        return {}
    rows = _read_changes(connection, sightings, period)
    events = read_events_by_id(
        connection, {event_id for row in rows for event_id in (row.id, *row.related)}
    )
    directional = (
        event
        for event in events
        if event.copy_change and event.copy_change.level == 1 and event.old_creative_id
    )
    chains = {event.id: chain for chain in chain_copy_changes(directional) for event in chain}
    return {_offer_of(row): chains[row.id] for row in rows if row.id in chains}


def _read_changes(
    connection: Connection, sightings: Mapping[OfferInAd, Row[Any]], period: ReportPeriod
) -> Sequence[Row[Any]]:
    domains, advertisers, creatives, topics = map(list, zip(*sightings, strict=True))
    phrases = [row.phrase_id for row in sightings.values()]
    # One row per requested `OfferInAd` and copy change that involves its ad or its phrase.
    query = t"""
        SELECT offer_domain, advertiser, creative, offer_topic, own.id, ARRAY(
            -- The events with the same text apart from the amount.
            SELECT id FROM events
            WHERE CAST(move ->> 'wording' AS bigint) = CAST(own.move ->> 'wording' AS bigint)
                AND move ->> 'wording' <> '0' AND domain || '' = offer_domain
                AND day > {period.first} AND day <= {period.last} AND advertiser_id = advertiser
                AND NOT is_withdrawn
        ) AS related
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertisers} AS text[]), CAST({creatives} AS text[]),
            CAST({topics} AS integer[]), CAST({phrases} AS integer[])
        ) AS requested (offer_domain, advertiser, creative, offer_topic, phrase)
        CROSS JOIN LATERAL (
            -- Changes to the offer, and then changes from it.
            SELECT * FROM events
            WHERE domain || '' = offer_domain AND CAST(move ->> 'topic' AS integer) = offer_topic
                AND (creative = ANY(creative_ids) OR CAST(move ->> 'phrase_id' AS integer) = phrase)
            UNION ALL
            SELECT * FROM events
            WHERE domain || '' = offer_domain
                AND CAST(move ->> 'old_topic' AS integer) = offer_topic
                AND (creative = old_creative_id
                    OR CAST(move ->> 'old_phrase_id' AS integer) = phrase)
            OFFSET 0
        ) own
        WHERE advertiser_id = advertiser AND day > {period.first} AND day <= {period.last}
            AND old_creative_id IS NOT NULL AND NOT is_withdrawn
        ORDER BY day, id
    """
    return run_sql(connection, query, plan_once=True).all()


def _offer_of(row: Row[Any]) -> OfferInAd:
    return OfferInAd(row.offer_domain, row.advertiser, row.creative, row.offer_topic)


def _offer_after(change: Event) -> OfferInAd:
    """Return the offer that resulted from a change."""
    topic = change.copy_change.topic if change.copy_change else 0
    return OfferInAd(change.domain.name, change.advertiser_id or "", change.creative_ids[0], topic)


def _steps_backwards(
    step: OfferStep, story: Sequence[Event], phrases: _Phrases, period: ReportPeriod
) -> Iterator[OfferStep]:
    """Yield steps from the latest back, until an amount is missing or in another currency."""
    for event in reversed(story):
        change = event.copy_change
        if change is None:
            continue
        yield replace(
            step,
            first_day=event.day,
            last_day=max(event.day, step.last_day),
            is_doubted=event.is_doubted,
            has_start=True,
            has_rough_start=event.has_rough_day,
        )
        amount = _single_amount(phrases.get((event.domain.name, change.old_phrase_id or 0)))
        if amount is None or amount.currency != step.amount.currency:
            return
        began = None if change.old_first_day == date.min else change.old_first_day
        last = min(change.old_last_day or date.max, event.day - DAY)
        first = min(last, began or period.first)
        creative_id = event.old_creative_id or ""
        step = OfferStep(amount, first, last, creative_id, is_doubted=False, has_start=bool(began))
    yield step


def _single_amount(phrase: Phrase | None) -> Amount | None:
    if phrase is None or phrase.terms is None:
        return None
    amounts = phrase.terms.of_role(AmountRole.PRICE) or phrase.terms.of_role(AmountRole.DISCOUNT)
    return amounts[0] if len(amounts) == 1 else None
