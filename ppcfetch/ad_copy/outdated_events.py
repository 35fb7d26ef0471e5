"""Match the events that new detection rules find with the *outdated* events of earlier rules.

A new event takes over the ID of its match, so that nobody is notified twice. For example, "now also
advertises $60" on 10 March becomes "cut a price from $80 to $60" on 10 March. An outdated event
without a match is left to `revalidation`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS, CopyChange
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import PhraseHistory
from ppcfetch.ad_copy.offer_keys import exact_offer_hash
from ppcfetch.days import RECENT_PERIOD


class OutdatedEvent(NamedTuple):
    """A stored event with the texts of its phrases, because their IDs are no longer valid."""

    stored: CopyEvent
    text: str  # "Tents From $60"
    old_text: str | None  # "Tents From $80"

    def keep_observations(self, change: CopyChange, history: PhraseHistory) -> CopyChange:
        """Return a newly detected change, with the facts that only this stored event knows.

        Detecting a change again uses the ads' present dates. Those show neither that a check saw
        the change happen, nor that an ad had paused and has since resumed.
        """
        stored = self.stored.change
        # If a check saw the offer appear, it was really new, and not merely the oldest on record.
        if not stored.is_inferred:
            change = replace(change, is_earliest=False)
        # The $80 ads may have paused before $60 began, and resumed since. A confirmed cut or rise
        # implies such a pause.
        had_paused = stored.follows_pause or stored.kind in CONFIRMED_KINDS.values()
        if change.old_phrase_id:
            old_text = history.phrases[change.old_phrase_id].text
            if had_paused and old_text == self.old_text:
                change = replace(change, follows_pause=True)
        return replace(change, is_inferred=stored.is_inferred)


class _AdText(NamedTuple):
    advertiser_id: str
    creative_id: str
    text: str


def match_outdated(
    history: PhraseHistory, detected: Iterable[CopyEvent], outdated: Iterable[OutdatedEvent]
) -> dict[int | None, CopyEvent]:
    """Map outdated events' IDs to the detected events that match. This modifies those events.

    Each detected event keeps what its match has observed; see `keep_observations`.
    Two events match if they are about the same text in the same ad, and at most a week apart.
    """
    by_ad_text = _index_by_ad_text(outdated)
    if not by_ad_text:
        return {}
    matches: dict[int | None, CopyEvent] = {}
    for event in sorted(detected, key=_importance, reverse=True):
        candidates = [
            candidate
            for ad_text in _ad_texts(history, event)
            for candidate in by_ad_text.get(ad_text, ())
            if candidate.stored.event_id not in matches
        ]
        nearest = min(candidates, key=lambda other: abs(other.stored.day - event.day), default=None)
        if nearest and abs(nearest.stored.day - event.day) <= RECENT_PERIOD:
            matches[nearest.stored.event_id] = event
            event.change = nearest.keep_observations(event.change, history)
    return matches


def _index_by_ad_text(events: Iterable[OutdatedEvent]) -> dict[_AdText, list[OutdatedEvent]]:
    index = defaultdict(list)
    for event in events:
        if not event.stored.is_ending:  # The detected events include no endings.
            for creative_id in event.stored.creative_ids:
                index[_AdText(event.stored.advertiser_id, creative_id, event.text)].append(event)
    return index


def _importance(event: CopyEvent) -> tuple[bool, bool]:
    is_major, replaces_phrase = not event.change.is_minor, bool(event.change.old_topic)
    return is_major, replaces_phrase


def _ad_texts(history: PhraseHistory, event: CopyEvent) -> Iterator[_AdText]:
    """Yield the ad that an event quotes, then all ads that say the same."""
    quoted = history.phrases[event.change.phrase_id]
    yield _AdText(event.advertiser_id, event.creative_ids[0], quoted.text)
    # Equivalent phrases share a topic, as "Tents $60" and "Boots $60" do. But a price cut is about
    # one product, so its key (`exact_offer_hash`) includes the words as well.
    key = event.change.topic
    if event.change.replaces_offer:
        key = exact_offer_hash(quoted)
    for version, phrase in history.sightings[key]:
        yield _AdText(version.advertiser_id, version.creative_id, phrase.text)
