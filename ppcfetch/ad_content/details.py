"""Worker jobs that download and store an ad's details: its countries, variants and audience.

Details come from the ad's own page in the ad archive, at one request per ad. When a user opens an
ad, `read_details` reads that page. For an evidence export, `read_many_details` reads the pages of
many ads of an advertiser. Both are generators that yield to the worker between their steps.
"""

import json
from collections.abc import Generator, Iterator, Mapping, Sequence
from functools import partial
from typing import Protocol

import structlog
from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.countries import Placements, add_placements
from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.errors import CeilingReached, DetailsFailed, Permanent, PreviewGone
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun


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
        if not _provider_had_no_details(failure):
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
    task = run.lease.job.task
    advertiser_id = task["domain"]
    while True:
        # Each `steps.save` updates the checkpoint, so this includes the ad that was just skipped.
        skipped_ids = run.lease.job.checkpoint.get("skipped", [])
        unskipped_ids = [ad_id for ad_id in task["creatives"] if ad_id not in skipped_ids]
        next_ids = _next_two_to_fetch(database, advertiser_id, unskipped_ids, task["person"])
        if not next_ids:
            steps.save(run, {"skipped": skipped_ids}, ended=True)
            return
        creative_id = next_ids[0]
        is_last = len(next_ids) == 1

        ad = {"advertiser": advertiser_id, "creative": creative_id}
        try:
            details = yield from _fetch_details(run, ad, ad_pages, access)
        except CeilingReached:  # The job has spent all the paid searches that it may.
            raise
        except Permanent as failure:
            has_skipped_all_others = unskipped_ids == [creative_id]
            if not _may_skip(run, failure, has_skipped_all_others=has_skipped_all_others):
                raise
            steps.save(run, {"skipped": [*skipped_ids, creative_id]}, ended=is_last)
        else:
            write = partial(store_details, ad=ad, details=details)
            steps.save(run, {"skipped": skipped_ids}, write=write, ended=is_last)
        if is_last:
            return
        yield


def _may_skip(run: JobRun, failure: Permanent, *, has_skipped_all_others: bool) -> bool:
    """Return whether a job may go on without an ad whose request has failed."""
    if has_skipped_all_others and not _provider_had_no_details(failure):
        return False  # Every ad has failed, so the fault is probably not with the ads.
    # A doubtful failure may be temporary, so let the queue retry the job once.
    is_first_attempt = not run.lease.job.attempts
    return not (failure.is_doubtful and is_first_attempt)


def _next_two_to_fetch(
    database: Engine, advertiser_id: str, creative_ids: list[str], user_id: int
) -> Sequence[str]:
    """Return the next ad to fetch, and one more to show whether that ad is the last.

    Return nothing if the requesting user has been disabled or deleted.
    """
    next_ads_query = t"""
        SELECT wanted.creative_id
        FROM unnest(CAST({creative_ids} AS text[])) WITH ORDINALITY AS wanted (creative_id, place)
        WHERE NOT EXISTS (
                SELECT FROM ad_details
                WHERE advertiser_id = {advertiser_id} AND creative_id = wanted.creative_id
            )
            AND EXISTS (SELECT FROM users WHERE id = {user_id} AND disabled_at IS NULL)
        ORDER BY place
        LIMIT 2
    """
    with translate_db_errors(), database.connect() as connection:
        return run_sql(connection, next_ads_query).scalars().all()


def _provider_had_no_details(failure: Permanent) -> bool:
    """Return whether `_fetch_details` failed only because the data provider returned no details."""
    return isinstance(failure.__cause__, DetailsFailed)


def _fetch_details(
    run: JobRun, ad: Mapping[str, str], ad_pages: AdPages, access: ArchiveAccess
) -> Generator[None, None, AdDetails]:
    def request(via: str) -> AdDetails:
        try:
            return ad_pages.details(ad["advertiser"], ad["creative"], via=via)
        except DetailsFailed as failure:
            # `Permanent` prevents a retry. `_provider_had_no_details` looks for this cause.
            raise Permanent(str(failure)) from failure
        except PreviewGone:
            return AdDetails()  # an empty result is worth storing too

    return (yield from ask_archive(run, request, access=access))


def store_details(connection: Connection, ad: Mapping[str, str], details: AdDetails) -> None:
    """Merge details into the stored ones, and copy their placements for filters and exports."""
    advertiser_id, creative_id = ad["advertiser"], ad["creative"]
    if details.warnings:
        structlog.get_logger().warning(
            "details.repaired", ad=creative_id, warnings=details.warnings
        )
    settled_placements = []
    if details.countries and not details.lacks_country:
        # A complete list of countries also proves that the ad was shown in no other country.
        settled_placements = [ALL_COUNTRIES]

    is_this_ad = t"advertiser_id = {advertiser_id} AND creative_id = {creative_id}"
    previous = run_sql(connection, t"SELECT details FROM ad_details WHERE {is_this_ad}").scalar()
    if previous is not None:
        details = details.completed_by(AdDetails.from_json(previous))
    details_json = json.dumps(details.to_json())
    summary_json = json.dumps(details.summary.to_json())
    upsert_details = t"""
        INSERT INTO ad_details (advertiser_id, creative_id, details, summary)
        VALUES ({advertiser_id}, {creative_id}, {details_json}, {summary_json})
        ON CONFLICT (advertiser_id, creative_id) DO UPDATE
        SET read_at = clock_timestamp(), details = excluded.details, summary = excluded.summary
    """
    run_sql(connection, upsert_details)

    if details.countries:
        placements_by_ad = {(advertiser_id, creative_id): _placements(details, settled_placements)}
        domains_query = t"SELECT domain FROM ads WHERE {is_this_ad} ORDER BY domain"
        for domain in run_sql(connection, domains_query).scalars().all():
            add_placements(connection, domain, placements_by_ad)


def _placements(details: AdDetails, settled_placements: list[str]) -> Placements:
    """Return the countries of an ad, and the platforms on which it was certainly shown.

    Platforms are only named for Europe, so those that are missing stay unknown.
    """
    platforms = sorted(platform for platform, count in details.platforms.items() if count.is_some)
    return Placements(sorted(details.countries or ()), platforms or None, settled_placements)
