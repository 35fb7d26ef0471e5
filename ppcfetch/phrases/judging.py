"""Find the moves in the history of a domain's phrases.

A topic begins with the first version of an ad that shows it. What was found is revised as more ads
are read: a lower price becomes a cut, and a doubted number certain.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cached_property
from itertools import chain, groupby

from ppcfetch.days import RECENT
from ppcfetch.phrases.findings import Finding, Findings, finding_of
from ppcfetch.phrases.history import History, Sighting, Version, best_phrase, is_certain, last_seen
from ppcfetch.phrases.keys import words_of
from ppcfetch.phrases.moves import ENDINGS, LINGERING, MANY, SETTLED, MoveKind
from ppcfetch.phrases.offer_moves import OfferJudge
from ppcfetch.phrases.phrasebook import Phrase
from ppcfetch.phrases.slots import find_families
from ppcfetch.phrases.splitting import Place, is_cut

_DAY = timedelta(days=1)


class Judge:
    """Holds a domain's judged history and its findings, and adds to both."""

    def __init__(self, history: History, found: Findings, first_day: date) -> None:
        """Moves before `first_day` are not reported."""
        self._history, self._found, self._first_day = history, found, first_day
        self.offers = OfferJudge(history, found)
        self._by_words: dict[tuple[str, ...], Sighting] = {}
        self._words: set[str] = set()
        known = (one for own in history.sightings.values() for one in own)
        self._file(sorted(known, key=lambda one: one.version.first_day))

    def judge(self, versions: Iterable[Version], *, is_inferred: bool) -> list[Finding]:
        """Add versions of ads to the history, and return the moves that they show."""
        found: list[Finding] = []
        sightings = self._history.sightings
        in_order = sorted(versions, key=lambda one: one.first_day)
        for day, own in groupby(in_order, key=lambda one: one.first_day):
            # The earliest ads that the archive still lists were not the first to say their words.
            is_earliest = is_inferred and not self._words
            of_day = self._judge_day(day, list(own))
            dated = {
                topic
                for topic in {one.move.topic for one in of_day}
                if any(one.is_edit and one.first_day == day for one, _ in sightings[topic])
            }
            for finding in of_day:
                if is_earliest and finding.move.kind is MoveKind.NEW_PHRASE:
                    finding.move = replace(finding.move, kind=MoveKind.RARE_PHRASE)
                is_dated = finding.move.topic in dated
                finding.move = replace(finding.move, is_inferred=is_inferred and not is_dated)
                found.append(self._found.note(finding))
        return found

    def find_endings(self, unshown: timedelta) -> list[Finding]:
        """Return the offers and parts of headlines that no ad has shown for some time."""
        found = []
        for topic, sightings in list(self._history.sightings.items()):
            last = last_seen(sightings) if sightings else date.max - unshown
            is_due = self._first_day <= last + unshown <= self._history.today
            end = self._found.ended.get(topic)
            if is_due and (end is None or end.day < last + unshown):
                final = [one for one in sightings if one.version.last_day > last - unshown]
                if kind := self._kind_of_ending(topic, final):
                    finding = finding_of(kind, last + unshown, final)
                    finding.away_since = last
                    self._count(finding, [one.version for one in final])
                    found.append(self._found.note(finding))
        return found

    def revise(self) -> list[Finding]:
        """Bring recent findings up to date, and return the stored ones that have changed."""
        changed = []
        for finding in self._found.every:
            before = replace(finding)
            is_recent = finding.event_id is None or finding.day >= self._history.today - RECENT
            if is_recent and finding.move.kind not in ENDINGS:
                self._revise(finding)
            kind, old = finding.move.kind, finding.move.old_topic
            if (
                old
                and kind in SETTLED
                and self._history.is_gone(old, finding.advertiser_id, finding.day)
            ):
                finding.move = replace(finding.move, kind=SETTLED[kind])
            if finding.event_id and finding != before:
                changed.append(finding)
        return changed

    def _judge_day(self, day: date, versions: Sequence[Version]) -> list[Finding]:
        history = self._history
        shown: defaultdict[int, list[Sighting]] = defaultdict(list)
        before: dict[tuple[str, str], Version | None] = {}
        for version in versions:
            before.setdefault(version.ad, history.latest.get(version.ad))
            history.add(version)
            for topic, phrase in history.topics_in(version).items():
                shown[topic].append(Sighting(version, phrase))
        found, phrases = [], []
        for topic, own in shown.items() if day >= self._first_day else ():
            earlier = history.sightings[topic][: -len(own)]
            if any(one.phrase.terms for one in own):
                replaced = {old for one in own if (old := before[one.version.ad])}
                found += self.offers.judge(day, own, earlier, replaced)
            elif not earlier:
                phrases.append(own)
        self.offers.doubt(found)
        told = {_ads_of(shown[topic]) for topic in {one.move.topic for one in found}}
        for own in sorted(phrases, key=_prominence):
            found.append(self._judge_phrase(day, own, is_told=_ads_of(own) in told))
            if not found[-1].move.is_minor:
                told.add(_ads_of(own))
        self._file(one for own in shown.values() for one in own)
        return found

    def _judge_phrase(self, day: date, shown: list[Sighting], *, is_told: bool) -> Finding:
        """Return the move of a new phrase. `is_told` says that its ads have a row already."""
        phrase = best_phrase(shown)
        if old := self._by_words.get(_without_numbers(phrase)):
            return finding_of(MoveKind.PHRASE_CHANGED, day, shown).replacing(old)
        words = set(words_of(phrase.text))
        is_unlike_known = phrase.is_exact or len(words - self._words) >= min(len(words), 2)
        is_launched = phrase.place is Place.HEADLINE and not shown[0].version.is_edit
        is_clear = _is_widespread(shown) or (is_launched and is_unlike_known)
        is_major = is_clear and not is_told and not is_cut(phrase.text)
        return finding_of(MoveKind.NEW_PHRASE if is_major else MoveKind.RARE_PHRASE, day, shown)

    def _kind_of_ending(self, topic: int, final: list[Sighting]) -> MoveKind | None:
        began, phrase = self._found.began.get(topic), best_phrase(final)
        since = max(began.day if began else date.min, last_seen(final) - LINGERING)
        is_replaced = topic in self._found.replaced_on and self._found.replaced_on[topic] >= since
        if is_replaced or self._found.is_suspect(topic):
            return None
        has_stopped = all(one.version.is_current for one in final)
        is_sure = is_certain(self._history.sightings[topic])
        if phrase.terms:
            is_clear = is_sure and (has_stopped or len({one.version.ad for one in final}) > 1)
            return MoveKind.OFFER_ENDED if is_clear else MoveKind.OFFER_UNSEEN
        is_headline = phrase.place is Place.HEADLINE and not is_cut(phrase.text)
        return MoveKind.PHRASE_ENDED if is_headline and has_stopped else None

    def _revise(self, finding: Finding) -> None:
        move, sightings = finding.move, self._history.sightings
        is_variant = move.kind is MoveKind.VARIANT and move.family == move.topic
        every = self._by_phrase[move.phrase_id] if is_variant else sightings[move.topic]
        shown = [one for one in every if one.version.last_day >= finding.day]
        ads = finding.ads
        self._count(finding, [one.version for one in shown])
        if move.old_topic:
            finding.is_doubted = not all(
                is_certain(sightings[one]) for one in (move.topic, move.old_topic)
            )
        elif move.kind in {MoveKind.NEW_PHRASE, MoveKind.RARE_PHRASE}:
            family, kind = self._families.get(move.topic), MoveKind(move.kind)
            if family and any(one.version.first_day < finding.day for one in sightings[family]):
                kind = MoveKind.VARIANT
            elif 0 < ads < finding.ads and _is_widespread(shown):
                kind = MoveKind.NEW_PHRASE
            finding.move = replace(finding.move, kind=kind, family=family)

    @cached_property
    def _families(self) -> Mapping[int, int]:
        return find_families(self._history)

    @cached_property
    def _by_phrase(self) -> Mapping[int, list[Sighting]]:
        found = defaultdict(list)
        for one in chain.from_iterable(self._history.sightings.values()):
            found[one.phrase.id].append(one)
        return found

    def _count(self, finding: Finding, versions: list[Version]) -> None:
        ads = dict.fromkeys(
            one.ad for one in sorted(versions, key=lambda one: one.first_day, reverse=True)
        )
        if len(ads) > finding.ads:
            own = [creative for payer, creative in ads if payer == finding.advertiser_id]
            finding.ads, finding.creative_ids = (
                len(ads),
                [*dict.fromkeys([*finding.creative_ids, *own])],
            )
            # Ads that follow each other with one phrase do not give it more reach.
            last = max(one.last_day for one in versions)
            at_once = len({one.ad for one in versions if one.last_day >= last - _DAY})
            share = at_once / max(at_once, self._history.active.total())
            finding.move = replace(finding.move, share=round(share, 3))

    def _file(self, sightings: Iterable[Sighting]) -> None:
        """Make phrases known to the versions of later days."""
        latest = {one.phrase.id: one for one in sightings}.values()
        self.offers.file(one.phrase for one in latest if one.phrase.terms)
        for one in latest:
            self._words.update(words_of(one.phrase.text))
            self._by_words[_without_numbers(one.phrase)] = one


def _without_numbers(phrase: Phrase) -> tuple[str, ...]:
    words = words_of("".join(one for one in phrase.text if not one.isdecimal()))
    return phrase.advertiser_id, *words


def _ads_of(shown: Iterable[Sighting]) -> frozenset[tuple[str, str]]:
    return frozenset(one.version.ad for one in shown)


def _prominence(shown: Sequence[Sighting]) -> tuple[int, int]:
    """Put the phrases in the most ads first, and of one ad the phrase that it begins with."""
    version, phrase = shown[0]
    return -len(shown), version.phrase_ids.index(phrase.id)


def _is_widespread(shown: list[Sighting]) -> bool:
    """Return whether enough ads show a phrase to rule out a misreading and a chance preview."""
    is_headline = any(one.phrase.place is Place.HEADLINE for one in shown)
    ads = len({one.version.ad for one in shown})
    is_sentence = sum(map(str.isalpha, shown[0].phrase.text.split())) >= MANY
    return is_certain(shown) and (ads > 1 if is_headline else ads >= MANY and is_sentence)
