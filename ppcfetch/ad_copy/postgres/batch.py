"""The state that the steps of `detection` share while they work on one domain.

Each step works in the same way. It picks some *versions*, each of which is an ad's text over a
range of days. It has the `Batch` load them, with the earlier ads that say something similar. It
asks the detector what has changed, such as a price from $80 to $60, and saves the events.

A version is *pending* until it has been evaluated in that way.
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
    topics: set[int]
    """The phrases that the versions affect. Equivalent phrases share a topic ID."""
    history: PhraseHistory
    """The evaluated versions that show the same or similar phrases."""
    detector: CopyChangeDetector
    loader: StoredHistory
    """What has read all this from the database."""


@dataclass(frozen=True, slots=True)
class Batch:
    """One transaction's work on a domain."""

    connection: Connection
    limit: int
    """The most versions that one step may handle."""
    domain: str
    now: datetime
    checked_at: datetime
    """The time up to which the ads' dates are reliable: normally that of the last check."""
    tracked_from: date
    """The day of the domain's first check."""
    first_check_id: int
    last_check_id: int
    has_read_all_running: bool
    """Whether any check so far has found all running ads."""
    has_recent_gap: bool
    """Whether the checks since `checked_at` have missed running ads."""
    gap_before: datetime | None
    """Ads that stopped before this time may be missing."""
    is_taken_down: bool
    """Whether almost all the domain's ads have vanished from the archive."""
    read_ad_count: int | None = None
    """How many active ads had their text read, if not all. `detection` sets it for new events."""

    @property
    def today(self) -> date:
        """The day of the last check: nothing is known about later days."""
        return archive_day(self.checked_at)

    @property
    def origin(self) -> Origin:
        """The check and the time with which new events are stored by default."""
        return Origin(self.last_check_id, self.now)

    def is_in_gap(self, day: date) -> bool:
        """Return whether ads that no check has found may have run around a day."""
        if self.has_recent_gap and day > self.today:
            return True
        # Allow a margin of `ARCHIVE_LAG`, the days by which the archive's dates may be late.
        return self.gap_before is not None and day - ARCHIVE_LAG <= archive_day(self.gap_before)

    def load_pending(self, ids: Sequence[int]) -> LoadedVersions:
        """Load pending versions, and store the form in which news will quote their offers."""
        loader = StoredHistory(self.connection, self.domain, self.today)
        versions = loader.store_quotations(loader.read_versions(ids))
        # An edit also affects the text that it has replaced.
        edited_ads = {version.ad for version in versions.values() if version.is_edit}
        replaced = loader.read_ads(edited_ads)
        return self._with_history(loader, versions, [*versions.values(), *replaced.values()])

    def load_evaluated(self, ids: Sequence[int]) -> LoadedVersions:
        """Load versions that are no longer pending."""
        loader = StoredHistory(self.connection, self.domain, self.today)
        versions = loader.read_versions(ids)
        return self._with_history(loader, versions, list(versions.values()))

    def save(
        self, loaded: LoadedVersions, *, changed: Sequence[CopyEvent], new: Sequence[NewEvent]
    ) -> None:
        """Update the stored events that have changed, and insert the new ones."""
        phrases = loaded.history.phrases
        update_events(self.connection, changed, phrases)
        insert_events(self.connection, self.domain, new, phrases, read_ads=self.read_ad_count)

    def mark_evaluated(self, loaded: LoadedVersions) -> None:
        """Add pending versions to the stored history."""
        loaded.loader.store_first_day(loaded.history)
        sightings.mark_evaluated(self.connection, self.domain, loaded.history, loaded.versions)

    def _with_history(
        self, loader: StoredHistory, versions: Mapping[int, AdVersion], affected: list[AdVersion]
    ) -> LoadedVersions:
        history, stored_events = loader.load_around(affected)
        first_day = self.tracked_from - BACKFILL_PERIOD
        detector = CopyChangeDetector(history, stored_events, first_day=first_day)
        return LoadedVersions(versions, loader.topics_in(affected), history, detector, loader)


def begin_batch(connection: Connection, domain: str, limit: int) -> Batch | None:
    """Read a domain's state. Return None if it is not tracked yet."""
    domain_query = t"""
        SELECT clock_timestamp() AS now, {DATES_AS_OF_SQL} AS checked_at,
            began.day AS tracked_from, began.fetch_id AS first_check_id,
            complete_fetch_id AS last_check_id, gap_before,
            gap_after IS NOT NULL AS has_recent_gap,
            -- Either the latest checks have missed no running ads, or an earlier check found all.
            gap_after IS NULL OR {ALL_RUNNING_READ_AT_SQL} IS NOT NULL AS has_read_all_running,
            EXISTS (SELECT FROM takedowns WHERE domain = {domain}) AS is_taken_down
        FROM domains JOIN events began USING (domain)
        WHERE domain = {domain} AND kind = {Kind.TRACKING_BEGAN} AND advertiser_id IS NULL
        LIMIT 1
    """
    row = run_sql(connection, domain_query).one_or_none()
    if row is None:
        return None
    return Batch(
        connection,
        limit,
        domain,
        now=row.now,
        checked_at=row.checked_at,
        tracked_from=row.tracked_from,
        first_check_id=row.first_check_id,
        last_check_id=row.last_check_id,
        has_read_all_running=row.has_read_all_running,
        has_recent_gap=row.has_recent_gap,
        gap_before=row.gap_before,
        is_taken_down=row.is_taken_down,
    )
