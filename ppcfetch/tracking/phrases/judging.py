"""Find the moves in the history of a domain's phrases.

A topic begins with the first version of an ad that shows it. What was found is revised as more ads
are read: "now also advertises" becomes a cut, and a doubted number certain.

The history need not be whole. The rules look only at the latest sightings of the topics that are
judged, and at those of the phrases that share a search key with them.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cached_property
from itertools import groupby

from ppcfetch.days import RECENT
from ppcfetch.tracking.phrases.findings import Finding, Findings, finding_of
from ppcfetch.tracking.phrases.history import (
    History,
    Sighting,
    Version,
    best_phrase,
    is_certain,
    last_seen,
)
from ppcfetch.tracking.phrases.launches import day_of_end, is_unnamed_perk
from ppcfetch.tracking.phrases.messages import is_rewording, is_worth_reading
from ppcfetch.tracking.phrases.misreadings import without_misread_repeats
from ppcfetch.tracking.phrases.moves import ENDINGS, LINGERING, MoveKind
from ppcfetch.tracking.phrases.offer_keys import benefit_numbers, variant_number
from ppcfetch.tracking.phrases.offer_moves import OfferJudge
from ppcfetch.tracking.phrases.phrase import Phrase, numberless_key, terms_of
from ppcfetch.tracking.phrases.phrasebook import Phrasebook
from ppcfetch.tracking.phrases.shares import mark_single_day, widen_share, widen_share_by_old_ads
from ppcfetch.tracking.phrases.slots import find_families
from ppcfetch.tracking.phrases.splitting import Place, is_cut

_OF_NEW_PHRASES = frozenset({MoveKind.NEW_PHRASE, MoveKind.RARE_PHRASE, MoveKind.VARIANT})


class Judge:
    """Holds a domain's judged history and its findings, and adds to both."""

    def __init__(
        self, history: History, found: Findings, first_day: date, names: object = None
    ) -> None:
        """Moves before `first_day` are not reported."""
        self._history, self._found, self._first_day = history, found, first_day
        self.offers = OfferJudge(history, found, names)
        self._stored = {one.event_id: replace(one) for one in found.every}
        self._by_words: dict[str, Sighting] = {}
        self._words: set[str] = set()
        self._joined: defaultdict[int, list[Sighting]] = defaultdict(list)
        """The sightings in ads that did not show their topic before."""
        known = (one for topic in history.topics for one in history.sightings[topic])
        self._file(sorted(known, key=lambda one: one.version.first_day))

    def judge(self, versions: Iterable[Version], *, is_inferred: bool) -> list[Finding]:
        """Add versions of ads to the history, and return the moves that they show."""
        history, found = self._history, list[Finding]()
        in_order = sorted(versions, key=lambda one: one.first_day)
        quote_offers(history.phrases, in_order)
        for day, own in groupby(in_order, key=lambda one: one.first_day):
            # The earliest ads that the archive still lists were not the first to say their words.
            is_earliest = is_inferred and day <= history.first_day
            of_day = list(own)
            dated = {topic for one in of_day if one.is_edit for topic in history.topics_in(one)}
            for finding in self._judge_day(day, of_day):
                if is_earliest and finding.move.kind is MoveKind.NEW_PHRASE:
                    finding.move = replace(finding.move, kind=MoveKind.RARE_PHRASE)
                if is_earliest and finding.move.kind is MoveKind.NEW_OFFER:
                    ads_before = history.count_ads("", day - timedelta(days=1))
                    finding.move = replace(finding.move, is_earliest=not ads_before)
                is_dated = finding.move.topic in dated
                finding.move = replace(finding.move, is_inferred=is_inferred and not is_dated)
                found.append(self._found.note(finding))
        return found

    def find_endings(
        self, unshown: timedelta, topics: Collection[int] | None = None
    ) -> list[Finding]:
        """Return those offers and parts of headlines that no ad has shown for some time."""
        history, found = self._history, []
        for topic in sorted(history.topics if topics is None else topics):
            sample = history.sample(topic)
            if not sample:
                continue
            last, end = last_seen(sample), self._found.ended.get(topic)
            day = max(last + unshown, day_of_end(sample) if sample[0].phrase.terms else last)
            is_told = end is not None and (end.away_since or end.day) >= last
            if self._first_day <= day <= history.today and not is_told:
                every = history.sightings[topic]
                final = [one for one in every if one.version.last_day > last - unshown]
                if kind := self.kind_of_ending(topic, final):
                    finding = finding_of(kind, day, final)
                    finding.away_since = last
                    self._count(finding, final, final)
                    found.append(self._found.note(finding))
        return found

    def revise(self, topics: Collection[int] | None = None) -> list[Finding]:
        """Bring findings up to date, and return the stored ones that have changed.

        With `topics`, a stored finding is revised only if it is about one of those.
        """
        settled = []
        for finding in self._found.every:
            move = finding.move
            is_concerned = topics is None or move.topic in topics or move.old_topic in topics
            if finding.event_id and not is_concerned:
                continue
            if finding.event_id and move.kind in {MoveKind.NEW_PHRASE, MoveKind.NEW_OFFER}:
                self._date_back(finding)
            is_recent = finding.event_id is None or finding.day >= self._history.today - RECENT
            if is_recent and move.kind not in ENDINGS:
                self._revise(finding)
            if move.level:
                self.offers.settle(finding)
                settled.append(finding)
            mark_single_day(self._history, finding)
        if settled:
            widen_share_by_old_ads(self._history, *settled)
        self._joined.clear()
        stored = (one for one in self._found.every if one.event_id)
        return [one for one in stored if one != self._stored.get(one.event_id)]

    def kind_of_ending(self, topic: int, final: list[Sighting]) -> MoveKind | None:
        """Return the kind of a topic's end, given its last sightings; None if it is no move."""
        began, phrase = self._found.began.get(topic), best_phrase(final)
        since = max(began.day if began else date.min, last_seen(final) - LINGERING)
        is_replaced = topic in self._found.replaced_on and self._found.replaced_on[topic] >= since
        if is_replaced or self._found.is_suspect(topic):
            return None
        has_stopped = all(one.version.is_current for one in final)
        is_sure = is_certain(self._history.sample(topic))
        if phrase.terms and (is_unnamed_perk(phrase) or self.offers.runs_for_others(phrase)):
            return None
        if phrase.is_offer and not began and self._ends_with_launch(phrase, last_seen(final)):
            return None
        if phrase.is_offer:
            is_clear = is_sure and (has_stopped or len({one.version.ad for one in final}) > 1)
            if phrase.is_sale and (
                began.move.is_minor if began else phrase.place is not Place.HEADLINE
            ):
                is_clear = False
            return MoveKind.OFFER_ENDED if is_clear else MoveKind.OFFER_UNSEEN
        is_headline = phrase.place is Place.HEADLINE and not is_cut(phrase.text)
        return MoveKind.PHRASE_ENDED if is_headline and has_stopped else None

    def _ends_with_launch(self, offer: Phrase, last_day: date) -> bool:
        """Return whether the same amounts end that day in other words, which get the only row."""
        benefits = benefit_numbers(offer)
        return any(
            other.is_offer and other.topic in self._found.began
            for version, other in self._history.sample(benefits[0], offer.advertiser_id)
            if version.last_day == last_day and benefit_numbers(other) == benefits
        )

    def _judge_day(self, day: date, versions: Sequence[Version]) -> list[Finding]:
        history = self._history
        shown: defaultdict[int, list[Sighting]] = defaultdict(list)
        for version in versions:
            for phrase in dict.fromkeys(
                [*history.topics_in(version).values(), *history.offers_in(version)]
            ):
                shown[phrase.topic].append(Sighting(version, phrase))
        offers = [own for own in shown.values() if own[0].phrase.terms and day >= self._first_day]
        earlier = {own[0].phrase.topic: history.related(own) for own in offers}
        phrases = [
            own
            for topic, own in shown.items()
            if day >= self._first_day and topic not in earlier and not history.sample(topic)
        ]
        before = {one.ad: history.latest.get(one.ad) for one in versions}
        for version in versions:
            self._add(version)
        found: list[Finding] = []
        judged = set[int]()
        # "20% Off Boots From $50" comes first, so that "20% Off" is no second launch.
        for own in sorted(offers, key=_completeness, reverse=True):
            topic = own[0].phrase.topic
            beside = [one for one in history.related(own[:1]) if one.phrase.topic in judged]
            replaced = {old for one in own if (old := before[one.version.ad])}
            moves = self.offers.judge(day, own, earlier[topic] + beside, replaced)
            found += without_misread_repeats(history, self._found, moves)
            judged.add(topic)
        self.offers.doubt(found)
        self.offers.gather(found)
        told = {ad for topic in {one.move.topic for one in found} for ad in _ads_of(shown[topic])}
        major = (history.phrases[one.move.phrase_id] for one in found if not one.move.is_minor)
        quoted = {(one.advertiser_id, one.headline) for one in major}
        for own in sorted(phrases, key=_prominence):
            is_quoted = all((one.advertiser_id, one.text) in quoted for _, one in own)
            found.append(self._judge_phrase(day, own, is_told=is_quoted or _ads_of(own) <= told))
            if not found[-1].move.is_minor:
                told |= _ads_of(own)
        self._file(one for own in shown.values() for one in own)
        return found

    def _add(self, version: Version) -> None:
        history = self._history
        known = history.topics_in(history.latest.get(version.ad))
        for topic, phrase in history.topics_in(version).items():
            if topic not in known:
                self._joined[topic].append(Sighting(version, phrase))
        history.add(version)

    def _judge_phrase(self, day: date, shown: list[Sighting], *, is_told: bool) -> Finding:
        """Return the move of a new phrase. `is_told` says that its ads have a row already."""
        phrase = best_phrase(shown)
        if old := self._by_words.get(numberless_key(phrase)):
            return finding_of(MoveKind.PHRASE_CHANGED, day, shown).replacing(old)
        if is_rewording(phrase, self._words):
            return finding_of(MoveKind.VARIANT, day, shown)
        is_major = not is_told and is_worth_reading(self._history, shown, self._words)
        return finding_of(MoveKind.NEW_PHRASE if is_major else MoveKind.RARE_PHRASE, day, shown)

    def _date_back(self, launch: Finding) -> None:
        """Take a launch back if an ad that was read later had shown its words long before."""
        days = [
            one.version.first_day
            for one in self._joined[launch.move.topic]
            if one.phrase.advertiser_id == launch.advertiser_id
            and one.version.first_day < launch.day - RECENT
            and one.version.last_day >= launch.day - RECENT
        ]
        if days:
            launch.day = min(days)
            launch.move = replace(launch.move, kind=MoveKind.RARE_PHRASE, is_inferred=True)

    def _revise(self, finding: Finding) -> None:
        move, history, ads = finding.move, self._history, finding.ads

        def showing(sightings: Iterable[Sighting]) -> list[Sighting]:
            own = (one for one in sightings if one.version.last_day >= finding.day)
            return [one for one in own if not key or variant_number(one.phrase) == key]

        # A change is about one wording of an offer, and a launch about all.
        key = move.old_topic and move.wording and variant_number(history.phrases[move.phrase_id])
        shown = showing(history.sightings[key or move.topic])
        self._count(
            finding, showing(self._joined[move.topic]) if finding.event_id else shown, shown
        )
        if move.old_topic and not key:
            finding.is_doubted = not all(
                is_certain(history.sample(one)) for one in (move.topic, move.old_topic)
            )
        elif move.kind in _OF_NEW_PHRASES and not history.phrases[move.phrase_id].terms:
            family, kind = move.family or self._families.get(move.topic), move.kind
            if family and any(
                one.version.first_day < finding.day for one in history.sample(family)
            ):
                kind = MoveKind.VARIANT
            elif kind is MoveKind.RARE_PHRASE and 0 < ads < finding.ads:
                kind = MoveKind.NEW_PHRASE if is_worth_reading(history, shown) else kind
            finding.move = replace(finding.move, kind=kind, family=family)

    @cached_property
    def _families(self) -> Mapping[int, int]:
        """The ID that "Sofas in Ely" shares with "Sofas in Leeds". A stored ID is kept."""
        found, began = find_families(self._history), self._found.began
        named = {topic: one.move.family for topic, one in began.items() if one.move.family}
        return {topic: named.get(first, first) for topic, first in found.items()}

    def _count(self, finding: Finding, added: list[Sighting], shown: list[Sighting]) -> None:
        """Add ads to the count of a stored finding, or count the ads of a new finding."""
        latest_first = sorted(added, key=lambda one: one.version.first_day, reverse=True)
        ads = dict.fromkeys(one.version.ad for one in latest_first)
        named = {(finding.advertiser_id, one) for one in finding.creative_ids}
        count = finding.ads + len(ads.keys() - named) if finding.event_id else len(ads)
        if count > finding.ads:
            own = [creative for payer, creative in ads if payer == finding.advertiser_id]
            finding.ads, finding.creative_ids = (
                count,
                [*dict.fromkeys([*finding.creative_ids, *own])],
            )
            widen_share(self._history, finding, shown, finding.day + RECENT)

    def _file(self, sightings: Iterable[Sighting]) -> None:
        """Remember the words of these phrases, so that later ads with those words are not new."""
        latest = {one.phrase.id: one for one in sightings}.values()
        for one in latest:
            self._words.update(one.phrase.words)
            if not one.phrase.terms:
                self._by_words[numberless_key(one.phrase)] = one


def quote_offers(
    phrases: dict[int, Phrase], versions: Iterable[Version], book: Phrasebook | None = None
) -> None:
    """Join each offer with the headline of its ad. Fills `named_ids` and adds to `phrases`."""
    ads = {one: [phrases[key] for key in one.phrase_ids] for one in versions if not one.named_ids}
    if ads := {version: own for version, own in ads.items() if any(one.terms for one in own)}:
        book = book or Phrasebook(phrases.values())
        for version, offers in zip(ads, book.quote(list(ads.values())), strict=True):
            version.named_ids[:] = [one.id for one in offers]
            phrases.update({one.id: one for one in offers})
        phrases.update({one.id: one for one in book.added})


def _completeness(shown: Sequence[Sighting]) -> tuple[bool, bool, int, bool]:
    offer = shown[0].phrase
    return (
        offer.says_was,
        offer.is_offer,
        len(terms_of(offer).amounts),
        bool(terms_of(offer).detail),
    )


def _ads_of(shown: Iterable[Sighting]) -> frozenset[tuple[str, str]]:
    return frozenset(one.version.ad for one in shown)


def _prominence(shown: Sequence[Sighting]) -> tuple[int, int]:
    """Put the phrases in the most ads first, and of one ad the phrase that it begins with."""
    version, phrase = shown[0]
    return -len(shown), version.phrase_ids.index(phrase.id)
