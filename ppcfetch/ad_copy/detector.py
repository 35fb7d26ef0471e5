"""Find what is new in the text of a domain's ads, one day at a time.

A user watches a competitor, and a check reads a new ad: "Sleep Better Outdoors - Tents From $60".
`CopyChangeDetector` compares each phrase of the ad with the phrases of older ads. The first phrase
may be a new message, and the second a price cut from $80. Each finding becomes a `CopyEvent`.

- A *version* is one ad's text over a range of days. A *sighting* is one phrase in a version.
- A *topic* is the ID shared by phrases that mean or offer the same: "Only $60" and "Tents $60".
- A *minor* event is only counted, not described, where space is short.

The history need not be complete. The rules only need the latest sightings of the topics in
question, and of the phrases that share a search key with them.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import groupby

from ppcfetch.ad_copy.endings import EndingDetector
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.families import assign_families
from ppcfetch.ad_copy.history import (
    ALL_ADVERTISERS,
    AdKey,
    AdVersion,
    PhraseHistory,
    Sighting,
    ads_of,
    best_phrase,
)
from ppcfetch.ad_copy.messages import is_new_message, is_rewording
from ppcfetch.ad_copy.misreadings import flag_misreadings, without_misread_repeats
from ppcfetch.ad_copy.offer_changes import OfferChangeDetector
from ppcfetch.ad_copy.phrase import Phrase, numberless_key, terms_of
from ppcfetch.ad_copy.phrasebook import Phrasebook
from ppcfetch.ad_copy.revisions import EventReviser
from ppcfetch.news_kinds import CopyChangeKind


class CopyChangeDetector:
    """Adds ad versions to a domain's history, and the resulting events to its log."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog, first_day: date) -> None:
        """Copy changes before `first_day` are not reported."""
        self._history = history
        self._log = log
        self._first_day = first_day
        self.offers = OfferChangeDetector(history, log)
        self._endings = EndingDetector(history, log, first_day)
        self._reviser = EventReviser(history, log)

        self._known_words: set[str] = set()
        self._by_numberless_key: dict[str, Sighting] = {}
        """Finds "Over 200 Stores" when an ad begins to say "Over 300 Stores"."""
        known_sightings: list[Sighting] = []
        for topic in history.topics:
            known_sightings += history.sightings[topic]
        known_sightings.sort(key=lambda sighting: sighting.version.first_day)
        self._remember_words(known_sightings)

    def judge(self, versions: Iterable[AdVersion], *, is_inferred: bool) -> list[CopyEvent]:
        """Add ad versions to the history, day by day, and return the events that they cause.

        With `is_inferred`, the ads are history: they began before any check could see that happen.
        """
        history = self._history
        oldest_first = sorted(versions, key=lambda version: version.first_day)
        quote_offers(history.phrases, oldest_first)

        events = []
        for day, same_day in groupby(oldest_first, key=lambda version: version.first_day):
            day_versions = list(same_day)
            are_oldest_ads = is_inferred and day <= history.first_day
            edited_topics: set[int] = set()
            for version in day_versions:
                if version.is_edit:
                    edited_topics.update(history.topics_in(version))

            for event in self._detect_day(day, day_versions):
                if are_oldest_ads:
                    self._mark_as_perhaps_older(event, day)
                # An edit is always observed, since only a check can notice it.
                is_from_edit = event.change.topic in edited_topics
                event.change = replace(event.change, is_inferred=is_inferred and not is_from_edit)
                events.append(self._log.add(event))
        return events

    def find_endings(
        self, min_absence: timedelta, topics: Collection[int] | None = None
    ) -> list[CopyEvent]:
        """Record and return the endings of offers and headline parts absent for `min_absence`."""
        return self._endings.find(min_absence, topics)

    def kind_of_ending(self, topic: int, final: list[Sighting]) -> CopyChangeKind | None:
        """Classify a topic's ending from its `final` sightings; None if it is not reported."""
        return self._endings.classify(topic, final)

    def revise(self, topics: Collection[int] | None = None) -> list[CopyEvent]:
        """Update the events with the ads read since, and return the stored events that changed."""
        return self._reviser.revise(topics)

    def _mark_as_perhaps_older(self, event: CopyEvent, day: date) -> None:
        """Soften an event of the oldest known ads, whose words may be older than the archive."""
        if event.change.kind is CopyChangeKind.NEW_PHRASE:
            event.change = replace(event.change, kind=CopyChangeKind.RARE_PHRASE)
        elif event.change.kind is CopyChangeKind.NEW_OFFER:
            ads_on_day_before = self._history.count_ads(ALL_ADVERTISERS, day - timedelta(days=1))
            event.change = replace(event.change, is_earliest=not ads_on_day_before)

    def _detect_day(self, day: date, versions: Sequence[AdVersion]) -> list[CopyEvent]:
        """Add the versions that began on one day. Return events for offers, then other phrases."""
        history = self._history
        sightings_by_topic: defaultdict[int, list[Sighting]] = defaultdict(list)
        for version in versions:
            phrases = [*history.topics_in(version).values(), *history.offers_in(version)]
            for phrase in dict.fromkeys(phrases):
                sightings_by_topic[phrase.topic].append(Sighting(version, phrase))

        # Look up what was known before this day, while the history still lacks the day's versions.
        related_by_topic: dict[int, list[Sighting]] = {}
        new_phrases = []
        if day >= self._first_day:
            for topic, sightings in sightings_by_topic.items():
                if sightings[0].phrase.terms:
                    related_by_topic[topic] = history.related_offers(sightings)
                elif not history.latest_sightings(topic):
                    new_phrases.append(sightings)
        previous_versions = {version.ad: history.latest.get(version.ad) for version in versions}

        for version in versions:
            self._reviser.note_added_phrases(version)
            history.add(version)

        offer_events = self._detect_offers(
            day, sightings_by_topic, related_by_topic, previous_versions
        )
        phrase_events = self._detect_phrases(day, new_phrases, sightings_by_topic, offer_events)
        for sightings in sightings_by_topic.values():
            self._remember_words(sightings)
        return offer_events + phrase_events

    def _detect_offers(
        self,
        day: date,
        sightings_by_topic: Mapping[int, list[Sighting]],
        related_by_topic: Mapping[int, list[Sighting]],
        previous_versions: Mapping[AdKey, AdVersion | None],
    ) -> list[CopyEvent]:
        """Return the events for one day's offers.

        `related_by_topic` maps each offer's topic to the related sightings of earlier days.
        `previous_versions` has the text of each ad before this day, or None for a new ad.
        """
        history = self._history
        offers = [sightings_by_topic[topic] for topic in related_by_topic]
        # "20% Off Boots From $50" comes first, so that "20% Off" is not a second launch.
        offers.sort(key=_completeness, reverse=True)

        events: list[CopyEvent] = []
        judged_topics: set[int] = set()
        for sightings in offers:
            topic = sightings[0].phrase.topic
            earlier = list(related_by_topic[topic])
            # The offers of this day that have already been judged count as earlier too.
            for sighting in history.related_offers(sightings[:1]):
                if sighting.phrase.topic in judged_topics:
                    earlier.append(sighting)

            replaced_versions = set()
            for sighting in sightings:
                if previous := previous_versions[sighting.version.ad]:
                    replaced_versions.add(previous)

            detected = self.offers.detect(day, sightings, earlier, replaced_versions)
            events += without_misread_repeats(history, self._log, detected)
            judged_topics.add(topic)

        flag_misreadings(history, events)
        assign_families(history, self._log, events)
        return events

    def _detect_phrases(
        self,
        day: date,
        new_phrases: Iterable[list[Sighting]],
        sightings_by_topic: Mapping[int, list[Sighting]],
        offer_events: Sequence[CopyEvent],
    ) -> list[CopyEvent]:
        """Return an event for each new phrase that has no amount and makes no offer.

        Users should hear of a new ad only once. So a phrase is minor if other events of the day
        cover all its ads, or already quote it as the headline of an offer.
        """
        reported_ads: set[AdKey] = set()
        quoted_headlines = set()
        for offer_event in offer_events:
            reported_ads |= ads_of(sightings_by_topic[offer_event.change.topic])
            if not offer_event.change.is_minor:
                offer = self._history.phrases[offer_event.change.phrase_id]
                quoted_headlines.add((offer.advertiser_id, offer.headline))

        events = []
        for sightings in sorted(new_phrases, key=_prominence):
            texts = {(phrase.advertiser_id, phrase.text) for _version, phrase in sightings}
            is_reported = texts <= quoted_headlines or ads_of(sightings) <= reported_ads
            event = self._classify_phrase(day, sightings, is_reported=is_reported)
            events.append(event)
            if not event.change.is_minor:
                reported_ads |= ads_of(sightings)
        return events

    def _classify_phrase(
        self, day: date, sightings: list[Sighting], *, is_reported: bool
    ) -> CopyEvent:
        phrase = best_phrase(sightings)
        with_other_number = self._by_numberless_key.get(numberless_key(phrase))
        if with_other_number:
            event = build_event(CopyChangeKind.PHRASE_CHANGED, day, sightings)
            return event.replacing(with_other_number)
        if is_rewording(phrase, self._known_words):
            return build_event(CopyChangeKind.VARIANT, day, sightings)
        if not is_reported and is_new_message(self._history, sightings, self._known_words):
            return build_event(CopyChangeKind.NEW_PHRASE, day, sightings)
        return build_event(CopyChangeKind.RARE_PHRASE, day, sightings)

    def _remember_words(self, sightings: Iterable[Sighting]) -> None:
        last_by_phrase = {sighting.phrase.id: sighting for sighting in sightings}
        for sighting in last_by_phrase.values():
            self._known_words.update(sighting.phrase.words)
            if not sighting.phrase.terms:
                self._by_numberless_key[numberless_key(sighting.phrase)] = sighting


def quote_offers(
    phrases: dict[int, Phrase], versions: Iterable[AdVersion], phrasebook: Phrasebook | None = None
) -> None:
    """Join each offer with its ad's headline, so that news can say "Tents - From $60".

    The joined phrases are added to `phrases`, and their IDs to each version's `quoted_offer_ids`.
    """
    unquoted_ads: dict[AdVersion, list[Phrase]] = {}
    for version in versions:
        if version.quoted_offer_ids:
            continue
        ad_phrases = [phrases[phrase_id] for phrase_id in version.phrase_ids]
        if any(phrase.terms for phrase in ad_phrases):
            unquoted_ads[version] = ad_phrases
    if not unquoted_ads:
        return

    if phrasebook is None:
        phrasebook = Phrasebook(phrases.values())
    offers_by_ad = phrasebook.quote(list(unquoted_ads.values()))
    for version, offers in zip(unquoted_ads, offers_by_ad, strict=True):
        # The version is frozen, so its list is filled in place.
        version.quoted_offer_ids[:] = [offer.id for offer in offers]
        phrases.update({offer.id: offer for offer in offers})
    # These include the joined headlines, which are no offers themselves.
    phrases.update({phrase.id: phrase for phrase in phrasebook.added})


def _completeness(sightings: Sequence[Sighting]) -> tuple[bool, bool, int, bool]:
    offer = sightings[0].phrase
    terms = terms_of(offer)
    return offer.says_was, offer.is_offer, len(terms.amounts), bool(terms.detail)


def _prominence(sightings: Sequence[Sighting]) -> tuple[int, int]:
    """Return a sort key: phrases in the most ads first, then by position in the ad."""
    version, phrase = sightings[0]
    return -len(sightings), version.phrase_ids.index(phrase.id)
