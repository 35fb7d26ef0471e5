"""Decide what it means when a new or edited ad shows an offer.

A competitor's new ad says "Tents $60". That may be a cut from "Tents $80", a new offer, an OCR
error for "Tents $80", or no news at all because other ads have said it for weeks. This module
picks the older ads to compare it with, and makes sure that each change is reported only once.

- A *sighting* is an offer in one ad, with the days on which it was shown.
- An offer's *topic* identifies its amount, so "Tents $60" and "Boots $60" share one. Its *wording*
  is its text without the amount, which "Tents $60" shares with "Tents $80".
- A *claim* is what the old and the new ads prove; see `evidence_levels`.
"""

from collections.abc import Collection
from datetime import date, timedelta
from itertools import chain
from typing import NamedTuple

from ppcfetch.ad_copy.affected_ads import find_grown_offer
from ppcfetch.ad_copy.amount_events import build_amount_event
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog
from ppcfetch.ad_copy.evidence import (
    gather_evidence,
    group_by_amount,
    have_equal_ads,
    new_and_old_ads,
    split_by_wording,
)
from ppcfetch.ad_copy.evidence_levels import AmountClaim, AmountSightings, strongest_claim
from ppcfetch.ad_copy.families import assign_families
from ppcfetch.ad_copy.history import (
    MAX_SIGHTINGS,
    AdVersion,
    PhraseHistory,
    Sighting,
    first_seen,
    is_reliably_read,
    last_seen,
)
from ppcfetch.ad_copy.launches import find_launch
from ppcfetch.ad_copy.misreadings import credibility, is_misread
from ppcfetch.ad_copy.reversals import find_reversal
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind

_DAY = timedelta(days=1)
_MIN_PRICES_OF_RANGE = 3
"""This many simultaneous prices in one wording suggest a range of products."""
_MAX_PARALLEL_PRICES = 5
"""Beside more simultaneous prices than this, a further price is only minor news."""

type _Ads = list[Sighting]
"""The sightings of one amount in one wording, such as all recent ads with "Tents $80"."""


class _Likelihood(NamedTuple):
    """The signs that a new amount follows an older amount. As a sort key, the first counts most."""

    is_credible: bool
    has_recent_equal_ad: bool
    last_day: date
    is_in_same_ad: bool
    latest_start: date


class OfferChangeDetector:
    """Compares the offers of new ads with those of the same advertiser's older ads."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog) -> None:
        self._history = history
        self._log = log

    def detect(
        self, day: date, new_ads: list[Sighting], related: list[Sighting], replaced: set[AdVersion]
    ) -> list[CopyEvent]:
        """Return the events for one offer, which the `new_ads` began to show on `day`.

        `related` has the older offers that it might replace or repeat. `replaced` has the text
        that the same ads showed before they were edited.
        """
        if events := self._find_changes(day, new_ads, related, replaced):
            return events
        if spread := find_grown_offer(self._history, self._log, day, new_ads):
            return [spread]
        not_ended = [sighting for sighting in related if not self._log.has_ended(sighting, day)]
        launch = find_launch(self._history, day, new_ads, not_ended)
        if launch is None or self._is_launch_reported(launch, day):
            return []
        return [launch]

    def find_returns(self, topics: Collection[int] | None = None) -> list[CopyEvent]:
        """Record and return the changes that resumed ads make by showing a replaced amount again.

        With `topics`, only the changes from or to one of those topics are looked at.
        """
        reversals = []
        for original in self._log.last_changes(topics):
            if reversal := find_reversal(self._history, self._log, original):
                reversals.append(reversal)
        assign_families(self._history, self._log, reversals)
        return [self._log.add(reversal) for reversal in reversals]

    def change_between(
        self, new: Sighting, old: Sighting, day: date | None = None
    ) -> CopyEvent | None:
        """Return the change from an ad that has paused to an ad that has resumed, if any."""
        evidence = AmountSightings(day or new.version.first_day, [new], [old], has_paused=True)
        claim = strongest_claim(self._history, evidence)
        if not claim.old:
            return None
        return build_amount_event(self._history, self._log, evidence, claim)

    def _is_launch_reported(self, launch: CopyEvent, day: date) -> bool:
        recent_events = self._log.changes_to(
            launch.change.topic, launch.advertiser_id, since=day - ACTIVE_PERIOD
        )
        if launch.change.kind is CopyChangeKind.OFFER_SPREAD:
            return bool(recent_events)  # An offer takes some weeks to reach all ads.
        # Correcting an OCR error may already have recorded this launch.
        return any(
            event.change.wording == launch.change.wording and event.day >= day - RECENT_PERIOD
            for event in recent_events
        )

    def _find_changes(
        self, day: date, new_ads: list[Sighting], related: list[Sighting], replaced: set[AdVersion]
    ) -> list[CopyEvent]:
        events = []
        reported_versions: set[AdVersion] = set()
        # Ads that begin together in nearly the same words must not make each other look old.
        pending_versions = {sighting.version for sighting in new_ads}
        for new, older in split_by_wording(self._history, new_ads, related, replaced):
            versions = {sighting.version for sighting in new}
            if versions <= reported_versions:
                continue
            event = self._find_change(day, new[:MAX_SIGHTINGS], older, pending_versions)
            if event:
                events.append(event)
                reported_versions |= versions
                pending_versions -= versions
        return events

    def _find_change(
        self, day: date, new: _Ads, older: list[Sighting], pending_versions: set[AdVersion]
    ) -> CopyEvent | None:
        """Return the change that an offer makes in one wording, if there is an older amount.

        If the `new` ads say "Tents $60", then `prior_ads` are the other recent ads that say so.
        `other_amounts` has a list of ads for "Tents $80", a list for "Tents $90", and so on.
        """
        offer = new[0].phrase
        by_topic = group_by_amount(self._history, new, older, since=day - ACTIVE_PERIOD)
        prior_ads = []
        for sighting in by_topic.pop(offer.topic, []):
            if sighting not in new and sighting.version not in pending_versions:
                prior_ads.append(sighting)
        other_amounts = list(by_topic.values())
        if not prior_ads:
            return self._compare_amounts(day, new, other_amounts, prior_ads=[])

        last_event = self._log.last_in_wording(offer)
        if last_event and last_event.change.kind is CopyChangeKind.PERHAPS_CHANGED:
            # The amount was taken for an OCR error. If a second picture shows it, treat it as new.
            all_sightings = new + prior_ads
            if not is_reliably_read(all_sightings):
                return None  # It is still in one picture only.
            change_day = max(last_event.day, day - RECENT_PERIOD)
            return self._compare_amounts(change_day, all_sightings, other_amounts, prior_ads=[])

        if event := self._change_to_known_amount(day, new, prior_ads, other_amounts):
            return event
        if any(_was_shown_just_before(sighting.version, day) for sighting in prior_ads):
            return None  # The amount never went away, so the new ads only continue it.
        return self._compare_amounts(day, new, other_amounts, prior_ads)

    def _compare_amounts(
        self, day: date, new: _Ads, other_amounts: list[_Ads], prior_ads: _Ads
    ) -> CopyEvent | None:
        """Return the change from one of the other amounts, allowing for OCR errors on each side."""
        history = self._history
        new_and_prior = new + prior_ads

        # The new amount may be an OCR error for an older or more credible amount.
        for other in other_amounts:
            is_older = first_seen(other) < day
            is_likelier = is_older or credibility(history, other) > credibility(history, new)
            if is_likelier and is_misread(history, new_and_prior, other):
                if self._log.last_in_wording(new[0].phrase):
                    return None  # This amount has an event already.
                return self._perhaps_changed(day, new, other)

        # Conversely, another amount may be an OCR error for the new amount.
        misread_amounts = []
        older_amounts = []
        for other in other_amounts:
            if is_misread(history, other, new_and_prior):
                misread_amounts.append(other)
            elif first_seen(other) < day:
                older_amounts.append(other)

        event = self._best_change(day, new, older_amounts)
        if misread_amounts and not prior_ads:
            return self._correct_misreading(day, new, misread_amounts[0], event)
        if event and self._is_news(event, prior_ads, older_amounts):
            return event
        return None

    def _change_to_known_amount(
        self, day: date, new: _Ads, prior_ads: _Ads, other_amounts: list[_Ads]
    ) -> CopyEvent | None:
        """Return the change of a whole ad to an amount which only other ads showed before.

        "Oslo - Grab yours for £49" may be a cut, although "Rome - Grab yours for £49" is old.
        """
        history = self._history
        older_amounts = [amount for amount in other_amounts if first_seen(amount) < day]
        known_ads = {sighting.version.ad for sighting in prior_ads}
        known_texts = {history.other_phrases_hash(sighting) for sighting in prior_ads}
        changed = []
        for sighting in new:
            if (
                sighting.version.ad in known_ads
                or history.other_phrases_hash(sighting) in known_texts
            ):
                continue
            if have_equal_ads(history, [sighting], chain.from_iterable(older_amounts)):
                changed.append(sighting)
        if not changed:
            return None  # No new ad equals an older ad except for the amount.

        event = self._best_change(day, changed, older_amounts)
        # The amount itself is not new, so report only a sure change, and only once.
        if not event or event.is_doubted or self._log.same_change(event, ACTIVE_PERIOD):
            return None
        return event

    def _best_change(self, day: date, new: _Ads, older_amounts: list[_Ads]) -> CopyEvent | None:
        if not older_amounts:
            return None
        history = self._history
        new_ads = {sighting.version.ad for sighting in new}

        def likelihood(old: _Ads) -> _Likelihood:
            last_day = min(last_seen(old), day - _DAY)
            is_recent = last_day >= day - RECENT_PERIOD
            return _Likelihood(
                is_credible=not _is_misreading_of_any(history, old, older_amounts),
                has_recent_equal_ad=is_recent and have_equal_ads(history, new[:1], old),
                last_day=last_day,
                is_in_same_ad=any(sighting.version.ad in new_ads for sighting in old),
                latest_start=max(sighting.version.first_day for sighting in old),
            )

        predecessor = max(older_amounts, key=likelihood)
        evidence = gather_evidence(history, day, new, predecessor)
        claim = strongest_claim(history, evidence)
        if not claim.old:
            return None  # No old ad can be compared with a new ad.
        is_one_of_many = _count_still_shown(older_amounts, day) > _MAX_PARALLEL_PRICES
        if is_one_of_many and claim.kind is CopyChangeKind.ALSO_ADVERTISED:
            claim = claim._replace(kind=CopyChangeKind.VARIANT)
        return build_amount_event(history, self._log, evidence, claim)

    def _is_news(self, event: CopyEvent, prior_ads: _Ads, older_amounts: list[_Ads]) -> bool:
        """Return whether a change is more than two alternating amounts, or a repetition."""
        new, old = new_and_old_ads(self._history, event)
        if not old:
            old = new

        # If the "new" amount was already shown during the old amount's time, the two may alternate.
        if prior_ads and last_seen(prior_ads) > first_seen(old):
            are_parallel = event.change.kind is CopyChangeKind.ALSO_ADVERTISED
            if are_parallel or last_seen(old) < last_seen(prior_ads):
                return False
        # After a change, a new combination of phrases may equal an ad from before the change.
        same_change = self._log.same_change(event, ACTIVE_PERIOD)
        if same_change and last_seen(old) < event.day - _DAY:
            return False
        # Among the prices of a product range, only an otherwise equal ad shows a change.
        if _count_still_shown(older_amounts, event.day) >= _MIN_PRICES_OF_RANGE:
            return have_equal_ads(self._history, new, old)
        return True

    def _correct_misreading(
        self, day: date, new: _Ads, misread: _Ads, event: CopyEvent | None
    ) -> CopyEvent | None:
        """Handle a `new`, correct $80 after another picture of that price was `misread` as $30.

        `event` leads to $80 from a third amount, if there is one. If $30 was recently reported,
        correct that event in place and return None. Otherwise return the event to add, if any.
        """
        wrong_event = self._log.last_in_wording(misread[0].phrase)
        if (
            wrong_event
            and not wrong_event.change.is_minor
            and wrong_event.day >= day - RECENT_PERIOD
        ):
            correction = event
            if correction is None:
                evidence = AmountSightings(day, new)
                claim = strongest_claim(self._history, evidence)
                correction = build_amount_event(self._history, self._log, evidence, claim)
            wrong_event.restate(correction)
            self._log.index(wrong_event)
            return None

        if first_seen(misread) >= day or (event and wrong_event):
            return event  # $30 is no older than $80, or has had its own event.
        if self._log.is_suspect(new[0].phrase.topic):
            return None  # The doubt about $80 is reported already.
        # $30 came first, so the price may really have changed.
        return self._perhaps_changed(day, new, misread)

    def _perhaps_changed(self, day: date, new: _Ads, old: _Ads) -> CopyEvent:
        claim = AmountClaim(CopyChangeKind.PERHAPS_CHANGED, new[0], old[-1])
        return build_amount_event(self._history, self._log, AmountSightings(day, new, old), claim)


def _is_misreading_of_any(history: PhraseHistory, amount: _Ads, others: list[_Ads]) -> bool:
    for other in others:
        if not is_misread(history, amount, other):
            continue
        if credibility(history, other) > credibility(history, amount):
            return True
    return False


def _count_still_shown(amounts: list[_Ads], day: date) -> int:
    return sum(last_seen(sightings) >= day for sightings in amounts)


def _was_shown_just_before(version: AdVersion, day: date) -> bool:
    if version.is_current:
        # The archive reports late, so the ad may have run for longer than its last day says.
        return version.last_day >= day - ARCHIVE_LAG
    return version.last_day >= day - _DAY
