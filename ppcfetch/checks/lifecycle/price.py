"""Estimate what a check (one update of a domain's ads) costs in searches, or billed requests.

One search returns a page of 100 ads, most recently shown first. A full check reads all pages. A
short check (`FetchKind.REFRESH`) reads back to the high-water mark, before which all ads are
stored. A check stops at its ceiling, or spending limit, and can be continued later. A domain is
partly read if a check has stopped and none has completed.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.checks.lifecycle.fetch import (
    REREAD_TOP_AFTER,
    Fetch,
    FetchKind,
    WalkScope,
    choose_fetch_kind,
)
from ppcfetch.formatting import _, number, plural

_CONFIRM_SEARCHES = 2
"""Confirming an empty response takes a retry, and a control query for a domain that has ads."""
RETRY_SEARCHES = 4
"""The most searches that a continued check wastes on an expired cursor: two tries, each with a
control query. This also covers one bad response (two searches) and a full last page (one)."""
_TOTAL_TOLERANCE = 1.05
"""A check may find a few more ads than the total, since ads start and expire while it runs."""
RETRY_STOPPED_AFTER = timedelta(days=30)
"""For this long after a check has stopped, the next check is assumed to need more searches."""


@dataclass(frozen=True, slots=True)
class DomainSize:
    """The facts about a domain that determine a check's cost. The defaults mean an unknown domain.

    `mark` is the high-water mark. `walked_at` is the end of the last full check, and `checked_at`
    of the last complete check. `short_requests` is the usual cost of a short check.
    """

    now: datetime
    ordinary: int = DEFAULT_SEARCH_CEILING
    """The default ceiling: the searches that a check may use without anybody's consent."""
    mark: datetime | None = None
    walked_at: datetime | None = None
    checked_at: datetime | None = None
    ads: int = 0
    agreed_ads: int = 0
    """The most ads that a complete check has read. Their cost counts as already accepted."""
    short_requests: int = 1
    doubted_from: datetime | None = None
    """While a loss of ads is unconfirmed: how far back the check that noticed the loss had read."""
    partly_read_ads: int = 0
    """For a partly read domain: the number of stored ads."""
    partly_read_mark: datetime | None = None
    """For a partly read domain: the high-water mark of the stopped checks."""
    tried_pages: int = 0
    """The most pages (if over one) of a recently stopped check that no complete check followed."""
    early_count: int | None = None
    """For a partly read domain: the number of running ads, if a check has read them all."""

    @property
    def is_unknown(self) -> bool:
        """Whether nothing is known about the number of ads yet."""
        return self.checked_at is None and not self.ads


@dataclass(frozen=True, slots=True)
class CheckCost:
    """How far a check reads, and its cost in searches."""

    kind: FetchKind
    until: datetime | None
    """How far back a short check reads."""
    estimate: int
    ceiling: int
    ordinary: int
    """The default ceiling, which needs no consent. `ceiling` applies once a user has agreed."""
    unattended: int
    """The ceiling if no user can be prompted: in the schedule, the API and commands."""
    is_known: bool = True
    """False if the source gives no total, or one that the ads found so far have disproved."""

    @property
    def needs_agreement(self) -> bool:
        """Whether the estimate exceeds the default ceiling, so that a user must accept the cost."""
        return self.estimate > self.ordinary

    def allowed(self, accepted: int | None, *, is_unattended: bool = False) -> int:
        """Return the ceiling to apply, given the searches that a user has `accepted`, if any."""
        if is_unattended and accepted is None:
            return self.unattended
        return max(min(accepted or 0, self.ceiling), self.ordinary)


def price_check(size: DomainSize, reach: WalkScope, running: Fetch | None = None) -> CheckCost:
    """Return the cost of a domain's next check, or the remaining cost of the check `running`."""
    # Decide how far back the check reads. `reach` holds the settings for that.
    kind = choose_fetch_kind(
        size.mark, size.walked_at, now=size.now, full_every=reach.full_every, full=reach.full
    )
    until = size.mark - reach.overlap if size.mark and kind is FetchKind.REFRESH else None
    # An unconfirmed loss of ads calls for a full check. If that is ruled out, repeat the short one.
    if size.doubted_from and reach == reach.without_full_checks:
        kind, until = FetchKind.REFRESH, size.doubted_from
    # A check keeps its kind, except that continuing a partly read domain always reads everything.
    if running and not (running.needs_consent and size.partly_read_ads):
        kind, until = running.kind, running.until
    # Estimate the pages. The archive's total is a range, ignored if we have found many more ads.
    found_ads = max(size.partly_read_ads, running.found if running else 0)
    total = running.total if running else None
    if total and found_ads > total.upper * _TOTAL_TOLERANCE:
        total = None
    is_known = True
    pages_read = running.pages if running else 0
    # `short_requests` grows with the ads found, so a stopped check always seems nearly done. Trust
    # that estimate only if it exceeds the pages read by a margin.
    end_margin = _CONFIRM_SEARCHES if running and running.needs_consent and pages_read else 0
    if kind is FetchKind.REFRESH and pages_read + end_margin <= size.short_requests:
        estimate = size.short_requests
    elif total:  # A full check, or a short check that has proved longer than expected.
        estimate = ceil((total.lower + total.upper) / 2 / PAGE_SIZE)
    else:
        estimate = _full_check_cost(max(size.ads, found_ads)) if size.ads or size.checked_at else 1
        is_known = not running or size.ads > found_ads
    estimate = max(estimate - pages_read, 1)
    if running and running.finished_at and size.now - running.finished_at > REREAD_TOP_AFTER:
        estimate += pages_read if running.needs_consent else 0  # Its cursor may have expired.
    # Derive the ceilings. A stopped check (`needs_consent`) also needs room for an expired cursor.
    ceiling = with_margin(estimate) if estimate > size.ordinary else size.ordinary
    if running and running.needs_consent and is_known:
        ceiling = max(ceiling, estimate + RETRY_SEARCHES)
    agreed = with_margin(_full_check_cost(size.agreed_ads)) if size.agreed_ads else 0
    return CheckCost(
        kind, until, estimate, ceiling, size.ordinary, max(agreed, size.ordinary), is_known
    )


def price_short_check(size: DomainSize, reach: WalkScope) -> CheckCost:
    """Return the cost of the short check that the schedule starts in place of a full check.

    For a partly read domain, that check reads the newest ads within the default ceiling.
    """
    if size.checked_at or size.partly_read_mark is None:
        return price_check(size, reach.without_full_checks)
    until, limit = size.partly_read_mark - reach.overlap, size.ordinary
    return CheckCost(FetchKind.REFRESH, until, 1, ceiling=limit, ordinary=limit, unattended=limit)


def estimate_regular_check(size: DomainSize, reach: WalkScope) -> int:
    """Return the searches of a domain's usual short check, once a full check has completed.

    For a partly read domain without an exact count this is an upper bound: all its ads may run.
    """
    if size.early_count is not None:
        return size.early_count // PAGE_SIZE + 1
    return price_check(size, reach.without_full_checks).estimate


def estimate_remaining(size: DomainSize, stopped: Fetch) -> int:
    """Return the schedule's estimate of the searches needed to finish a stopped check.

    A short check's length is unknown, so users are shown the cost of the whole domain. The schedule
    instead expects the usual pages, plus pages for the ads added since. The archive reports its
    total as a range. After a failed try the upper bound is used, as a check that stops is wasted.
    """
    remaining = price_check(size, WalkScope(), stopped).estimate
    if stopped.is_refresh and size.checked_at:
        total_pages = size.short_requests
        if total := stopped.total:
            listed_ads = total.upper if size.tried_pages else (total.lower + total.upper) / 2
            added_ads = listed_ads - size.agreed_ads
            total_pages += ceil(added_ads / PAGE_SIZE) if total.lower > size.agreed_ads else 0
            total_pages = min(total_pages, _full_check_cost(total.upper))
        is_outdated = stopped.finished_at and size.now - stopped.finished_at > REREAD_TOP_AFTER
        remaining = max(total_pages - stopped.pages, 1) + (stopped.pages if is_outdated else 0)
    # Assume at least a third more pages than any recent attempt that failed to finish.
    tried = max(size.tried_pages, stopped.pages)
    return max(remaining, with_margin(tried) - stopped.pages) if tried > 1 else remaining


def with_margin(estimate: int) -> int:
    """Return the ceiling of an estimate: a third more, for growth and repeated requests."""
    return max(ceil(estimate * 4 / 3), estimate + _CONFIRM_SEARCHES)


def describe_price(estimate: int, ceiling: int, *, is_minimum: bool = False) -> str:
    """Return a price such as "about 60 searches, at most 80".

    With `is_minimum`, it begins with "at least": an unchecked domain counts as one search, but may
    take any number.
    """
    searches = plural(estimate, "{} search", "{} searches")
    template = _("at least {}, at most {}") if is_minimum else _("about {}, at most {}")
    return template.format(searches, number(ceiling))


def _full_check_cost(ads: int) -> int:
    """Return the pages that `ads` fill, plus one to reread the first page or confirm "no ads"."""
    return 1 if 0 < ads <= PAGE_SIZE else max(ceil(ads / PAGE_SIZE), 1) + 1
