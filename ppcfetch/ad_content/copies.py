"""Keep two jobs from downloading the same ad's preview at the same time.

An ad can be listed under several targets (its domains and its advertiser), each with its own
preview job and its own row in `ad_content`. The triggers `share_content` and `inherit_content` keep
those rows equal, whichever is written first, so one download is enough. A job in `previews`
therefore reserves such an ad, in the table `preview_claims`, until it has stored the result.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.preview_queue import update_backlog
from ppcfetch.ad_content.window import DueAd, ad_keys_sql, due_ads, due_among
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.lease import Lease

# A reservation is valid only while its job is running under the lease that made the reservation.
# `fence` is the number of that lease.
_RESERVATION_IS_VALID = t"""
    EXISTS (
        SELECT FROM jobs
        WHERE jobs.id = preview_claims.job_id AND jobs.fence = preview_claims.fence
            AND jobs.state = 'running'
    )
"""


class PreviewReservations:
    """The reservations that one run of a job holds on ads shared with other targets."""

    def __init__(self, database: Engine, lease: Lease) -> None:
        self._database = database
        self._target: str = lease.job.task["domain"]
        self._job_id = lease.job.id
        self._fence = lease.fence
        self._reserved_ads: set[DueAd] = set()
        self._other_targets: set[str] = set()

    def reserve(self, ads: Sequence[DueAd]) -> Sequence[DueAd] | None:
        """Reserve ads that share a preview, and return the ads that this job should download.

        Ads that another job has stored meanwhile are left out, so the list may be empty. Return
        None, and reserve nothing, if another job has reserved any of the ads.
        """
        other_targets = self._read_other_targets(ads)
        if not other_targets:
            return ads  # No other job can want these ads.

        with translate_db_errors(), self._database.begin() as connection:
            reserved_count = self._insert_reservations(connection, ads)
            due_keys = due_among(connection, self._target, [ad.key for ad in ads])
            if reserved_count < len(ads):
                ads_to_read = None
                unneeded_ads = ads
            else:
                ads_to_read = [ad for ad in ads if ad.key in due_keys]
                unneeded_ads = [ad for ad in ads if ad.key not in due_keys]
            if unneeded_ads:
                self._delete_reservations(connection, unneeded_ads)
        if ads_to_read:
            self._reserved_ads.update(ads_to_read)
        self._other_targets.update(other_targets)
        return ads_to_read

    def release(self, connection: Connection, ads: Collection[DueAd]) -> None:
        """Release ads in the caller's transaction, and delete reservations of ended runs."""
        if self._reserved_ads.isdisjoint(ads):
            return
        self._delete_reservations(connection, ads)
        delete_stale_reservations = t"""
            DELETE FROM preview_claims
            WHERE (advertiser_id, creative_id) IN (
                SELECT advertiser_id, creative_id FROM preview_claims
                WHERE NOT {_RESERVATION_IS_VALID}
                FOR UPDATE SKIP LOCKED
            )
        """
        run_sql(connection, delete_stale_reservations)

    def release_now(self, ads: Collection[DueAd]) -> None:
        """Release ads in a transaction of their own, so that other jobs can try them at once."""
        if self._reserved_ads.isdisjoint(ads):
            return
        with translate_db_errors(), self._database.begin() as connection:
            self.release(connection, ads)

    def recount_other_targets(self, preview_limit: int) -> None:
        """Update the pending counts of the other targets that share the ads just stored.

        `preview_limit` is the maximum number of ads per target that are read automatically.
        """
        if not self._other_targets:
            return
        targets = list(self._other_targets)
        self._other_targets.clear()
        queued_targets_query = t"""
            SELECT domain FROM preview_backlog WHERE domain = ANY(CAST({targets} AS text[]))
        """
        with translate_db_errors(), self._database.connect() as connection:
            queued_targets = run_sql(connection, queued_targets_query).scalars().all()
        for target in queued_targets:
            with translate_db_errors(), self._database.begin() as connection:
                update_backlog(connection, target, due_ads(connection, target, preview_limit))

    def _read_other_targets(self, ads: Collection[DueAd]) -> Sequence[str]:
        other_targets_query = t"""
            SELECT DISTINCT listing.domain
            FROM {ad_keys_sql([ad.key for ad in ads])} AS wanted (advertiser_id, creative_id)
            CROSS JOIN LATERAL (
                SELECT domain FROM ads
                WHERE advertiser_id = wanted.advertiser_id AND creative_id = wanted.creative_id
                OFFSET 0 -- makes Postgres look up each ad by its key
            ) listing
            WHERE listing.domain <> {self._target}
        """
        with translate_db_errors(), self._database.connect() as connection:
            return run_sql(connection, other_targets_query).scalars().all()

    def _insert_reservations(self, connection: Connection, ads: Collection[DueAd]) -> int:
        """Reserve the ads that no other job holds, and return how many those are."""
        reserve_ads = t"""
            INSERT INTO preview_claims (advertiser_id, creative_id, job_id, fence)
            SELECT advertiser_id, creative_id, {self._job_id}, {self._fence}
            FROM {ad_keys_sql([ad.key for ad in ads])} AS wanted (advertiser_id, creative_id)
            ORDER BY advertiser_id, creative_id
            ON CONFLICT (advertiser_id, creative_id) DO UPDATE
            SET job_id = {self._job_id}, fence = {self._fence}
            WHERE preview_claims.job_id = {self._job_id} OR NOT {_RESERVATION_IS_VALID}
        """
        return run_sql(connection, reserve_ads).rowcount

    def _delete_reservations(self, connection: Connection, ads: Collection[DueAd]) -> None:
        creative_ids = [ad.creative_id for ad in ads]
        delete_reservations = t"""
            DELETE FROM preview_claims
            WHERE job_id = {self._job_id} AND creative_id = ANY(CAST({creative_ids} AS text[]))
        """
        run_sql(connection, delete_reservations)
