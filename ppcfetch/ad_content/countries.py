"""The job that finds out in which countries and on which platforms a domain's ads are shown.

A search of the ad archive can be filtered by one placement: a country or platform, such as `DE` or
`youtube`. Results come most recently shown first. So once a search has gone past an ad's last-shown
time without listing the ad, the ad was not shown there (or the archive has dropped it). Results are
sometimes out of order; then only reaching their end proves that an ad is absent.
"""

import json
from collections.abc import Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from functools import partial
from math import inf
from typing import Any

from sqlalchemy import Connection, Engine, text

from ppcfetch.ad_content.placements import max_search_pages
from ppcfetch.ad_content.window import (
    CURRENT_ADS_SQL,
    NEWEST_ADS_SQL,
    AdKey,
    lock_advertisers,
    newest_ads_parameters,
)
from ppcfetch.archive.order import last_shown_times, listed_back_to, without_strays
from ppcfetch.archive.placements import PLATFORMS_BEGIN, is_platform, placement_query
from ppcfetch.checks.paging.checkpoint import MAX_RESTARTS
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, fetch_page
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveRejected
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun

_END_OF_RESULTS = -1
"""The Unix time that a complete search has gone back to. It precedes undated ads, at time 0."""

_SELECT_ACTIVE_ADS = text(f"""
SELECT advertiser_id, creative_id, last_shown FROM ({CURRENT_ADS_SQL}) newest
""")  # noqa: S608 -- our own names

_SELECT_NEWEST_ADS = text(NEWEST_ADS_SQL)

# The archive has taken down these advertisers' ads, so their absence from a search proves nothing.
_SELECT_REMOVED_ADVERTISERS = text("""
SELECT advertiser_id FROM domain_advertisers WHERE domain = :domain AND is_removed
""")

# Adds placements and never removes any: `united` is our SQL function for the union of two arrays.
# Inserts the row if the ad's preview has not been read yet.
_MERGE_PLACEMENTS = text("""
INSERT INTO ad_content AS stored (
    domain, advertiser_id, creative_id, countries, platforms, looked_up, looked_up_at
)
SELECT :domain, advertiser_id, creative_id, countries, platforms, looked_up,
    (SELECT coalesce(jsonb_object_agg(placement, now()), '{}') FROM unnest(looked_up) placement)
FROM json_populate_recordset(NULL::ad_content, CAST(:ads AS json))
ORDER BY advertiser_id, creative_id
ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
SET countries = united(excluded.countries, stored.countries),
    platforms = united(excluded.platforms, stored.platforms),
    looked_up = united(excluded.looked_up, stored.looked_up),
    looked_up_at = stored.looked_up_at || excluded.looked_up_at
""")


@dataclass(frozen=True, slots=True)
class Placements:
    """The countries and platforms in which an ad was found; None means unknown."""

    countries: Sequence[str] | None = None
    platforms: Sequence[str] | None = None
    looked_up: Sequence[str] = ()
    """The placements with a definite result, whether shown or not shown."""


def read_countries(
    run: JobRun,
    *,
    access: ArchiveAccess,
    database: Engine,
    steps: JobStepStore,
    window: int,
    countries: Sequence[str],
) -> Iterator[None]:
    """Search each placement, yielding after each page, then store where the ads are shown.

    The task always has the key `domain`. If a user has requested the job, it also has `person` (the
    user's ID), `placements` (where to search) and `ads` (how many of the newest ads to look for).
    An automatic job searches for up to `window` active ads in `countries`, which may also include
    platforms. `_initial_checkpoint` explains the keys of the checkpoint.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    task, checkpoint = run.lease.job.task, run.lease.job.checkpoint
    domain, placements = DomainName(task["domain"]), task.get("placements", countries)
    if "times" not in checkpoint:  # a new job, or a stored checkpoint without this key
        checkpoint = _initial_checkpoint(database, domain, window, task.get("ads"))
    remaining = [placement for placement in placements if placement not in checkpoint["shown"]]
    while remaining:
        checkpoint = yield from _search_next_page(
            run, domain, remaining[0], checkpoint, access=access
        )
        remaining = [placement for placement in remaining if placement not in checkpoint["shown"]]
        if remaining:
            steps.save(run, checkpoint)
            yield
    write = partial(_store_results, domain=domain, checkpoint=checkpoint, placements=placements)
    steps.save(run, {}, write=write, ended=True)


def _initial_checkpoint(
    database: Engine, domain: DomainName, window: int, ad_count: int | None
) -> Mapping[str, Any]:
    """Select the ads to search for, and return the job's starting state.

    `ads` has their IDs, and `times` their last-shown timestamps. For each finished placement,
    `shown` gets the indexes of the ads found, and `reached` the timestamp that the search
    went back to. While a placement is being searched, `search` holds its paging state.
    """
    statement = _SELECT_ACTIVE_ADS if ad_count is None else _SELECT_NEWEST_ADS
    with translate_db_errors(), database.connect() as connection:
        rows = connection.execute(
            statement, newest_ads_parameters(domain.name, ad_count or window)
        ).all()
    return {
        "ads": [[row.advertiser_id, row.creative_id] for row in rows],
        "times": [row.last_shown and row.last_shown.timestamp() for row in rows],
        "shown": {},
        "reached": {},
    }


def _search_next_page(
    run: JobRun,
    domain: DomainName,
    placement: str,
    checkpoint: Mapping[str, Any],
    *,
    access: ArchiveAccess,
) -> Generator[None, None, Mapping[str, Any]]:
    """Fetch the next page of results for a placement, and return the updated checkpoint.

    In the paging state `search`, `listed` has the indexes of the ads found so far, `passed` is the
    time that the previous page went back to, and `rejected_after` has the page counts at which the
    archive rejected a cursor. A second rejection at the same count is raised.
    """
    search = checkpoint.get("search")
    if not search or search["placement"] != placement:
        search = {"placement": placement, "cursor": None, "pages": 0, "listed": []}
    query = placement_query(domain, placement)
    try:
        page = yield from fetch_page(run, query, search["cursor"], access=access)
    except ArchiveRejected:
        rejected = search.get("rejected_after", [])
        if search["cursor"] is None or search["pages"] in rejected or len(rejected) >= MAX_RESTARTS:
            raise
        # The cursor may have expired while the job was postponed, so restart at the first page.
        restart = {
            "cursor": None,
            "pages": 0,
            "passed": None,
            "rejected_after": [*rejected, search["pages"]],
        }
        return {**checkpoint, "search": {**search, **restart}}
    page_ids = {ad.creative_id for ad in page.ads}
    ads = checkpoint["ads"]
    on_page = [index for index, (_advertiser, creative) in enumerate(ads) if creative in page_ids]
    listed = sorted({*search["listed"], *on_page})
    pages = search["pages"] + 1
    cutoff = search.get("passed") and datetime.fromtimestamp(search["passed"], UTC)
    # `without_strays` returns None if too many of the page's ads are out of order.
    is_unordered = (
        search.get("is_unordered") or without_strays(last_shown_times(page.ads), cutoff) is None
    )
    back_to = None if is_unordered else listed_back_to(page.ads)
    reached_at = back_to.timestamp() if back_to else None
    if page.next_cursor is None:
        reached_at = _END_OF_RESULTS
    has_passed_all = all(_has_passed(reached_at, last_shown) for last_shown in checkpoint["times"])
    if len(listed) == len(ads) or has_passed_all or pages >= max_search_pages(len(ads)):
        return {
            **checkpoint,
            "search": None,
            "shown": {**checkpoint["shown"], placement: listed},
            "reached": {**checkpoint["reached"], placement: reached_at},
        }
    search = {**search, "cursor": page.next_cursor, "pages": pages, "listed": listed}
    return {**checkpoint, "search": {**search, "passed": reached_at, "is_unordered": is_unordered}}


def add_placements(connection: Connection, domain: str, ads: Mapping[AdKey, Placements]) -> None:
    """Add to what is known about where some ads of a domain were shown."""
    rows = [
        {"advertiser_id": advertiser, "creative_id": creative, **asdict(placements)}
        for (advertiser, creative), placements in ads.items()
    ]
    lock_advertisers(connection, (advertiser for advertiser, _creative in ads))
    connection.execute(_MERGE_PLACEMENTS, {"domain": domain, "ads": json.dumps(rows)})


def _store_results(
    connection: Connection,
    domain: DomainName,
    checkpoint: Mapping[str, Any],
    placements: Sequence[str],
) -> None:
    indexes_by_placement = {
        placement: set(checkpoint["shown"][placement]) for placement in placements
    }
    removed_advertisers = set(
        connection.scalars(_SELECT_REMOVED_ADVERTISERS, {"domain": domain.name})
    )
    ads = {}
    for index, (advertiser, creative) in enumerate(checkpoint["ads"]):
        # Keep only definite results: the ad was found, or the search would have had to find it.
        was_shown_in = {}
        last_shown = checkpoint["times"][index]
        for placement, listed in indexes_by_placement.items():
            if index in listed:
                was_shown_in[placement] = True
            elif advertiser in removed_advertisers:
                continue
            elif _would_list(placement, checkpoint["reached"][placement], last_shown):
                was_shown_in[placement] = False
        if was_shown_in:
            ads[advertiser, creative] = _to_placements(was_shown_in)
    add_placements(connection, domain.name, ads)


def _would_list(placement: str, reached_at: float | None, last_shown: float | None) -> bool:
    """Return whether a search would have listed an ad, had it been shown in the placement."""
    if is_platform(placement) and (last_shown or inf) < PLATFORMS_BEGIN.timestamp():
        return False
    return _has_passed(reached_at, last_shown)


def _has_passed(reached_at: float | None, last_shown: float | None) -> bool:
    """Return whether a search that has gone back to `reached_at` is past an ad's last showing."""
    return reached_at is not None and (last_shown or 0) > reached_at


def _to_placements(was_shown_in: Mapping[str, bool]) -> Placements:
    """Split results such as `{"DE": True, "youtube": False}` into countries and platforms."""

    def shown_among(codes: Collection[str]) -> Sequence[str] | None:
        return [code for code in codes if was_shown_in[code]] if codes else None

    return Placements(
        countries=shown_among([code for code in was_shown_in if not is_platform(code)]),
        platforms=shown_among([code for code in was_shown_in if is_platform(code)]),
        looked_up=list(was_shown_in),
    )
