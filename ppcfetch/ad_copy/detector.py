"""Detect copy changes in a domain's ads: phrases and offers that appear, change or end.

`write_copy_changes` feeds `CopyChangeDetector` with *versions*: an ad's text over a range of days.
A *sighting* is one phrase in a version, and equivalent phrases share a *topic* ID. Copy changes are
revised as more ads are read: "now also advertises" becomes a cut, or an OCR result is confirmed.

The history may be partial. The rules only need the latest sightings of the topics in question, and
of the phrases that share a search key with them.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import cached_property
from itertools import groupby

from ppcfetch.ad_copy.affected_ads import mark_single_day, widen_share, widen_share_by_old_ads
from ppcfetch.ad_copy.copy_changes import ENDINGS, REPLACEMENT_GRACE
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.history import (
    AdVersion,
    PhraseHistory,
    Sighting,
    best_phrase,
    is_certain,
    last_seen,
)
from ppcfetch.ad_copy.launches import day_of_end, is_unnamed_perk
from ppcfetch.ad_copy.messages import is_rewording, is_worth_reading
from ppcfetch.ad_copy.misreadings import without_misread_repeats
from ppcfetch.ad_copy.offer_changes import OfferChangeDetector
from ppcfetch.ad_copy.offer_keys import benefit_hashes, variant_hash
from ppcfetch.ad_copy.phrase import Phrase, numberless_key, terms_of
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.slots import find_families
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_NEW_PHRASE_KINDS = frozenset(
    {CopyChangeKind.NEW_PHRASE, CopyChangeKind.RARE_PHRASE, CopyChangeKind.VARIANT}
)


class CopyChangeDetector:
    """Detects and revises copy changes, adding to a domain's history and its log of events."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog, first_day: date) -> None:
        """Copy changes before `first_day` are not reported."""
        self._history, self._log, self._first_day = history, log, first_day
        self.offers = OfferChangeDetector(history, log)
        self._as_stored = {event.event_id: replace(event) for event in log.events}
        self._by_numberless_key: dict[str, Sighting] = {}
        self._known_words: set[str] = set()
        self._newly_shown: defaultdict[int, list[Sighting]] = defaultdict(list)
        """The sightings in ads that did not show their topic before."""
        sightings = (seen for topic in history.topics for seen in history.sightings[topic])
        self._index_words(sorted(sightings, key=lambda sighting: sighting.version.first_day))

    def judge(self, versions: Iterable[AdVersion], *, is_inferred: bool) -> list[CopyEvent]:
        """Add ad versions to the history, day by day, and return the copy changes that they show.

        `is_inferred` means that the copy changes were not observed, but follow from the ads' dates.
        """
        history, events = self._history, list[CopyEvent]()
        in_order = sorted(versions, key=lambda version: version.first_day)
        quote_offers(history.phrases, in_order)
        for day, group in groupby(in_order, key=lambda version: version.first_day):
            # The earliest ads that the archive still lists were not the first to say their words.
            is_earliest = is_inferred and day <= history.first_day
            day_versions = list(group)
            edited = {topic for ad in day_versions if ad.is_edit for topic in history.topics_in(ad)}
            for event in self._detect_day(day, day_versions):
                if is_earliest and event.change.kind is CopyChangeKind.NEW_PHRASE:
                    event.change = replace(event.change, kind=CopyChangeKind.RARE_PHRASE)
                if is_earliest and event.change.kind is CopyChangeKind.NEW_OFFER:
                    ads_before = history.count_ads("", day - timedelta(days=1))
                    event.change = replace(event.change, is_earliest=not ads_before)
                is_edited = event.change.topic in edited
                event.change = replace(event.change, is_inferred=is_inferred and not is_edited)
                events.append(self._log.add(event))
        return events

    def find_endings(
        self, unshown: timedelta, topics: Collection[int] | None = None
    ) -> list[CopyEvent]:
        """Record and return the endings of offers and headline parts absent for `unshown`."""
        history, endings = self._history, []
        for topic in sorted(history.topics if topics is None else topics):
            sample = history.sample(topic)
            if not sample:
                continue
            last_day = last_seen(sample)
            day = last_day + unshown
            if sample[0].phrase.terms:  # A rarely shown offer must be absent for longer.
                day = max(day, day_of_end(sample))
            previous = self._log.ended.get(topic)
            is_reported = previous is not None and (previous.away_since or previous.day) >= last_day
            if is_reported or not self._first_day <= day <= history.today:
                continue
            sightings = history.sightings[topic]
            final = [seen for seen in sightings if seen.version.last_day > last_day - unshown]
            if kind := self.kind_of_ending(topic, final):
                event = build_event(kind, day, final)
                event.away_since = last_day
                self._update_ad_count(event, final, final)
                endings.append(self._log.add(event))
        return endings

    def revise(self, topics: Collection[int] | None = None) -> list[CopyEvent]:
        """Update the events from the history, and return the stored events that changed.

        If `topics` is given, stored copy changes about other topics are skipped.
        """
        offer_events = []
        for event in self._log.events:
            copy_change = event.change
            own_topics = (copy_change.topic, copy_change.old_topic)
            is_concerned = topics is None or any(topic in topics for topic in own_topics)
            if event.event_id and not is_concerned:
                continue
            if event.event_id and copy_change.kind in {
                CopyChangeKind.NEW_PHRASE,
                CopyChangeKind.NEW_OFFER,
            }:
                self._backdate_launch(event)
            is_recent = event.event_id is None or event.day >= self._history.today - RECENT_PERIOD
            if is_recent and copy_change.kind not in ENDINGS:
                self._revise_event(event)
            # Only an offer's launch, spread or change has a level. Later ads may confirm it.
            if copy_change.level:
                self.offers.reevaluate(event)
                offer_events.append(event)
            mark_single_day(self._history, event)
        if offer_events:
            widen_share_by_old_ads(self._history, *offer_events)
        self._newly_shown.clear()
        stored = (event for event in self._log.events if event.event_id)
        return [event for event in stored if event != self._as_stored.get(event.event_id)]

    def kind_of_ending(self, topic: int, final: list[Sighting]) -> CopyChangeKind | None:
        """Classify a topic's ending from its last sightings; None if it is not reported."""
        if self._was_replaced(topic, last_seen(final)) or self._log.is_suspect(topic):
            return None
        phrase = best_phrase(final)
        if phrase.terms and (is_unnamed_perk(phrase) or self.offers.runs_for_others(phrase)):
            return None
        have_ads_stopped = all(seen.version.is_current for seen in final)  # None was edited.
        if not phrase.is_offer:
            is_headline = phrase.place is Place.HEADLINE and not ends_in_ellipsis(phrase.text)
            return CopyChangeKind.PHRASE_ENDED if is_headline and have_ads_stopped else None
        start = self._log.began.get(topic)
        if not start and self._is_duplicate_ending(phrase, last_seen(final)):
            return None
        # Say only that the offer is no longer seen if it is a minor sale, if OCR may have misread
        # it, or if a single ad has dropped it in an edit.
        is_minor = start.change.is_minor if start else phrase.place is not Place.HEADLINE
        is_minor_sale = phrase.is_sale and is_minor
        may_be_misread = not is_certain(self._history.sample(topic))
        is_single_edit = not have_ads_stopped and len(_ads_of(final)) == 1
        if is_minor_sale or may_be_misread or is_single_edit:
            return CopyChangeKind.OFFER_UNSEEN
        return CopyChangeKind.OFFER_ENDED

    def _was_replaced(self, topic: int, last_day: date) -> bool:
        """Return whether a topic was replaced since its latest start, and near its `last_day`."""
        replaced_on = self._log.replaced_on.get(topic)
        if replaced_on is None or replaced_on < last_day - REPLACEMENT_GRACE:
            return False
        start = self._log.began.get(topic)
        return start is None or replaced_on >= start.day

    def _is_duplicate_ending(self, offer: Phrase, last_day: date) -> bool:
        """Return whether the same amounts end that day in other words, reported instead."""
        benefits = benefit_hashes(offer)
        return any(
            other.is_offer and other.topic in self._log.began
            for version, other in self._history.sample(benefits[0], offer.advertiser_id)
            if version.last_day == last_day and benefit_hashes(other) == benefits
        )

    def _detect_day(self, day: date, versions: Sequence[AdVersion]) -> list[CopyEvent]:
        """Add the versions that began on one day; return events of offers, then other phrases."""
        history = self._history
        shown: defaultdict[int, list[Sighting]] = defaultdict(list)
        for version in versions:
            phrases = [*history.topics_in(version).values(), *history.offers_in(version)]
            for phrase in dict.fromkeys(phrases):
                shown[phrase.topic].append(Sighting(version, phrase))
        # Look up what was known before this day, while the history still lacks the day's versions.
        offers = [
            group for group in shown.values() if group[0].phrase.terms and day >= self._first_day
        ]
        earlier = {group[0].phrase.topic: history.related(group) for group in offers}
        new_phrases = [
            group
            for topic, group in shown.items()
            if day >= self._first_day and topic not in earlier and not history.sample(topic)
        ]
        previous = {version.ad: history.latest.get(version.ad) for version in versions}
        for version in versions:
            self._add_version(version)
        events = self._detect_offers(day, offers, earlier, previous)
        events += self._detect_phrases(day, new_phrases, shown, events)
        self._index_words(sighting for group in shown.values() for sighting in group)
        return events

    def _detect_phrases(
        self,
        day: date,
        new_phrases: Iterable[list[Sighting]],
        shown: Mapping[int, list[Sighting]],
        offer_events: Sequence[CopyEvent],
    ) -> list[CopyEvent]:
        """Return an event for each new phrase: minor if other events quote it or cover its ads."""
        reported_ads: set[tuple[str, str]] = set()
        quoted = set()
        for offer_event in offer_events:
            reported_ads |= _ads_of(shown[offer_event.change.topic])
            if not offer_event.change.is_minor:
                offer = self._history.phrases[offer_event.change.phrase_id]
                quoted.add((offer.advertiser_id, offer.headline))
        events = []
        for group in sorted(new_phrases, key=_prominence):
            is_quoted = all((phrase.advertiser_id, phrase.text) in quoted for _, phrase in group)
            is_reported = is_quoted or _ads_of(group) <= reported_ads
            event = self._classify_phrase(day, group, is_reported=is_reported)
            events.append(event)
            if not event.change.is_minor:
                reported_ads |= _ads_of(group)
        return events

    def _detect_offers(
        self,
        day: date,
        offers: Iterable[list[Sighting]],
        earlier: Mapping[int, list[Sighting]],
        previous: Mapping[tuple[str, str], AdVersion | None],
    ) -> list[CopyEvent]:
        """Return a day's events of offers, given related sightings and each ad's last version."""
        history, events, done_topics = self._history, list[CopyEvent](), set[int]()
        # "20% Off Boots From $50" comes first, so that "20% Off" is not a second launch.
        for group in sorted(offers, key=_completeness, reverse=True):
            topic = group[0].phrase.topic
            same_day = [
                seen for seen in history.related(group[:1]) if seen.phrase.topic in done_topics
            ]
            replaced = {old for seen in group if (old := previous[seen.version.ad])}
            detected = self.offers.detect(day, group, earlier[topic] + same_day, replaced)
            events += without_misread_repeats(history, self._log, detected)
            done_topics.add(topic)
        self.offers.flag_misreadings(events)
        self.offers.assign_families(events)
        return events

    def _add_version(self, version: AdVersion) -> None:
        history = self._history
        previous_topics = history.topics_in(history.latest.get(version.ad))
        for topic, phrase in history.topics_in(version).items():
            if topic not in previous_topics:
                self._newly_shown[topic].append(Sighting(version, phrase))
        history.add(version)

    def _classify_phrase(self, day: date, shown: list[Sighting], *, is_reported: bool) -> CopyEvent:
        """Return a new phrase's copy change, which is minor if its ads are already reported."""
        phrase = best_phrase(shown)
        if old := self._by_numberless_key.get(numberless_key(phrase)):
            return build_event(CopyChangeKind.PHRASE_CHANGED, day, shown).replacing(old)
        if is_rewording(phrase, self._known_words):
            return build_event(CopyChangeKind.VARIANT, day, shown)
        is_major = not is_reported and is_worth_reading(self._history, shown, self._known_words)
        return build_event(
            CopyChangeKind.NEW_PHRASE if is_major else CopyChangeKind.RARE_PHRASE, day, shown
        )

    def _backdate_launch(self, launch: CopyEvent) -> None:
        """Backdate and demote a launch if a newly read ad had the phrase over a week earlier."""
        days = [
            sighting.version.first_day
            for sighting in self._newly_shown[launch.change.topic]
            if sighting.phrase.advertiser_id == launch.advertiser_id
            and sighting.version.first_day < launch.day - RECENT_PERIOD
            and sighting.version.last_day >= launch.day - RECENT_PERIOD
        ]
        if days:
            launch.day = min(days)
            launch.change = replace(
                launch.change, kind=CopyChangeKind.RARE_PHRASE, is_inferred=True
            )

    def _revise_event(self, event: CopyEvent) -> None:
        """Recount a copy change's ads, and update its kind, family and `is_doubted`."""
        history, copy_change = self._history, event.change
        phrase = history.phrases[copy_change.phrase_id]
        # A change of amount is about one wording of an offer, and a launch about all wordings.
        is_amount_change = bool(copy_change.old_topic and copy_change.wording)
        key = variant_hash(phrase) if is_amount_change else copy_change.topic

        def showing(sightings: Iterable[Sighting]) -> list[Sighting]:
            current = [seen for seen in sightings if seen.version.last_day >= event.day]
            if is_amount_change:
                return [seen for seen in current if variant_hash(seen.phrase) == key]
            return current

        old_count = event.ads
        shown = showing(history.sightings[key])
        added = showing(self._newly_shown[copy_change.topic]) if event.event_id else shown
        self._update_ad_count(event, added, shown)
        if copy_change.old_topic and not is_amount_change:
            topics = (copy_change.topic, copy_change.old_topic)
            event.is_doubted = not all(is_certain(history.sample(topic)) for topic in topics)
        elif copy_change.kind in _NEW_PHRASE_KINDS and not phrase.terms:
            self._reclassify_phrase(event, shown, has_gained_ads=0 < old_count < event.ads)

    def _reclassify_phrase(
        self, event: CopyEvent, shown: list[Sighting], *, has_gained_ads: bool
    ) -> None:
        """Demote a phrase that follows an older template; promote a rare one that gained ads."""
        history, kind = self._history, event.change.kind
        family = event.change.family or self._families.get(event.change.topic)
        template_sightings = history.sample(family) if family else []
        if any(seen.version.first_day < event.day for seen in template_sightings):
            kind = CopyChangeKind.VARIANT
        elif (
            kind is CopyChangeKind.RARE_PHRASE
            and has_gained_ads
            and is_worth_reading(history, shown)
        ):
            kind = CopyChangeKind.NEW_PHRASE
        event.change = replace(event.change, kind=kind, family=family)

    @cached_property
    def _families(self) -> Mapping[int, int]:
        """Family IDs by topic: "Sofas in Ely" and "Sofas in Leeds" share one. Stored IDs win."""
        first_topics, began = find_families(self._history), self._log.began
        stored = {
            topic: event.change.family for topic, event in began.items() if event.change.family
        }
        return {topic: stored.get(first, first) for topic, first in first_topics.items()}

    def _update_ad_count(
        self, event: CopyEvent, added: list[Sighting], shown: list[Sighting]
    ) -> None:
        """Add ads to a stored copy change's count, or count a new copy change's ads."""
        latest_first = sorted(added, key=lambda sighting: sighting.version.first_day, reverse=True)
        ads = dict.fromkeys(sighting.version.ad for sighting in latest_first)
        listed_ads = {(event.advertiser_id, creative) for creative in event.creative_ids}
        count = event.ads + len(ads.keys() - listed_ads) if event.event_id else len(ads)
        if count > event.ads:
            creatives = [
                creative for advertiser, creative in ads if advertiser == event.advertiser_id
            ]
            event.ads = count
            event.creative_ids = [*dict.fromkeys([*event.creative_ids, *creatives])]
            widen_share(self._history, event, shown, event.day + RECENT_PERIOD)

    def _index_words(self, sightings: Iterable[Sighting]) -> None:
        """Remember the words of these phrases, so that later ads with those words are not new."""
        latest = {sighting.phrase.id: sighting for sighting in sightings}.values()
        for sighting in latest:
            self._known_words.update(sighting.phrase.words)
            if not sighting.phrase.terms:
                self._by_numberless_key[numberless_key(sighting.phrase)] = sighting


def quote_offers(
    phrases: dict[int, Phrase], versions: Iterable[AdVersion], book: Phrasebook | None = None
) -> None:
    """Join each offer with the headline of its ad. Fills `named_ids` and adds to `phrases`."""
    unquoted = {ad: [phrases[key] for key in ad.phrase_ids] for ad in versions if not ad.named_ids}
    ads = {ad: parts for ad, parts in unquoted.items() if any(phrase.terms for phrase in parts)}
    if not ads:
        return
    book = book or Phrasebook(phrases.values())
    for version, offers in zip(ads, book.quote(list(ads.values())), strict=True):
        version.named_ids[:] = [offer.id for offer in offers]
        phrases.update({offer.id: offer for offer in offers})
    phrases.update({phrase.id: phrase for phrase in book.added})


def _completeness(shown: Sequence[Sighting]) -> tuple[bool, bool, int, bool]:
    """Return a sort key that is higher for offers that state more."""
    offer = shown[0].phrase
    return (
        offer.says_was,
        offer.is_offer,
        len(terms_of(offer).amounts),
        bool(terms_of(offer).detail),
    )


def _ads_of(shown: Iterable[Sighting]) -> frozenset[tuple[str, str]]:
    return frozenset(sighting.version.ad for sighting in shown)


def _prominence(shown: Sequence[Sighting]) -> tuple[int, int]:
    """Return a sort key: phrases in the most ads first, then by position in the ad."""
    version, phrase = shown[0]
    return -len(shown), version.phrase_ids.index(phrase.id)
