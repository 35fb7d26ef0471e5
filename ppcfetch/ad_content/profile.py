"""Download an advertiser's profile: its legal name, verification, and whether it is political.

The profile takes an extra request to the ad archive. It is a separate job, so that updating the
advertiser's ads neither waits for that request nor fails with it.
"""

from collections.abc import Iterator
from functools import partial

from sqlalchemy import Connection

from ppcfetch.archive.ad import Advertiser
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun


def read_profile(run: JobRun, *, access: ArchiveAccess, steps: JobStepStore) -> Iterator[None]:
    """Fetch and store an advertiser's profile; keep the old one if the archive has none.

    The task's only key is `advertiser`, the advertiser's ID. The checkpoint stays empty.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    advertiser_id = run.lease.job.task["advertiser"]
    request = partial(access.archive.advertiser, advertiser_id)
    profile = yield from ask_archive(run, request, access=access)
    steps.save(
        run, {}, write=partial(_store, advertiser_id=advertiser_id, profile=profile), ended=True
    )


def _store(connection: Connection, advertiser_id: str, profile: Advertiser | None) -> None:
    if profile is None:
        record_attempt = t"""
            UPDATE advertisers SET profile_at = now() WHERE advertiser_id = {advertiser_id}
        """
        run_sql(connection, record_attempt)
    else:
        store_profile(connection, profile)
