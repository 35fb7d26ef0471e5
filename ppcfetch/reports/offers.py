"""The offers of some domains in a period: headlines with a price or a discount.

The ads say which offers ran. The events say which of them are new, changed or ended, so this table
agrees with the inbox.
"""

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.wordings import headline_key
from ppcfetch.database.reading import planned_once
from ppcfetch.database.rows import as_named_tuples
from ppcfetch.days import archive_day_sql, start_of
from ppcfetch.domain_name import DomainName
from ppcfetch.events.checks import UNSHOWN
from ppcfetch.events.kinds import Kind
from ppcfetch.events.takedowns import read_takedowns
from ppcfetch.events.words import quote_words
from ppcfetch.frozen import fast_init
from ppcfetch.prices.amounts import Amount
from ppcfetch.prices.offers import amounts_of_offer, is_offer
from ppcfetch.reports.period import Period
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_verdicts
from ppcfetch.words import plain

_HEADLINES = text("""
SELECT asked.domain, (
    SELECT json_agg(headline) FROM (
        SELECT DISTINCT headline COLLATE "C" AS headline FROM ad_content
        WHERE domain = asked.domain AND wording IS NOT NULL AND headline IS NOT NULL
    ) read
) AS headlines
FROM unnest(CAST(:domains AS text[])) AS asked (domain)
""")

# The headlines of each domain are the keys of a JSON object, so each ad needs only one look-up.
# Ads from before the period count only for the day on which the headline began.
_SHOWN = planned_once(f"""
SELECT asked.domain, shown.*,
    (SELECT name FROM advertisers WHERE advertiser_id = shown.advertiser_id) AS name
FROM jsonb_each(CAST(:headlines AS jsonb)) AS asked (domain, headlines)
CROSS JOIN LATERAL (
    SELECT said.headline, said.advertiser_id, count(*) FILTER (WHERE last_shown >= :start) AS ads,
        {archive_day_sql("min(first_shown)")} AS first_day,
        {archive_day_sql("max(last_shown)")} AS last_day,
        (array_agg(said.creative_id ORDER BY last_shown DESC, said.creative_id))[1] AS creative_id
    FROM (
        SELECT advertiser_id, creative_id, headline FROM ad_content
        WHERE domain = asked.domain AND wording IS NOT NULL AND asked.headlines ? headline
        OFFSET 0
    ) said
    CROSS JOIN LATERAL (
        SELECT first_shown, last_shown FROM ads
        WHERE domain = asked.domain AND advertiser_id = said.advertiser_id
            AND creative_id = said.creative_id
        OFFSET 0
    ) ad
    WHERE last_shown IS NOT NULL AND (first_shown >= :after) IS NOT true
    GROUP BY said.headline, said.advertiser_id
    HAVING max(last_shown) >= :start
) shown
ORDER BY ads DESC, headline, advertiser_id
""")

# `is_offer` is not used, since a picture may have been read better after its event. An end is only
# known some days after it happened.
_EVENTS = planned_once(f"""
SELECT events.domain, kind, day, away_since, is_doubted, said.headline,
    old.headline AS old_headline, old.description AS old_description,
    old.creative_id IS NOT NULL AS has_old
FROM events
CROSS JOIN LATERAL (
    SELECT headline FROM ad_content
    WHERE domain = events.domain AND advertiser_id = events.advertiser_id
        AND creative_id = events.creative_ids[1]
    OFFSET 0
) said
LEFT JOIN LATERAL (
    SELECT creative_id, headline, description FROM ad_content
    WHERE domain = events.domain AND advertiser_id = events.advertiser_id
        AND creative_id = events.old_creative_id
    OFFSET 0
) old ON true
WHERE events.domain = ANY(CAST(:domains AS text[])) AND day BETWEEN :first AND :known_by
    AND coalesce(away_since, day) BETWEEN :first AND :last
    AND kind IN ('{Kind.WORDING_NEW}', '{Kind.WORDING_CHANGED}', '{Kind.WORDING_ENDED}')
ORDER BY day, id
""")


class OfferState(StrEnum):
    """What became of an offer in the period. One that began and ended in it is new or changed."""

    NEW = "new"
    CHANGED = "changed"
    RUNNING = "running"
    ENDED = "ended"


@fast_init
@dataclass(frozen=True, slots=True)
class Offer:
    """A headline with a price or a discount, and all ads of a domain that have it."""

    domain: DomainName
    state: OfferState
    headline: str
    ads: int
    """Those that ran in the period."""
    first_day: date | None
    """When it was first shown. For a change, when the new value was."""
    last_day: date
    """When it was last shown, which may be after the period."""
    has_ended: bool
    """Whether that was in the period, and it has not been shown since."""
    advertiser_id: str
    """With `creative_id`, an ad that has it."""
    creative_id: str
    is_by_other: bool = False
    """Whether that advertiser is somebody else than the domain's owner, for the viewer."""
    paid_by: str = ""
    """That advertiser's name, unless it is known to be the owner or a partner."""
    was: str = ""
    """The headline before the change."""
    was_since: date | None = None
    is_doubted: bool = False
    """Whether a number of the change was read from just one picture."""

    @property
    def values(self) -> tuple[Amount | None, Amount | None]:
        """The amount before a change, if any, and the present one."""
        before, now = amounts_of_offer(self.was), amounts_of_offer(self.headline)
        changed = (
            pair for pair in zip(before, now, strict=False) if pair[0].value != pair[1].value
        )
        return next(changed, (next(iter(before), None), next(iter(now), None)))


def read_offers(
    connection: Connection, domains: Sequence[DomainName], period: Period, viewer: int | None
) -> list[Offer]:
    """Return the offers that ran in a period: by state, then the latest to begin or end first."""
    read = connection.execute(_HEADLINES, {"domains": [one.name for one in domains]})
    every = {name: dict.fromkeys(filter(is_offer, own or ())) for name, own in read}
    headlines = {name: own for name, own in every.items() if own}
    days = {"first": period.first, "last": period.last, "known_by": period.last + UNSHOWN}
    events = _by_domain(connection.execute(_EVENTS, {"domains": list(headlines), **days}).all())
    taken_down = {one.domain.name: one.day for one in read_takedowns(connection, headlines)}
    limits = {"start": period.start, "after": start_of(period.after)}
    wanted = json.dumps(headlines, ensure_ascii=False)
    shown = _by_domain(connection.execute(_SHOWN, {"headlines": wanted, **limits}).all())
    payers = {(domain, row.advertiser_id) for domain, rows in shown.items() for row in rows}
    verdicts = read_verdicts(connection, [key for key in payers if key[0] != key[1]], viewer)
    offers = [
        offer
        for domain, rows in shown.items()
        for offer in _offers(
            DomainName(domain),
            rows,
            events[domain],
            verdicts=verdicts,
            period=period,
            taken_down=taken_down.get(domain),
        )
    ]
    return sorted(offers, key=_order)


def _by_domain(rows: Sequence[Row[Any]]) -> Mapping[str, Sequence[Row[Any]]]:
    found = defaultdict(list)
    for row in as_named_tuples(rows):
        found[row.domain].append(row)
    return found


def _offers(
    domain: DomainName,
    rows: Sequence[Row[Any]],
    events: Sequence[Row[Any]],
    *,
    verdicts: Mapping[tuple[str, str], Verdict | None],
    period: Period,
    taken_down: date | None,
) -> Iterator[Offer]:
    """Yield a domain's offers. One that a change has replaced, and that has ended, is left out."""
    by_headline = defaultdict(list)
    for row in rows:
        by_headline[headline_key(row.headline)].append(row)
    keyed = [(headline_key(one.headline), one) for one in events]
    began = {key: one for key, one in keyed if one.kind != Kind.WORDING_ENDED}
    ended = {key: one.away_since for key, one in keyed if one.kind == Kind.WORDING_ENDED}
    replaced = {headline_key(one.old_headline) for one in began.values() if one.has_old}
    for key, same in by_headline.items():
        event, last_day = began.get(key), max(row.last_day for row in same)
        is_gone = taken_down is not None and last_day <= taken_down <= period.last
        has_ended = is_gone or ended.get(key) == last_day
        if has_ended and key in replaced and event is None:
            continue
        change = event if event and event.kind == Kind.WORDING_CHANGED and event.has_old else None
        before = by_headline.get(headline_key(change.old_headline), ()) if change else ()
        verdict = verdicts.get((domain.name, same[0].advertiser_id), Verdict.OWN)
        first_day = event.day if event else _first_day(same)
        state = OfferState.ENDED if has_ended else OfferState.RUNNING
        # Its event waits until the domain's older ads are read.
        if event or period.first <= (first_day or date.min):
            state = OfferState.CHANGED if change else OfferState.NEW
        yield Offer(
            domain=domain,
            state=state,
            headline=plain(" ".join(same[0].headline.split())),
            ads=sum(row.ads for row in same),
            first_day=first_day,
            last_day=last_day,
            has_ended=has_ended,
            advertiser_id=same[0].advertiser_id,
            creative_id=same[0].creative_id,
            is_by_other=verdict is Verdict.OTHER,
            paid_by=plain(same[0].name) if verdict in {Verdict.OTHER, None} else "",
            was=quote_words(change.old_headline, change.old_description) if change else "",
            was_since=_first_day(before),
            is_doubted=bool(event and event.is_doubted),
        )


def _first_day(rows: Sequence[Row[Any]]) -> date | None:
    return min((row.first_day for row in rows if row.first_day), default=None)


def _order(offer: Offer) -> tuple[int, int, str, str]:
    day = offer.last_day if offer.state is OfferState.ENDED else offer.first_day or date.min
    return list(OfferState).index(offer.state), -day.toordinal(), offer.domain.name, offer.headline
