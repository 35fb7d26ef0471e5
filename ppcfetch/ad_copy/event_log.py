"""The news found so far about a domain's ad text, indexed so that rules can consult it.

A price goes from $60 to $80. Whether users read "raised a price" or "restored a price" depends on
whether a cut from $80 was reported lately. `CopyEventLog` answers such questions.

"Tents $60" has the same *topic* as "Boots $60" (the same offer), and the same *wording* as "Tents
$80" (the same text apart from the amount). A change leads from its `old_topic` to its `topic`.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.ad_copy.copy_changes import CopyChange
from ppcfetch.ad_copy.history import Sighting, best_phrase
from ppcfetch.ad_copy.offer_keys import wording_hash
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms

_MAX_SIZE = 100
"""The largest relative change that is stored."""
_SIZE_DIGITS = 4


@dataclass(slots=True)
class CopyEvent:
    """A copy change with its date and the ads that show it. It is stored as one event."""

    change: CopyChange
    day: date
    advertiser_id: str
    ads: int = 0
    """How many ads show the new text."""
    creative_ids: Sequence[str] = ()
    """The advertiser's ads that show the new text. News quotes the first of them."""
    old_creative_id: str | None = None
    """The ad that news quotes for the old text."""
    is_doubted: bool = False
    """Whether the copy change depends on an unconfirmed OCR result."""
    away_since: date | None = None
    """For an ending, the last day on which the phrase was shown; otherwise None."""
    event_id: int | None = None
    """None until the copy change is stored."""

    @property
    def is_stored(self) -> bool:
        """Whether the event is in the database already."""
        return bool(self.event_id)

    @property
    def is_ending(self) -> bool:
        """Whether a phrase or offer is no longer shown."""
        return self.away_since is not None

    def replacing(self, old: Sighting) -> CopyEvent:
        """Return a copy that records `old` as the phrase and ad shown before the copy change."""
        copy_change = replace(self.change, old_phrase_id=old.phrase.id, old_topic=old.phrase.topic)
        return replace(self, change=copy_change, old_creative_id=old.version.creative_id)

    def restate(self, better: CopyEvent) -> None:
        """Take over a better event's kind and quoted ads, as when a change proves to be a cut.

        The event keeps its day, its row in the news, its count of ads and how it was observed.
        """
        self.change = replace(
            better.change,
            family=self.change.family,
            share=self.change.share,
            is_inferred=self.change.is_inferred,
            follows_pause=self.change.follows_pause,
        )
        self.creative_ids = list(dict.fromkeys([*better.creative_ids, *self.creative_ids]))
        self.old_creative_id = better.old_creative_id
        self.is_doubted = better.is_doubted


class CopyEventLog:
    """A domain's copy changes in the order of recording, with indexes by topic."""

    def __init__(self, stored: Iterable[CopyEvent]) -> None:
        self.events: list[CopyEvent] = []
        self.began: dict[int, CopyEvent] = {}
        """By topic: the latest event that introduced it."""
        self.ended: dict[int, CopyEvent] = {}
        """By topic: its latest ending."""
        self.replaced_by: dict[int, CopyEvent] = {}
        """By topic: the latest event that led away from it, such as a cut from its price."""
        self.replaced_on: dict[int, date] = {}
        """By topic: the day of the event in `replaced_by`."""
        self._by_offer: defaultdict[tuple[str, int], list[CopyEvent]] = defaultdict(list)
        """By (advertiser ID, topic): all events that introduced the topic."""
        self._last_changes: dict[tuple[str, int], CopyEvent] = {}
        """By (advertiser ID, wording): the latest change from one amount to another."""
        for event in stored:
            self.add(event)

    def add(self, event: CopyEvent) -> CopyEvent:
        """Append and index a copy change, and return it."""
        self.events.append(event)
        self.index(event)
        return event

    def index(self, event: CopyEvent) -> None:
        """Index a copy change by its topics. Call this again after `CopyEvent.restate`."""
        change = event.change
        if event.is_ending:
            self.ended[change.topic] = event
        else:
            self.began[change.topic] = event
            self._by_offer[event.advertiser_id, change.topic].append(event)

        if not change.old_topic:
            return
        # A variant joins the old phrase, like one more price in a range, and does not replace it.
        if change.kind is not CopyChangeKind.VARIANT:
            self.replaced_on[change.old_topic] = event.day
            self.replaced_by[change.old_topic] = event
        if change.announces_offer:
            self._last_changes[event.advertiser_id, change.wording] = event

    def last_in_wording(self, offer: Phrase) -> CopyEvent | None:
        """Return the last event for this amount in these words: "Tents $60", not "Boots $60"."""
        wording = wording_hash(offer)
        for event in reversed(self._by_offer[offer.advertiser_id, offer.topic]):
            if event.change.wording == wording:
                return event
        return None

    def last_changes(self, topics: Collection[int] | None) -> list[CopyEvent]:
        """Return each wording's latest change. With `topics`, only changes from or to those."""
        events = list(self._last_changes.values())
        if topics is None:
            return events
        return [event for event in events if event.change.concerns(topics)]

    def is_latest(self, event: CopyEvent) -> bool:
        """Return whether this is the latest event that takes its wording to its amount."""
        for other in self.changes_to(event.change.topic, event.advertiser_id, since=event.day):
            if other.day > event.day and other.change.wording == event.change.wording:
                return False
        return True

    def changes_to(self, topic: int | None, advertiser_id: str, since: date) -> list[CopyEvent]:
        """Return an advertiser's major copy changes that led to a topic, on or after `since`."""
        if topic is None:
            return []
        events = self._by_offer[advertiser_id, topic]
        return [event for event in events if event.day >= since and not event.change.is_minor]

    def same_change(self, event: CopyEvent, within: timedelta) -> CopyEvent | None:
        """Return an earlier change between the same two amounts, in any words."""
        for other in self.changes_to(event.change.topic, event.advertiser_id, event.day - within):
            if other.change.old_topic == event.change.old_topic:
                return other
        return None

    def undoes_cut(self, rise: CopyEvent) -> bool:
        """Return whether a rise only restores the price before a cut of the last 30 days."""
        low_price = rise.change.old_topic
        high_price = rise.change.topic
        for event in self.changes_to(low_price, rise.advertiser_id, rise.day - ACTIVE_PERIOD):
            is_same_wording = event.change.wording == rise.change.wording
            if is_same_wording and event.change.old_topic == high_price and event.day <= rise.day:
                return True
        return False

    def has_ended(self, sighting: Sighting, day: date) -> bool:
        """Return whether an offer was reported as ended between a sighting of it and `day`."""
        end = self.ended.get(sighting.phrase.topic)
        if end is None or end.change.kind is not CopyChangeKind.OFFER_ENDED:
            return False
        return sighting.version.last_day < end.day <= day

    def is_suspect(self, topic: int) -> bool:
        """Return whether an offer's amount may be only an OCR error."""
        began = self.began.get(topic)
        return began is not None and began.change.kind is CopyChangeKind.PERHAPS_CHANGED


def build_event(
    kind: CopyChangeKind, day: date, sightings: Sequence[Sighting], *, size: float = 0
) -> CopyEvent:
    """Build an event that quotes the best phrase in `sightings`. Its ads are counted later."""
    phrase = best_phrase(sightings)
    stored_size = round(min(size, _MAX_SIZE), _SIZE_DIGITS)
    change = CopyChange(kind, phrase.id, phrase.topic, size=stored_size)
    if phrase.terms:
        is_cut = kind is CopyChangeKind.PRICE_CUT
        change = replace(change, wording=wording_hash(phrase), is_lower=is_cut)
        if _is_perk(phrase.terms):
            change = replace(change, is_perk=True, size=0)
    quoted = next(sighting for sighting in sightings if sighting.phrase is phrase)
    return CopyEvent(change, day, phrase.advertiser_id, creative_ids=[quoted.version.creative_id])


def _is_perk(terms: Terms) -> bool:
    """Return whether an offer is something free, perhaps above a threshold."""
    roles = {term.role for term in terms.amounts}
    return terms.kind is OfferKind.PERK or roles == {AmountRole.THRESHOLD}
