"""The moves that were found for a domain, and what they say about each topic."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date

from ppcfetch.phrases.history import Sighting, best_phrase
from ppcfetch.phrases.moves import Move, MoveKind
from ppcfetch.prices.terms import AmountRole, OfferKind, Terms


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
        """Return the same finding as a change from an old phrase."""
        move = replace(self.move, old_phrase_id=old.phrase.id, old_topic=old.phrase.topic)
        return replace(self, move=move, old_creative_id=old.version.creative_id)


class Findings:
    """All findings of a domain, in their order."""

    def __init__(self, stored: Iterable[Finding]) -> None:
        self.every: list[Finding] = []
        self.began: dict[int, Finding] = {}
        """The last finding with which each topic began."""
        self.replaced_on: dict[int, date] = {}
        self.replaced_by: dict[int, Finding] = {}
        self.ended: dict[int, Finding] = {}
        for finding in stored:
            self.note(finding)

    def note(self, finding: Finding) -> Finding:
        """Add a finding, and return it."""
        move = finding.move
        self.every.append(finding)
        if finding.away_since:
            self.ended[move.topic] = finding
        elif not move.is_further_subject:
            self.began[move.topic] = finding
        if move.old_topic and move.kind is not MoveKind.VARIANT:
            self.replaced_on[move.old_topic] = finding.day
            self.replaced_by[move.old_topic] = finding
        return finding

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
    if phrase.terms and _is_perk(phrase.terms):
        move = replace(move, is_perk=True, size=0)
    quoted = next(one.version.creative_id for one in shown if one.phrase is phrase)
    return Finding(move, day, phrase.advertiser_id, creative_ids=[quoted])


def _is_perk(terms: Terms) -> bool:
    """Return whether an offer is something free, perhaps above a threshold."""
    roles = {one.role for one in terms.amounts}
    return terms.kind is OfferKind.PERK or roles == {AmountRole.THRESHOLD}
