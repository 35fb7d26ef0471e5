"""The amounts that an offer has had: each move of a price or a discount names the one before."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.views import StoredAd
from ppcfetch.database.reading import planned_once
from ppcfetch.days import archive_day_sql
from ppcfetch.events.phrase_store import read_phrases_by_key
from ppcfetch.events.selection import read_tracking_began
from ppcfetch.phrases.moves import PRICE_MOVES, SETTLED, MoveKind
from ppcfetch.phrases.phrase import Phrase
from ppcfetch.prices.amounts import Amount
from ppcfetch.prices.terms import AmountRole
from ppcfetch.reports.period import DAY, Period
from ppcfetch.words import plain

_CHANGES = sorted({*PRICE_MOVES, MoveKind.BIGGER_DISCOUNT, MoveKind.SMALLER_DISCOUNT})
"""The moves that prove another amount for the same thing."""
_MOST = 8
"""Steps of one offer. Earlier ones are counted."""

# A step is an ad with a topic. The move that began it names the ad and the topic of the step
# before, and each move is older than the last, so that a price can return to an earlier topic.
_STEPS = planned_once(f"""
WITH RECURSIVE step AS (
    SELECT domain, advertiser_id, topic AS asked_topic, creative_id AS asked_ad, -1 AS place,
        0 AS topic, '' COLLATE "C" AS creative_id, CAST(:last AS date) + 1 AS day,
        CAST(0 AS bigint) AS event_id, false AS is_doubted, '' AS kind,
        topic AS old_topic, creative_id COLLATE "C" AS old_creative_id
    FROM unnest(
        CAST(:domains AS text[]), CAST(:advertisers AS text[]), CAST(:creatives AS text[]),
        CAST(:topics AS integer[])
    ) AS asked (domain, advertiser_id, creative_id, topic)
    UNION ALL
    SELECT domain, advertiser_id, asked_topic, asked_ad, place + 1,
        later.old_topic, later.old_creative_id, began.day, began.id, began.is_doubted IS true,
        move ->> 'kind',
        CASE WHEN move ->> 'kind' = ANY(CAST(:changes AS text[])) AND began.day > :first
            THEN CAST(move ->> 'old_topic' AS integer) END,
        began.old_creative_id
    FROM step later
    LEFT JOIN LATERAL (
        SELECT day, id, move, old_creative_id, is_doubted FROM events
        WHERE domain || '' = later.domain AND advertiser_id = later.advertiser_id
            AND CAST(move ->> 'topic' AS integer) = later.old_topic
            AND (day, id) < (later.day, later.event_id) AND away_since IS NULL AND NOT is_withdrawn
            AND (move ->> 'kind', move -> 'family')
                IS DISTINCT FROM ('{MoveKind.VARIANT}', move -> 'topic')
        ORDER BY day DESC, id DESC LIMIT 1
    ) began ON true
    WHERE later.old_topic IS NOT NULL
)
SELECT domain, advertiser_id, asked_ad, asked_topic, steps, topic, creative_id, is_doubted, kind,
    day, shown.first_day, shown.last_day, shown.phrase_id
FROM (
    SELECT *, max(place + 1) OVER (PARTITION BY domain, advertiser_id, asked_ad, asked_topic) steps
    FROM step
) counted
CROSS JOIN LATERAL (
    SELECT min(coalesce(edited_on, {archive_day_sql("first_shown")})) AS first_day,
        max(greatest(edited_on, least({archive_day_sql("last_shown")}, replaced_on - 1)))
            AS last_day,
        max(offer_phrase_ids[array_position(offer_topics, topic)]) AS phrase_id
    FROM ad_versions JOIN ads USING (domain, advertiser_id, creative_id)
    WHERE domain = counted.domain AND advertiser_id = counted.advertiser_id
        AND creative_id = counted.creative_id AND topic = ANY(offer_topics)
) shown
WHERE place BETWEEN 0 AND {_MOST} - 1
ORDER BY place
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
    """When its ad last showed it. That may be before or after the next step began."""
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

    Each comes with its first day, if that is known. It counts if no move has begun the offer.
    """
    if not offers:
        return {}
    columns = map(list, zip(*offers, strict=True))
    values = dict(zip(("domains", "advertisers", "creatives", "topics"), columns, strict=True))
    days = {"first": period.first, "last": period.last}
    rows = connection.execute(_STEPS, {**values, **days, "changes": list(map(str, _CHANGES))}).all()
    keys = {(row.domain, row.phrase_id) for row in rows if row.phrase_id}
    phrases, chains = read_phrases_by_key(connection, keys), defaultdict(list)
    for row in rows:
        chains[OfferInAd(*row[:4])].append(row)
    began, found = read_tracking_began(connection, {one.domain for one in offers}), {}
    for offer, chain in chains.items():
        if shown := _steps(chain, phrases, offers[offer], period.last):
            quote = plain(phrases[offer.domain, chain[0].phrase_id].quote)
            earlier, since = chain[0].steps - len(shown), began.get(offer.domain, date.max)
            found[offer] = Steps(quote, offer.advertiser_id, shown, earlier, since)
    return found


def read_steps_of_ad(connection: Connection, stored: StoredAd, period: Period) -> Sequence[Steps]:
    """Return the steps of those offers of an ad whose amount has changed in a period."""
    key = stored.domain.name, stored.ad.advertiser_id, stored.ad.creative_id
    values = dict(zip(("domain", "advertiser", "creative"), key, strict=True))
    topics = connection.scalars(_OF_AD, values)
    offers = dict.fromkeys(OfferInAd(*key, topic) for topic in topics)
    return [one for one in read_steps(connection, offers, period).values() if one.shown[1:]]


def _steps(
    chain: Sequence[Row[Any]],
    phrases: Mapping[tuple[str, int], Phrase],
    since: date | None,
    last: date,
) -> Sequence[Step]:
    """Return the steps of rows that begin with the latest, as far back as they can be compared."""
    steps: list[Step] = []
    for place, row in enumerate(chain):
        amount = _amount_of(phrases.get((row.domain, row.phrase_id)))
        began = row.day or (None if steps else since)
        if not (amount and row.last_day and (first := began or row.first_day)):
            break
        if steps and amount.currency != steps[0].amount.currency:
            break
        # An ad that was resumed does not tell when it was paused, but the next move does.
        has_returned = any(later.topic == row.topic for later in chain[:place])
        is_replaced = has_returned or (steps and chain[place - 1].kind in SETTLED.values())
        until = max(first, min(row.last_day, steps[0].first_day - DAY if is_replaced else last))
        is_doubted = row.is_doubted or row.kind == MoveKind.PERHAPS_CHANGED
        steps.insert(0, Step(amount, first, until, row.creative_id, is_doubted, bool(began)))
    return steps


def _amount_of(phrase: Phrase | None) -> Amount | None:
    if phrase is None or phrase.terms is None:
        return None
    amounts = phrase.terms.of_role(AmountRole.PRICE) or phrase.terms.of_role(AmountRole.DISCOUNT)
    return amounts[0] if len(amounts) == 1 else None
