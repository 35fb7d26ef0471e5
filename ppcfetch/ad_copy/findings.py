"""A domain's copy changes with their days and ads, indexed so that rules can consult earlier ones.

The package's docstring explains *topic* and *wording*.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.ad_copy.history import Sighting, best_phrase
from ppcfetch.ad_copy.moves import Move
from ppcfetch.ad_copy.offer_keys import wording_hash
from ppcfetch.ad_copy.phrase import Phrase
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.news_kinds import MoveKind
from ppcfetch.text.prices.roles import AmountRole
from ppcfetch.text.prices.terms import OfferKind, Terms


@dataclass(slots=True)
class DatedMove:
    """A move with its date and the ads that show it. It is stored as one event."""

    move: Move
    day: date
    advertiser_id: str
    ads: int = 0
    creative_ids: Sequence[str] = ()
    old_creative_id: str | None = None
    is_doubted: bool = False
    """Whether the move depends on an unconfirmed OCR result."""
    away_since: date | None = None
    """For an ending, the last day on which the phrase was shown; otherwise None."""
    event_id: int | None = None
    """None until the move is stored."""

    def replacing(self, old: Sighting) -> "DatedMove":
        """Return a copy that records `old` as the phrase and ad shown before the move."""
        move = replace(self.move, old_phrase_id=old.phrase.id, old_topic=old.phrase.topic)
        return replace(self, move=move, old_creative_id=old.version.creative_id)

    def restate(self, better: "DatedMove") -> None:
        """Replace the kind and the quoted ads, as when "now also advertises" becomes a cut."""
        move = self.move
        self.move = replace(
            better.move,
            family=move.family,
            share=move.share,
            is_inferred=move.is_inferred,
            follows_pause=move.follows_pause,
        )
        self.creative_ids = [*dict.fromkeys([*better.creative_ids, *self.creative_ids])]
        self.old_creative_id, self.is_doubted = better.old_creative_id, better.is_doubted


class MoveLog:
    """A domain's moves in the order of recording, with indexes by topic."""

    def __init__(self, stored: Iterable[DatedMove]) -> None:
        self.every: list[DatedMove] = []
        self.began: dict[int, DatedMove] = {}
        """The latest move that introduced each topic. The next three are keyed by topic too."""
        self.replaced_on: dict[int, date] = {}
        self.replaced_by: dict[int, DatedMove] = {}
        self.ended: dict[int, DatedMove] = {}
        self._by_offer: defaultdict[tuple[str, int], list[DatedMove]] = defaultdict(list)
        self._last_changes: dict[tuple[str, int], DatedMove] = {}
        for finding in stored:
            self.note(finding)

    def note(self, finding: DatedMove) -> DatedMove:
        """Append and index a move, and return it."""
        self.every.append(finding)
        self.file(finding)
        return finding

    def file(self, finding: DatedMove) -> None:
        """Index a move by its topics. Call this again after `DatedMove.restate`."""
        move, advertiser_id = finding.move, finding.advertiser_id
        if finding.away_since:
            self.ended[move.topic] = finding
        else:
            self.began[move.topic] = finding
            self._by_offer[advertiser_id, move.topic].append(finding)
        if move.old_topic and move.kind is not MoveKind.VARIANT:
            self.replaced_on[move.old_topic] = finding.day
            self.replaced_by[move.old_topic] = finding
        # A move with both an old topic and a level is a change from one amount to another.
        if move.old_topic and move.level:
            self._last_changes[advertiser_id, move.wording] = finding

    def last_in_words(self, offer: Phrase) -> DatedMove | None:
        """Return the last move to this amount in these words: to "Tents $60", not "Boots $60"."""
        moves, wording = self._by_offer[offer.advertiser_id, offer.topic], wording_hash(offer)
        return next((event for event in reversed(moves) if event.move.wording == wording), None)

    def last_changes(self, topics: Collection[int] | None) -> list[DatedMove]:
        """Return each wording's latest change, if it is from or to `topics` (None: any)."""
        return [
            event
            for event in self._last_changes.values()
            if topics is None or event.move.topic in topics or event.move.old_topic in topics
        ]

    def is_latest(self, change: DatedMove) -> bool:
        """Return whether no later move takes the same wording to the same amount."""
        later = self.changes_to(change.move.topic, change.advertiser_id, change.day)
        return all(
            event.day == change.day or event.move.wording != change.move.wording for event in later
        )

    def changes_to(self, topic: int, advertiser_id: str, since: date) -> list[DatedMove]:
        """Return an advertiser's major moves that led to a topic, on or after `since`."""
        moves = self._by_offer[advertiser_id, topic]
        return [event for event in moves if event.day >= since and not event.move.is_minor]

    def same_change(self, change: DatedMove, within: timedelta) -> DatedMove | None:
        """Return an earlier change between the same two amounts, in any words."""
        move = change.move
        earlier = self.changes_to(move.topic, change.advertiser_id, change.day - within)
        return next((event for event in earlier if event.move.old_topic == move.old_topic), None)

    def undoes_cut(self, rise: DatedMove) -> bool:
        """Return whether a rise only restores the price before a cut of the last 30 days."""
        move = rise.move
        recent = self.changes_to(move.old_topic or 0, rise.advertiser_id, rise.day - ACTIVE_PERIOD)
        return any(
            (event.move.old_topic, event.move.wording) == (move.topic, move.wording)
            for event in recent
            if event.day <= rise.day
        )

    def has_ended(self, sighting: Sighting, day: date) -> bool:
        """Return whether an offer was reported as ended between a sighting of it and `day`."""
        end = self.ended.get(sighting.phrase.topic)
        if end is None or end.move.kind is not MoveKind.OFFER_ENDED:
            return False
        return sighting.version.last_day < end.day <= day

    def is_suspect(self, topic: int) -> bool:
        """Return whether an offer's amount may be only an OCR error."""
        began = self.began.get(topic)
        return began is not None and began.move.kind is MoveKind.PERHAPS_CHANGED


def build_move(
    kind: MoveKind, day: date, shown: Sequence[Sighting], *, size: float = 0
) -> DatedMove:
    """Build a move that quotes the best phrase in `shown`. Its ads are counted later."""
    phrase = best_phrase(shown)
    move = Move(kind, phrase.id, phrase.topic, size=round(min(size, 100), 4))
    if phrase.terms:
        move = replace(move, wording=wording_hash(phrase), is_lower=kind is MoveKind.PRICE_CUT)
    if phrase.terms and _is_perk(phrase.terms):
        move = replace(move, is_perk=True, size=0)
    creative_id = next(
        sighting.version.creative_id for sighting in shown if sighting.phrase is phrase
    )
    return DatedMove(move, day, phrase.advertiser_id, creative_ids=[creative_id])


def _is_perk(terms: Terms) -> bool:
    """Return whether an offer is something free, perhaps above a threshold."""
    roles = {term.role for term in terms.amounts}
    return terms.kind is OfferKind.PERK or roles == {AmountRole.THRESHOLD}
