"""Reconcile stored copy changes with what the rules detect after they have changed.

A *claim* is a copy change stored by earlier rules. `postgres.rules_upgrade` corrects, keeps or
withdraws each claim. A correction reuses the claim's event, so users are not notified again.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from ppcfetch.ad_copy.copy_changes import CONFIRMED_KINDS
from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, Sighting
from ppcfetch.ad_copy.offer_keys import variant_hash
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind


class StoredClaim(NamedTuple):
    """An event stored by earlier rules. Its phrase IDs are obsolete, so it carries the texts."""

    event: CopyEvent
    text: str
    old_text: str | None


def correct_claims(
    history: PhraseHistory, events: Iterable[CopyEvent], claims: Iterable[StoredClaim]
) -> list[tuple[CopyEvent, int | None]]:
    """Pair each copy change in `events` that corrects a claim with the ID of that claim's event.

    A copy change corrects a claim about the same text in the same ad, at most a week apart.
    """
    claims_by_text: defaultdict[tuple[str, str, str], list[StoredClaim]] = defaultdict(list)
    # Endings, which have `away_since` (the last day shown), are left to `ClaimReview`.
    for claim in claims:
        if not claim.event.away_since:
            for creative in claim.event.creative_ids:
                claims_by_text[claim.event.advertiser_id, creative, claim.text].append(claim)
    if not claims_by_text:
        return []
    by_event_id: dict[int | None, CopyEvent] = {}
    # Each claim is matched once, so major events choose first, and changes before launches.
    for event in sorted(
        events, key=lambda event: (event.change.is_minor, not event.change.old_topic)
    ):
        quoted = history.phrases[event.change.phrase_id]
        # Look for claims about the quoted ad, or about any other ad with the same phrase.
        ad_texts = [(event.advertiser_id, event.creative_ids[0], quoted.text)]
        # A change of amount must match in words and amount; other events only in meaning (`topic`).
        is_change = event.change.old_topic and event.change.wording
        key = variant_hash(quoted) if is_change else event.change.topic
        ad_texts += ((*version.ad, phrase.text) for version, phrase in history.sightings[key])
        candidates = (claim for ad_text in ad_texts for claim in claims_by_text.get(ad_text, ()))
        unmatched = [claim for claim in candidates if claim.event.event_id not in by_event_id]
        nearest = min(unmatched, key=lambda claim: abs(claim.event.day - event.day), default=None)
        if nearest and abs(nearest.event.day - event.day) <= RECENT_PERIOD:
            by_event_id[nearest.event.event_id] = event
            _copy_observations(history, event, nearest)
    return [(event, event_id) for event_id, event in by_event_id.items()]


def _copy_observations(history: PhraseHistory, event: CopyEvent, claim: StoredClaim) -> None:
    """Copy from a claim what could only be observed at the time, such as a pause of its ads."""
    stored, old_id = claim.event.change, event.change.old_phrase_id
    is_earliest = event.change.is_earliest and stored.is_inferred
    event.change = replace(event.change, is_inferred=stored.is_inferred, is_earliest=is_earliest)
    if old_id and history.phrases[old_id].text == claim.old_text:
        has_paused = stored.follows_pause or stored.kind in CONFIRMED_KINDS.values()
        event.change = replace(event.change, follows_pause=event.change.follows_pause or has_paused)


class ClaimReview:
    """Decides whether to keep the claims that the current rules have not detected again."""

    def __init__(
        self, detector: CopyChangeDetector, history: PhraseHistory, log: CopyEventLog
    ) -> None:
        self._detector, self._history, self._log = detector, history, log

    def uphold(self, claim: StoredClaim, versions: Sequence[AdVersion]) -> CopyEvent | None:
        """Return a claim's copy change with current phrase IDs, or None if it is no longer valid.

        `versions` are those of the claim's ads. Ad dates do not show past pauses, so an ending
        before a pause, and the relaunch or return after it, cannot be detected again.
        """
        stored = claim.event
        until_then = [version for version in versions if version.first_day <= stored.day]
        new = self._last_sighting(until_then, stored.creative_ids, claim.text)
        if new is None:
            return None
        if stored.away_since:
            confirmed = self._confirm_ending(stored, new)
        elif stored.change.kind is CopyChangeKind.NEW_OFFER:
            confirmed = self._confirm_relaunch(stored, new)
        else:
            old = self._last_sighting(until_then, [stored.old_creative_id], claim.old_text)
            confirmed = self._confirm_return(stored, new, old) if old else None
        if confirmed is None:
            return None
        _copy_observations(self._history, confirmed, claim)
        return self._log.add(
            replace(stored, change=replace(confirmed.change, share=stored.change.share))
        )

    def _confirm_ending(self, stored: CopyEvent, last: Sighting) -> CopyEvent | None:
        """Confirm an ending, unless other ads kept the phrase or the end is already recorded."""
        topic, since = last.phrase.topic, stored.away_since or stored.day
        sample, end = self._history.sample(topic), self._log.ended.get(topic)
        final = [
            sighting for sighting in sample if sighting.version.creative_id in stored.creative_ids
        ]
        others = (sighting.version for sighting in sample if sighting not in final)
        was_shown = any(ad.first_day < stored.day and ad.last_day > since for ad in others)
        if was_shown or (end and abs(end.day - stored.day) < RECENT_PERIOD):
            return None
        kind = self._detector.kind_of_ending(topic, final or [last])
        if kind and last.phrase.is_offer and stored.change.kind is not CopyChangeKind.PHRASE_ENDED:
            kind = stored.change.kind  # The ads may have been edited since.
        return build_event(kind, stored.day, [last]) if kind else None

    def _confirm_relaunch(self, stored: CopyEvent, new: Sighting) -> CopyEvent | None:
        """Confirm an offer's launch if the same offer had ended before it."""
        end = self._log.ended.get(new.phrase.topic)
        if end is None or end.change.kind is not CopyChangeKind.OFFER_ENDED or end.day > stored.day:
            return None
        return build_event(CopyChangeKind.NEW_OFFER, stored.day, [new], size=stored.change.size)

    def _confirm_return(self, stored: CopyEvent, new: Sighting, old: Sighting) -> CopyEvent | None:
        """Confirm a change of amount that an older ad made by resuming."""
        is_resumed = new.version.first_day < stored.day
        is_change = is_resumed and new.phrase.terms and old.phrase.terms
        return self._detector.offers.change_between(new, old, stored.day) if is_change else None

    def _last_sighting(
        self, versions: Sequence[AdVersion], creatives: Sequence[str | None], text: str | None
    ) -> Sighting | None:
        sightings = (
            Sighting(version, phrase)
            for version in versions
            if version.creative_id in creatives
            for phrase in self._history.topics_in(version).values()
            if phrase.text == text
        )
        return max(sightings, key=lambda sighting: sighting.version.first_day, default=None)
