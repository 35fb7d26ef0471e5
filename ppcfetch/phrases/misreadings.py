"""Tell a changed amount from a digit that OCR has misread.

An amount that only one picture shows is uncertain. If one wrong digit explains it, its move is
`PERHAPS_CHANGED`, and the offer is *suspect*. Later pictures show which reading is right.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
from dataclasses import replace
from datetime import date

from ppcfetch.days import RECENT
from ppcfetch.phrases.changes import may_be_misread, may_be_reversed, name_change, size_of_launch
from ppcfetch.phrases.filed_offers import FiledOffers
from ppcfetch.phrases.findings import Finding, Findings
from ppcfetch.phrases.history import LAG, SAMPLE, History, Sighting, best_phrase, is_certain
from ppcfetch.phrases.moves import MANY, SMALL, Move, MoveKind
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

    def correct(self, topics: Collection[int] | None) -> None:
        """Let a move quote the reading that a second picture has confirmed, and suspect the other.

        With `topics`, only the confirmed readings among those are looked at.
        """
        found = self._found
        for topic in list(found.began if topics is None else topics):
            is_confirmed = found.is_suspect(topic) and is_certain(self._history.sample(topic))
            if not (is_confirmed and (told := self._misquoting(suspect := found.began[topic]))):
                continue
            wrong, right = told.move, suspect.move
            told.move = self._quoting(wrong, self._history.phrases[right.phrase_id])
            suspect.move = replace(right, phrase_id=wrong.phrase_id, topic=wrong.topic)
            suspect.move = replace(suspect.move, old_phrase_id=right.phrase_id, old_topic=topic)
            told.creative_ids, suspect.creative_ids = suspect.creative_ids, told.creative_ids
            suspect.old_creative_id = told.creative_ids[0]
            found.began |= {topic: told, wrong.topic: suspect}

    def outweighs_other(self, topic: int) -> bool:
        """Return whether a suspect offer is certain now, and the other reading is not."""
        other = self._found.began[topic].move.old_topic or 0
        ours, theirs = map(self._history.sample, (topic, other))
        return is_certain(ours) and not (is_certain(theirs) or self._found.is_suspect(other))

    def other_reading(self, day: date, new: Phrase, old: Phrase) -> list[Sighting]:
        """Return the running offer that has replaced `old` already, if it may be `new` itself."""
        told = self._found.replaced_by.get(old.topic)
        if told is None or told.move.is_minor or told.move.topic == new.topic:
            return []
        shown = self._history.sample(told.move.topic, new.advertiser_id)
        running = [one for one in shown if one.phrase.terms and one.version.last_day >= day - LAG]
        is_alike = running and self.is_misread(new, best_phrase(running), tolerance=0)
        return running if is_alike else []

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
        # Two of many pictures can have the same mistake: beside the old price, or in its place.
        is_rare = (
            (is_beside or is_edit)
            and None not in pictures[0]
            and len(pictures[0]) < MANY < len(pictures[1])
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

    def is_disputed(self, new: Phrase, old: Phrase, others: Iterable[Phrase]) -> bool:
        """Return whether another reading of an uncertain old amount gives another direction."""
        now, before, found = terms_of(new), terms_of(old), self._found
        doubts = filter(None, (found.began.get(old.topic), found.replaced_by.get(old.topic)))
        readings = [
            self._history.phrases[number]
            for move in (one.move for one in doubts if one.move.kind is MoveKind.PERHAPS_CHANGED)
            for number in filter(None, (move.phrase_id, move.old_phrase_id))
        ]
        return not is_certain(self._history.sample(old.topic)) and any(
            may_be_misread(before, other, tolerance=0, any_digit=False)
            and name_change(other, now)[0] is not name_change(before, now)[0]
            for other in map(terms_of, (*others, *readings))
        )

    def _misquoting(self, suspect: Finding) -> Finding | None:
        """Return a major move of the same week that quotes an uncertain reading of an offer."""
        history, old = self._history, suspect.move.old_topic or 0
        offer = history.phrases[suspect.move.phrase_id]
        for told in filter(None, (self._found.began.get(old), self._found.replaced_by.get(old))):
            read = history.phrases[told.move.phrase_id]
            if told.move.is_minor or told.move.family or is_certain(history.sample(read.topic)):
                continue
            if told.advertiser_id != offer.advertiser_id or told.move.old_topic == offer.topic:
                continue
            is_near = abs(suspect.day - told.day) <= RECENT
            if is_near and read.terms and self.is_misread(read, offer, tolerance=0):
                return told
        return None

    def _quoting(self, move: Move, offer: Phrase) -> Move:
        """Return a move with another reading of its new offer. It gains no direction by that."""
        kind, size = move.kind, size_of_launch(terms_of(offer))
        if move.old_phrase_id:
            kind, size = name_change(
                terms_of(self._history.phrases[move.old_phrase_id]), terms_of(offer)
            )
        if move.kind is MoveKind.OFFER_CHANGED or move.is_perk:
            kind, size = move.kind, 0
        return replace(move, kind=kind, phrase_id=offer.id, topic=offer.topic, size=round(size, 4))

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
                    self._doubt_direction(best, history.phrases[one.move.phrase_id])

    def _doubt_direction(self, change: Finding, other: Phrase) -> None:
        """Take its direction from an uncertain change if another reading gives the opposite one."""
        move = change.move
        if move.is_minor or is_certain(self._history.sample(move.topic)):
            return
        if self._quoting(move, other).kind is not move.kind:
            change.move = replace(move, kind=MoveKind.OFFER_CHANGED, size=0)


def _last_digits(offer: Phrase) -> list[str]:
    return [f"{one.amount.value:f}"[-2:] for one in terms_of(offer).amounts]
