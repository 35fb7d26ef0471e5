"""Read an offer's price or discount history for a step chart, such as $80, then $60, then $80.

List overviews and ad pages show these charts. Each amount is an offer of its own, with an ID called
its *topic*, and stored events link one amount to the next. A chart is built backwards from the
latest amount, by following those events. See `ppcfetch.ad_copy`.

In the SQL, an event's `move` is its `CopyChange` as JSON. `domain || ''` and `OFFSET 0` only steer
the planner.
"""

from collections.abc import Mapping, Sequence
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
"""Phrases by domain and phrase ID."""


class OfferInAd(NamedTuple):
    """Identifies an offer (`topic`) and one ad that makes it."""

    domain: str
    advertiser_id: str
    creative_id: str
    topic: int


class _Sighting(NamedTuple):
    """The phrase with which an ad last made an offer, and when that phrase was shown."""

    phrase_id: int
    first_day: date | None
    last_day: date


@dataclass(frozen=True, slots=True)
class OfferStep:
    """A price or discount, and the days on which it applied."""

    amount: Amount
    first_day: date
    last_day: date
    """When the amount was last shown, but no later than the start of the next step."""
    creative_id: str
    is_doubted: bool
    """Whether OCR may have misread the amount."""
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
    if not sightings:
        return {}
    histories = _read_histories(connection, sightings, period)

    # A chart ends with the offer that the last change led to, which may be in another ad.
    final_offers = {offer: _offer_after(history[-1]) for offer, history in histories.items()}
    unread_offers = set(final_offers.values()) - set(sightings)
    all_sightings = sightings | _read_sightings(connection, list(unread_offers), period)
    phrases = read_phrases_by_key(connection, _phrase_keys(all_sightings, histories))
    tracked_since = read_tracking_began(connection, {offer.domain for offer in sightings})

    charts = {}
    for offer in sightings:
        final_offer = final_offers.get(offer, offer)
        sighting = all_sightings.get(final_offer)
        if sighting is None:
            continue
        phrase = phrases.get((offer.domain, sighting.phrase_id))
        amount = _single_amount(phrase)
        if phrase is None or amount is None:
            continue

        known_first_day = offers[offer]
        final_step = OfferStep(
            amount,
            first_day=known_first_day or sighting.first_day or period.first,
            last_day=min(sighting.last_day, period.last),
            creative_id=final_offer.creative_id,
            is_doubted=False,
            has_start=known_first_day is not None,
        )
        steps = _build_steps(final_step, histories.get(offer, ()), phrases, period)
        shown = steps[-_MAX_STEPS:]
        charts[offer] = OfferSteps(
            quote=phrase.excerpt,
            advertiser_id=offer.advertiser_id,
            shown=shown,
            earlier=len(steps) - len(shown),
            tracked_since=tracked_since.get(offer.domain, date.max),
        )
    return charts


def read_steps_of_ad(
    connection: Connection, stored: StoredAd, period: ReportPeriod
) -> Sequence[OfferSteps]:
    """Return the steps of those offers of an ad whose amount has changed in a period."""
    domain, ad = stored.domain.name, stored.ad
    select_topics = t"""
        SELECT unnest(offer_topics)
        FROM ad_versions
        WHERE domain = {domain}
            AND advertiser_id = {ad.advertiser_id}
            AND creative_id = {ad.creative_id}
            AND replaced_on IS NULL
    """
    topics = run_sql(connection, select_topics, plan_once=True).scalars()
    offers = {OfferInAd(domain, ad.advertiser_id, ad.creative_id, topic): None for topic in topics}
    charts = read_steps(connection, offers, period).values()
    return [chart for chart in charts if len(chart.shown) > 1]


def _read_sightings(
    connection: Connection, offers: Sequence[OfferInAd], period: ReportPeriod
) -> dict[OfferInAd, _Sighting]:
    """Return the sighting of each offer that its ad has made by the end of the period."""
    if not offers:
        return {}
    domains, advertiser_ids, creative_ids, topics = map(list, zip(*offers, strict=True))
    # An unknown `first_day` is stored as '-infinity', and `last_day` is 'infinity' while the ad
    # still shows the offer.
    ad_last_shown = t"""
        SELECT {archive_day_sql(t"last_shown")}
        FROM ads
        WHERE ads.domain = requested.domain
            AND ads.advertiser_id = requested.advertiser_id
            AND ads.creative_id = offer_ads.creative_id
    """
    end_of_run = t"""
        SELECT max(last_day)
        FROM offer_runs
        WHERE domain = requested.domain
            AND topic = requested.topic
            AND advertiser_id = requested.advertiser_id
            AND first_day <= in_this_ad.first_day
    """
    select_sightings = t"""
        SELECT requested.*, in_this_ad.phrase_id,
            nullif(in_this_ad.first_day, '-infinity') AS first_day, in_any_ad.last_day
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]),
            CAST({creative_ids} AS text[]), CAST({topics} AS integer[])
        ) AS requested (domain, advertiser_id, creative_id, topic)
        CROSS JOIN LATERAL (
            -- The latest phrase with which this ad made the offer.
            SELECT phrase_id, first_day
            FROM offer_ads
            WHERE creative_id = requested.creative_id
                AND advertiser_id = requested.advertiser_id
                AND domain || '' = requested.domain
                AND topic = requested.topic
                AND first_day <= {period.last}
            ORDER BY first_day DESC
            LIMIT 1
        ) in_this_ad
        CROSS JOIN LATERAL (
            -- The last day on which any of the advertiser's ads showed that phrase.
            SELECT coalesce(nullif(last_day, 'infinity'), greatest(first_day, ({ad_last_shown})))
                AS last_day
            FROM offer_ads
            WHERE domain = requested.domain
                AND topic = requested.topic
                AND advertiser_id = requested.advertiser_id
                AND phrase_id = in_this_ad.phrase_id
                -- If the offer ended and came back later, its return does not count.
                AND last_day <= ({end_of_run})
            ORDER BY offer_ads.last_day DESC
            LIMIT 1
        ) in_any_ad
    """
    rows = run_sql(connection, select_sightings, plan_once=True)
    return {_offer_of(row): _Sighting(row.phrase_id, row.first_day, row.last_day) for row in rows}


def _read_histories(
    connection: Connection, sightings: Mapping[OfferInAd, _Sighting], period: ReportPeriod
) -> Mapping[OfferInAd, Sequence[Event]]:
    """Return the changes of amount before and after each offer that has any, the oldest first."""
    rows = _read_change_ids(connection, sightings, period)
    event_ids = set()
    for row in rows:
        event_ids.add(row.event_id)
        event_ids.update(row.related_ids)

    amount_changes = []
    for event in read_events_by_id(connection, event_ids):
        change = event.copy_change
        # Only a cut, a rise, or a bigger or smaller discount makes a step.
        if change and change.has_proven_direction and event.old_creative_id:
            amount_changes.append(event)

    histories_by_event = {}
    for history in chain_copy_changes(amount_changes):
        for event in history:
            histories_by_event[event.id] = history

    # The rows are sorted by day, so an offer gets the history of its latest change.
    histories = {}
    for row in rows:
        if row.event_id in histories_by_event:
            histories[_offer_of(row)] = histories_by_event[row.event_id]
    return histories


def _read_change_ids(
    connection: Connection, sightings: Mapping[OfferInAd, _Sighting], period: ReportPeriod
) -> Sequence[Row[Any]]:
    """Return one row per offer and change in the period that involves its ad or its phrase."""
    domains, advertiser_ids, creative_ids, topics = map(list, zip(*sightings, strict=True))
    phrase_ids = [sighting.phrase_id for sighting in sightings.values()]
    # For each of the `changes` below, this finds the other steps of the same chart. Events have the
    # same `wording` if their texts differ only in the amount.
    select_related_ids = t"""
        SELECT id
        FROM events
        WHERE CAST(move ->> 'wording' AS bigint) = CAST(changes.move ->> 'wording' AS bigint)
            AND move ->> 'wording' <> '0'
            AND domain || '' = requested.domain
            AND day > {period.first}
            AND day <= {period.last}
            AND advertiser_id = requested.advertiser_id
            AND NOT is_withdrawn
    """
    select_changes = t"""
        SELECT requested.*, changes.id AS event_id, ARRAY({select_related_ids}) AS related_ids
        FROM unnest(
            CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]),
            CAST({creative_ids} AS text[]), CAST({topics} AS integer[]),
            CAST({phrase_ids} AS integer[])
        ) AS requested (domain, advertiser_id, creative_id, topic, phrase_id)
        CROSS JOIN LATERAL (
            -- The changes that led to the offer.
            SELECT * FROM events
            WHERE domain || '' = requested.domain
                AND CAST(move ->> 'topic' AS integer) = requested.topic
                AND (
                    requested.creative_id = ANY(creative_ids)
                    OR CAST(move ->> 'phrase_id' AS integer) = requested.phrase_id
                )
            UNION ALL
            -- The changes that led away from it.
            SELECT * FROM events
            WHERE domain || '' = requested.domain
                AND CAST(move ->> 'old_topic' AS integer) = requested.topic
                AND (
                    requested.creative_id = old_creative_id
                    OR CAST(move ->> 'old_phrase_id' AS integer) = requested.phrase_id
                )
            OFFSET 0
        ) changes
        WHERE changes.advertiser_id = requested.advertiser_id
            AND changes.day > {period.first}
            AND changes.day <= {period.last}
            AND changes.old_creative_id IS NOT NULL
            AND NOT changes.is_withdrawn
        ORDER BY changes.day, changes.id
    """
    return run_sql(connection, select_changes, plan_once=True).all()


def _offer_of(row: Row[Any]) -> OfferInAd:
    return OfferInAd(row.domain, row.advertiser_id, row.creative_id, row.topic)


def _offer_after(event: Event) -> OfferInAd:
    """Return the offer that resulted from a change."""
    topic = event.copy_change.topic if event.copy_change else 0
    return OfferInAd(event.domain.name, event.advertiser_id or "", event.creative_ids[0], topic)


def _phrase_keys(
    sightings: Mapping[OfferInAd, _Sighting], histories: Mapping[OfferInAd, Sequence[Event]]
) -> set[tuple[str, int]]:
    """Return the keys of the sighted phrases, and of the phrase before each change."""
    keys = {(offer.domain, sighting.phrase_id) for offer, sighting in sightings.items()}
    for offer, history in histories.items():
        for event in history:
            if event.copy_change and event.copy_change.old_phrase_id:
                keys.add((offer.domain, event.copy_change.old_phrase_id))
    return keys


def _build_steps(
    final_step: OfferStep, history: Sequence[Event], phrases: _Phrases, period: ReportPeriod
) -> list[OfferStep]:
    """Return the steps that lead up to `final_step` and include it, the oldest first.

    They go back only until an amount is missing or in another currency.
    """
    later_steps = []  # The newest first.
    step = final_step
    for event in reversed(history):
        # This change began `step`, and ended the step before it.
        step = replace(
            step,
            first_day=event.day,
            last_day=max(event.day, step.last_day),
            is_doubted=event.is_doubted,
            has_start=True,
            has_rough_start=event.is_day_approximate,
        )
        previous_step = _step_before(event, phrases, period)
        if previous_step is None or previous_step.amount.currency != final_step.amount.currency:
            break
        later_steps.append(step)
        step = previous_step
    return [step, *reversed(later_steps)]


def _step_before(event: Event, phrases: _Phrases, period: ReportPeriod) -> OfferStep | None:
    """Return the step that a change ended, if its amount is known."""
    change = event.copy_change
    if change is None or not change.old_phrase_id:
        return None
    amount = _single_amount(phrases.get((event.domain.name, change.old_phrase_id)))
    if amount is None:
        return None

    last_day = event.day - DAY
    if change.old_last_day:
        last_day = min(last_day, change.old_last_day)
    known_first_day = change.old_first_day
    if known_first_day == date.min:  # This stands for an unknown start.
        known_first_day = None
    return OfferStep(
        amount,
        first_day=min(last_day, known_first_day or period.first),
        last_day=last_day,
        creative_id=event.old_creative_id or "",
        is_doubted=False,
        has_start=known_first_day is not None,
    )


def _single_amount(phrase: Phrase | None) -> Amount | None:
    """Return a phrase's only price, or its only discount if it has no price."""
    if phrase is None or phrase.terms is None:
        return None
    amounts = phrase.terms.of_role(AmountRole.PRICE) or phrase.terms.of_role(AmountRole.DISCOUNT)
    if len(amounts) != 1:
        return None
    return amounts[0]
