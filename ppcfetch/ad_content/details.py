"""Worker jobs that download and store an ad's details: its countries, variants and audience.

Details come from the ad's own page in the ad archive, at one request per ad. `read_details` handles
one ad, and `read_many_details` many ads of an advertiser, for an evidence export.
"""

import json
from collections.abc import Generator, Iterator, Mapping
from functools import partial
from typing import Protocol

import structlog
from sqlalchemy import Connection, Engine, text

from ppcfetch.ad_content.countries import Placements, add_placements
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.errors import CeilingReached, DetailsFailed, Permanent, PreviewGone
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun

_SELECT_DETAILS = text("""
SELECT details FROM ad_details WHERE advertiser_id = :advertiser AND creative_id = :creative
""")

_SELECT_AD_DOMAINS = text("""
SELECT domain FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative ORDER BY domain
""")

_UPSERT_DETAILS = text("""
INSERT INTO ad_details (advertiser_id, creative_id, details, summary)
VALUES (:advertiser, :creative, :details, :summary)
ON CONFLICT (advertiser_id, creative_id) DO UPDATE
SET read_at = clock_timestamp(), details = excluded.details, summary = excluded.summary
""")

# Selects the next ad to fetch, plus one to show whether it is the last. `:domain` is the
# advertiser's ID. Selects nothing if the requesting user has been disabled or deleted.
_SELECT_ADS_WITHOUT_DETAILS = text("""
SELECT creative FROM unnest(CAST(:creatives AS text[])) WITH ORDINALITY AS wanted (creative, place)
WHERE NOT EXISTS (
    SELECT FROM ad_details WHERE advertiser_id = :domain AND creative_id = creative
) AND EXISTS (SELECT FROM users WHERE id = :person AND disabled_at IS NULL)
ORDER BY place LIMIT 2
""")


class AdPages(Protocol):
    """A client for the archive's detail pages of single ads."""

    def details(self, advertiser_id: str, creative_id: str, *, via: str) -> AdDetails:
        """Fetch an ad's details over the network route `via`, such as a proxy.

        Raises: PreviewGone if the ad has no page; whatever `Archive.page` raises.
        """
        ...


def read_details(
    run: JobRun, *, ad_pages: AdPages, access: ArchiveAccess, steps: JobStepStore
) -> Iterator[None]:
    """Fetch and store the details of one ad.

    The task's keys `advertiser` and `creative` hold the two IDs of the ad.

    If our data provider returns no details, the job still succeeds, so that operators see no
    failure. The error is saved in the checkpoint's key `failure`, for the ad's web page to show.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    ad = dict(run.lease.job.task)
    try:
        details = yield from _fetch_details(run, ad, ad_pages, access)
    except Permanent as failure:
        if not isinstance(failure.__cause__, DetailsFailed):
            raise
        steps.save(run, {"failure": str(failure)}, ended=True)
    else:
        steps.save(run, {}, write=partial(store_details, ad=ad, details=details), ended=True)


def read_many_details(
    run: JobRun, *, ad_pages: AdPages, access: ArchiveAccess, database: Engine, steps: JobStepStore
) -> Iterator[None]:
    """Fetch and store the missing details of the job's ads, saving progress after each ad.

    The task has the keys `domain` (the advertiser's ID), `creatives` (the ads' IDs) and `person`
    (the requesting user's ID). The checkpoint's key `skipped` lists the IDs of the skipped ads.

    An ad whose request fails permanently is skipped. Such failures fail the job only if the archive
    or provider rejects or garbles all of the ads.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    task = dict(run.lease.job.task)
    while True:
        skipped = run.lease.job.checkpoint.get("skipped", [])
        ad_ids = [ad_id for ad_id in task["creatives"] if ad_id not in skipped]
        with translate_db_errors(), database.connect() as connection:
            next_ids = connection.scalars(
                _SELECT_ADS_WITHOUT_DETAILS, task | {"creatives": ad_ids}
            ).all()
        if not next_ids:
            steps.save(run, {"skipped": skipped}, ended=True)
            return
        ad, is_last = {"advertiser": task["domain"], "creative": next_ids[0]}, len(next_ids) == 1
        try:
            details = yield from _fetch_details(run, ad, ad_pages, access)
        except CeilingReached:  # The job has spent all the paid searches that it may.
            raise
        except Permanent as failure:
            all_failed = len(ad_ids) == 1 and not isinstance(failure.__cause__, DetailsFailed)
            # A doubtful failure may be temporary, so let the queue retry the job once.
            if all_failed or (failure.is_doubtful and not run.lease.job.attempts):
                raise
            steps.save(run, {"skipped": [*skipped, next_ids[0]]}, ended=is_last)
        else:
            write = partial(store_details, ad=ad, details=details)
            steps.save(run, {"skipped": skipped}, write=write, ended=is_last)
        if is_last:
            return
        yield


def _fetch_details(
    run: JobRun, ad: Mapping[str, str], ad_pages: AdPages, access: ArchiveAccess
) -> Generator[None, None, AdDetails]:
    def request(via: str) -> AdDetails:
        try:
            return ad_pages.details(ad["advertiser"], ad["creative"], via=via)
        except DetailsFailed as failure:
            raise Permanent(str(failure)) from failure
        except PreviewGone:
            return AdDetails()  # an empty result is worth storing too

    return (yield from ask_archive(run, request, access=access))


def store_details(connection: Connection, ad: Mapping[str, str], details: AdDetails) -> None:
    """Merge details into the stored ones, and copy their placements for filters and exports."""
    if details.warnings:
        structlog.get_logger().warning(
            "details.repaired", ad=ad["creative"], warnings=details.warnings
        )
    # A complete list of countries also proves that the ad was shown in no other country.
    looked_up = [ALL_COUNTRIES] if details.countries and not details.lacks_country else []
    if (previous := connection.scalar(_SELECT_DETAILS, ad)) is not None:
        details = details.completed_by(AdDetails.from_json(previous))
    payload, summary = json.dumps(details.to_json()), json.dumps(details.summary.to_json())
    connection.execute(_UPSERT_DETAILS, {**ad, "details": payload, "summary": summary})
    if details.countries:
        placements_by_ad = {(ad["advertiser"], ad["creative"]): _placements(details, looked_up)}
        for domain in connection.scalars(_SELECT_AD_DOMAINS, ad).all():
            add_placements(connection, domain, placements_by_ad)


def _placements(details: AdDetails, looked_up: list[str]) -> Placements:
    """Return the countries of an ad, and the platforms on which it was certainly shown.

    Platforms are only named for Europe, so those that are missing stay unknown.
    """
    platforms = sorted(platform for platform, count in details.platforms.items() if count.is_some)
    return Placements(sorted(details.countries or ()), platforms or None, looked_up)
