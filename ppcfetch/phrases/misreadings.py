"""Tell a changed amount from a digit that OCR has misread.

An amount that only one picture shows is uncertain. If one wrong digit explains it, its move is
`PERHAPS_CHANGED`, and the offer is *suspect*. Later pictures show which reading is right.
"""

from collections import defaultdict
from dataclasses import replace

from ppcfetch.phrases.changes import may_be_misread, may_be_reversed
from ppcfetch.phrases.filed_offers import FiledOffers
from ppcfetch.phrases.findings import Finding, Findings
from ppcfetch.phrases.history import SAMPLE, History, is_certain
from ppcfetch.phrases.moves import MANY, SMALL, MoveKind
from ppcfetch.phrases.phrase import Phrase
from ppcfetch.phrases.subjects import terms_of


class Misreadings:
    """Weighs the readings of a domain's amounts."""

    def __init__(self, history: History, found: Findings, filed: FiledOffers) -> None:
        self._history, self._found, self._filed = history, found, filed

    def doubt(self, found: list[Finding]) -> None:
        """Doubt those changes of one day that a wrong digit in a single picture would explain."""
        history, phrases = self._history, self._history.phrases
        self._doubt_other_readings(found)
        small = [phrases[one.move.phrase_id].subject for one in found if one.move.is_small]
        feed = frozenset[str]().union(*small) if len(small) >= MANY else frozenset()
        for finding, move in ((one, one.move) for one in found if not one.move.is_minor):
            if move.old_phrase_id is None:
                continue
            new, old = phrases[move.phrase_id], phrases[move.old_phrase_id]
            if new.subject & feed:
                if self.is_misread(new, old, tolerance=2 * SMALL):
                    finding.move = replace(move, kind=MoveKind.PERHAPS_CHANGED)
            elif any(
                not is_certain(history.sample(read.topic))
                and may_be_reversed(terms_of(read), terms_of(other))
                for read, other in ((new, old), (old, new))
            ):
                finding.move = replace(move, kind=MoveKind.OFFER_CHANGED, size=0)

    def support(self, offer: Phrase, other: Phrase | None) -> tuple[bool, int, bool, bool]:
        """Rank a reading: by its pictures, the same terms elsewhere, and its last digits."""
        ends = _last_digits(offer)
        is_like_other = other is not None and ends == _last_digits(other)
        is_usual = all(one[-1] in "059" for one in ends)
        is_sure = is_certain(self._history.sample(offer.topic))
        return is_sure, len(self._filed.siblings(offer)), is_like_other, is_usual

    def is_misread(self, new: Phrase, old: Phrase, *, tolerance: float) -> bool:
        """Return whether one picture may have been misread, before or after a change."""
        history = self._history
        is_beside = any(history.is_running(one.version) for one in history.sample(old.topic))
        is_edit = all(one.version.is_edit for one in history.sample(new.topic))
        pictures = [
            {one.version.picture for one in history.sample(own.topic)} for own in (new, old)
        ]
        # Among many pictures of a price that still runs, two can have the same mistake.
        is_rare = (
            is_beside and None not in pictures[0] and len(pictures[0]) < MANY < len(pictures[1])
        )
        return any(
            ((is_rare and read is new) or not is_certain(history.sample(read.topic)))
            and may_be_misread(
                terms_of(read),
                terms_of(other),
                tolerance=tolerance,
                any_digit=is_beside and is_edit,
            )
            for read, other in ((new, old), (old, new))
        )

    def _doubt_other_readings(self, found: list[Finding]) -> None:
        """Of two new amounts for one subject, doubt one that may be a misreading of the other."""
        history, by_shape = self._history, defaultdict[tuple[str, str], list[Finding]](list)
        for one in (one for one in found if not one.move.is_further_subject):
            by_shape[one.advertiser_id, history.phrases[one.move.phrase_id].shape].append(one)

        def support(finding: Finding) -> tuple[bool, int, bool, bool]:
            old = finding.move.old_phrase_id
            return self.support(
                history.phrases[finding.move.phrase_id], history.phrases.get(old or 0)
            )

        for own in (own for own in by_shape.values() if 1 < len(own) <= SAMPLE):
            best, *others = sorted(own, key=support, reverse=True)
            likely = history.sample(best.move.topic)[-1]._replace(
                phrase=history.phrases[best.move.phrase_id]
            )
            for one in (one for one in others if not support(one)[0]):
                read = terms_of(history.phrases[one.move.phrase_id])
                if may_be_misread(read, terms_of(likely.phrase), tolerance=0, any_digit=False):
                    doubted = one.replacing(likely)
                    one.move = replace(doubted.move, kind=MoveKind.PERHAPS_CHANGED)
                    one.old_creative_id = doubted.old_creative_id


def _last_digits(offer: Phrase) -> list[str]:
    return [f"{one.amount.value:f}"[-2:] for one in terms_of(offer).amounts]
