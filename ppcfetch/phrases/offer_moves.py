"""Find the moves of offers: launches, changes and returns.

An offer is a change if the same advertiser had other terms for the same subject within 30 days.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable
from dataclasses import replace
from datetime import date, timedelta
from itertools import islice

from ppcfetch.days import ACTIVE
from ppcfetch.phrases.changes import (
    can_replace,
    may_be_misread,
    may_be_reversed,
    name_change,
    size_of_launch,
)
from ppcfetch.phrases.findings import Finding, Findings, finding_of
from ppcfetch.phrases.history import History, Sighting, Version, best_phrase, is_certain, last_seen
from ppcfetch.phrases.keys import EVERYTHING, is_near
from ppcfetch.phrases.moves import MANY, PRICE_MOVES, SETTLED, SMALL, MoveKind
from ppcfetch.phrases.phrasebook import Phrase
from ppcfetch.prices.terms import AmountRole, Terms, changed_terms

_DAY = timedelta(days=1)
_LATEST = 20
"""Offers for one subject among which the replaced offer is looked for."""
_RANGE = 5
"""So many prices that run side by side for one subject are a range of products."""


class OfferJudge:
    """Compares an offer with the offers that were filed before it."""

    def __init__(self, history: History, found: Findings) -> None:
        self._history, self._found = history, found
        self._filed: defaultdict[Hashable, dict[int, None]] = defaultdict(dict)

    def file(self, phrases: Iterable[Phrase]) -> None:
        """Make offers known. Under each label, the latest comes last."""
        for phrase in phrases:
            for label in _labels(phrase):
                self._filed[label].pop(phrase.topic, None)
                self._filed[label][phrase.topic] = None

    def judge(
        self, day: date, shown: list[Sighting], earlier: list[Sighting], replaced: set[Version]
    ) -> list[Finding]:
        """Return the moves that an offer makes by appearing in some versions of ads.

        `earlier` are its sightings so far, and `replaced` the versions that these have replaced.
        """
        active, phrase = self._history.active, best_phrase(shown)
        payer, topic = phrase.advertiser_id, phrase.topic
        # A reseller's offer is news again when a larger account takes it up.
        earlier = [one for one in earlier if active[one.phrase.advertiser_id] >= active[payer]]
        is_new = not earlier or last_seen(earlier) < day - ACTIVE or self._has_ended(earlier, day)
        is_confirmed = self._found.is_suspect(topic) and is_certain([*earlier, *shown])
        is_unbroken = any(
            one in replaced or one.last_day >= (day - _DAY if one.is_current else day)
            for one, _ in earlier
        )
        if is_new or is_confirmed or not is_unbroken:
            olds = self._replaced_by(day, shown, replaced)
            if olds and (
                is_new or is_confirmed or self._has_returned(shown, earlier, olds[0], replaced)
            ):
                change = self._change(day, shown, *olds, is_in_place=bool(replaced))
                return [] if is_confirmed and change.move.is_minor else [change]
        if is_new and phrase.terms and (old := self._reworded(phrase, replaced, day)):
            return [finding_of(MoveKind.OFFER_CHANGED, day, shown).replacing(old)]
        if is_new and phrase.terms:
            return [finding_of(MoveKind.NEW_OFFER, day, shown, size=size_of_launch(phrase.terms))]
        known = {one.phrase.id for one in earlier}
        further = {one.phrase.id: one for one in shown if one.phrase.is_variant}
        return [
            finding_of(MoveKind.VARIANT, day, [one], family=topic)
            for number, one in further.items()
            if number not in known
        ]

    def find_returns(self) -> list[Finding]:
        """Return the changes that resumed ads have made, by showing a replaced price again."""
        history, found = self._history, []
        for topic, cut in list(self._found.began.items()):
            old = cut.move.old_topic
            # A picture that is read better can take a topic's only sighting away.
            shown = history.sightings.get(topic)
            if not shown or old is None or cut.move.kind not in SETTLED.values():
                continue
            resumed = [
                one
                for one in history.sightings[old]
                if _last_listed(one.version) > last_seen(shown)
                if history.is_running(one.version) and one.phrase.advertiser_id == cut.advertiser_id
            ]
            if resumed and (old not in self._found.began or self._found.began[old].day < cut.day):
                day = min(history.today, last_seen(shown) + _DAY)
                back = self._change(max(day, cut.day), resumed, shown)
                back.move = replace(back.move, is_inferred=cut.event_id is None)
                found.append(self._found.note(back))
        return found

    def doubt(self, found: list[Finding]) -> None:
        """Doubt those changes of one day that a wrong digit in a single picture would explain."""
        history, phrases = self._history, self._history.phrases
        small = [phrases[one.move.phrase_id].subject for one in found if one.move.is_small]
        feed = frozenset[str]().union(*small) if len(small) >= MANY else frozenset()
        for finding, move in ((one, one.move) for one in found if not one.move.is_minor):
            if move.old_phrase_id is None:
                continue
            new, old = phrases[move.phrase_id], phrases[move.old_phrase_id]
            if new.subject & feed:
                if self._is_misread(new, old, tolerance=2 * SMALL):
                    finding.move = replace(move, kind=MoveKind.PERHAPS_CHANGED)
            elif any(
                not is_certain(history.sightings[read.topic])
                and may_be_reversed(_terms(read), _terms(other))
                for read, other in ((new, old), (old, new))
            ):
                finding.move = replace(move, kind=MoveKind.OFFER_CHANGED, size=0)

    def _reworded(self, new: Phrase, replaced: set[Version], day: date) -> Sighting | None:
        """Return an offer that has left an edited ad for one that may have the same subject."""
        history = self._history
        for version in sorted(replaced, key=lambda one: one.ad)[:_LATEST]:
            for topic, old in history.topics_in(version).items():
                if old.terms and can_replace(old.terms, _terms(new)):
                    is_part = new.subject <= old.subject or old.subject <= new.subject
                    is_alike = old.terms.detail or (is_part and new.subject and old.subject)
                    if is_alike and history.is_gone(topic, old.advertiser_id, day):
                        return Sighting(version, old)
        return None

    def _has_ended(self, earlier: list[Sighting], day: date) -> bool:
        """Return whether people were told that an offer has ended, and it was not seen since."""
        end = self._found.ended.get(earlier[0].phrase.topic)
        is_told = end is not None and end.move.kind is MoveKind.OFFER_ENDED
        return is_told and end is not None and last_seen(earlier) < end.day <= day

    def _replaced_by(
        self, day: date, shown: list[Sighting], replaced: set[Version]
    ) -> list[list[Sighting]]:
        """Return the sightings of the offers that a new offer may replace, the likeliest first."""
        history, best = self._history, best_phrase(shown)
        phrases = list({one.phrase.id: one.phrase for one in shown if one.phrase.terms}.values())
        in_place = {topic for one in replaced for topic in history.topics_in(one)}
        labels = {label for one in phrases for label in _labels(one)}
        filed = (islice(reversed(self._filed.get(label, {})), _LATEST) for label in labels)
        found = []
        for topic in in_place.union(*filed) - {best.topic}:
            own = [
                one
                for one in history.sightings[topic]
                if one.phrase.advertiser_id == best.advertiser_id and one.phrase.terms
                if one.version in replaced or day - ACTIVE <= one.version.last_day
                if one.version in replaced or one.version.first_day < day
            ]
            if not own or self._found.is_suspect(topic):
                continue
            is_gone = topic in in_place or history.is_gone(topic, best.advertiser_id, day)
            olds = {one.phrase.id: one.phrase for one in own}.values()
            if any(_replaces(new, old, is_gone=is_gone) for new in phrases for old in olds):
                began = self._found.began[topic].day if topic in self._found.began else date.min
                first = min(one.version.first_day for one in own)
                is_named = any(_names_price(new, old) for new in phrases for old in olds)
                last = min(last_seen(own), day - _DAY)
                order = is_named, topic in in_place and is_certain(own), topic in in_place, last
                found.append(((*order, is_certain(own), max(began, first), topic), own))
        return [own for _order, own in sorted(found, key=lambda one: one[0], reverse=True)]

    def _has_returned(
        self,
        shown: list[Sighting],
        earlier: list[Sighting],
        other: list[Sighting],
        replaced: set[Version],
    ) -> bool:
        """Return whether a known offer is back in the place of another offer."""
        payer, topic = other[0].phrase.advertiser_id, other[0].phrase.topic
        is_gone = self._history.is_gone(topic, payer, shown[0].version.first_day)
        if is_gone and any(one.version in replaced for one in other):
            return True
        move = self._found.began.get(topic)
        if move is None or move.move.old_topic is None or move.day < last_seen(earlier) - _DAY:
            return False
        return is_gone or not all(one.version.is_edit for one in shown)

    def _change(
        self,
        day: date,
        shown: list[Sighting],
        old: list[Sighting],
        *others: list[Sighting],
        is_in_place: bool = False,
    ) -> Finding:
        phrase = best_phrase(shown)
        olds = {one.phrase.id: one.phrase for one in old}.values()
        of_shape = {one.id for one in olds if one.shape == phrase.shape}
        alike = [one for one in old if one.phrase.id in of_shape]
        was = best_phrase(alike or old)
        kind, size = name_change(_terms(was), _terms(phrase))
        running = [own for own in others if last_seen(own) >= day]
        kinds = {name_change(_terms(best_phrase(own)), _terms(phrase))[0] for own in running}
        family = None
        if self._is_misread(phrase, was, tolerance=0):
            kind = MoveKind.PERHAPS_CHANGED
        elif len(running) >= _RANGE and not is_in_place:
            kind, family = MoveKind.VARIANT, min(own[0].phrase.topic for own in (old, *others))
        elif kind in PRICE_MOVES and kinds & PRICE_MOVES - {kind} and not is_in_place:
            kind = MoveKind.OFFER_CHANGED  # It lies between two prices that both still run.
        latest = max(alike or old, key=lambda one: one.version.last_day).version
        return finding_of(kind, day, shown, size=size, family=family).replacing(
            Sighting(latest, was)
        )

    def _is_misread(self, new: Phrase, old: Phrase, *, tolerance: float) -> bool:
        """Return whether a single picture may have been misread, before or after a change."""
        history = self._history
        is_beside = any(history.is_running(one.version) for one in history.sightings[old.topic])
        is_edit = all(one.version.is_edit for one in history.sightings[new.topic])
        return any(
            not is_certain(history.sightings[read.topic])
            and may_be_misread(
                _terms(read), _terms(other), tolerance=tolerance, any_digit=is_beside and is_edit
            )
            for read, other in ((new, old), (old, new))
        )


def _last_listed(version: Version) -> date:
    """Return the last day of a version's ad. A fresh edit is dated by its check, a day later."""
    is_fresh = version.is_edit and version.first_day == version.last_day
    return version.last_day - _DAY if is_fresh else version.last_day


def _terms(phrase: Phrase) -> Terms:
    if phrase.terms is None:
        raise ValueError("the phrase is no offer")
    return phrase.terms


def _labels(phrase: Phrase) -> list[Hashable]:
    """Return what an offer has in common with the offers that it may replace."""
    prices = [*_terms(phrase).of_role(AmountRole.PRICE), _terms(phrase).former]
    halves = ("start", phrase.shape[:6]), ("end", phrase.shape[-6:])
    return [
        phrase.subject - EVERYTHING,
        phrase.shape,
        *halves,
        *(one.value for one in prices if one),
    ]


def _names_price(new: Phrase, old: Phrase) -> bool:
    former = _terms(new).former
    pairs = changed_terms(_terms(old), _terms(new))
    return former is not None and any(was.amount.value == former.value for was, _now in pairs)


def _replaces(new: Phrase, old: Phrase, *, is_gone: bool) -> bool:
    """Return whether two offers have the same subject and other terms."""
    if not can_replace(_terms(old), _terms(new)):
        return False
    if new.subject | old.subject <= EVERYTHING and not new.subject & old.subject:
        is_price = bool(_terms(new).of_role(AmountRole.PRICE))
        return is_gone or not _terms(new).amounts or (new.shape == old.shape and not is_price)
    if new.subject == old.subject or new.shape == old.shape:
        return True
    if _names_price(new, old) and new.subject & old.subject:
        return True
    numbers = [[word for word in one.text.split() if word.isdecimal()] for one in (new, old)]
    is_misread = not (new.is_exact and old.is_exact) and is_near(new.shape, old.shape)
    return is_gone and is_misread and numbers[0][:1] == numbers[1][:1]
