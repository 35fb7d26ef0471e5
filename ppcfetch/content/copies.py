"""An ad is read once, however many targets list it: its domains, and its advertiser.

Triggers keep its rows in `ad_content` equal, whichever target comes first and whoever writes them
(`share_content` and `inherit_content` in the schema). Here, the jobs of these targets keep out of
each other's way while a preview is on its way there.
"""

from collections.abc import Collection, Sequence

from sqlalchemy import Connection, Engine, text

from ppcfetch.content.line import note_left
from ppcfetch.content.window import DueAd, due_ads, due_among
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.lease import Lease

_OTHER_TARGETS = text("""
SELECT DISTINCT other.domain
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
CROSS JOIN LATERAL (
    SELECT domain FROM ads WHERE advertiser_id = ad.advertiser AND creative_id = ad.creative
    OFFSET 0
) other
WHERE other.domain <> :domain
""")

_CLAIM = text("""
INSERT INTO preview_claims AS held (advertiser_id, creative_id, job_id, fence)
SELECT advertiser, creative, :job, :fence
FROM unnest(CAST(:advertisers AS text[]), CAST(:creatives AS text[])) AS ad (advertiser, creative)
ORDER BY advertiser, creative
ON CONFLICT (advertiser_id, creative_id) DO UPDATE SET job_id = :job, fence = :fence
WHERE held.job_id = :job OR NOT EXISTS (
    SELECT FROM jobs WHERE id = held.job_id AND fence = held.fence AND state = 'running'
)
""")

_RELEASE = text("""
DELETE FROM preview_claims WHERE job_id = :job AND creative_id = ANY(CAST(:creatives AS text[]))
""")

_FORGET_ENDED = text("""
DELETE FROM preview_claims WHERE (advertiser_id, creative_id) IN (
    SELECT advertiser_id, creative_id FROM preview_claims held
    WHERE NOT EXISTS (
        SELECT FROM jobs WHERE id = held.job_id AND fence = held.fence AND state = 'running'
    )
    FOR UPDATE SKIP LOCKED
)
""")

_IN_LINE = text("SELECT domain FROM preview_backlog WHERE domain = ANY(CAST(:targets AS text[]))")


class Claims:
    """The ads of other targets too that one run of a job is reading."""

    def __init__(self, database: Engine, lease: Lease) -> None:
        self._database = database
        self._domain = lease.job.task["domain"]
        self._holder = {"domain": self._domain, "job": lease.job.id, "fence": lease.fence}
        self._held: set[DueAd] = set()
        self._other_targets: set[str] = set()

    def take(self, ads: Sequence[DueAd]) -> Sequence[DueAd] | None:
        """Claim the ads of one preview, and return those that nobody has read meanwhile.

        Return None if another job is reading one. Ads of a single target need no claim.
        """
        values = self._values(ads)
        with translated(), self._database.connect() as connection:
            others = connection.scalars(_OTHER_TARGETS, values).all()
        if not others:
            return ads
        with translated(), self._database.begin() as connection:
            is_free = connection.execute(_CLAIM, values).rowcount == len(ads)
            keys = due_among(connection, self._domain, [ad.key for ad in ads])
            due = [ad for ad in ads if is_free and ad.key in keys]
            if done := [ad for ad in ads if ad not in due]:
                connection.execute(_RELEASE, self._values(done))
        self._held.update(due)
        self._other_targets.update(others)
        return due if is_free else None

    def give_back(self, ads: Collection[DueAd]) -> None:
        """Let other jobs read ads whose request has to wait."""
        if not self._held.isdisjoint(ads):
            with translated(), self._database.begin() as connection:
                self.release(connection, ads)

    def release(self, connection: Connection, ads: Collection[DueAd]) -> None:
        """End the claims of ads that this transaction stores, and those of runs that have ended."""
        if not self._held.isdisjoint(ads):
            connection.execute(_RELEASE, self._values(ads))
            connection.execute(_FORGET_ENDED)

    def recount_others(self, window: int) -> None:
        """Correct how much is left to read of the other targets of ads that were just stored."""
        targets, self._other_targets = list(self._other_targets), set()
        if not targets:
            return
        with translated(), self._database.connect() as connection:
            in_line = connection.scalars(_IN_LINE, {"targets": targets}).all()
        for target in in_line:
            with translated(), self._database.begin() as connection:
                note_left(connection, target, due_ads(connection, target, window))

    def _values(self, ads: Collection[DueAd]) -> dict[str, object]:
        return {
            **self._holder,
            "advertisers": [ad.advertiser_id for ad in ads],
            "creatives": [ad.creative_id for ad in ads],
        }
