"""Read what the archive's own page of an ad says: of one ad, or of many for evidence."""

import json
from collections.abc import Generator, Iterator, Mapping
from functools import partial
from typing import Protocol

import structlog
from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.details import AdDetails
from ppcfetch.archive.placements import ALL_COUNTRIES
from ppcfetch.content.countries import Placements, add_placements
from ppcfetch.errors import CeilingReached, DetailsFailed, Permanent, PreviewGone
from ppcfetch.fetching.walk.fetch_page import ArchiveAccess, ask_archive
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.queue.postgres.kinds import Steps
from ppcfetch.queue.worker_ports import Run

_HELD = text("""
SELECT details FROM ad_details WHERE advertiser_id = :advertiser AND creative_id = :creative
""")

_DOMAINS = text("""
SELECT domain FROM ads WHERE advertiser_id = :advertiser AND creative_id = :creative ORDER BY domain
""")

_STORE = text("""
INSERT INTO ad_details (advertiser_id, creative_id, details, summary)
VALUES (:advertiser, :creative, :details, :summary)
ON CONFLICT (advertiser_id, creative_id) DO UPDATE
SET read_at = clock_timestamp(), details = excluded.details, summary = excluded.summary
""")

# Nothing is asked for an account that was disabled or deleted meanwhile.
_LACKING = text("""
SELECT creative FROM unnest(CAST(:creatives AS text[])) WITH ORDINALITY AS wanted (creative, place)
WHERE NOT EXISTS (
    SELECT FROM ad_details WHERE advertiser_id = :domain AND creative_id = creative
) AND EXISTS (SELECT FROM users WHERE id = :person AND disabled_at IS NULL)
ORDER BY place LIMIT 2
""")


class AdPages(Protocol):
    """The archive's own pages of ads."""

    def details(self, advertiser_id: str, creative_id: str, *, via: str) -> AdDetails:
        """Return what the page of an ad says.

        Raises: PreviewGone if it has none; what `Archive.page` raises.
        """
        ...


def read_details(
    run: Run, *, ad_pages: AdPages, access: ArchiveAccess, steps: Steps
) -> Iterator[None]:
    """Store the details of one ad. That a provider gave none is for its page, not for operators.

    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    ad = dict(run.lease.job.task)
    try:
        details = yield from _ask(run, ad, ad_pages, access)
    except Permanent as failure:
        if not isinstance(failure.__cause__, DetailsFailed):
            raise
        steps.save(run, {"failure": str(failure)}, ended=True)
    else:
        steps.save(run, {}, write=partial(store_details, ad=ad, details=details), ended=True)


def read_many_details(
    run: Run, *, ad_pages: AdPages, access: ArchiveAccess, database: Engine, steps: Steps
) -> Iterator[None]:
    """Store the details of those ads of an advertiser that still lack them, one step each.

    An ad whose request fails for good is skipped, and goes on lacking them. Only if the source
    rejects or garbles all of them does the job fail.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.decide` says what each means.
    """
    task = dict(run.lease.job.task)
    while True:
        skipped = run.lease.job.checkpoint.get("skipped", [])
        left = [one for one in task["creatives"] if one not in skipped]
        with translated(), database.connect() as connection:
            lacking = connection.scalars(_LACKING, task | {"creatives": left}).all()
        if not lacking:
            steps.save(run, {"skipped": skipped}, ended=True)
            return
        ad, is_last = {"advertiser": task["domain"], "creative": lacking[0]}, len(lacking) == 1
        try:
            details = yield from _ask(run, ad, ad_pages, access)
        except CeilingReached:
            raise
        except Permanent as failure:
            is_fault = len(left) == 1 and not isinstance(failure.__cause__, DetailsFailed)
            if is_fault or (failure.is_doubtful and not run.lease.job.attempts):
                raise
            steps.save(run, {"skipped": [*skipped, lacking[0]]}, ended=is_last)
        else:
            write = partial(store_details, ad=ad, details=details)
            steps.save(run, {"skipped": skipped}, write=write, ended=is_last)
        if is_last:
            return
        yield


def _ask(
    run: Run, ad: Mapping[str, str], ad_pages: AdPages, access: ArchiveAccess
) -> Generator[None, None, AdDetails]:
    def request(via: str) -> AdDetails:
        try:
            return ad_pages.details(ad["advertiser"], ad["creative"], via=via)
        except DetailsFailed as failure:
            raise Permanent(str(failure)) from failure
        except PreviewGone:
            return AdDetails()  # that nothing is known is worth keeping as well

    return (yield from ask_archive(run, request, access=access))


def store_details(connection: Connection, ad: Mapping[str, str], details: AdDetails) -> None:
    """Store details without forgetting earlier ones, also where filters and exports find them."""
    if details.warnings:
        structlog.get_logger().warning(
            "details.repaired", ad=ad["creative"], warnings=details.warnings
        )
    looked_up = [ALL_COUNTRIES] if details.countries and not details.lacks_country else []
    if (held := connection.scalar(_HELD, ad)) is not None:
        details = details.completed_by(AdDetails.from_json(held))
    stored, summary = json.dumps(details.to_json()), json.dumps(details.summary.to_json())
    connection.execute(_STORE, {**ad, "details": stored, "summary": summary})
    if details.countries:
        shown = {(ad["advertiser"], ad["creative"]): _placements(details, looked_up)}
        for domain in connection.scalars(_DOMAINS, ad).all():
            add_placements(connection, domain, shown)


def _placements(details: AdDetails, looked_up: list[str]) -> Placements:
    """Return the countries of an ad, and the platforms on which it was certainly shown.

    Platforms are only named for Europe, so those that are missing stay unknown.
    """
    platforms = sorted(one for one, count in details.platforms.items() if count.is_some)
    return Placements(sorted(details.countries or ()), platforms or None, looked_up)
