"""What the steps of `detection` share: the state of a domain, and a detector for some of its ads.

A *version* is an ad's text over a range of days. It is *pending* until it has been evaluated.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.ad_copy.detector import CopyChangeDetector
from ppcfetch.ad_copy.event_log import CopyEvent
from ppcfetch.ad_copy.history import AdVersion, PhraseHistory
from ppcfetch.ad_copy.postgres import sightings
from ppcfetch.ad_copy.postgres.event_store import NewEvent, Origin, insert_events, update_events
from ppcfetch.ad_copy.postgres.stored_history import StoredHistory
from ppcfetch.checks.lifecycle.gaps import ALL_RUNNING_READ_AT_SQL, DATES_AS_OF_SQL
from ppcfetch.days import ARCHIVE_LAG, archive_day
from ppcfetch.events.checks import BACKFILL_PERIOD
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind


class LoadedVersions(NamedTuple):
    """Versions by ID, with as much of the domain's history as is needed to evaluate them."""

    versions: Mapping[int, AdVersion]
    topics: set[int]  # The phrases affected. Equivalent phrases share a topic ID.
    history: PhraseHistory
    detector: CopyChangeDetector
    store: StoredHistory


@dataclass(frozen=True, slots=True)
class Batch:
    """One transaction's work on a domain. Each step handles up to `limit` versions."""

    connection: Connection
    limit: int
    domain: str
    now: datetime
    checked_at: datetime
    tracked_from: date
    first_check_id: int
    last_check_id: int
    has_read_all_running: bool  # Whether any check so far has found all running ads.
    gap_before: datetime | None  # Ads that stopped before this time may be missing.
    is_taken_down: bool  # Whether almost all the domain's ads have vanished from the archive.
    read_ad_count: int | None = None  # How many active ads had their text read, if not all.

    @property
    def today(self) -> date:
        """The day of the last check: nothing is known about later days."""
        return archive_day(self.checked_at)

    @property
    def origin(self) -> Origin:
        """The default origin of new events."""
        return Origin(self.last_check_id, self.now)

    def is_in_gap(self, day: date) -> bool:
        """Return whether ads that no check has found may have run around a day."""
        return self.gap_before is not None and day - ARCHIVE_LAG <= archive_day(self.gap_before)

    def load_pending(self, ids: Sequence[int]) -> LoadedVersions:
        """Load pending versions. An edit also affects the text that it has replaced."""
        store = StoredHistory(self.connection, self.domain, self.today)
        versions = store.quote_offers(store.read_versions(ids))
        replaced = store.read_ads({version.ad for version in versions.values() if version.is_edit})
        return self._with_history(store, versions, [*versions.values(), *replaced.values()])

    def load_evaluated(self, ids: Sequence[int]) -> LoadedVersions:
        """Load versions that are no longer pending."""
        store = StoredHistory(self.connection, self.domain, self.today)
        versions = store.read_versions(ids)
        return self._with_history(store, versions, [*versions.values()])

    def save(
        self, loaded: LoadedVersions, *, changed: Sequence[CopyEvent], new: Sequence[NewEvent]
    ) -> None:
        """Update the stored events that have changed, and insert the new ones."""
        phrases = loaded.history.phrases
        update_events(self.connection, changed, phrases)
        insert_events(self.connection, self.domain, new, phrases, read_ads=self.read_ad_count)

    def mark_evaluated(self, loaded: LoadedVersions) -> None:
        """Add pending versions to the stored history."""
        loaded.store.store_first_day(loaded.history)
        sightings.mark_evaluated(self.connection, self.domain, loaded.history, loaded.versions)

    def _with_history(
        self, store: StoredHistory, versions: Mapping[int, AdVersion], affected: list[AdVersion]
    ) -> LoadedVersions:
        history, log = store.load_around(affected)
        detector = CopyChangeDetector(history, log, first_day=self.tracked_from - BACKFILL_PERIOD)
        return LoadedVersions(versions, store.topics_in(affected), history, detector, store)


def begin_batch(connection: Connection, domain: str, limit: int) -> Batch | None:
    """Read a domain's state. Return None if it is not tracked yet."""
    domain_query = t"""
        SELECT domain, clock_timestamp() AS now, {DATES_AS_OF_SQL} AS checked_at,
            began.day AS tracked_from, began.fetch_id AS first_check_id,
            complete_fetch_id AS last_check_id, gap_before,
            gap_after IS NULL OR {ALL_RUNNING_READ_AT_SQL} IS NOT NULL AS has_read_all_running,
            EXISTS (SELECT FROM takedowns WHERE domain = {domain}) AS is_taken_down
        FROM domains JOIN events began USING (domain)
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
        LIMIT 1
    """
    row = run_sql(connection, domain_query).one_or_none()
    return Batch(connection, limit, **row._asdict()) if row else None
