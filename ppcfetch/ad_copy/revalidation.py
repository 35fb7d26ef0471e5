"""Keep or withdraw the stored events that new detection rules have not found again.

Such an event may still be true, because the archive gives only an ad's first and last day. If an ad
paused in May and resumed in June, its offer ended and came back, but its dates no longer show that.

A *sighting* is a phrase in an ad, and equivalent phrases share a *topic*.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date

from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory, Sighting
from ppcfetch.ad_copy.outdated_events import OutdatedEvent
from ppcfetch.days import RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind


class Revalidator:
    """Checks events, oldest first. Each that it keeps joins `log`, and may justify later ones."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog) -> None:
        self._history, self._log = history, log
        self._detector = CopyChangeDetector(history, log, first_day=date.min)

    def revalidate(self, outdated: OutdatedEvent, ads: Sequence[AdVersion]) -> CopyEvent | None:
        """Return the event with valid phrase IDs, or None to withdraw it. `ads` are its own ads."""
        stored = outdated.stored
        ads_by_then = [ad for ad in ads if ad.first_day <= stored.day]
        sighting = self._find_text(outdated.text, ads_by_then, stored.creative_ids)
        if sighting is None:
            return None
        if last_shown := stored.away_since:  # Only endings have this day.
            rebuilt = self._check_ending(stored, sighting, last_shown)
        elif stored.change.kind is CopyChangeKind.NEW_OFFER:
            rebuilt = self._check_relaunch(stored, sighting)
        else:
            old = self._find_text(outdated.old_text, ads_by_then, [stored.old_creative_id])
            rebuilt = self._check_resumed_amount(stored, sighting, old) if old else None
        if rebuilt is None:
            return None
        change = outdated.keep_observations(rebuilt.change, self._history)
        change = replace(change, share=stored.change.share)  # The fraction of ads affected then.
        return self._log.add(replace(stored, change=change))

    def _check_ending(
        self, stored: CopyEvent, sighting: Sighting, last_shown: date
    ) -> CopyEvent | None:
        """An ending holds unless another ad kept showing the phrase, or it is a duplicate."""
        topic, own_sightings = sighting.phrase.topic, []
        for seen in self._history.latest_sightings(topic):
            if seen.version.creative_id in stored.creative_ids:
                own_sightings.append(seen)
            elif seen.version.first_day < stored.day and seen.version.last_day > last_shown:
                return None
        known_ending = self._log.ended.get(topic)
        if known_ending and abs(known_ending.day - stored.day) < RECENT_PERIOD:
            return None
        kind = self._detector.kind_of_ending(topic, own_sightings or [sighting])
        if kind is None:
            return None
        # Later edits of the ads would turn "ended" into "no longer seen", so keep an offer's kind.
        if sighting.phrase.is_offer and stored.change.kind is not CopyChangeKind.PHRASE_ENDED:
            kind = stored.change.kind
        return build_event(kind, stored.day, [sighting])

    def _check_relaunch(self, stored: CopyEvent, offer: Sighting) -> CopyEvent | None:
        """A new offer holds if the same offer had ended before."""
        ending = self._log.ended.get(offer.phrase.topic)
        if ending and ending.change.kind is CopyChangeKind.OFFER_ENDED and ending.day <= stored.day:
            return build_event(stored.change.kind, stored.day, [offer], size=stored.change.size)
        return None

    def _check_resumed_amount(
        self, stored: CopyEvent, new: Sighting, old: Sighting
    ) -> CopyEvent | None:
        """A change from $60 to $80 holds if the $80 ad began before it, and so had resumed."""
        both_are_offers = new.phrase.terms and old.phrase.terms
        if both_are_offers and new.version.first_day < stored.day:
            return self._detector.offers.change_between(new, old, stored.day)
        return None

    def _find_text(
        self, text: str | None, ads: Sequence[AdVersion], creative_ids: Sequence[str | None]
    ) -> Sighting | None:
        """Return the latest sighting of a text in the ads that have one of the IDs."""
        sightings = (
            Sighting(ad, phrase)
            for ad in ads
            if ad.creative_id in creative_ids
            for phrase in self._history.topics_in(ad).values()
            if phrase.text == text
        )
        return max(sightings, key=lambda sighting: sighting.version.first_day, default=None)
