"""Bring the news about a domain's ad text up to date when more of its ads have been read.

On Monday, one ad shows a new headline, which is too little to report. By Thursday, five ads show
it. Monday's event is then revised: it counts five ads, and becomes a new message. In the same way,
a second picture may confirm a price, or an older ad may reveal that a headline was never new.

A *sighting* is a phrase in one ad, with its days. Phrases that mean or offer the same share a
*topic* ID. Phrases that follow one template, such as "Sofas in <town>", form a *family*.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from functools import cached_property

from ppcfetch.ad_copy.affected_ads import mark_single_day, raise_share_by_old_ads, update_ad_count
from ppcfetch.ad_copy.amount_events import reevaluate
from ppcfetch.ad_copy.copy_changes import ENDING_KINDS
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, Sighting, is_reliably_read
from ppcfetch.ad_copy.messages import is_widespread_message
from ppcfetch.ad_copy.offer_keys import exact_offer_hash
from ppcfetch.ad_copy.slots import find_families
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_LAUNCH_KINDS = frozenset({CopyChangeKind.NEW_PHRASE, CopyChangeKind.NEW_OFFER})
_NEW_PHRASE_KINDS = frozenset(
    {CopyChangeKind.NEW_PHRASE, CopyChangeKind.RARE_PHRASE, CopyChangeKind.VARIANT}
)


class EventReviser:
    """Updates the events of a log in place, and tells which of them must be stored again."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog) -> None:
        self._history = history
        self._log = log
        self._stored_copies = {event.event_id: replace(event) for event in log.events}
        self._added_by_topic: defaultdict[int, list[Sighting]] = defaultdict(list)
        """The sightings since the last revision, in ads that did not show their topic before."""

    def note_added_phrases(self, version: AdVersion) -> None:
        """Note the phrases that a version adds to its ad. Call this before `PhraseHistory.add`."""
        history = self._history
        previous_topics = history.topics_in(history.latest.get(version.ad))
        for topic, phrase in history.topics_in(version).items():
            if topic not in previous_topics:
                self._added_by_topic[topic].append(Sighting(version, phrase))

    def revise(self, topics: Collection[int] | None) -> list[CopyEvent]:
        """Update the events from the history, and return the stored events that changed.

        If `topics` is given, stored events about other topics are skipped.
        """
        history = self._history
        offer_events = []
        for event in self._log.events:
            original = event.change
            if event.is_stored and topics is not None and not original.concerns(topics):
                continue
            if event.is_stored and original.kind in _LAUNCH_KINDS:
                self._backdate_launch(event)
            is_recent = event.event_id is None or event.day >= history.today - RECENT_PERIOD
            if is_recent and original.kind not in ENDING_KINDS:
                self._recount_and_reclassify(event)
            if original.announces_offer:
                reevaluate(history, self._log, event)
                offer_events.append(event)
            mark_single_day(history, event)

        if offer_events:
            raise_share_by_old_ads(history, *offer_events)
        self._added_by_topic.clear()

        changed_events = []
        for event in self._log.events:
            if event.is_stored and event != self._stored_copies.get(event.event_id):
                changed_events.append(event)
        return changed_events

    def _backdate_launch(self, launch: CopyEvent) -> None:
        """Backdate and demote a launch if a newly read ad had the phrase over a week earlier."""
        week_before = launch.day - RECENT_PERIOD
        earlier_starts = []
        for version, phrase in self._added_by_topic[launch.change.topic]:
            was_running = version.first_day < week_before <= version.last_day
            if was_running and phrase.advertiser_id == launch.advertiser_id:
                earlier_starts.append(version.first_day)
        if earlier_starts:
            launch.day = min(earlier_starts)
            launch.change = replace(
                launch.change, kind=CopyChangeKind.RARE_PHRASE, is_inferred=True
            )

    def _recount_and_reclassify(self, event: CopyEvent) -> None:
        history = self._history
        change = event.change
        phrase = history.phrases[change.phrase_id]

        # A cut to "Tents $60" is about tents only, whereas a launch of $60 is about all wordings.
        if change.replaces_offer:
            exact_offer = exact_offer_hash(phrase)
            sightings = _since_event(event, history.sightings[exact_offer], exact_offer)
        else:
            exact_offer = None
            sightings = _since_event(event, history.sightings[change.topic], exact_offer)
        added = sightings
        if event.is_stored:
            added = _since_event(event, self._added_by_topic[change.topic], exact_offer)
        previous_ad_count = event.ads
        update_ad_count(history, event, added=added, sightings=sightings)

        if change.old_topic and not change.replaces_offer:
            # Another number has changed, as in "Over 300 Stores". OCR may have misread either side.
            is_new_certain = is_reliably_read(history.latest_sightings(change.topic))
            is_old_certain = is_reliably_read(history.latest_sightings(change.old_topic))
            event.is_doubted = not (is_new_certain and is_old_certain)
        elif change.kind in _NEW_PHRASE_KINDS and not phrase.terms:
            has_gained_ads = 0 < previous_ad_count < event.ads
            self._reclassify_phrase(event, sightings, has_gained_ads=has_gained_ads)

    def _reclassify_phrase(
        self, event: CopyEvent, sightings: list[Sighting], *, has_gained_ads: bool
    ) -> None:
        """Demote a phrase that follows an older template; promote a rare phrase that gained ads."""
        family = event.change.family or self._family_by_topic.get(event.change.topic)
        has_older_template = False
        if family:
            has_older_template = any(
                sighting.version.first_day < event.day
                for sighting in self._history.latest_sightings(family)
            )

        kind = event.change.kind
        may_be_promoted = kind is CopyChangeKind.RARE_PHRASE and has_gained_ads
        if has_older_template:
            kind = CopyChangeKind.VARIANT
        elif may_be_promoted and is_widespread_message(self._history, sightings):
            kind = CopyChangeKind.NEW_PHRASE
        event.change = replace(event.change, kind=kind, family=family)

    @cached_property
    def _family_by_topic(self) -> Mapping[int, int]:
        """Each topic's family ID. That is the first phrase's topic, unless it has a family."""
        family_by_topic = {}
        for topic, first_topic in find_families(self._history).items():
            first_event = self._log.began.get(first_topic)
            if first_event and first_event.change.family:
                family_by_topic[topic] = first_event.change.family
            else:
                family_by_topic[topic] = first_topic
        return family_by_topic


def _since_event(
    event: CopyEvent, sightings: Iterable[Sighting], exact_offer: int | None
) -> list[Sighting]:
    """Return the sightings shown on or after an event's day, only of one exact offer if given."""
    current = [sighting for sighting in sightings if sighting.version.last_day >= event.day]
    if exact_offer is None:
        return current
    return [sighting for sighting in current if exact_offer_hash(sighting.phrase) == exact_offer]
