"""Estimate how many pages a check reads: for its price, its waiting time and its progress bar.

A *full* check reads all of a domain's ads, 100 to a page. Its length follows from the `total` that
the archive reports, a range such as 700 to 800, or else from the ads that earlier checks counted.
A *short* check reads only the recently shown ads, and is about as long as the last short check.
If the last check has missed running ads, the next one reads all running ads again.
"""

from collections.abc import Collection
from math import ceil
from typing import NamedTuple

from sqlalchemy import Connection

from ppcfetch.archive.ad import PAGE_SIZE, TotalRange
from ppcfetch.checks.billing.domain_size import DomainSize, read_sizes
from ppcfetch.checks.lifecycle.check import Check, CheckKind
from ppcfetch.infrastructure.database.sql import run_sql

_TOTAL_TOLERANCE = 1.05  # Ads start and expire while a check runs, so it may find a few more.
_MIN_PAGES_LEFT = 2


class Length(NamedTuple):
    """The pages of a whole check. Unless the length `is_known`, they are only a minimum."""

    pages: int
    is_known: bool


def full_check_pages(ads: int) -> int:
    """Return the pages that a full check reads: 1 for 100 ads, and 4 for 250."""
    if not ads:
        return 2  # An empty page is read twice, to rule out a fault.
    return _with_reread(ceil(ads / PAGE_SIZE))


def new_check_pages(size: DomainSize, kind: CheckKind) -> int:
    """Estimate the length of a check that has not started, for its price."""
    if kind is CheckKind.SHORT:
        return _short_check_pages(size)
    return 1 if size.is_unknown else full_check_pages(max(size.expected_ads, size.unfinished_ads))


def _short_check_pages(size: DomainSize) -> int:
    if size.ads_in_gap:
        return max(size.short_check_pages, full_check_pages(size.ads_in_gap))
    return size.short_check_pages


def revise_length(size: DomainSize, check: Check) -> Length:
    """Estimate the length of a check from what it has found so far, for the price of its rest."""
    if check.kind is CheckKind.SHORT and _fits_usual_length(check, _short_check_pages(size)):
        return Length(_short_check_pages(size), is_known=True)
    # A short check that is longer than usual may read every ad, like a full check.
    found_ads = max(size.partly_read_ads, check.found)
    if check.total and found_ads <= check.total.upper * _TOTAL_TOLERANCE:
        return Length(_listed_pages(check.total), is_known=True)
    # The total is missing or disproved. The earlier count holds until the check has reached it.
    pages = 1 if size.is_unknown else full_check_pages(max(size.expected_ads, found_ads))
    return Length(pages, is_known=found_ads < size.expected_ads)


def _fits_usual_length(check: Check, usual_pages: int) -> bool:
    # `usual_pages` is computed from the stored ads, and so grows with those that this check stores.
    # A check that its spending limit has stopped would thus always seem to be on its last page.
    if check.has_stopped and check.pages:
        return usual_pages - check.pages >= _MIN_PAGES_LEFT
    return check.pages <= usual_pages


def read_lengths(connection: Connection, job_ids: Collection[int]) -> dict[int, int | None]:
    """Estimate the length of each job's check, for its place in the queue; None if unknown."""
    query = t"""
        SELECT job_id, domain, fetches.kind = 'full' AS is_full, fetches.pages,
            jobs.checkpoint ? 'lap' AS is_rereading,  -- only the reread of its first page is left
            coalesce(fetches.total_lower, domains.total_lower) AS min_ads,
            coalesce(fetches.total_upper, domains.total_upper) AS max_ads
        FROM fetches JOIN domains USING (domain) JOIN jobs ON jobs.id = job_id
        WHERE job_id = ANY(CAST({list(job_ids)} AS bigint[]))
    """
    rows = run_sql(connection, query).all()
    short_checks = [row.domain for row in rows if not row.is_full]
    sizes = read_sizes(connection, short_checks) if short_checks else {}
    lengths: dict[int, int | None] = {}
    for row in rows:
        min_pages = row.pages + 1  # The check has not ended yet.
        if row.is_rereading:
            lengths[row.job_id] = min_pages
        elif not row.is_full and _short_check_pages(sizes[row.domain]) >= min_pages:
            lengths[row.job_id] = _short_check_pages(sizes[row.domain])
        elif row.is_full and None not in (row.min_ads, row.max_ads):
            listed_pages = _listed_pages(TotalRange(row.min_ads, row.max_ads))
            lengths[row.job_id] = _with_reread(max(listed_pages, min_pages))
        else:
            lengths[row.job_id] = None
    return lengths


def expected_page_range(check: Check) -> tuple[int, int]:
    """Return the fewest and the most pages of a check, for its progress bar; zeros if unknown."""
    if check.total is None or check.is_short:
        return 0, 0
    return ceil(check.total.lower / PAGE_SIZE), ceil(check.total.upper / PAGE_SIZE)


def _listed_pages(total: TotalRange) -> int:
    return ceil(total.middle / PAGE_SIZE)


def _with_reread(pages: int) -> int:
    """A check of several pages ends by rereading the first, to which ads move while it runs."""
    return pages + 1 if pages > 1 else pages
