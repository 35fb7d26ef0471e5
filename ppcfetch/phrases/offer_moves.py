"""Find the moves of offers: launches, changes and returns.

An offer is a change if the same advertiser had other terms for the same subject within 30 days.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from datetime import date, timedelta
from itertools import islice

from ppcfetch.days import ACTIVE
from ppcfetch.phrases.changes import (
    can_replace,
    name_change,
    size_of_launch,
)
from ppcfetch.phrases.filed_offers import FiledOffers
from ppcfetch.phrases.findings import Finding, Findings, finding_of
from ppcfetch.phrases.history import (
    LAG,
    SAMPLE,
    History,
    Sighting,
    Version,
    best_phrase,
    is_certain,
    last_seen,
)
from ppcfetch.phrases.misreadings import Misreadings
from ppcfetch.phrases.moves import PRICE_MOVES, SETTLED, MoveKind
from ppcfetch.phrases.naming import Names
from ppcfetch.phrases.pairing import Pair, Pairing
from ppcfetch.phrases.phrase import Phrase, terms_key
from ppcfetch.phrases.subjects import (
    has_other_conditions,
    has_same_subject,
    terms_of,
)

_DAY = timedelta(days=1)
_RANGE = 5
"""So many prices that run side by side for one subject are a range of products."""


class OfferJudge:
    """Compares an offer with the offers that were filed before it."""

    def __init__(self, history: History, found: Findings, names: Names | None = None) -> None:
        self._history, self._found = history, found
        self._filed = FiledOffers(history)
        self.misreadings = Misreadings(history, found, self._filed)
        self.names = names or Names(history, ())

    def file(self, phrases: Iterable[Phrase]) -> None:
        """Make offers known."""
        self._filed.file(phrases)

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
        # If the other reading is the wrong one, this offer ran before, and nothing has changed.
        is_confirmed = is_confirmed and not self.misreadings.outweighs_other(topic)
        is_unbroken = any(
            topic in self._history.topics_in(one) for one in islice(replaced, SAMPLE)
        ) or any(one.last_day >= (day - _DAY if one.is_current else day) for one, _ in earlier)
        if is_new or is_confirmed or not is_unbroken:
            pairing = Pairing(self._history, self._found, self._filed, self.names)
            pairs = pairing.replaced_by(day, shown, replaced)
            if pairs and (
                is_new or is_confirmed or self._has_returned(pairs[0], earlier, replaced)
            ):
                if other := self.misreadings.other_reading(day, phrase, pairs[0].old[0].phrase):
                    pairs = [Pair(pairs[0].new, other)]
                change = self._change(day, *pairs, replaced=replaced)
                return [] if is_confirmed and change.move.is_minor else [change]
        if is_new:
            return self._launch(day, shown, replaced)
        known = {one.phrase.id for one in earlier}
        further = {one.phrase.id: one for one in shown if one.phrase.is_variant}
        return [
            finding_of(MoveKind.VARIANT, day, [one], family=topic)
            for number, one in further.items()
            if number not in known
        ]

    def find_returns(self, topics: Collection[int] | None = None) -> list[Finding]:
        """Return the changes that resumed ads have made, by showing a replaced price again.

        With `topics`, only the changes from or to one of those are looked at.
        """
        history, found = self._history, []
        for topic, cut in list(self._found.began.items()):
            move, old = cut.move, cut.move.old_topic
            # A picture that is read better can take a topic's only sighting away.
            shown = [one for one in history.sample(topic, cut.advertiser_id) if one.phrase.terms]
            if not shown or old is None or not (topics is None or topic in topics or old in topics):
                continue
            if move.kind not in SETTLED.values() and not (
                move.kind in SETTLED and move.follows_pause
            ):
                continue
            # While a change is not settled, the two prices may only seem to take turns.
            since = last_seen(shown) + (LAG if move.kind in SETTLED else _DAY)
            resumed = [
                one
                for one in history.sample(old, cut.advertiser_id)
                if one.phrase.terms
                and _last_listed(one.version) >= since
                and history.is_running(one.version)
            ]
            if resumed and (old not in self._found.began or self._found.began[old].day < cut.day):
                day = min(history.today, last_seen(shown) + _DAY)
                back = self._change(max(day, cut.day), Pair(resumed, shown))
                back.move = replace(back.move, is_inferred=cut.event_id is None)
                found.append(self._found.note(back))
        return found

    def change_between(self, new: Sighting, old: Sighting) -> Finding | None:
        """Return the change from one offer to another, if the ads prove the same subject."""
        if not has_same_subject(self._history, self.names, new, old):
            return None
        return self._change(new.version.first_day, Pair([new], [old]))

    def runs_for_others(self, phrase: Phrase) -> bool:
        """Return whether a bare offer still runs beside another name, or beside none."""
        others = (one for one in self._filed.siblings(phrase) if self.names.is_bare(one.phrase))
        return self.names.is_bare(phrase) and any(
            self._history.is_running(one.version) for one in others
        )

    def doubt(self, found: list[Finding]) -> None:
        """Doubt those changes of one day that a wrong digit in a single picture would explain."""
        self.misreadings.doubt(found)

    def gather(self, found: list[Finding]) -> None:
        """Make a family of those moves of one day that have the same terms in the same words."""
        phrases, leaders = self._history.phrases, dict[tuple[object, ...], Finding]()
        for finding in (one for one in found if not (one.move.is_minor or one.move.family)):
            move, new = finding.move, phrases[finding.move.phrase_id]
            old = phrases[move.old_phrase_id].terms if move.old_phrase_id else None
            words = new.own_shape if new.is_bare else new.id
            key = new.advertiser_id, move.kind, terms_key(new.terms), terms_key(old), words
            if (leader := leaders.setdefault(key, finding)) is not finding:
                leader.move = replace(leader.move, family=leader.move.topic)
                finding.move = replace(move, family=leader.move.topic)

    def _launch(self, day: date, shown: list[Sighting], replaced: set[Version]) -> list[Finding]:
        """Return the move of an offer that has not run lately, and that changes no amount."""
        phrase = best_phrase(shown)
        if old := self._reworded(phrase, replaced, day):
            return [finding_of(MoveKind.OFFER_CHANGED, day, shown).replacing(old)]
        siblings = [
            one for one in self._filed.siblings(phrase) if one.version.last_day >= day - LAG
        ]
        if siblings and self.names.is_bare(phrase) and not phrase.name:
            return []  # This preview only lacks the name.
        alike = {one.phrase.topic for one in siblings if _is_alike(phrase, one.phrase)}
        names = self._history.sample(phrase.name.topic) if phrase.name else []
        is_recombined = any(self.names.is_bare(one.phrase) for one in siblings) and any(
            one.version.first_day < day for one in names
        )
        if len(alike) > 1 or is_recombined:
            family = min(alike or {one.phrase.topic for one in siblings})
            return [finding_of(MoveKind.VARIANT, day, shown, family=family)]
        return [finding_of(MoveKind.NEW_OFFER, day, shown, size=size_of_launch(terms_of(phrase)))]

    def _reworded(self, new: Phrase, replaced: set[Version], day: date) -> Sighting | None:
        """Return an offer that has left an edited ad for one that may have the same subject."""
        history = self._history
        for version in sorted(replaced, key=lambda one: one.ad)[:SAMPLE]:
            for topic, old in history.topics_in(version).items():
                if old.terms and can_replace(old.terms, terms_of(new)):
                    shorter, longer = sorted((new.subject, old.subject), key=len)
                    is_alike = shorter <= longer and (shorter or old.terms.detail)
                    if is_alike and history.is_gone(topic, old.advertiser_id, day):
                        return Sighting(version, old)
        return None

    def _has_ended(self, earlier: list[Sighting], day: date) -> bool:
        """Return whether people were told that an offer has ended, and it was not seen since."""
        end = self._found.ended.get(earlier[0].phrase.topic)
        is_told = end is not None and end.move.kind is MoveKind.OFFER_ENDED
        return is_told and end is not None and last_seen(earlier) < end.day <= day

    def _has_returned(self, pair: Pair, earlier: list[Sighting], replaced: set[Version]) -> bool:
        """Return whether a known offer is back in the place of another offer."""
        payer, topic = pair.old[0].phrase.advertiser_id, pair.old[0].phrase.topic
        is_gone = self._history.is_gone(topic, payer, pair.new[0].version.first_day)
        if is_gone and any(one.version in replaced for one in pair.old):
            return True
        move = self._found.began.get(topic)
        if move is None or move.move.old_topic is None or move.day < last_seen(earlier) - _DAY:
            return False
        return is_gone or not all(one.version.is_edit for one in pair.new)

    def _change(
        self, day: date, pair: Pair, *others: Pair, replaced: Collection[Version] = ()
    ) -> Finding:
        phrase = best_phrase(pair.new)
        old = [one for one in pair.old if one.phrase.shape == phrase.shape] or pair.old
        was = best_phrase(old)
        kind, size = name_change(terms_of(was), terms_of(phrase))
        running = [best_phrase(one.old) for one in others if last_seen(one.old) >= day]
        kinds = {name_change(terms_of(one), terms_of(phrase))[0] for one in running}
        family = None
        if self.misreadings.is_misread(phrase, was, tolerance=0):
            kind = MoveKind.PERHAPS_CHANGED
        elif has_other_conditions(phrase, was) or self.misreadings.is_disputed(
            phrase, was, (best_phrase(one.old) for one in others)
        ):
            kind, size = MoveKind.OFFER_CHANGED, 0
        elif len(running) >= _RANGE and not replaced:
            kind, family = MoveKind.VARIANT, min(one.topic for one in (was, *running))
        elif kind in PRICE_MOVES and kinds & PRICE_MOVES - {kind} and not replaced:
            kind = MoveKind.OFFER_CHANGED  # It lies between two prices that both still run.
        latest = max(old, key=lambda one: one.version.last_day).version
        change = finding_of(kind, day, pair.new, size=size, family=family)
        change.move = replace(change.move, follows_pause=latest.last_day < day)
        return change.replacing(Sighting(latest, was))


def _last_listed(version: Version) -> date:
    """Return the last day of a version's ad. A fresh edit is dated by its check, a day later."""
    is_fresh = version.is_edit and version.first_day == version.last_day
    return version.last_day - _DAY if is_fresh else version.last_day


def _is_alike(new: Phrase, other: Phrase) -> bool:
    """Return whether two subjects share half of their words, as those of one template do."""
    fewest = min(len(new.subject), len(other.subject))
    return 0 < fewest <= 2 * len(new.subject & other.subject)
