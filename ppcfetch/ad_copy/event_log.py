"""A domain's copy changes with their days and ads, indexed so that rules can consult earlier ones.

The package's docstring explains *topic* and *wording*.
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


@dataclass(slots=True)
class CopyEvent:
    """A copy change with its date and the ads that show it. It is stored as one event."""

    change: CopyChange
    day: date
    advertiser_id: str
    ads: int = 0
    creative_ids: Sequence[str] = ()
    old_creative_id: str | None = None
    is_doubted: bool = False
    """Whether the copy change depends on an unconfirmed OCR result."""
    away_since: date | None = None
    """For an ending, the last day on which the phrase was shown; otherwise None."""
    event_id: int | None = None
    """None until the copy change is stored."""

    @property
    def is_ending(self) -> bool:
        """Whether a phrase or offer is no longer shown."""
        return self.away_since is not None

    def replacing(self, old: Sighting) -> CopyEvent:
        """Return a copy that records `old` as the phrase and ad shown before the copy change."""
        copy_change = replace(self.change, old_phrase_id=old.phrase.id, old_topic=old.phrase.topic)
        return replace(self, change=copy_change, old_creative_id=old.version.creative_id)

    def restate(self, better: CopyEvent) -> None:
        """Replace the kind and the quoted ads, as when "now also advertises" becomes a cut."""
        copy_change = self.change
        self.change = replace(
            better.change,
            family=copy_change.family,
            share=copy_change.share,
            is_inferred=copy_change.is_inferred,
            follows_pause=copy_change.follows_pause,
        )
        self.creative_ids = [*dict.fromkeys([*better.creative_ids, *self.creative_ids])]
        self.old_creative_id, self.is_doubted = better.old_creative_id, better.is_doubted


class CopyEventLog:
    """A domain's copy changes in the order of recording, with indexes by topic."""

    def __init__(self, stored: Iterable[CopyEvent]) -> None:
        self.events: list[CopyEvent] = []
        self.began: dict[int, CopyEvent] = {}
        """The latest event that introduced each topic. The next three are keyed by topic too."""
        self.replaced_on: dict[int, date] = {}
        self.replaced_by: dict[int, CopyEvent] = {}
        self.ended: dict[int, CopyEvent] = {}
        self._by_offer: defaultdict[tuple[str, int], list[CopyEvent]] = defaultdict(list)
        self._last_changes: dict[tuple[str, int], CopyEvent] = {}
        for event in stored:
            self.add(event)

    def add(self, event: CopyEvent) -> CopyEvent:
        """Append and index a copy change, and return it."""
        self.events.append(event)
        self.index(event)
        return event

    def index(self, event: CopyEvent) -> None:
        """Index a copy change by its topics. Call this again after `CopyEvent.restate`."""
        copy_change, advertiser_id = event.change, event.advertiser_id
        if event.is_ending:
            self.ended[copy_change.topic] = event
        else:
            self.began[copy_change.topic] = event
            self._by_offer[advertiser_id, copy_change.topic].append(event)
        if copy_change.old_topic and copy_change.kind is not CopyChangeKind.VARIANT:
            self.replaced_on[copy_change.old_topic] = event.day
            self.replaced_by[copy_change.old_topic] = event
        # A copy change with both an old topic and a level is a change from one amount to another.
        if copy_change.old_topic and copy_change.level:
            self._last_changes[advertiser_id, copy_change.wording] = event

    def last_in_wording(self, offer: Phrase) -> CopyEvent | None:
        """Return the last event for this amount in these words: "Tents $60", not "Boots $60"."""
        events, wording = self._by_offer[offer.advertiser_id, offer.topic], wording_hash(offer)
        return next((event for event in reversed(events) if event.change.wording == wording), None)

    def last_changes(self, topics: Collection[int] | None) -> list[CopyEvent]:
        """Return each wording's latest change, if it is from or to `topics` (None: any)."""
        return [
            event
            for event in self._last_changes.values()
            if topics is None or event.change.topic in topics or event.change.old_topic in topics
        ]

    def is_latest(self, event: CopyEvent) -> bool:
        """Return whether no later copy change takes the same wording to the same amount."""
        later = self.changes_to(event.change.topic, event.advertiser_id, event.day)
        return all(
            other.day == event.day or other.change.wording != event.change.wording
            for other in later
        )

    def changes_to(self, topic: int, advertiser_id: str, since: date) -> list[CopyEvent]:
        """Return an advertiser's major copy changes that led to a topic, on or after `since`."""
        events = self._by_offer[advertiser_id, topic]
        return [event for event in events if event.day >= since and not event.change.is_minor]

    def same_change(self, event: CopyEvent, within: timedelta) -> CopyEvent | None:
        """Return an earlier change between the same two amounts, in any words."""
        topic, old_topic = event.change.topic, event.change.old_topic
        earlier = self.changes_to(topic, event.advertiser_id, event.day - within)
        return next((other for other in earlier if other.change.old_topic == old_topic), None)

    def undoes_cut(self, rise: CopyEvent) -> bool:
        """Return whether a rise only restores the price before a cut of the last 30 days."""
        since = rise.day - ACTIVE_PERIOD
        recent = self.changes_to(rise.change.old_topic or 0, rise.advertiser_id, since)
        return any(
            event.change.old_topic == rise.change.topic
            and event.change.wording == rise.change.wording
            for event in recent
            if event.day <= rise.day
        )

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
    kind: CopyChangeKind, day: date, shown: Sequence[Sighting], *, size: float = 0
) -> CopyEvent:
    """Build a copy change that quotes the best phrase in `shown`. Its ads are counted later."""
    phrase = best_phrase(shown)
    copy_change = CopyChange(kind, phrase.id, phrase.topic, size=round(min(size, 100), 4))
    if phrase.terms:
        is_cut = kind is CopyChangeKind.PRICE_CUT
        copy_change = replace(copy_change, wording=wording_hash(phrase), is_lower=is_cut)
    if phrase.terms and _is_perk(phrase.terms):
        copy_change = replace(copy_change, is_perk=True, size=0)
    creative_id = next(
        sighting.version.creative_id for sighting in shown if sighting.phrase is phrase
    )
    return CopyEvent(copy_change, day, phrase.advertiser_id, creative_ids=[creative_id])


def _is_perk(terms: Terms) -> bool:
    """Return whether an offer is something free, perhaps above a threshold."""
    roles = {term.role for term in terms.amounts}
    return terms.kind is OfferKind.PERK or roles == {AmountRole.THRESHOLD}
