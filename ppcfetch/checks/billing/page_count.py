"""Estimate how many pages a check reads: for its price, its waiting time and its progress bar.

A *full* check reads all of a domain's ads, 100 to a page. For 250 ads that is three pages, and then
the first page again (the *reread*), because running ads move to the top meanwhile. The number of
ads comes from the `total` that the archive reports, a range such as 700 to 800, or else from
earlier checks.

A *short* check reads only the recently shown ads, and is about as long as the last short check. If
the last check has missed running ads, the next one reads all running ads again.

| To show | Use |
| --- | --- |
| the price of a new check | `new_check_pages` |
| the price of the rest of a check | `revise_length` |
| the waiting time in the queue | `read_lengths` |
| a progress bar | `expected_page_range` |
"""

from collections.abc import Collection, Mapping
from math import ceil
from typing import Any, NamedTuple

from sqlalchemy import Connection, Row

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
    if size.is_unknown:
        return 1
    return full_check_pages(max(size.expected_ads, size.ads_without_complete_check))


def _short_check_pages(size: DomainSize) -> int:
    if size.ads_in_gap:
        return max(size.short_check_pages, full_check_pages(size.ads_in_gap))
    return size.short_check_pages


def revise_length(size: DomainSize, check: Check) -> Length:
    """Estimate the length of a check from what it has found so far, for the price of its rest."""
    if check.kind is CheckKind.SHORT:
        usual_pages = _short_check_pages(size)
        if _fits_usual_length(check, usual_pages):
            return Length(usual_pages, is_known=True)
        # A short check that is longer than usual may read every ad, like a full check.

    # Believe the archive's total, unless more ads than that have been found already.
    found_ads = max(size.partly_read_ads, check.found)
    if check.total and found_ads <= check.total.upper * _TOTAL_TOLERANCE:
        return Length(_listed_pages(check.total), is_known=True)

    # Otherwise go by the count of earlier checks, until this check has reached that too.
    if found_ads < size.expected_ads:
        return Length(full_check_pages(size.expected_ads), is_known=True)
    if size.is_unknown:
        return Length(1, is_known=False)
    return Length(full_check_pages(found_ads), is_known=False)


def _fits_usual_length(check: Check, usual_pages: int) -> bool:
    if check.has_stopped and check.pages:
        # `usual_pages` is computed from the stored ads, including those that this check has stored.
        # So a stopped check always seems to have about one page left, which proves nothing.
        return usual_pages - check.pages >= _MIN_PAGES_LEFT
    return check.pages <= usual_pages


def read_lengths(connection: Connection, job_ids: Collection[int]) -> dict[int, int | None]:
    """Estimate the length of each job's check, for its place in the queue; None if unknown."""
    select_checks = t"""
        SELECT job_id, domain, fetches.kind = 'full' AS is_full, fetches.pages,
            jobs.checkpoint ? 'lap' AS is_rereading,  -- A lap is a later pass over the top.
            coalesce(fetches.total_lower, domains.total_lower) AS min_ads,
            coalesce(fetches.total_upper, domains.total_upper) AS max_ads
        FROM fetches
        JOIN domains USING (domain)
        JOIN jobs ON jobs.id = fetches.job_id
        WHERE job_id = ANY(CAST({list(job_ids)} AS bigint[]))
    """
    checks = run_sql(connection, select_checks).all()
    short_domains = [check.domain for check in checks if not check.is_full]
    sizes: Mapping[str, DomainSize] = {}
    if short_domains:
        sizes = read_sizes(connection, short_domains)
    return {check.job_id: _active_check_pages(check, sizes) for check in checks}


def _active_check_pages(check: Row[Any], sizes: Mapping[str, DomainSize]) -> int | None:
    min_pages: int = check.pages + 1  # The check has not ended yet.
    if check.is_rereading:
        return min_pages

    if not check.is_full:
        usual_pages = _short_check_pages(sizes[check.domain])
        if usual_pages < min_pages:
            return None  # It is already longer than usual.
        return usual_pages

    if check.min_ads is None or check.max_ads is None:
        return None
    listed_pages = _listed_pages(TotalRange(check.min_ads, check.max_ads))
    return _with_reread(max(listed_pages, min_pages))


def expected_page_range(check: Check) -> tuple[int, int]:
    """Return the fewest and the most pages of a check, for its progress bar; zeros if unknown."""
    if check.total is None or check.is_short:
        return 0, 0
    return ceil(check.total.lower / PAGE_SIZE), ceil(check.total.upper / PAGE_SIZE)


def _listed_pages(total: TotalRange) -> int:
    return ceil(total.middle / PAGE_SIZE)


def _with_reread(pages: int) -> int:
    """A check of several pages ends by rereading the first, to which ads move while it runs."""
    if pages > 1:
        return pages + 1
    return pages
