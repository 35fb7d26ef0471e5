"""Detect new offers, and changed or restored amounts, for `CopyChangeDetector`.

When "Tents $60" appears, it may be a cut from "Tents $80", a new offer (a *launch*), or an OCR
error. This module finds the older ads to compare it with, and reports each copy change only once.

The rules work on lists of *sightings*: an offer in one ad, with the days on which it was shown.
"Tents $60" shares its *topic* with "Boots $60", and its *wording* with "Tents $80". A *claim* is
what the ads prove.
"""

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace
from datetime import date, timedelta
from itertools import chain

from ppcfetch.ad_copy.affected_ads import find_outgrown
from ppcfetch.ad_copy.copy_changes import MANY, REPLACING_KINDS, SMALL_CHANGE, UNDIRECTED
from ppcfetch.ad_copy.equality import names_old_price
from ppcfetch.ad_copy.event_log import CopyEvent, CopyEventLog, build_event
from ppcfetch.ad_copy.evidence import (
    change_of,
    gather_evidence,
    group_by_amount,
    have_equal_ads,
    new_and_old_ads,
    split_by_wording,
)
from ppcfetch.ad_copy.evidence_levels import AmountClaim, AmountSightings, strongest_claim
from ppcfetch.ad_copy.history import (
    MAX_SIGHTINGS,
    AdVersion,
    PhraseHistory,
    Sighting,
    first_seen,
    is_certain,
    last_seen,
)
from ppcfetch.ad_copy.launches import find_launch
from ppcfetch.ad_copy.misreadings import credibility, is_misread
from ppcfetch.ad_copy.offer_keys import (
    ANY_SALE,
    benefit_hashes,
    mentioned_hashes,
    wording_hash,
)
from ppcfetch.ad_copy.phrase import Phrase, terms_of
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, RECENT_PERIOD
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.text.prices.roles import AmountRole

_DAY = timedelta(days=1)
_MAX_PARALLEL_PRICES = 5
"""More simultaneous prices than this in one wording indicate a product range."""


class OfferChangeDetector:
    """Compares the offers of new ads with those of the same advertiser's older ads."""

    def __init__(self, history: PhraseHistory, log: CopyEventLog) -> None:
        self._history, self._log = history, log

    def detect(
        self, day: date, shown: list[Sighting], earlier: list[Sighting], replaced: set[AdVersion]
    ) -> list[CopyEvent]:
        """Return the copy changes caused by one offer's sightings `shown`, which begin on `day`.

        `earlier` are the related sightings so far, and `replaced` the same ads' former versions.
        """
        if changes := self._find_changes(day, shown, earlier, replaced):
            return changes
        if spread := find_outgrown(self._history, self._log, day, shown):
            return [spread]
        not_ended = [seen for seen in earlier if not self._log.has_ended(seen, day)]
        launch = find_launch(self._history, day, shown, not_ended)
        if launch is None or self._is_launch_reported(launch, day):
            return []
        return [launch]

    def _find_changes(
        self, day: date, shown: list[Sighting], earlier: list[Sighting], replaced: set[AdVersion]
    ) -> list[CopyEvent]:
        """Return a change of amount for each wording of the offer that has one."""
        changes = []
        reported_ads: set[AdVersion] = set()
        # Ads that begin together in nearly the same words must not make each other look old.
        unreported_ads = {sighting.version for sighting in shown}
        for new, similar in split_by_wording(self._history, shown, earlier, replaced):
            ads = {sighting.version for sighting in new}
            if ads <= reported_ads:
                continue
            if change := self._find_change(day, new[:MAX_SIGHTINGS], similar, unreported_ads):
                changes.append(change)
                reported_ads |= ads
                unreported_ads -= ads
        return changes

    def _is_launch_reported(self, launch: CopyEvent, day: date) -> bool:
        recent = self._log.changes_to(
            launch.change.topic, launch.advertiser_id, day - ACTIVE_PERIOD
        )
        if launch.change.kind is CopyChangeKind.OFFER_SPREAD:
            return bool(recent)  # An offer takes some weeks to reach all ads.
        # Correcting an OCR error may already have recorded this launch.
        return any(
            event.change.wording == launch.change.wording and event.day >= day - RECENT_PERIOD
            for event in recent
        )

    def reevaluate(self, event: CopyEvent, *, has_paused: bool = False) -> None:
        """Re-evaluate a change: "now also advertises" becomes a cut once the old ads stop."""
        if not (event.is_doubted or event.change.kind in UNDIRECTED):
            return
        new, old = new_and_old_ads(self._history, event)
        if event.change.kind in UNDIRECTED and new and old and self._log.is_latest(event):
            evidence = gather_evidence(self._history, event.day, new, old)
            evidence = evidence._replace(has_paused=has_paused)
            claim = strongest_claim(self._history, evidence)
            is_resumed = claim.kind is CopyChangeKind.ALSO_ADVERTISED and last_seen(
                old
            ) > last_seen(new)
            if claim.old and not is_resumed:
                event.restate(self._build_event(evidence, claim))
        is_confirmed = self._history.is_confirmed
        if event.is_doubted and is_confirmed(new) and is_confirmed(old or new):
            event.is_doubted = False

    def find_returns(self, topics: Collection[int] | None = None) -> list[CopyEvent]:
        """Return the changes that resumed ads have made, by showing a replaced amount again.

        With `topics`, only the changes from or to one of those are looked at.
        """
        reversals = map(self._find_return, self._log.last_changes(topics))
        returns = [reversal for reversal in reversals if reversal]
        self.assign_families(returns)
        return list(map(self._log.add, returns))

    def _find_return(self, original: CopyEvent) -> CopyEvent | None:
        """Return the reversal of a change, if an ad shows its old amount again."""
        history = self._history
        new, old = new_and_old_ads(history, original)
        resumed = self._resumed_sightings(original, new, old)
        if not resumed:
            return None
        original_size = original.change.size
        self.reevaluate(original, has_paused=True)
        day = max(original.day, min(history.today, last_seen(new) + _DAY))
        evidence = AmountSightings(day, new=resumed, old=new, has_paused=True)
        claim = strongest_claim(history, evidence)
        if names_old_price(new[0].phrase, resumed[0].phrase):  # "Was $80, Now $60" is $80 again.
            claim = AmountClaim(CopyChangeKind.PRICE_RISE, resumed[0], new[-1], original_size)
        if not claim.old:
            return None
        reversal = self._build_event(evidence, claim)
        reversal.change = replace(reversal.change, is_inferred=original.event_id is None)
        return reversal

    def _resumed_sightings(
        self, original: CopyEvent, new: list[Sighting], old: list[Sighting]
    ) -> list[Sighting]:
        """Return those sightings of the `old` amount that outlast the `new` one, unreported."""
        has_proven_direction = original.change.level == 1
        if not new or not (has_proven_direction or original.change.follows_pause):
            return []
        # Until a change is confirmed, the two amounts may only seem to alternate, so wait longer.
        is_confirmed = has_proven_direction or (
            original.change.kind in REPLACING_KINDS and last_seen(new) >= original.day + ARCHIVE_LAG
        )
        back_from = last_seen(new) + (_DAY if is_confirmed else ARCHIVE_LAG)
        later_events = self._log.changes_to(
            original.change.old_topic or 0, original.advertiser_id, original.day + _DAY
        )
        reported_ids = {event.change.phrase_id for event in later_events if event.change.old_topic}
        return [
            sighting
            for sighting in old
            if sighting.phrase.id not in reported_ids
            and sighting.version.first_day <= back_from + RECENT_PERIOD
            and _last_listed(sighting.version) >= back_from
        ]

    def change_between(
        self, new: Sighting, old: Sighting, day: date | None = None
    ) -> CopyEvent | None:
        """Return the change from an ad that has paused to an ad that has resumed, if any."""
        evidence = AmountSightings(day or new.version.first_day, [new], [old], has_paused=True)
        claim = strongest_claim(self._history, evidence)
        return self._build_event(evidence, claim) if claim.old else None

    def runs_for_others(self, phrase: Phrase) -> bool:
        """Return whether part of an offer outlasts it, like the 20% of "20% Off, From $50"."""
        sightings = self._history.sample(phrase.topic)
        terms = terms_of(phrase)
        part_keys = set(benefit_hashes(phrase))
        if terms.of_role(AmountRole.THRESHOLD):  # Free delivery may outlast its minimum order.
            part_keys |= mentioned_hashes(phrase.text, terms) - {ANY_SALE}
        for key in part_keys:
            part_sightings = self._history.sample(key, phrase.advertiser_id)
            if sightings and part_sightings and last_seen(part_sightings) > last_seen(sightings):
                return True
        return False

    def flag_misreadings(self, events: list[CopyEvent]) -> None:
        """Among a day's many small changes, flag a big one that one wrong digit would explain."""
        changes = [
            (event, *new_and_old_ads(self._history, event))
            for event in events
            if event.change.old_topic
        ]
        changes = [(event, new, old) for event, new, old in changes if new and old]
        small = [new for _, new, old in changes if 0 < change_of(new, old)[1] <= SMALL_CHANGE]
        if len(small) < MANY:
            return
        feed_words = {word for new in small for word in new[0].phrase.subject}
        for event, new, old in changes:
            is_from_feed = not feed_words.isdisjoint(new[0].phrase.subject)
            if is_from_feed and self._is_either_misread(new, old, tolerance=2 * SMALL_CHANGE):
                event.change = replace(event.change, kind=CopyChangeKind.PERHAPS_CHANGED)

    def assign_families(self, events: list[CopyEvent]) -> None:
        """Give a shared `family` ID to the copy changes of one day that belong in one news row.

        A family is the same change in several wordings (including the previous week's), the offers
        of one new ad, all new sales, or all new amounts of unknown role.
        """
        groups: defaultdict[object, list[CopyEvent]] = defaultdict(list)
        phrases = self._history.phrases
        with_other_offer = {
            event.creative_ids[0]
            for event in events
            if event.change.kind is CopyChangeKind.NEW_OFFER
            and not phrases[event.change.phrase_id].is_sale
        }
        for event in events:
            if not event.change.level:  # Only launches, spreads and changes of offers have one.
                continue
            kind, quoted_ad = event.change.kind, event.creative_ids[0]
            is_sale = phrases[event.change.phrase_id].is_sale
            if event.change.old_topic:
                group_key: object = (event.change.topic, event.change.old_topic)
            elif kind is CopyChangeKind.NEW_AMOUNT or (
                is_sale and quoted_ad not in with_other_offer
            ):
                group_key = (kind, None)
            else:
                group_key = (kind, quoted_ad)
            groups[event.advertiser_id, group_key].append(event)
        for members in groups.values():
            first = members[0]
            is_lone_launch = len(members) == 1 and not first.change.old_topic
            if is_lone_launch:
                continue
            # The ID is that of the family's first phrase, which may be from the previous week.
            founder = self._log.same_change(first, RECENT_PERIOD) or first
            family = founder.change.family or founder.change.phrase_id
            for event in members:
                event.change = replace(event.change, family=family)

    def _find_change(
        self, day: date, new: list[Sighting], similar: list[Sighting], together: set[AdVersion]
    ) -> CopyEvent | None:
        """Return the change that an offer makes in one wording, if there is an older amount.

        For `new` ads with "Tents $60", `before` are the other recent ads with "Tents $60", except
        those that began `together` with them. `other_amounts` has a list for $80, one for $90, etc.
        """
        history, offer = self._history, new[0].phrase
        by_amount = group_by_amount(history, new, similar, day - ACTIVE_PERIOD)
        same_amount = by_amount.pop(offer.topic, [])
        before = [seen for seen in same_amount if seen not in new and seen.version not in together]
        other_amounts = list(by_amount.values())
        last_event = self._log.last_in_wording(offer)
        if before and last_event and last_event.change.kind is CopyChangeKind.PERHAPS_CHANGED:
            # The amount was taken for an OCR error. If a second picture shows it, treat it as new.
            new = new + before
            if not is_certain(new):
                return None
            before = []
            day = max(last_event.day, day - RECENT_PERIOD)
        if before and (change := self._change_to_known_amount(day, new, before, other_amounts)):
            return change
        if any(_was_shown_before(sighting.version, day) for sighting in before):
            return None
        # The new amount may be an OCR error for an older or more credible amount.
        for other in other_amounts:
            is_older = first_seen(other) < day
            is_likelier = is_older or credibility(history, other) > credibility(history, new)
            if is_likelier and is_misread(history, new + before, other):
                return None if last_event else self._perhaps_changed(day, new, other)
        # Conversely, another amount may be an OCR error for the new amount.
        misread = [ads for ads in other_amounts if is_misread(history, ads, new + before)]
        older = [ads for ads in other_amounts if first_seen(ads) < day and ads not in misread]
        change = self._best_change(day, new, older)
        if misread and not before:
            return self._correct_misreading(day, new, misread[0], change)
        return change if change and self._is_news(change, before, older) else None

    def _change_to_known_amount(
        self,
        day: date,
        new: list[Sighting],
        before: list[Sighting],
        other_amounts: list[list[Sighting]],
    ) -> CopyEvent | None:
        """Return the change of a whole ad to an amount which only other ads showed before.

        "Oslo - Grab yours for £49" may be a cut, although "Rome - Grab yours for £49" is old.
        """
        history = self._history
        older = [ads for ads in other_amounts if first_seen(ads) < day]
        known_ads = {seen.version.ad for seen in before}
        known_texts = {history.rest_of_ad(seen) for seen in before}
        changed = []
        for seen in new:
            had_amount = seen.version.ad in known_ads or history.rest_of_ad(seen) in known_texts
            if not had_amount and have_equal_ads(history, [seen], chain(*older)):
                changed.append(seen)
        change = self._best_change(day, changed, older) if changed else None
        if not change or change.is_doubted or self._log.same_change(change, ACTIVE_PERIOD):
            return None
        return change

    def _best_change(
        self, day: date, new: list[Sighting], older: list[list[Sighting]]
    ) -> CopyEvent | None:
        """Return the change from that older amount which the new one most likely follows."""
        if not older:
            return None
        history = self._history
        new_ads = {sighting.version.ad for sighting in new}

        def likelihood(old: list[Sighting]) -> tuple[object, ...]:
            is_credible = not any(
                is_misread(history, old, other)
                and credibility(history, other) > credibility(history, old)
                for other in older
            )
            last_day = min(last_seen(old), day - _DAY)
            is_recent = last_day >= day - RECENT_PERIOD
            has_equal_ad = have_equal_ads(history, new[:1], old)
            is_same_ad = any(sighting.version.ad in new_ads for sighting in old)
            latest_start = max(sighting.version.first_day for sighting in old)
            return is_credible, is_recent and has_equal_ad, last_day, is_same_ad, latest_start

        evidence = gather_evidence(history, day, new, max(older, key=likelihood))
        claim = strongest_claim(history, evidence)
        is_range = _count_still_shown(older, day) > _MAX_PARALLEL_PRICES
        if is_range and claim.kind is CopyChangeKind.ALSO_ADVERTISED:
            claim = claim._replace(kind=CopyChangeKind.VARIANT)
        return self._build_event(evidence, claim) if claim.old else None

    def _is_news(
        self, candidate: CopyEvent, before: list[Sighting], older: list[list[Sighting]]
    ) -> bool:
        """Return whether a change is more than two alternating amounts, or a repetition."""
        new, old = new_and_old_ads(self._history, candidate)
        old = old or new
        # The "new" amount was already shown during the old amount's time, so the two may alternate.
        if before and last_seen(before) > first_seen(old):
            is_parallel = candidate.change.kind is CopyChangeKind.ALSO_ADVERTISED
            if is_parallel or last_seen(old) < last_seen(before):
                return False
        # After a change, a new combination of phrases may equal one from before the change.
        if (
            self._log.same_change(candidate, ACTIVE_PERIOD)
            and last_seen(old) < candidate.day - _DAY
        ):
            return False
        # Among the prices of a product range, only an otherwise equal ad shows a change.
        if _count_still_shown(older, candidate.day) >= MANY:
            return have_equal_ads(self._history, new, old)
        return True

    def _correct_misreading(
        self, day: date, new: list[Sighting], misread: list[Sighting], change: CopyEvent | None
    ) -> CopyEvent | None:
        """Handle a `new`, correct $80 after another picture of that price was `misread` as $30.

        `change` leads to $80 from a third amount. Fix a recent event for $30 in place and return
        None, or return the event to add, if any.
        """
        reported = self._log.last_in_wording(misread[0].phrase)
        if reported and not reported.change.is_minor and reported.day >= day - RECENT_PERIOD:
            alone = AmountSightings(day, new)
            correction = change or self._build_event(alone, strongest_claim(self._history, alone))
            reported.restate(correction)
            self._log.index(reported)
            return None
        if first_seen(misread) >= day or (change and reported):
            return change
        if self._log.is_suspect(new[0].phrase.topic):
            return None
        return self._perhaps_changed(day, new, misread)

    def _perhaps_changed(self, day: date, new: list[Sighting], old: list[Sighting]) -> CopyEvent:
        claim = AmountClaim(CopyChangeKind.PERHAPS_CHANGED, new[0], old[-1])
        return self._build_event(AmountSightings(day, new, old), claim)

    def _is_either_misread(
        self, new: list[Sighting], old: list[Sighting], tolerance: float
    ) -> bool:
        return any(is_misread(self._history, *pair, tolerance) for pair in ((new, old), (old, new)))

    def _wording_key(self, evidence: AmountSightings, claim: AmountClaim, old: Sighting) -> int:
        """Return the wording of a change, which links it to the earlier events of the same ads.

        A rise of "Oslo - Flights From £60" does not undo a cut to "Rome - Flights From £60".
        """
        # A price that says "was" continues the words that it has replaced.
        wording = wording_hash((old if claim.new.phrase.says_was else claim.new).phrase)
        reported = self._log.changes_to(old.phrase.topic, old.phrase.advertiser_id, date.min)
        for event in reversed(reported):
            if event.change.old_topic and event.change.phrase_id == old.phrase.id:
                return event.change.wording
        # If this wording's earlier changes were in other ads, use the old phrase's ID as a new key.
        change_days = {
            event.day
            for event in reported
            if event.change.wording == wording and event.change.old_topic
        }
        old_start_days = {
            sighting.version.first_day
            for sighting in evidence.old
            if sighting.version.ad == old.version.ad or sighting.phrase.id == old.phrase.id
        }
        is_other_ad = (
            change_days and change_days.isdisjoint(old_start_days) and claim.kind not in UNDIRECTED
        )
        return old.phrase.id if is_other_ad else wording

    def _build_event(self, evidence: AmountSightings, claim: AmountClaim) -> CopyEvent:
        event = build_event(claim.kind, evidence.day, [claim.new], size=claim.size)
        if claim.old is None:
            return event
        event = event.replacing(claim.old)
        is_confirmed = self._history.is_confirmed
        event.is_doubted = not (is_confirmed(evidence.new) and is_confirmed(evidence.old))
        old_last_day = last_seen(evidence.old)
        direction, _size = change_of([claim.new], [claim.old])
        event.change = replace(
            event.change,
            wording=self._wording_key(evidence, claim, claim.old),
            is_lower=direction is CopyChangeKind.LOWER_PRICE
            or claim.kind is CopyChangeKind.PRICE_CUT,
            follows_pause=old_last_day < evidence.day,
            old_first_day=first_seen(evidence.old),
            old_last_day=None if claim.kind is CopyChangeKind.ALSO_ADVERTISED else old_last_day,
        )
        if claim.kind is CopyChangeKind.PRICE_RISE and self._log.undoes_cut(event):
            event.change = replace(event.change, kind=CopyChangeKind.PRICE_RESTORED)
        return event


def _count_still_shown(amounts: list[list[Sighting]], day: date) -> int:
    return sum(last_seen(sightings) >= day for sightings in amounts)


def _was_shown_before(version: AdVersion, day: date) -> bool:
    """Return whether a version was being shown just before a day."""
    return version.last_day >= day - (ARCHIVE_LAG if version.is_current else _DAY)


def _last_listed(version: AdVersion) -> date:
    """Return the ad's last day. A fresh edit is dated when it was seen, which is a day later."""
    is_fresh = version.is_edit and version.first_day == version.last_day
    return version.last_day - _DAY if is_fresh else version.last_day
