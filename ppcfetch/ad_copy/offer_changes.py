"""Detect new offers, and changed or restored amounts, for `CopyChangeDetector`.

When "Tents $60" appears, it may be a cut from "Tents $80", a new offer, or an OCR error. This
module finds the older ads to compare it with, and reports each copy change only once. "Tents $60"
shares its `topic` with "Boots $60", and its *wording* with "Tents $80". A *claim* is what the ads
prove; a copy change of `level` 1 has a proven direction.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable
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
from ppcfetch.news_kinds import MoveKind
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
        history, changes, covered = self._history, [], set[AdVersion]()
        # Ads that begin together in nearly the same words must not make each other look old.
        together = {sighting.version for sighting in shown}
        for group, similar in split_by_wording(history, shown, earlier, replaced):
            ads = {sighting.version for sighting in group}
            if ads <= covered:
                continue
            if change := self._find_change(day, group[:MAX_SIGHTINGS], similar, together):
                changes.append(change)
                covered |= ads
                together -= ads
        if changes:
            return changes
        # If no amount has changed, the offer may have spread to many more ads, or be a launch.
        if spread := find_outgrown(history, self._log, day, shown):
            return [spread]
        unended = [seen for seen in earlier if not self._log.has_ended(seen, day)]
        launch = find_launch(history, day, shown, unended)
        if not launch:
            return []
        # An offer takes some weeks to reach all ads.
        recent = self._log.changes_to(launch.move.topic, launch.advertiser_id, day - ACTIVE_PERIOD)
        # Correcting an OCR error may already have recorded this launch.
        if launch.move.kind is not MoveKind.OFFER_SPREAD:
            recent = [
                event
                for event in recent
                if event.move.wording == launch.move.wording and event.day >= day - RECENT_PERIOD
            ]
        return [] if recent else [launch]

    def reevaluate(self, event: CopyEvent, *, has_paused: bool = False) -> None:
        """Re-evaluate a change: "now also advertises" becomes a cut once the old ads stop."""
        if not (event.is_doubted or event.move.kind in UNDIRECTED):
            return
        new, old = new_and_old_ads(self._history, event)
        if event.move.kind in UNDIRECTED and new and old and self._log.is_latest(event):
            evidence = gather_evidence(self._history, event.day, new, old)
            evidence = evidence._replace(has_paused=has_paused)
            claim = strongest_claim(self._history, evidence)
            is_resumed = claim.kind is MoveKind.ALSO_ADVERTISED and last_seen(old) > last_seen(new)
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

    def _find_return(self, change: CopyEvent) -> CopyEvent | None:
        """Return the reversal of a change, if an ad shows its old amount again."""
        history, copy_change = self._history, change.move
        new, old = new_and_old_ads(history, change)
        if not new or not (copy_change.level == 1 or copy_change.follows_pause):
            return None
        # Until a change is confirmed, the two amounts may only seem to alternate.
        is_confirmed = copy_change.level == 1 or (
            copy_change.kind in REPLACING_KINDS and last_seen(new) >= change.day + ARCHIVE_LAG
        )
        since = last_seen(new) + (_DAY if is_confirmed else ARCHIVE_LAG)
        reported = self._log.changes_to(
            copy_change.old_topic or 0, change.advertiser_id, change.day + _DAY
        )
        # The old amount is back if an ad shows it from `since` on, and no event says so yet.
        quoted = {event.move.phrase_id for event in reported if event.move.old_topic}
        unreported = (sighting for sighting in old if sighting.phrase.id not in quoted)
        begun = (seen for seen in unreported if seen.version.first_day <= since + RECENT_PERIOD)
        resumed = [seen for seen in begun if _last_listed(seen.version) >= since]
        if not resumed:
            return None
        self.reevaluate(change, has_paused=True)
        day = max(change.day, min(history.today, last_seen(new) + _DAY))
        evidence = AmountSightings(day, resumed, new, has_paused=True)
        claim = strongest_claim(history, evidence)
        if names_old_price(new[0].phrase, resumed[0].phrase):
            claim = AmountClaim(MoveKind.PRICE_RISE, resumed[0], new[-1], copy_change.size)
        if not claim.old:
            return None
        reversal = self._build_event(evidence, claim)
        reversal.move = replace(reversal.move, is_inferred=change.event_id is None)
        return reversal

    def change_between(
        self, new: Sighting, old: Sighting, day: date | None = None
    ) -> CopyEvent | None:
        """Return the change from an ad that has paused to an ad that has resumed, if any."""
        evidence = AmountSightings(day or new.version.first_day, [new], [old], has_paused=True)
        claim = strongest_claim(self._history, evidence)
        return self._build_event(evidence, claim) if claim.old else None

    def runs_for_others(self, phrase: Phrase) -> bool:
        """Return whether part of an offer outlasts it, like the 20% of "20% Off, From $50"."""
        history, advertiser_id = self._history, phrase.advertiser_id
        sample = history.sample(phrase.topic)
        keys = set(benefit_hashes(phrase))
        if terms_of(phrase).of_role(AmountRole.THRESHOLD):  # The perk may go on without it.
            keys |= mentioned_hashes(phrase.text, terms_of(phrase)) - {ANY_SALE}
        shown = (history.sample(key, advertiser_id) for key in keys)
        return any(sample and others and last_seen(others) > last_seen(sample) for others in shown)

    def flag_misreadings(self, events: list[CopyEvent]) -> None:
        """Among a day's many small changes, flag a big one that one wrong digit would explain."""
        changes = [
            (event, *new_and_old_ads(self._history, event))
            for event in events
            if event.move.old_topic
        ]
        changes = [(event, new, old) for event, new, old in changes if new and old]
        small = [new for _, new, old in changes if 0 < change_of(new, old)[1] <= SMALL_CHANGE]
        if len(small) < MANY:
            return
        feed_words = {word for new in small for word in new[0].phrase.subject}
        for event, new, old in changes:
            is_from_feed = not feed_words.isdisjoint(new[0].phrase.subject)
            if is_from_feed and self._may_be_equal(new, old, 2 * SMALL_CHANGE):
                event.move = replace(event.move, kind=MoveKind.PERHAPS_CHANGED)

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
            if event.move.kind is MoveKind.NEW_OFFER and not phrases[event.move.phrase_id].is_sale
        }
        for event in events:
            if not event.move.level:
                continue
            kind, quoted_ad = event.move.kind, event.creative_ids[0]
            is_sale = phrases[event.move.phrase_id].is_sale
            if event.move.old_topic:
                group_key: object = (event.move.topic, event.move.old_topic)
            elif kind is MoveKind.NEW_AMOUNT or (is_sale and quoted_ad not in with_other_offer):
                group_key = (kind, None)
            else:
                group_key = (kind, quoted_ad)
            groups[event.advertiser_id, group_key].append(event)
        # The ID is that of the family's first phrase. A launch on its own gets no family.
        for first, *others in groups.values():
            if not (others or first.move.old_topic):
                continue
            founder = (self._log.same_change(first, RECENT_PERIOD) or first).move
            for event in (first, *others):
                event.move = replace(event.move, family=founder.family or founder.phrase_id)

    def _find_change(
        self, day: date, new: list[Sighting], similar: list[Sighting], together: set[AdVersion]
    ) -> CopyEvent | None:
        """Return the change that an offer makes in one wording, if there is an older amount."""
        history, offer = self._history, new[0].phrase
        # `before` gets the earlier sightings of this amount; `amounts` keeps the other amounts.
        amounts = group_by_amount(self._history, new, similar, day - ACTIVE_PERIOD)
        before = [
            sighting
            for sighting in amounts.pop(offer.topic, [])
            if sighting not in new and sighting.version not in together
        ]
        last_event = self._log.last_in_wording(offer)
        # Re-evaluate a possibly misread amount once a second picture shows it.
        if last_event and last_event.move.kind is MoveKind.PERHAPS_CHANGED and before:
            new, before, day = new + before, [], max(last_event.day, day - RECENT_PERIOD)
            if not is_certain(new):
                return None
        if before and (change := self._change_to_known_amount(day, new, before, amounts.values())):
            return change
        if any(_was_shown_before(sighting.version, day) for sighting in before):
            return None
        # The new amount may be an OCR error for an older or more credible amount.
        for other in amounts.values():
            is_first = first_seen(other) < day
            is_likelier = is_first or credibility(history, other) > credibility(history, new)
            if is_likelier and is_misread(history, new + before, other):
                if last_event:
                    return None
                claim = AmountClaim(MoveKind.PERHAPS_CHANGED, new[0], other[-1])
                return self._build_event(AmountSightings(day, new, other), claim)
        # Conversely, another amount may be an OCR error for the new amount.
        misread = [ads for ads in amounts.values() if is_misread(history, ads, new + before)]
        older = [ads for ads in amounts.values() if first_seen(ads) < day and ads not in misread]
        change = self._best_change(day, new, older)
        if misread and not before:
            return self._correct_misreading(AmountSightings(day, new, misread[0]), change)
        return change if change and self._is_news(change, before, older) else None

    def _change_to_known_amount(
        self,
        day: date,
        new: list[Sighting],
        before: list[Sighting],
        others: Iterable[list[Sighting]],
    ) -> CopyEvent | None:
        """Return the change of a whole ad to an amount which only other ads showed before.

        "Oslo - Grab yours for £49" may be a cut, although "Rome - Grab yours for £49" is old.
        """
        history, older = self._history, [ads for ads in others if first_seen(ads) < day]
        old_keys = {key for seen in before for key in (history.rest_of_ad(seen), seen.version.ad)}
        fresh = (
            seen for seen in new if old_keys.isdisjoint((history.rest_of_ad(seen), seen.version.ad))
        )
        changed = [seen for seen in fresh if have_equal_ads(history, [seen], chain(*older))]
        change = self._best_change(day, changed, older) if changed else None
        if not change or change.is_doubted or self._log.same_change(change, ACTIVE_PERIOD):
            return None
        return change

    def _best_change(
        self, day: date, new: list[Sighting], older: list[list[Sighting]]
    ) -> CopyEvent | None:
        """Return the change from that older amount which the new one most likely follows."""
        history, ads = self._history, {sighting.version.ad for sighting in new}

        def likelihood(old: list[Sighting]) -> tuple[object, ...]:
            last = min(last_seen(old), day - _DAY)
            is_credible = not any(
                is_misread(history, old, other)
                and credibility(history, other) > credibility(history, old)
                for other in older
            )
            is_equal = have_equal_ads(history, new[:1], old)
            is_same_ad = any(sighting.version.ad in ads for sighting in old)
            is_recent = last >= day - RECENT_PERIOD
            began = max(sighting.version.first_day for sighting in old)
            return is_credible, is_recent and is_equal, last, is_same_ad, began

        if not older:
            return None
        evidence = gather_evidence(self._history, day, new, max(older, key=likelihood))
        claim = strongest_claim(history, evidence)
        is_range = sum(last_seen(group) >= day for group in older) > _MAX_PARALLEL_PRICES
        if is_range and claim.kind is MoveKind.ALSO_ADVERTISED:
            claim = claim._replace(kind=MoveKind.VARIANT)
        return self._build_event(evidence, claim) if claim.old else None

    def _is_news(
        self, change: CopyEvent, before: list[Sighting], older: list[list[Sighting]]
    ) -> bool:
        """Return whether a change is more than two alternating amounts, or a repetition."""
        new, old = new_and_old_ads(self._history, change)
        old = old or new
        # The "new" amount was already shown during the old amount's time, so the two may alternate.
        ran_beside = before and last_seen(before) > first_seen(old)
        is_parallel = change.move.kind is MoveKind.ALSO_ADVERTISED
        if ran_beside and (is_parallel or last_seen(old) < last_seen(before)):
            return False
        # After a change, a new combination of phrases may equal one from before the change.
        if self._log.same_change(change, ACTIVE_PERIOD) and last_seen(old) < change.day - _DAY:
            return False
        is_range = sum(last_seen(group) >= change.day for group in older) >= MANY
        return not is_range or have_equal_ads(self._history, new, old)

    def _correct_misreading(
        self, evidence: AmountSightings, change: CopyEvent | None
    ) -> CopyEvent | None:
        """Handle a correct $80 after an earlier picture of that price was misread as $30.

        Fix a recent event for $30 in place and return None, or return the event to add, if any.
        """
        misread = evidence.old[0].phrase
        reported = self._log.last_in_wording(misread)
        if reported and not reported.move.is_minor and reported.day >= evidence.day - RECENT_PERIOD:
            alone = evidence._replace(old=())
            reported.restate(
                change or self._build_event(alone, strongest_claim(self._history, alone))
            )
            self._log.index(reported)
            return None
        if first_seen(evidence.old) >= evidence.day or (change and reported):
            return change
        if self._log.is_suspect(evidence.new[0].phrase.topic):
            return None
        claim = AmountClaim(MoveKind.PERHAPS_CHANGED, evidence.new[0], evidence.old[-1])
        return self._build_event(evidence, claim)

    def _may_be_equal(self, new: list[Sighting], old: list[Sighting], tolerance: float) -> bool:
        return any(is_misread(self._history, *pair, tolerance) for pair in ((new, old), (old, new)))

    def _wording_key(self, evidence: AmountSightings, claim: AmountClaim, old: Sighting) -> int:
        """Return the wording of a change, which links it to the earlier events of the same ads.

        A rise of "Oslo - Flights From £60" does not undo a cut to "Rome - Flights From £60".
        """
        # A price that says "was" continues the words that it has replaced.
        wording = wording_hash((old if claim.new.phrase.says_was else claim.new).phrase)
        reported = self._log.changes_to(old.phrase.topic, old.phrase.advertiser_id, date.min)
        for event in reversed(reported):
            if event.move.old_topic and event.move.phrase_id == old.phrase.id:
                return event.move.wording
        # If this wording's earlier changes were in other ads, use the old phrase's ID as a new key.
        change_days = {
            event.day
            for event in reported
            if event.move.wording == wording and event.move.old_topic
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
        event, last = event.replacing(claim.old), last_seen(evidence.old)
        event.is_doubted = not all(map(self._history.is_confirmed, (evidence.new, evidence.old)))
        direction, _size = change_of([claim.new], [claim.old])
        event.move = replace(
            event.move,
            wording=self._wording_key(evidence, claim, claim.old),
            is_lower=direction is MoveKind.LOWER_PRICE or claim.kind is MoveKind.PRICE_CUT,
            follows_pause=last < evidence.day,
            old_first_day=first_seen(evidence.old),
            old_last_day=None if claim.kind is MoveKind.ALSO_ADVERTISED else last,
        )
        if claim.kind is MoveKind.PRICE_RISE and self._log.undoes_cut(event):
            event.move = replace(event.move, kind=MoveKind.PRICE_RESTORED)
        return event


def _was_shown_before(version: AdVersion, day: date) -> bool:
    """Return whether a version was being shown just before a day."""
    return version.last_day >= day - (ARCHIVE_LAG if version.is_current else _DAY)


def _last_listed(version: AdVersion) -> date:
    """Return the ad's last day. A fresh edit is dated when it was seen, which is a day later."""
    is_fresh = version.is_edit and version.first_day == version.last_day
    return version.last_day - _DAY if is_fresh else version.last_day
