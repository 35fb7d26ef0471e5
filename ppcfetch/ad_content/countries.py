"""The job that finds out in which countries and on which platforms a domain's ads are shown.

A user wants to know which ads of shop.example run in Germany. The ad archive's results do not say,
but a search can be filtered by one placement: a country or platform, such as `DE` or `youtube`. So
the job searches once for each placement, and notes which of the domain's ads are listed.

Results come most recently shown first, so a search need not read them all. If a search of `DE` has
gone back to 3 May without listing an ad that was last shown on 10 May, the ad was not shown there
(or the archive has dropped it). Results are sometimes out of order; then only reaching their end
proves that an ad is absent. The job is a generator, which yields to the worker between its steps.
"""

import json
from collections.abc import Collection, Generator, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from functools import partial
from typing import NotRequired, TypedDict, cast

from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.placements import max_search_pages
from ppcfetch.ad_content.window import AdKey, current_ads_sql, lock_advertisers, newest_ads_sql
from ppcfetch.archive.ad import Ad
from ppcfetch.archive.order import last_shown_times, listed_back_to, without_strays
from ppcfetch.archive.placements import PLATFORMS_BEGIN, is_platform, placement_query
from ppcfetch.checks.paging.checkpoint import MAX_RESTARTS
from ppcfetch.checks.paging.fetch_page import ArchiveAccess, fetch_page
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveRejected
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.queue.postgres.kinds import JobStepStore
from ppcfetch.queue.worker_ports import JobRun

_UNDATED = 0
"""The Unix time at which an ad without a date counts as last shown."""
_END_OF_RESULTS = -1
"""The Unix time that a complete search has gone back to, which is past even the undated ads."""


@dataclass(frozen=True, slots=True)
class Placements:
    """The countries and platforms in which an ad was found; None means unknown."""

    countries: Sequence[str] | None = None
    platforms: Sequence[str] | None = None
    looked_up: Sequence[str] = ()
    """The placements with a definite result, whether shown or not shown."""


class _Search(TypedDict):
    """How far the search of one placement has come. It is stored as part of `_Checkpoint`."""

    placement: str
    cursor: str | None
    pages: int
    listed: list[int]
    """The ads found so far, as indexes into the checkpoint's `ads`."""
    passed: NotRequired[float | None]
    """The Unix time that the last page went back to; None if the page proves no ad absent."""
    is_unordered: NotRequired[bool]
    rejected_after: NotRequired[list[int]]
    """The page counts at which the archive rejected a cursor."""


class _Checkpoint(TypedDict):
    """The job's state, which is stored as JSON after each page."""

    ads: list[list[str]]
    """The advertiser ID and creative ID of each ad to look for."""
    times: list[float | None]
    """The Unix time at which each of `ads` was last shown."""
    shown: dict[str, list[int]]
    """The final `listed` of each finished search, by placement."""
    reached: dict[str, float | None]
    """The final `passed` of each finished search, by placement."""
    search: NotRequired[_Search | None]


def read_countries(
    run: JobRun,
    *,
    access: ArchiveAccess,
    database: Engine,
    steps: JobStepStore,
    preview_limit: int,
    countries: Sequence[str],
) -> Iterator[None]:
    """Search each placement, yielding after each page, then store where the ads are shown.

    The task always has the key `domain`. If a user has requested the job, it also has `person` (the
    user's ID), `placements` (where to search) and `ads` (how many of the newest ads to look for).
    An automatic job searches for up to `preview_limit` active ads in `countries`, a setting that
    may also name platforms.
    Raises: LeaseLost, Retryable, Permanent; `queue.outcome.outcome_for_error` says what each means.
    """
    job = run.lease.job
    domain = DomainName(job.task["domain"])
    placements = job.task.get("placements", countries)
    if "times" in job.checkpoint:
        checkpoint = cast("_Checkpoint", job.checkpoint)
    else:  # a new job, or a stored checkpoint without this key
        checkpoint = _initial_checkpoint(database, domain, preview_limit, job.task.get("ads"))

    remaining = _unfinished(placements, checkpoint)
    while remaining:
        checkpoint = yield from _search_next_page(
            run, domain, remaining[0], checkpoint, access=access
        )
        remaining = _unfinished(placements, checkpoint)
        if remaining:
            steps.save(run, checkpoint)
            yield
    write = partial(_store_results, domain=domain, checkpoint=checkpoint, placements=placements)
    steps.save(run, {}, write=write, ended=True)


def _unfinished(placements: Sequence[str], checkpoint: _Checkpoint) -> list[str]:
    return [placement for placement in placements if placement not in checkpoint["shown"]]


def _initial_checkpoint(
    database: Engine, domain: DomainName, preview_limit: int, ad_count: int | None
) -> _Checkpoint:
    """Choose the ads to look for: the newest `ad_count`, or if that is None, the active ads.

    An `ad_count` of 0 stands for `preview_limit`.
    """
    if ad_count is None:
        active_ads = current_ads_sql(domain.name, preview_limit)
        ads_query = t"SELECT advertiser_id, creative_id, last_shown FROM ({active_ads}) newest"
    elif ad_count == 0:
        ads_query = newest_ads_sql(domain.name, preview_limit)
    else:
        ads_query = newest_ads_sql(domain.name, ad_count)
    with translate_db_errors(), database.connect() as connection:
        rows = run_sql(connection, ads_query).all()
    return _Checkpoint(
        ads=[[row.advertiser_id, row.creative_id] for row in rows],
        times=[_unix_time(row.last_shown) for row in rows],
        shown={},
        reached={},
    )


def _unix_time(moment: datetime | None) -> float | None:
    return moment.timestamp() if moment else None


def _search_next_page(
    run: JobRun,
    domain: DomainName,
    placement: str,
    checkpoint: _Checkpoint,
    *,
    access: ArchiveAccess,
) -> Generator[None, None, _Checkpoint]:
    """Fetch the next page of results for a placement, and return the updated checkpoint."""
    search = checkpoint.get("search")
    if not search or search["placement"] != placement:
        search = _Search(placement=placement, cursor=None, pages=0, listed=[])
    query = placement_query(domain, placement)
    updated = checkpoint.copy()
    try:
        page = yield from fetch_page(run, query, search["cursor"], access=access)
    except ArchiveRejected:
        if not _may_restart(search):
            raise
        updated["search"] = _restarted(search)
        return updated

    search = _after_page(search, page.ads, page.next_cursor, checkpoint["ads"])
    if _is_finished(search, checkpoint):
        updated["search"] = None
        updated["shown"] = checkpoint["shown"] | {placement: search["listed"]}
        updated["reached"] = checkpoint["reached"] | {placement: search["passed"]}
    else:
        updated["search"] = search
    return updated


def _may_restart(search: _Search) -> bool:
    """Return whether to start over after a rejection: a postponed job's cursor may have expired."""
    if search["cursor"] is None:
        return False
    rejections = search.get("rejected_after", [])
    is_new_rejection = search["pages"] not in rejections
    return is_new_rejection and len(rejections) < MAX_RESTARTS


def _restarted(search: _Search) -> _Search:
    rejections = [*search.get("rejected_after", []), search["pages"]]
    return {**search, "cursor": None, "pages": 0, "passed": None, "rejected_after": rejections}


def _after_page(
    search: _Search, page_ads: Sequence[Ad], next_cursor: str | None, wanted: list[list[str]]
) -> _Search:
    """Return the state of a search for the `wanted` ads after one more page of results."""
    page_ids = {ad.creative_id for ad in page_ads}
    listed = set(search["listed"])
    for index, (_advertiser, creative) in enumerate(wanted):
        if creative in page_ids:
            listed.add(index)

    is_unordered = search.get("is_unordered") or _is_out_of_order(page_ads, search.get("passed"))
    gone_back_to: float | None
    if next_cursor is None:
        gone_back_to = _END_OF_RESULTS
    elif is_unordered:
        gone_back_to = None
    else:
        gone_back_to = _unix_time(listed_back_to(page_ads))
    return {
        **search,
        "cursor": next_cursor,
        "pages": search["pages"] + 1,
        "listed": sorted(listed),
        "passed": gone_back_to,
        "is_unordered": is_unordered,
    }


def _is_out_of_order(page_ads: Sequence[Ad], previous_time: float | None) -> bool:
    cutoff = None
    if previous_time:
        cutoff = datetime.fromtimestamp(previous_time, UTC)
    # `without_strays` returns None if too many of the page's ads are out of order.
    return without_strays(last_shown_times(page_ads), cutoff) is None


def _is_finished(search: _Search, checkpoint: _Checkpoint) -> bool:
    ad_count = len(checkpoint["ads"])
    has_found_all = len(search["listed"]) == ad_count
    has_passed_all = all(_has_passed(search["passed"], time) for time in checkpoint["times"])
    return has_found_all or has_passed_all or search["pages"] >= max_search_pages(ad_count)


def add_placements(connection: Connection, domain: str, ads: Mapping[AdKey, Placements]) -> None:
    """Add to what is known about where some ads of a domain were shown."""
    rows = [
        {"advertiser_id": advertiser, "creative_id": creative, **asdict(placements)}
        for (advertiser, creative), placements in ads.items()
    ]
    lock_advertisers(connection, (advertiser for advertiser, _creative in ads))
    # Adds placements and never removes any: `united` is our SQL function for the union of two
    # arrays. Inserts the row if the ad's preview has not been read yet.
    merge_placements = t"""
        INSERT INTO ad_content AS stored (
            domain, advertiser_id, creative_id, countries, platforms, looked_up, looked_up_at
        )
        SELECT {domain}, advertiser_id, creative_id, countries, platforms, looked_up,
            -- The time of each result, by placement.
            (SELECT coalesce(jsonb_object_agg(placement, now()), '{{}}')
                FROM unnest(looked_up) placement)
        FROM json_populate_recordset(NULL::ad_content, CAST({json.dumps(rows)} AS json))
        ORDER BY advertiser_id, creative_id
        ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE
        SET countries = united(excluded.countries, stored.countries),
            platforms = united(excluded.platforms, stored.platforms),
            looked_up = united(excluded.looked_up, stored.looked_up),
            looked_up_at = stored.looked_up_at || excluded.looked_up_at
    """
    run_sql(connection, merge_placements)


def _store_results(
    connection: Connection, domain: DomainName, checkpoint: _Checkpoint, placements: Sequence[str]
) -> None:
    """Store the definite results: an ad was found, or the search would have had to find it."""
    # The archive has taken down these advertisers' ads, so their absence from a search proves
    # nothing.
    removed_advertisers_query = t"""
        SELECT advertiser_id FROM domain_advertisers WHERE domain = {domain.name} AND is_removed
    """
    removed_advertisers = set(run_sql(connection, removed_advertisers_query).scalars())
    listed_in = {placement: set(checkpoint["shown"][placement]) for placement in placements}

    placements_by_ad = {}
    for index, (advertiser, creative) in enumerate(checkpoint["ads"]):
        last_shown = checkpoint["times"][index]
        is_removed = advertiser in removed_advertisers
        was_shown_in = {}
        for placement, listed in listed_in.items():
            gone_back_to = checkpoint["reached"][placement]
            if index in listed:
                was_shown_in[placement] = True
            elif not is_removed and _would_list(placement, gone_back_to, last_shown):
                was_shown_in[placement] = False
        if was_shown_in:
            placements_by_ad[advertiser, creative] = _to_placements(was_shown_in)
    add_placements(connection, domain.name, placements_by_ad)


def _would_list(placement: str, gone_back_to: float | None, last_shown: float | None) -> bool:
    """Return whether a search would have listed an ad, had it been shown in the placement."""
    if is_platform(placement) and last_shown and last_shown < PLATFORMS_BEGIN.timestamp():
        return False  # the ad ended before the archive began to record platforms
    return _has_passed(gone_back_to, last_shown)


def _has_passed(gone_back_to: float | None, last_shown: float | None) -> bool:
    """Return whether a search that has gone back to a time is past an ad's last showing."""
    if gone_back_to is None:
        return False
    return (last_shown or _UNDATED) > gone_back_to


def _to_placements(was_shown_in: Mapping[str, bool]) -> Placements:
    """Split results such as `{"DE": True, "youtube": False}` into countries and platforms."""

    def shown_among(codes: Collection[str]) -> Sequence[str] | None:
        if not codes:
            return None  # unknown, whereas an empty list means "in none of these"
        return [code for code in codes if was_shown_in[code]]

    return Placements(
        countries=shown_among([code for code in was_shown_in if not is_platform(code)]),
        platforms=shown_among([code for code in was_shown_in if is_platform(code)]),
        looked_up=list(was_shown_in),
    )
