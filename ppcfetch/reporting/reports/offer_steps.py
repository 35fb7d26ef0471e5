"""The amounts that an offer has had: its story, as the steps of a chart.

Only a cut, a rise, or a bigger or smaller discount makes a step, since a chart shows a direction.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.days import archive_day_sql
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.reporting.reports.period import DAY, Period
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.terms import AmountRole
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import read_events_by_id, read_tracking_began
from ppcfetch.tracking.news.rows.stories import chain_moves
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.tracking.phrases.postgres.phrase_store import read_phrases_by_key

_MOST = 8
"""Steps of one offer. Earlier ones are counted."""
_Phrases = Mapping[tuple[str, int], Phrase]

# An offer's words in an ad, and until when any ad showed those words in the same run.
_SHOWN = planned_once(f"""
SELECT name, payer, creative, number, phrase_id, nullif(first_day, '-infinity') AS first_day,
    latest.last_day
FROM unnest(
    CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]),
    CAST(:topics AS integer[])
) AS asked (name, payer, creative, number)
CROSS JOIN LATERAL (
    SELECT phrase_id, first_day FROM offer_ads
    WHERE creative_id = creative AND advertiser_id = payer AND domain || '' = name
        AND topic = number AND first_day <= :last
    ORDER BY first_day DESC LIMIT 1
) own
CROSS JOIN LATERAL (
    SELECT coalesce(nullif(last_day, 'infinity'), greatest(first_day, (
        SELECT {archive_day_sql("last_shown")} FROM ads
        WHERE domain = name AND advertiser_id = payer AND creative_id = same.creative_id
    ))) AS last_day
    FROM offer_ads same
    WHERE domain = name AND topic = number AND advertiser_id = payer AND phrase_id = own.phrase_id
        AND last_day <= (
            SELECT max(last_day) FROM offer_runs
            WHERE domain = name AND topic = number AND advertiser_id = payer
                AND first_day <= own.first_day
        )
    ORDER BY same.last_day DESC LIMIT 1
) latest
""")

# The changes to and from the offer that name the ad or its words, and all with their wording.
_CHANGES = planned_once("""
SELECT name, payer, creative, number, own.id, ARRAY(
    SELECT id FROM events
    WHERE CAST(move ->> 'wording' AS bigint) = CAST(own.move ->> 'wording' AS bigint)
        AND move ->> 'wording' <> '0' AND domain || '' = name AND day > :first AND day <= :last
        AND advertiser_id = payer AND NOT is_withdrawn
) AS related
FROM unnest(
    CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]),
    CAST(:topics AS integer[]), CAST(:phrases AS integer[])
) AS asked (name, payer, creative, number, phrase)
CROSS JOIN LATERAL (
    SELECT * FROM events
    WHERE domain || '' = name AND CAST(move ->> 'topic' AS integer) = number
        AND (creative = ANY(creative_ids) OR CAST(move ->> 'phrase_id' AS integer) = phrase)
    UNION ALL
    SELECT * FROM events
    WHERE domain || '' = name AND CAST(move ->> 'old_topic' AS integer) = number
        AND (creative = old_creative_id OR CAST(move ->> 'old_phrase_id' AS integer) = phrase)
    OFFSET 0
) own
WHERE advertiser_id = payer AND day > :first AND day <= :last AND old_creative_id IS NOT NULL
    AND NOT is_withdrawn
ORDER BY day, id
""")

_OF_AD = planned_once("""
SELECT unnest(offer_topics) FROM ad_versions
WHERE domain = :domain AND advertiser_id = :advertiser AND creative_id = :creative
    AND replaced_on IS NULL
""")


class OfferInAd(NamedTuple):
    """Names an offer, and an ad that makes it."""

    domain: str
    advertiser_id: str
    creative_id: str
    topic: int


@dataclass(frozen=True, slots=True)
class Step:
    """A price or a discount, and its days."""

    amount: Amount
    first_day: date
    last_day: date
    """When it was last shown, at most until the next step began."""
    creative_id: str
    is_doubted: bool
    has_start: bool
    """Whether the amount began on the first day. Otherwise only its ad did."""


@dataclass(frozen=True, slots=True)
class Steps:
    """An offer's amounts over time."""

    quote: str
    """The phrase of the latest."""
    advertiser_id: str
    shown: Sequence[Step]
    """The oldest first. There is at least one."""
    earlier: int
    """How many more the period has."""
    tracked_since: date
    """The day of the domain's first check. What lies before it is inferred."""


def read_steps(
    connection: Connection, offers: Mapping[OfferInAd, date | None], period: Period
) -> Mapping[OfferInAd, Steps]:
    """Return the steps in a period of those offers that have one price or one discount.

    Each comes with its first day, if that is known. It counts if the amount has not changed.
    """
    shown = _read_shown(connection, list(offers), period)
    stories = _read_stories(connection, shown, period)
    ends = {offer: _offer_after(story[-1]) for offer, story in stories.items()}
    latest = shown | _read_shown(connection, list({*ends.values()} - {*shown}), period)
    keys = {(offer.domain, row.phrase_id) for offer, row in latest.items()}
    for offer, story in stories.items():
        keys |= {(offer.domain, one.move.old_phrase_id or 0) for one in story if one.move}
    phrases, found = read_phrases_by_key(connection, keys), {}
    tracked = read_tracking_began(connection, {one.domain for one in shown}) if shown else {}
    for offer in shown:
        row = latest.get(ends.get(offer, offer))
        if not (row and (phrase := phrases.get((offer.domain, row.phrase_id)))):
            continue
        if amount := _amount_of(phrase):
            since, until = offers[offer], min(row.last_day, period.last)
            days = since or row.first_day or period.first, until
            last = Step(amount, *days, row.creative, is_doubted=False, has_start=bool(since))
            steps = list(_steps(last, stories.get(offer, ()), phrases, period))
            counted = steps[:_MOST][::-1], len(steps[_MOST:]), tracked.get(offer.domain, date.max)
            found[offer] = Steps(phrase.excerpt, offer.advertiser_id, *counted)
    return found


def read_steps_of_ad(connection: Connection, stored: StoredAd, period: Period) -> Sequence[Steps]:
    """Return the steps of those offers of an ad whose amount has changed in a period."""
    key = stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    values = dict(zip(("domain", "advertiser", "creative"), key, strict=True))
    topics = connection.scalars(_OF_AD, values)
    offers = dict.fromkeys(OfferInAd(*key, topic) for topic in topics)
    return [one for one in read_steps(connection, offers, period).values() if one.shown[1:]]


def _read_shown(
    connection: Connection, offers: Sequence[OfferInAd], period: Period
) -> dict[OfferInAd, Row[Any]]:
    rows = connection.execute(_SHOWN, _values(offers, period)) if offers else ()
    return {OfferInAd(*row[:4]): row for row in rows}


def _read_stories(
    connection: Connection, shown: Mapping[OfferInAd, Row[Any]], period: Period
) -> Mapping[OfferInAd, Sequence[Event]]:
    """Return the changes before and after each offer, the oldest first, if it has any."""
    if not shown:
        return {}
    values = _values(list(shown), period) | {"phrases": [one.phrase_id for one in shown.values()]}
    rows = connection.execute(_CHANGES, values).all()
    events = read_events_by_id(connection, {one for row in rows for one in (row.id, *row.related)})
    proven = (one for one in events if one.move and one.move.level == 1 and one.old_creative_id)
    chains = {one.id: chain for chain in chain_moves(proven) for one in chain}
    return {OfferInAd(*row[:4]): chains[row.id] for row in rows if row.id in chains}


def _values(offers: Sequence[OfferInAd], period: Period) -> dict[str, object]:
    columns = map(list, zip(*offers, strict=True))
    names = "domains", "advertisers", "creatives", "topics"
    return {"first": period.first, "last": period.last, **dict(zip(names, columns, strict=True))}


def _offer_after(change: Event) -> OfferInAd:
    topic = change.move.topic if change.move else 0
    return OfferInAd(change.domain.name, change.advertiser_id or "", change.creative_ids[0], topic)


def _steps(step: Step, story: Sequence[Event], phrases: _Phrases, period: Period) -> Iterator[Step]:
    """Yield the last step and then the earlier ones, as far back as they can be compared."""
    for change, move in ((one, one.move) for one in reversed(story) if one.move):
        days = change.day, max(change.day, step.last_day)
        yield Step(step.amount, *days, step.creative_id, change.is_doubted, has_start=True)
        amount = _amount_of(phrases.get((change.domain.name, move.old_phrase_id or 0)))
        if amount is None or amount.currency != step.amount.currency:
            return
        began = None if move.old_first_day == date.min else move.old_first_day
        last = min(move.old_last_day or date.max, change.day - DAY)
        days, ad = (min(last, began or period.first), last), change.old_creative_id or ""
        step = Step(amount, *days, ad, is_doubted=False, has_start=bool(began))
    yield step


def _amount_of(phrase: Phrase | None) -> Amount | None:
    if phrase is None or phrase.terms is None:
        return None
    amounts = phrase.terms.of_role(AmountRole.PRICE) or phrase.terms.of_role(AmountRole.DISCOUNT)
    return amounts[0] if len(amounts) == 1 else None
