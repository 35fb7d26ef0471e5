"""Compare the moves that earlier rules have stored with what the present rules find.

A stored cut from $80 to $60 may become "now says", in the same event, so that it is not sent again.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.days import RECENT
from ppcfetch.tracking.phrases.findings import Finding, Findings, finding_of
from ppcfetch.tracking.phrases.history import History, Sighting, Version
from ppcfetch.tracking.phrases.judging import Judge
from ppcfetch.tracking.phrases.moves import SETTLED, MoveKind
from ppcfetch.tracking.phrases.offer_keys import variant_number


class Claim(NamedTuple):
    """A stored move, whose IDs are those of earlier rules, with the texts of its phrases."""

    finding: Finding
    text: str
    old_text: str | None


def correct_claims(
    history: History, found: Iterable[Finding], claims: Iterable[Claim]
) -> list[tuple[Finding, int | None]]:
    """Return each new finding that corrects a claim, with the ID of that claim's event.

    Both are about the same words of the same ad, within a week.
    """
    by_words: defaultdict[tuple[str, str, str], list[Claim]] = defaultdict(list)
    for claim in (one for one in claims if not one.finding.away_since):
        for creative in claim.finding.creative_ids:
            by_words[claim.finding.advertiser_id, creative, claim.text].append(claim)
    taken: dict[int | None, Finding] = {}
    for finding in (
        sorted(found, key=lambda one: (one.move.is_minor, not one.move.old_topic))
        if by_words
        else ()
    ):
        move = finding.move
        shown = [
            (finding.advertiser_id, finding.creative_ids[0], history.phrases[move.phrase_id].text)
        ]
        is_change = move.old_topic and move.wording
        key = variant_number(history.phrases[move.phrase_id]) if is_change else move.topic
        shown += ((*one.ad, phrase.text) for one, phrase in history.sightings[key])
        same = (one for key in shown for one in by_words.get(key, ()))
        free = [one for one in same if one.finding.event_id not in taken]
        nearest = min(free, key=lambda one: abs(one.finding.day - finding.day), default=None)
        if nearest and abs(nearest.finding.day - finding.day) <= RECENT:
            taken[nearest.finding.event_id] = finding
            _inherit(history, finding, nearest)
    return [(finding, event_id) for event_id, finding in taken.items()]


def _inherit(history: History, finding: Finding, claim: Claim) -> None:
    """Copy from a stored move what only the checks of that time saw, such as a pause of its ads."""
    move, stored = finding.move, claim.finding.move
    move = replace(
        move, is_inferred=stored.is_inferred, is_earliest=move.is_earliest and stored.is_inferred
    )
    if move.old_phrase_id and history.phrases[move.old_phrase_id].text == claim.old_text:
        has_paused = stored.follows_pause or stored.kind in SETTLED.values()
        move = replace(move, follows_pause=move.follows_pause or has_paused)
    finding.move = move


class ClaimReview:
    """Keeps or withdraws the stored moves that the present rules have not found again."""

    def __init__(self, judge: Judge, history: History, found: Findings) -> None:
        self._judge, self._history, self._found = judge, history, found

    def uphold(self, claim: Claim, versions: Sequence[Version]) -> Finding | None:
        """Return a claim in the present IDs if it still holds, given the versions of its ads.

        The dates of ads do not show that they paused. So only the checks of that time could see an
        end before a pause, and what came after it.
        """
        stored = claim.finding
        until_then = [one for one in versions if one.first_day <= stored.day]
        new = self._last_sighting(until_then, stored.creative_ids, claim.text)
        if new is None:
            return None
        if stored.away_since:
            held = self._ending(stored, new)
        elif stored.move.kind is MoveKind.NEW_OFFER:
            held = self._relaunch(stored, new)
        else:
            old = self._last_sighting(until_then, [stored.old_creative_id], claim.old_text)
            held = self._return(stored, new, old) if old else None
        if held is None:
            return None
        _inherit(self._history, held, claim)
        return self._found.note(replace(stored, move=replace(held.move, share=stored.move.share)))

    def _ending(self, stored: Finding, last: Sighting) -> Finding | None:
        topic, since = last.phrase.topic, stored.away_since or stored.day
        sample, end = self._history.sample(topic), self._found.ended.get(topic)
        final = [one for one in sample if one.version.creative_id in stored.creative_ids]
        others = (one.version for one in sample if one not in final)
        was_shown = any(one.first_day < stored.day and one.last_day > since for one in others)
        if was_shown or (end and abs(end.day - stored.day) < RECENT):
            return None
        kind = self._judge.kind_of_ending(topic, final or [last])
        if kind and last.phrase.is_offer and stored.move.kind is not MoveKind.PHRASE_ENDED:
            kind = stored.move.kind  # The ads may have been edited since.
        return finding_of(kind, stored.day, [last]) if kind else None

    def _relaunch(self, stored: Finding, new: Sighting) -> Finding | None:
        end = self._found.ended.get(new.phrase.topic)
        if end is None or end.move.kind is not MoveKind.OFFER_ENDED or end.day > stored.day:
            return None
        return finding_of(MoveKind.NEW_OFFER, stored.day, [new], size=stored.move.size)

    def _return(self, stored: Finding, new: Sighting, old: Sighting) -> Finding | None:
        is_resumed = new.version.first_day < stored.day
        is_change = is_resumed and new.phrase.terms and old.phrase.terms
        return self._judge.offers.change_between(new, old, stored.day) if is_change else None

    def _last_sighting(
        self, versions: Sequence[Version], creatives: Sequence[str | None], text: str | None
    ) -> Sighting | None:
        shown = (
            Sighting(version, phrase)
            for version in versions
            if version.creative_id in creatives
            for phrase in self._history.topics_in(version).values()
            if phrase.text == text
        )
        return max(shown, key=lambda one: one.version.first_day, default=None)
