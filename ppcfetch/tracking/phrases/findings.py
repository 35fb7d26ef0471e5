"""The moves that were found for a domain, and what they say about each topic."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from ppcfetch.days import ACTIVE
from ppcfetch.text.prices.terms import AmountRole, OfferKind, Terms
from ppcfetch.tracking.phrases.history import Sighting, best_phrase
from ppcfetch.tracking.phrases.moves import Move, MoveKind
from ppcfetch.tracking.phrases.offer_keys import wording_number
from ppcfetch.tracking.phrases.phrase import Phrase


@dataclass(slots=True)
class Finding:
    """A move with its day and its ads."""

    move: Move
    day: date
    advertiser_id: str
    ads: int = 0
    creative_ids: Sequence[str] = ()
    old_creative_id: str | None = None
    is_doubted: bool = False
    away_since: date | None = None
    event_id: int | None = None

    def replacing(self, old: Sighting) -> "Finding":
        """Return a copy of this finding that names the phrase which was shown before."""
        move = replace(self.move, old_phrase_id=old.phrase.id, old_topic=old.phrase.topic)
        return replace(self, move=move, old_creative_id=old.version.creative_id)

    def restate(self, better: "Finding") -> None:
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


class Findings:
    """All findings of a domain, in their order."""

    def __init__(self, stored: Iterable[Finding]) -> None:
        self.every: list[Finding] = []
        self.began: dict[int, Finding] = {}
        """The last finding with which each topic began."""
        self.replaced_on: dict[int, date] = {}
        self.replaced_by: dict[int, Finding] = {}
        self.ended: dict[int, Finding] = {}
        self._of_offer: defaultdict[tuple[str, int], list[Finding]] = defaultdict(list)
        self._last_changes: dict[tuple[str, int], Finding] = {}
        for finding in stored:
            self.note(finding)

    def note(self, finding: Finding) -> Finding:
        """Add a finding, and return it."""
        self.every.append(finding)
        self.file(finding)
        return finding

    def file(self, finding: Finding) -> None:
        """Index a finding by its topics. Call this again after `Finding.restate`."""
        move, payer = finding.move, finding.advertiser_id
        if finding.away_since:
            self.ended[move.topic] = finding
        else:
            self.began[move.topic] = finding
            self._of_offer[payer, move.topic].append(finding)
        if move.old_topic and move.kind is not MoveKind.VARIANT:
            self.replaced_on[move.old_topic] = finding.day
            self.replaced_by[move.old_topic] = finding
        if move.old_topic and move.level:
            self._last_changes[payer, move.wording] = finding

    def last_in_words(self, offer: Phrase) -> Finding | None:
        """Return the last move to this amount in these words: to "Tents $60", not "Boots $60"."""
        own, wording = self._of_offer[offer.advertiser_id, offer.topic], wording_number(offer)
        return next((one for one in reversed(own) if one.move.wording == wording), None)

    def last_changes(self, topics: Collection[int] | None) -> list[Finding]:
        """Return the last change of each wording, such as "Tents $…", from or to some topics."""
        return [
            one
            for one in self._last_changes.values()
            if topics is None or one.move.topic in topics or one.move.old_topic in topics
        ]

    def is_latest(self, change: Finding) -> bool:
        """Return whether the same words have not changed to the same amount again since."""
        later = self.changes_to(change.move.topic, change.advertiser_id, change.day)
        return all(
            one.day == change.day or one.move.wording != change.move.wording for one in later
        )

    def changes_to(self, topic: int, advertiser_id: str, since: date) -> list[Finding]:
        """Return the major moves with which an advertiser has shown an offer since a day."""
        own = self._of_offer[advertiser_id, topic]
        return [one for one in own if one.day >= since and not one.move.is_minor]

    def same_change(self, change: Finding, within: timedelta) -> Finding | None:
        """Return an earlier change between the same two amounts, in any words."""
        move = change.move
        told = self.changes_to(move.topic, change.advertiser_id, change.day - within)
        return next((one for one in told if one.move.old_topic == move.old_topic), None)

    def undoes_cut(self, rise: Finding) -> bool:
        """Return whether a rise only restores the price before a cut of the last 30 days."""
        move = rise.move
        return any(
            (one.move.old_topic, one.move.wording) == (move.topic, move.wording)
            for one in self.changes_to(move.old_topic or 0, rise.advertiser_id, rise.day - ACTIVE)
            if one.day <= rise.day
        )

    def has_ended(self, sighting: Sighting, day: date) -> bool:
        """Return whether people were told, between a sighting and a day, that its offer ended."""
        end = self.ended.get(sighting.phrase.topic)
        if end is None or end.move.kind is not MoveKind.OFFER_ENDED:
            return False
        return sighting.version.last_day < end.day <= day

    def is_suspect(self, topic: int) -> bool:
        """Return whether an offer may be nothing but a misread number."""
        began = self.began.get(topic)
        return began is not None and began.move.kind is MoveKind.PERHAPS_CHANGED


def finding_of(
    kind: MoveKind,
    day: date,
    shown: Sequence[Sighting],
    *,
    size: float = 0,
    family: int | None = None,
) -> Finding:
    """Return a finding that quotes the best of some sightings. Its ads are not counted yet."""
    phrase = best_phrase(shown)
    move = Move(kind, phrase.id, phrase.topic, family=family, size=round(min(size, 100), 4))
    if phrase.terms:
        move = replace(move, wording=wording_number(phrase), is_lower=kind is MoveKind.PRICE_CUT)
    if phrase.terms and _is_perk(phrase.terms):
        move = replace(move, is_perk=True, size=0)
    quoted = next(one.version.creative_id for one in shown if one.phrase is phrase)
    return Finding(move, day, phrase.advertiser_id, creative_ids=[quoted])


def _is_perk(terms: Terms) -> bool:
    """Return whether an offer is something free, perhaps above a threshold."""
    roles = {one.role for one in terms.amounts}
    return terms.kind is OfferKind.PERK or roles == {AmountRole.THRESHOLD}
