"""Notice that a competitor has stopped showing an offer, or a part of a headline.

"20% Off Tents" was last shown on 9 March. If no ad has shown it a week later, users are told that
the offer has ended. They are not told so if "30% Off Tents" replaced it, which is news of its own.

A *sighting* is a phrase in one ad, with its days. Phrases that mean or offer the same share a
*topic* ID, and an ending is always that of a whole topic.
"""

from collections.abc import Collection
from datetime import date, timedelta

from ppcfetch.ad_copy.affected_ads import update_ad_count
from ppcfetch.ad_copy.copy_changes import REPLACEMENT_GRACE
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.history import (
    PhraseHistory,
    Sighting,
    ads_of,
    best_phrase,
    is_reliably_read,
    last_seen,
)
from ppcfetch.ad_copy.launches import day_of_end, is_unnamed_perk
from ppcfetch.ad_copy.offer_keys import ANY_SALE, benefit_hashes, mentioned_hashes
from ppcfetch.ad_copy.phrase import Phrase, terms_of
from ppcfetch.ad_copy.splitting import Place, ends_in_ellipsis
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.roles import AmountRole


class EndingDetector:
    """Finds the topics that a domain's ads no longer show."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog, first_day: date) -> None:
        """Endings before `first_day` are not reported."""
        self._history = history
        self._log = log
        self._first_day = first_day

    def find(self, min_absence: timedelta, topics: Collection[int] | None) -> list[CopyEvent]:
        """Record and return the new endings among `topics`, or among all topics if None."""
        history = self._history
        if topics is None:
            topics = history.topics

        endings = []
        for topic in sorted(topics):
            latest_sightings = history.latest_sightings(topic)
            if not latest_sightings:
                continue
            last_shown = last_seen(latest_sightings)
            ends_on = last_shown + min_absence
            if latest_sightings[0].phrase.terms:
                # A rarely shown offer must be absent for longer.
                ends_on = max(ends_on, day_of_end(latest_sightings))
            if not self._first_day <= ends_on <= history.today:
                continue
            if self._is_ending_reported(topic, last_shown):
                continue

            final_sightings = [
                sighting
                for sighting in history.sightings[topic]
                if sighting.version.last_day > last_shown - min_absence
            ]
            kind = self.classify(topic, final_sightings)
            if kind is None:
                continue
            event = build_event(kind, ends_on, final_sightings)
            event.away_since = last_shown
            update_ad_count(history, event, added=final_sightings, sightings=final_sightings)
            endings.append(self._log.add(event))
        return endings

    def classify(self, topic: int, final_sightings: list[Sighting]) -> CopyChangeKind | None:
        """Return the kind of a topic's ending, or None if the ending is not worth reporting."""
        last_shown = last_seen(final_sightings)
        if self._was_replaced(topic, last_shown):
            return None  # The replacement is the news.
        if self._log.is_suspect(topic):
            return None  # The amount may have been an OCR error from the start.
        phrase = best_phrase(final_sightings)
        if phrase.terms and is_unnamed_perk(phrase):
            return None  # "And it's free!" does not say what has ended.
        if phrase.terms and self._is_partly_still_shown(phrase):
            return None

        was_edited_out = any(not sighting.version.is_current for sighting in final_sightings)
        if not phrase.is_offer:
            # Of other phrases, only a whole headline part is reported, and only if its ads stopped.
            is_truncated = ends_in_ellipsis(phrase.text)
            if phrase.place is Place.HEADLINE and not is_truncated and not was_edited_out:
                return CopyChangeKind.PHRASE_ENDED
            return None

        launch = self._log.began.get(topic)
        if launch:
            is_minor = launch.change.is_minor
        elif self._is_ending_reported_in_other_words(phrase, last_shown):
            return None
        else:
            is_minor = phrase.place is not Place.HEADLINE

        # In these cases, say only that the offer is no longer seen, and not that it has ended.
        is_minor_sale = phrase.is_sale and is_minor
        may_be_misread = not is_reliably_read(self._history.latest_sightings(topic))
        is_edit_of_one_ad = was_edited_out and len(ads_of(final_sightings)) == 1
        if is_minor_sale or may_be_misread or is_edit_of_one_ad:
            return CopyChangeKind.OFFER_UNSEEN
        return CopyChangeKind.OFFER_ENDED

    def _is_ending_reported(self, topic: int, last_shown: date) -> bool:
        ending = self._log.ended.get(topic)
        if ending is None:
            return False
        absent_since = ending.away_since or ending.day
        return absent_since >= last_shown

    def _was_replaced(self, topic: int, last_shown: date) -> bool:
        """Return whether a topic was replaced since its latest start, and near its last day."""
        replaced_on = self._log.replaced_on.get(topic)
        if replaced_on is None or replaced_on < last_shown - REPLACEMENT_GRACE:
            return False
        launch = self._log.began.get(topic)
        return launch is None or replaced_on >= launch.day

    def _is_partly_still_shown(self, offer: Phrase) -> bool:
        """Return whether part of an offer outlasts it, like the 20% of "20% Off, From $50"."""
        offer_sightings = self._history.latest_sightings(offer.topic)
        if not offer_sightings:
            return False
        terms = terms_of(offer)
        part_hashes = set(benefit_hashes(offer))
        if terms.of_role(AmountRole.THRESHOLD):  # Free delivery may outlast its minimum order.
            part_hashes |= mentioned_hashes(offer.text, terms) - {ANY_SALE}
        for part_hash in part_hashes:
            part_sightings = self._history.latest_sightings(part_hash, offer.advertiser_id)
            if part_sightings and last_seen(part_sightings) > last_seen(offer_sightings):
                return True
        return False

    def _is_ending_reported_in_other_words(self, offer: Phrase, last_shown: date) -> bool:
        """Return whether another offer with the same amounts ends on the same day.

        The other offer counts only if its launch is on record. Its ending is then reported instead.
        """
        benefits = benefit_hashes(offer)
        for version, other in self._history.latest_sightings(benefits[0], offer.advertiser_id):
            if version.last_day != last_shown or benefit_hashes(other) != benefits:
                continue
            if other.is_offer and other.topic in self._log.began:
                return True
        return False
