"""The offers of some domains in a period, with their words. `offer_selection` chooses them."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from enum import StrEnum
from itertools import compress
from typing import Any, NamedTuple

import msgspec
from sqlalchemy import Row

from ppcfetch.catalogue.titles import read_advertiser_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.offer_selection import OfferSelection
from ppcfetch.text.prices.amounts import Amount
from ppcfetch.text.prices.terms import AmountRole, Term, Terms, changed_terms, read_terms
from ppcfetch.tracking.phrases.moves import Move
from ppcfetch.tracking.phrases.phrase import Phrase
from ppcfetch.tracking.phrases.postgres.phrase_store import read_phrases_by_key
from ppcfetch.tracking.phrases.splitting import Place, is_cut
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import read_given_verdicts
from ppcfetch.words import plain

_MOVES = msgspec.json.Decoder(Move)
_Phrases = Mapping[tuple[str, int], Phrase]


class OfferState(StrEnum):
    """What became of an offer in the period. One that began and ended in it is new or changed."""

    NEW = "new"
    CHANGED = "changed"
    RUNNING = "running"
    ENDED = "ended"


class Run(NamedTuple):
    """The latest stretch of days in which a domain's owner has made an offer."""

    since: date | None
    last_day: date
    unedited_day: date | None
    """The last day of the ads that still have these words."""
    is_doubted: bool
    """Whether it began as a change, and its own number rests on a picture that may be misread."""


@dataclass(frozen=True, slots=True)
class Offer:
    """One offer of a domain, however many ads and phrases carry it."""

    domain: DomainName
    state: OfferState
    headline: str
    """An ad's headline, and the offer's sentence if that stands elsewhere."""
    ads: int
    """Those that ran in the period."""
    first_day: date | None
    """When it was first seen. For a change, when the new value was."""
    last_day: date
    """When it was last seen, which may be after the period."""
    has_ended: bool
    """Whether that was in the period, and it has not been seen since."""
    advertiser_id: str
    """With `creative_id`, an ad that has it."""
    creative_id: str
    is_by_other: bool = False
    """Whether that advertiser is somebody else than the domain's owner, for the viewer."""
    paid_by: str = ""
    """That advertiser's name, unless the advertiser speaks for the owner."""
    was: str = ""
    """The phrase before the change."""
    was_since: date | None = None
    is_doubted: bool = False
    """Whether a number of the change was read from just one picture."""
    topic: int = 0
    place: Place = Place.HEADLINE
    terms: Terms | None = None
    old_terms: Terms | None = None
    move: Move | None = None
    """The latest move that the offer has made in the period."""
    variants: Sequence[str] = ()
    """What some other ads with this offer say, for example about other towns."""
    former_topics: Collection[int] = ()
    """Those of its phrases under earlier rules."""
    run: Run | None = None
    """None if only others make it, or it has ended or was replaced by the end of the period."""
    phrase: str = ""
    """The part of `headline` that makes the offer, since one headline may make several."""
    payer: str = ""
    """The advertiser's name, if it advertises for the owner and the owner has another name."""

    @property
    def values(self) -> tuple[Amount | None, Amount | None]:
        """The amount before a change, if any, and the present one."""
        before, now = self._main_terms()
        return before.amount if before else None, now.amount if now else None

    @property
    def amount_role(self) -> AmountRole | None:
        """What the amounts of `values` mean."""
        now = self._main_terms()[1]
        return now.role if now else None

    def _main_terms(self) -> tuple[Term | None, Term | None]:
        # Only an offer that another program has made lacks its terms.
        new = self.terms or read_terms(self.headline)
        old = self.old_terms or (read_terms(self.was) if self.was else None)
        if old and new and (pairs := changed_terms(old, new)):
            return pairs[0]
        if new is None or not new.amounts or len(new.of_role(new.amounts[0].role)) > 1:
            return None, None  # Of two prices, neither is the offer's value.
        now = new.amounts[0]
        is_cut_by_ad = self.state is OfferState.CHANGED and not old
        return Term(now.role, new.former) if is_cut_by_ad and new.former else None, now


def read_all_offers(selection: OfferSelection, current: Sequence[Row[Any]]) -> list[Offer]:
    """Return all offers of a selection: by state, then the latest to begin or end first."""
    return sorted(quote_offers(selection, selection.every(), current), key=_order)


def quote_offers(
    selection: OfferSelection, rows: Sequence[Row[Any]], current: Sequence[Row[Any]] = ()
) -> Iterator[Offer]:
    """Yield the offers in some rows of a selection. Those among the `current` rows get a `run`."""
    connection, details = selection.connection, selection.details(rows)
    moves = [_MOVES.decode(one.move) if one.move else None for one in details]
    keys = {
        (row.domain, number)
        for row, own, move in zip(rows, details, moves, strict=True)
        for number in (*own.phrase_ids, *((move.phrase_id, move.old_phrase_id) if move else ()))
        if number
    }
    phrases = read_phrases_by_key(connection, keys)
    others = {(row.domain, row.advertiser_id) for row in rows if not row.is_owners}
    verdicts = read_given_verdicts(connection, others, selection.viewer)
    names = read_advertiser_names(connection, {payer for _domain, payer in others})
    doubts = {(row.domain, row.topic): row.is_doubted for row in current}
    for row, own, move in zip(rows, details, moves, strict=True):
        if not (shown := _wordings(row.domain, own, phrases)):
            continue  # New rules have deleted its phrases, and will store it again.
        offer = _offer(row, own, shown)
        if not row.is_owners:
            is_by_other = verdicts.get((row.domain, row.advertiser_id)) is Verdict.OTHER
            payer = names.get(row.advertiser_id) or row.advertiser_id
            offer = replace(offer, paid_by=payer, is_by_other=is_by_other)
        elif name := selection.payers.get((row.domain, row.advertiser_id)):
            offer = replace(offer, payer=name)
        if move and row.event_id:
            offer = _with_move(offer, own, move, phrases)
        if (is_doubted := doubts.get((row.domain, row.topic))) is not None:
            moved = phrases.get((row.domain, move.phrase_id)) if move else None
            is_dated = moved and moved.excerpt == offer.headline
            since = own.day if is_dated else _since(shown[0], row.domain, own, phrases)
            offer = replace(offer, run=Run(since, own.last_day, own.last_day, is_doubted))
        yield offer


def _since(quoted: Phrase, domain: str, details: Row[Any], phrases: _Phrases) -> date | None:
    """Return an offer's first day. "30% Off Boots" does not date from an older "30% Off Tents"."""
    first: date = min(
        day
        for number, day in zip(details.phrase_ids, details.first_days, strict=True)
        if _may_be_reworded(quoted, phrases.get((domain, number), quoted))
    )
    return details.since if first == min(details.first_days) else first


def _may_be_reworded(one: Phrase, other: Phrase) -> bool:
    """Return whether two phrases with the same terms share most words, or a price's headline."""
    is_price = bool(one.terms and one.terms.of_role(AmountRole.PRICE))
    is_same_sentence = one.place is Place.DESCRIPTION and one.text == other.text
    if not one.is_for_a_thing or is_same_sentence or (is_price and one.headline == other.headline):
        return True
    fewer, more = sorted((one.subject, other.subject), key=len)
    return not fewer or 2 * len(fewer & more) > len(fewer)


def _wordings(domain: str, details: Row[Any], phrases: _Phrases) -> list[Phrase]:
    """Return what the latest ads say: first the whole phrase in most ads, best in a headline."""
    ads = Counter(compress(details.phrase_ids, details.are_shown)) or {details.phrase_ids[0]: 1}
    return sorted(
        (phrases[domain, one] for one in ads if (domain, one) in phrases),
        key=lambda one: (is_cut(one.text), -ads[one.id], one.place is not Place.HEADLINE, one.id),
    )


def _offer(row: Row[Any], details: Row[Any], wordings: Sequence[Phrase]) -> Offer:
    phrase = wordings[0]
    headline, *variants = dict.fromkeys(one.excerpt for one in wordings)
    return Offer(
        domain=DomainName(row.domain),
        state=OfferState(row.state),
        headline=headline,
        ads=details.ads,
        first_day=details.first_day,
        last_day=details.last_day,
        has_ended=row.has_ended,
        advertiser_id=row.advertiser_id,
        creative_id=details.creative_ids[details.phrase_ids.index(phrase.id)],
        topic=row.topic,
        phrase=plain(phrase.text),
        place=phrase.place,
        terms=phrase.terms,
        variants=variants,
        former_topics={topic for one in wordings for topic in one.former_topics},
    )


def _with_move(offer: Offer, event: Row[Any], move: Move, phrases: _Phrases) -> Offer:
    """Return an offer with the words and the day of the move that has launched or changed it."""
    phrase = phrases.get((offer.domain.name, move.phrase_id))
    if phrase is None or offer.state is OfferState.ENDED:
        return replace(offer, move=move)
    old_id = move.old_phrase_id if offer.state is OfferState.CHANGED else None
    old, headline = phrases.get((offer.domain.name, old_id or 0)), phrase.excerpt
    if offer.state is OfferState.NEW and headline not in {offer.headline, *offer.variants}:
        # The first ad has stopped, and may have been for another product.
        return replace(offer, first_day=event.day, is_doubted=event.is_doubted, move=move)
    is_in_other_ad = headline != offer.headline and event.creative_id
    return replace(
        offer,
        headline=headline,
        creative_id=event.creative_id if is_in_other_ad else offer.creative_id,
        first_day=event.day,
        was=old.excerpt if old else "",
        was_since=move.old_first_day if old else None,
        is_doubted=event.is_doubted,
        phrase=plain(phrase.text),
        place=phrase.place,
        terms=phrase.terms,
        old_terms=old.terms if old else None,
        move=move,
        variants=[one for one in (offer.headline, *offer.variants) if one != headline],
    )


def _order(offer: Offer) -> tuple[int, int, str, str]:
    day = offer.last_day if offer.state is OfferState.ENDED else offer.first_day or date.min
    return list(OfferState).index(offer.state), -day.toordinal(), offer.domain.name, offer.headline
