"""Detect a domain's copy changes, such as price cuts, and store them as events.

Workers call `write_copy_changes` for domains in `event_queue`. Each call evaluates one batch of
pending *versions* (an ad's text over a range of days), loading only the relevant history.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from itertools import chain
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.ad_copy.claims import correct_claims
from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.postgres import offer_store, rules_upgrade, sightings
from ppcfetch.ad_copy.postgres.event_store import insert_events, update_events
from ppcfetch.ad_copy.postgres.older_ads import read_all_older, read_newest_unread
from ppcfetch.ad_copy.postgres.pending import (
    INFERRED,
    PendingGroup,
    has_unrecorded,
    read_pending_ids,
    read_readiness,
)
from ppcfetch.ad_copy.postgres.stored_history import StoredHistory
from ppcfetch.checks.lifecycle.gaps import DATES_AS_OF_SQL, WAS_EXACT_SQL
from ppcfetch.days import ACTIVE_PERIOD, ARCHIVE_LAG, archive_day
from ppcfetch.events.checks import BACKFILL_PERIOD, PHRASE_END_AGE
from ppcfetch.events.day_queue import QueuedDays
from ppcfetch.news_kinds import CopyChangeKind, Kind

VERSION_BATCH_SIZE = 2_000
"""One transaction evaluates at most this many versions."""

_SELECT_DOMAIN = text(f"""
SELECT complete_fetch_id, {DATES_AS_OF_SQL} AS checked_at, clock_timestamp() AS now,
    began.day AS tracked_from, began.fetch_id AS first_fetch_id,
    {WAS_EXACT_SQL} AS was_exact, gap_before,
    EXISTS (SELECT FROM takedowns WHERE domain = :domain) AS is_taken_down
FROM domains JOIN events began USING (domain)
WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
LIMIT 1
""")

# A position is an event's serial number in the news. This finds the highest one at a past time.
_SELECT_POSITION_AT = text("""
SELECT coalesce(max(position), 0) FROM events
WHERE domain = :domain AND is_news AND known_at <= :known_at
""")

_UPDATE_DATED_AT = text("UPDATE phrase_rules SET dated_at = :checked_at WHERE domain = :domain")


def write_copy_changes(
    connection: Connection, queued: QueuedDays, most: int = VERSION_BATCH_SIZE
) -> date | None:
    """Evaluate up to `most` versions of a queued domain, and update its tables of offers.

    Return `queued.first_day` when finished, a later day if another batch can follow immediately, or
    None if the remaining versions must wait.
    """
    domain_row = connection.execute(_SELECT_DOMAIN, {"domain": queued.domain}).one_or_none()
    if domain_row is None:
        return queued.first_day
    progress = _process_batch(connection, queued, domain_row, most)
    is_finished, is_waiting = progress == queued.first_day, progress is None
    if not is_finished and (not is_waiting or has_unrecorded(connection, queued.domain)):
        return progress  # Skip the offers: the next batches would queue the same ads again.
    today = archive_day(domain_row.checked_at)
    # Each evaluated version may also queue the ad that it has replaced.
    if not offer_store.store_offers(connection, queued.domain, today, 2 * most):
        return queued.first_day + timedelta(days=1)
    if is_finished:
        offer_store.mark_all_read(connection, queued.domain, today)
    return progress


def _process_batch(
    connection: Connection, queued: QueuedDays, domain_row: Row[Any], limit: int
) -> date | None:
    batch = _Batch(connection, queued, domain_row, limit)
    # The queue measures progress in days, so any day after `first_day` means "call again".
    unfinished = queued.first_day + timedelta(days=1)
    if not (batch.upgrade_rules() and batch.index_corrections()):
        return unfinished
    active_ads = read_all_older(connection, queued.domain)
    ready = read_readiness(connection, active_ads, domain_row)
    batch.update_shown_dates(active_ads.active)
    if not domain_row.was_exact:
        return None  # A running ad that was missed would turn two prices into a cut.
    batch.default_columns["read_ads"] = ready.read_ads
    if not batch.evaluate(ready.groups) or (ready.is_all and not batch.review()):
        return unfinished
    return queued.first_day if ready.is_all else None


class _Batch:
    """The work of one transaction. Methods that return a bool return whether they finished."""

    def __init__(
        self, connection: Connection, queued: QueuedDays, domain: Row[Any], limit: int
    ) -> None:
        self._connection, self._queued = connection, queued
        self._domain, self._limit = domain, limit
        self._domain_name, self._today = queued.domain, archive_day(domain.checked_at)
        self._rules = rules_upgrade.read_rules(connection, queued.domain)
        # Every new event starts with these values.
        self.default_columns: dict[str, Any] = {
            "domain": queued.domain,
            "fetch": domain.complete_fetch_id,
            "known_at": domain.now,
            "position": None,
            "read_ads": None,
            "is_news": False,
        }

    def upgrade_rules(self) -> bool:
        """Reprocess the phrases and copy changes that an earlier revision of the rules stored."""
        connection, rules = self._connection, self._rules
        if not rules.is_upgrading:
            return True
        needs_parsing = rules.next_version_id is not None
        if needs_parsing and not rules_upgrade.reparse_versions(connection, rules, self._limit):
            return False
        past = PendingGroup("past", self._domain.first_fetch_id)
        ids = read_pending_ids(connection, self._domain_name, past, self._limit)
        if ids:
            self._reevaluate(ids)
        if len(ids) == self._limit:
            return False
        return rules_upgrade.settle_claims(connection, rules, self._today, self._limit)

    def index_corrections(self) -> bool:
        """Re-index the versions whose text was corrected by better OCR. This yields no events."""
        ids = read_pending_ids(
            self._connection, self._domain_name, PendingGroup("corrected", 0), self._limit
        )
        loader = self._new_loader()
        if ids:
            versions = loader.quote_offers(loader.read_versions(ids))
            history = PhraseHistory(loader.phrases, self._today)
            sightings.mark_evaluated(self._connection, self._domain_name, history, versions)
        return len(ids) < self._limit

    def update_shown_dates(self, active: int) -> None:
        """Record which versions were replaced and, once per check, which stopped or resumed."""
        connection, name, today = self._connection, self._domain_name, self._today
        # `dated_at` is the time of the last check that this method has processed.
        dated_at, checked_at = self._rules.dated_at, self._domain.checked_at
        if dated_at == checked_at:
            sightings.update_shown_dates(connection, name, today)
            return
        if dated_at is None or dated_at > checked_at:  # The clock may have been set back.
            sightings.update_shown_dates(
                connection, name, today, today - ACTIVE_PERIOD, active=active
            )
        else:
            since = archive_day(dated_at) - PHRASE_END_AGE
            sightings.update_shown_dates(
                connection, name, today, since, active=active, dated_at=dated_at
            )
        offer_store.queue_pending_ads(connection, name)
        connection.execute(_UPDATE_DATED_AT, {"domain": name, "checked_at": checked_at})

    def evaluate(self, groups: Sequence[PendingGroup]) -> bool:
        """Detect and store the copy changes in the groups' versions, up to the batch's limit."""
        capacity, ids = self._limit, dict[PendingGroup, list[int]]()
        for group in groups:
            ids[group] = read_pending_ids(self._connection, self._domain_name, group, capacity)
            capacity -= len(ids[group])
        if capacity == self._limit:
            return True
        loader = self._new_loader()
        versions, history, detector, topics = self._load_pending(loader, [*chain(*ids.values())])
        events: list[tuple[CopyEvent, Mapping[str, Any]]] = []
        for group, group_ids in ids.items():
            columns = self._event_columns(group)
            group_versions = [versions[version_id] for version_id in group_ids]
            for event in detector.judge(group_versions, is_inferred=not columns["is_news"]):
                if group.pending in INFERRED and self._is_in_gap(event):
                    continue
                is_major_offer = (
                    history.phrases[event.change.phrase_id].terms and not event.change.is_minor
                )
                # From the week before a domain's first check, only major offers are news.
                is_news = group.pending == "first" and is_major_offer
                events.append((event, columns | {"is_news": True} if is_news else columns))
        update_events(self._connection, detector.revise(topics), history.phrases)
        insert_events(self._connection, events, history.phrases)
        self._mark_evaluated(loader, history, versions)
        return capacity > 0

    def review(self) -> bool:
        """Revisit stopped or resumed versions: write endings and returns, confirm changes."""
        ids = sightings.read_due_reviews(
            self._connection, self._domain_name, self._today, self._limit
        )
        if not ids:
            return True
        loader, domain = self._new_loader(), self._domain
        versions = loader.read_versions(ids)
        topics = loader.topics_in(versions.values())
        history, detector = self._build_detector(loader, [*versions.values()])
        # Endings are not news while almost all the domain's ads are missing from Google's archive.
        news_from = date.max if domain.is_taken_down else self._queued.news_from or date.max
        is_tracked = self._today > domain.tracked_from
        events = [(event, is_tracked) for event in detector.offers.find_returns(topics)]
        endings = detector.find_endings(PHRASE_END_AGE, topics)
        self._downgrade_endings(endings)
        events += [(event, event.day >= news_from) for event in endings]
        update_events(self._connection, detector.revise(topics), history.phrases)
        with_columns = (
            (event, self.default_columns | {"is_news": is_news})
            for event, is_news in events
            if is_news or not self._is_in_gap(event)
        )
        insert_events(self._connection, with_columns, history.phrases)
        sightings.mark_reviewed(self._connection, versions, self._today, history)
        return len(ids) < self._limit

    def _is_in_gap(self, event: CopyEvent) -> bool:
        """Return whether ads that no check has found may have run around the day of an event."""
        gap_before = self._domain.gap_before
        return gap_before is not None and event.day - ARCHIVE_LAG <= archive_day(gap_before)

    def _downgrade_endings(self, endings: Sequence[CopyEvent]) -> None:
        """Downgrade "ended" to "unseen" if a newer, unread text ad may still show the offer."""
        ended = [
            (ending, ending.away_since)
            for ending in endings
            if ending.change.kind is CopyChangeKind.OFFER_ENDED and ending.away_since
        ]
        if not ended:
            return
        unread_from = read_newest_unread(
            self._connection, self._domain_name, min(last for _, last in ended) - ARCHIVE_LAG
        )
        for ending, last in ended:
            if unread_from and unread_from >= last - ARCHIVE_LAG:
                ending.change = replace(ending.change, kind=CopyChangeKind.OFFER_UNSEEN)

    def _reevaluate(self, ids: Sequence[int]) -> None:
        """Evaluate versions without making news, correcting the copy changes of earlier rules."""
        connection, loader = self._connection, self._new_loader()
        versions, history, detector, topics = self._load_pending(loader, ids)
        rules_upgrade.inherit_topics(connection, self._rules, loader.new_quotations)
        # Claims are the events that earlier rules stored. A matching new event reuses the ID.
        claims = rules_upgrade.read_claims_near(connection, self._rules, [*versions.values()])
        detected = detector.judge(versions.values(), is_inferred=True)
        matched = correct_claims(history, detected, claims)
        revised = detector.revise(topics)
        # A return is only found once its cut is confirmed.
        returns = detector.offers.find_returns(topics)
        matched_ids = {event_id for _, event_id in matched}
        unmatched = (claim for claim in claims if claim.event.event_id not in matched_ids)
        matched += correct_claims(history, returns, unmatched)
        revised += detector.revise(topics)
        for event, event_id in matched:
            event.event_id = event_id
        update_events(connection, [*revised, *(event for event, _ in matched)], history.phrases)
        new = (
            (event, self.default_columns)
            for event in (*detected, *returns)
            if event.event_id is None
        )
        insert_events(connection, new, history.phrases)
        self._mark_evaluated(loader, history, versions)

    def _new_loader(self) -> StoredHistory:
        return StoredHistory(self._connection, self._domain_name, self._today)

    def _load_pending(
        self, loader: StoredHistory, ids: Sequence[int]
    ) -> tuple[dict[int, AdVersion], PhraseHistory, CopyChangeDetector, set[int]]:
        """Return pending versions by ID, their history, a detector and the affected topics."""
        versions = loader.quote_offers(loader.read_versions(ids))
        replaced = loader.read_ads({version.ad for version in versions.values() if version.is_edit})
        concerned = [*versions.values(), *replaced.values()]
        history, detector = self._build_detector(loader, concerned)
        return versions, history, detector, loader.topics_in(concerned)

    def _build_detector(
        self, loader: StoredHistory, concerned: Sequence[AdVersion]
    ) -> tuple[PhraseHistory, CopyChangeDetector]:
        history, log = loader.load_around(concerned)
        return history, CopyChangeDetector(
            history, log, self._domain.tracked_from - BACKFILL_PERIOD
        )

    def _mark_evaluated(
        self, loader: StoredHistory, history: PhraseHistory, versions: Mapping[int, AdVersion]
    ) -> None:
        loader.store_first_day(history)
        sightings.mark_evaluated(self._connection, self._domain_name, history, versions)

    def _event_columns(self, group: PendingGroup) -> dict[str, Any]:
        """Return the column values for a group's events, including whether they are news."""
        columns = self.default_columns | {
            "fetch": group.check_id,
            "is_news": group.pending not in INFERRED,
        }
        # Stored events may already have reported inherited ads, so backdate the new events.
        if group.pending == "inherited":
            columns["known_at"] = group.found_at or self._domain.now
            columns["position"] = self._connection.scalar(_SELECT_POSITION_AT, columns)
        return columns
