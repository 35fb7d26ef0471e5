"""Keep two jobs from downloading the same ad's preview at the same time.

An ad can be listed under several targets (its domains and its advertiser), each with its own
preview job and its own row in `ad_content`. The triggers `share_content` and `inherit_content` keep
those rows equal, whichever is written first, so one download is enough. A job in `previews`
therefore reserves such an ad until it has stored the result.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, Engine, text

from ppcfetch.ad_content.preview_queue import update_backlog
from ppcfetch.ad_content.window import DueAd, due_ads, due_among
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.lease import Lease

# `OFFSET 0` makes Postgres look up each ad by its key.
_SELECT_OTHER_TARGETS = text("""
SELECT DISTINCT other.domain
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT domain FROM ads WHERE advertiser_id = ad.advertiser AND creative_id = ad.creative
    OFFSET 0
) other
WHERE other.domain <> :domain
""")

# Another job's reservation is valid only while that job is running under the lease that made it.
# `fence` is the number of that lease.
_RESERVE_ADS = text("""
INSERT INTO preview_claims AS claim (advertiser_id, creative_id, job_id, fence)
SELECT advertiser, creative, :job, :fence
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
ORDER BY advertiser, creative
ON CONFLICT (advertiser_id, creative_id) DO UPDATE SET job_id = :job, fence = :fence
WHERE claim.job_id = :job OR NOT EXISTS (
    SELECT FROM jobs WHERE id = claim.job_id AND fence = claim.fence AND state = 'running'
)
""")

_RELEASE_ADS = text("""
DELETE FROM preview_claims WHERE job_id = :job AND creative_id = ANY(CAST(:creatives AS text[]))
""")

_DELETE_STALE_RESERVATIONS = text("""
DELETE FROM preview_claims WHERE (advertiser_id, creative_id) IN (
    SELECT advertiser_id, creative_id FROM preview_claims claim
    WHERE NOT EXISTS (
        SELECT FROM jobs WHERE id = claim.job_id AND fence = claim.fence AND state = 'running'
    )
    FOR UPDATE SKIP LOCKED
)
""")

_SELECT_QUEUED_TARGETS = text(
    "SELECT domain FROM preview_backlog WHERE domain = ANY(CAST(:targets AS text[]))"
)


class PreviewReservations:
    """The reservations that one run of a job holds on ads shared with other targets."""

    def __init__(self, database: Engine, lease: Lease) -> None:
        self._database = database
        self._domain = lease.job.task["domain"]
        self._run_parameters = {"domain": self._domain, "job": lease.job.id, "fence": lease.fence}
        self._reserved_ads: set[DueAd] = set()
        self._other_targets: set[str] = set()

    def take(self, ads: Sequence[DueAd]) -> Sequence[DueAd] | None:
        """Reserve ads that share a preview, and return the ads that still need downloading.

        Return None if another job has reserved any of them. Ads listed under a single target need
        no reservation.
        """
        parameters = self._parameters(ads)
        with translate_db_errors(), self._database.connect() as connection:
            other_targets = connection.scalars(_SELECT_OTHER_TARGETS, parameters).all()
        if not other_targets:
            return ads
        with translate_db_errors(), self._database.begin() as connection:
            # An ad that another job holds is not written, and so is missing from the row count.
            has_reserved_all = connection.execute(_RESERVE_ADS, parameters).rowcount == len(ads)
            due_keys = due_among(connection, self._domain, [ad.key for ad in ads])
            ads_to_read = [ad for ad in ads if ad.key in due_keys] if has_reserved_all else []
            skipped_ads = [ad for ad in ads if ad not in ads_to_read]
            if skipped_ads:
                connection.execute(_RELEASE_ADS, self._parameters(skipped_ads))
        self._reserved_ads.update(ads_to_read)
        self._other_targets.update(other_targets)
        return ads_to_read if has_reserved_all else None

    def give_back(self, ads: Collection[DueAd]) -> None:
        """Release ads whose download must wait for the rate limit, so other jobs can try."""
        if not self._reserved_ads.isdisjoint(ads):
            with translate_db_errors(), self._database.begin() as connection:
                self.release(connection, ads)

    def release(self, connection: Connection, ads: Collection[DueAd]) -> None:
        """Release ads in the caller's transaction, and delete reservations of ended runs."""
        if not self._reserved_ads.isdisjoint(ads):
            connection.execute(_RELEASE_ADS, self._parameters(ads))
            connection.execute(_DELETE_STALE_RESERVATIONS)

    def recount_others(self, window: int) -> None:
        """Update the pending counts of the other targets that share the ads just stored.

        `window` is the maximum number of ads per target that are read automatically.
        """
        targets, self._other_targets = list(self._other_targets), set()
        if not targets:
            return
        with translate_db_errors(), self._database.connect() as connection:
            queued_targets = connection.scalars(_SELECT_QUEUED_TARGETS, {"targets": targets}).all()
        for target in queued_targets:
            with translate_db_errors(), self._database.begin() as connection:
                update_backlog(connection, target, due_ads(connection, target, window))

    def _parameters(self, ads: Collection[DueAd]) -> dict[str, object]:
        return {
            **self._run_parameters,
            "advertisers": [ad.advertiser_id for ad in ads],
            "creatives": [ad.creative_id for ad in ads],
        }
