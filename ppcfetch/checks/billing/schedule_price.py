"""Estimate what the scheduler's checks of a watched domain take, in billed searches of 100 ads.

The scheduler mostly runs *short* checks, which read only the recently shown ads. A domain is
*partly read* while its first check, stopped by its spending limit, has yet to be completed.
"""

from math import ceil

from ppcfetch.archive.ad import PAGE_SIZE, TotalRange
from ppcfetch.checks.billing import price
from ppcfetch.checks.billing.domain_size import DomainSize
from ppcfetch.checks.billing.page_count import full_check_pages
from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckKind


def price_short_check(size: DomainSize, depth: CheckDepth) -> price.CheckPrice:
    """Return the price of the short check that the scheduler would start now."""
    if size.checked_at is None and size.partly_read_mark:
        # Nobody has agreed to pay for the whole domain. Read only the ads shown since its stopped
        # checks began, which should be one page, and allow no more than the default ceiling.
        until, ceiling = size.partly_read_mark - depth.overlap, size.default_ceiling
        return price.CheckPrice(
            CheckKind.SHORT, until, estimate=1, default_ceiling=ceiling, unattended_ceiling=ceiling
        )
    return price.price_check(size, depth.without_full_checks)


def estimate_regular_check(size: DomainSize, depth: CheckDepth) -> int:
    """Return the searches of each short check once the domain has been read completely."""
    if size.partly_read_running_ads is not None:  # A short check reads about the running ads.
        return size.partly_read_running_ads // PAGE_SIZE + 1
    # For any other domain without a complete check, this prices all its ads: they may all run.
    return price.price_check(size, depth.without_full_checks).estimate


def estimate_remaining(size: DomainSize, stopped: Check) -> int:
    """Return the searches that the scheduler budgets for finishing a stopped check."""
    has_complete_check = size.checked_at is not None
    if stopped.is_short and has_complete_check:
        # `price_remainder` would give the worst case, all ads. A budget needs the likely one.
        remaining = max(_short_pages_after_growth(size, stopped.total) - stopped.pages, 1)
        if price.may_have_to_restart(stopped, size.now):
            remaining += stopped.pages
    else:
        remaining = price.price_remainder(size, stopped).estimate

    # If 30 pages were not enough, expect a third more: at least 40. A single page shows nothing.
    insufficient_pages = max(size.insufficient_pages, stopped.pages)
    if insufficient_pages > 1:
        return max(remaining, price.with_margin(insufficient_pages) - stopped.pages)
    return remaining


def _short_pages_after_growth(size: DomainSize, total: TotalRange | None) -> int:
    """Return the pages of a short check, given the `total` of ads that the archive reports now.

    If short checks took 5 pages at 4,000 ads, a total of 5,000 to 6,000 adds 15 pages.
    """
    pages = size.short_check_pages
    if total is None:
        return pages
    if total.lower > size.most_ads_read:
        # If a check has already proved too short, assume the most, so as not to waste another.
        ads = total.upper if size.insufficient_pages else (total.lower + total.upper) / 2
        pages += ceil((ads - size.most_ads_read) / PAGE_SIZE)
    return min(pages, full_check_pages(total.upper))
