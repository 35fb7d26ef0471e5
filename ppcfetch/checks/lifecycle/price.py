"""Estimate what a check costs in searches, the requests that a provider bills.

One search returns a page of 100 ads, most recently shown first. A full check reads all pages. A
short check reads back to the high-water mark, before which all ads are stored. A check stops at its
ceiling, or spending limit, and can be continued later. A domain is partly read if a check has
stopped and none has completed.
"""

from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.ad import TotalRange
from ppcfetch.archive.pace import DEFAULT_SEARCH_CEILING
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.checks.lifecycle.check import (
    REREAD_TOP_AFTER,
    Check,
    CheckDepth,
    CheckKind,
    choose_check_kind,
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
    """The facts about a domain that decide a check's cost. The defaults mean an unknown domain."""

    now: datetime
    ordinary: int = DEFAULT_SEARCH_CEILING
    """The default ceiling: the searches that a check may use without anybody's agreement."""
    mark: datetime | None = None
    """The high-water mark."""
    walked_at: datetime | None = None
    """The end of the last full check."""
    checked_at: datetime | None = None
    """The end of the last complete check, full or short."""
    ads: int = 0
    agreed_ads: int = 0
    """The most ads that a complete check has read. Their cost counts as already accepted."""
    short_requests: int = 1
    """The usual cost of a short check."""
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

    kind: CheckKind
    until: datetime | None
    """How far back a short check reads."""
    estimate: int
    ceiling: int
    ordinary: int
    """The default ceiling, which needs no agreement. `ceiling` applies once a user has agreed."""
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


def price_check(size: DomainSize, depth: CheckDepth, started: Check | None = None) -> CheckCost:
    """Return the cost of a domain's next check, or the remaining cost of the check `started`."""
    kind, until = _choose_range(size, depth, started)
    total_pages, is_known = _estimate_total_pages(size, kind, started)
    pages_read = started.pages if started else 0
    estimate = max(total_pages - pages_read, 1)
    is_stopped = started is not None and started.needs_consent
    if is_stopped and _may_have_expired_cursor(started, size.now):
        estimate += pages_read  # The check may have to begin again.

    ceiling = with_margin(estimate) if estimate > size.ordinary else size.ordinary
    if is_stopped and is_known:  # Leave room to find out that the cursor has expired.
        ceiling = max(ceiling, estimate + RETRY_SEARCHES)
    already_agreed = with_margin(_full_check_cost(size.agreed_ads)) if size.agreed_ads else 0
    unattended = max(already_agreed, size.ordinary)
    return CheckCost(kind, until, estimate, ceiling, size.ordinary, unattended, is_known)


def _choose_range(
    size: DomainSize, depth: CheckDepth, started: Check | None
) -> tuple[CheckKind, datetime | None]:
    """Return the kind of the check, and how far back it reads if it is short."""
    if started:
        # A check keeps its kind, except that continuing a partly read domain reads everything.
        continues_partly_read = started.needs_consent and size.partly_read_ads > 0
        if not continues_partly_read:
            return started.kind, started.until
    # An unconfirmed loss of ads calls for a full check. If that is ruled out, repeat the short one.
    if size.doubted_from and depth == depth.without_full_checks:
        return CheckKind.SHORT, size.doubted_from
    kind = choose_check_kind(
        size.mark, size.walked_at, now=size.now, full_every=depth.full_every, full=depth.full
    )
    until = size.mark - depth.overlap if size.mark and kind is CheckKind.SHORT else None
    return kind, until


def _estimate_total_pages(
    size: DomainSize, kind: CheckKind, started: Check | None
) -> tuple[int, bool]:
    """Return the pages of the whole check, including those read, and `CheckCost.is_known`."""
    pages_read = started.pages if started else 0
    # `short_requests` grows with the ads found, so a stopped check always seems nearly done. Trust
    # that estimate only if it exceeds the pages read by a margin.
    margin = _CONFIRM_SEARCHES if started and started.needs_consent and pages_read else 0
    if kind is CheckKind.SHORT and pages_read + margin <= size.short_requests:
        return size.short_requests, True

    # This is a full check, or a short check that has proved longer than expected. The archive's
    # total is a range, which is ignored if we have found many more ads.
    found_ads = max(size.partly_read_ads, started.found if started else 0)
    total = started.total if started else None
    if total and found_ads <= total.upper * _TOTAL_TOLERANCE:
        return ceil((total.lower + total.upper) / 2 / PAGE_SIZE), True
    pages = 1 if size.is_unknown else _full_check_cost(max(size.ads, found_ads))
    has_outgrown_stored_count = started is not None and found_ads >= size.ads
    return pages, not has_outgrown_stored_count


def _may_have_expired_cursor(check: Check | None, now: datetime) -> bool:
    stopped_at = check.finished_at if check else None
    return stopped_at is not None and now - stopped_at > REREAD_TOP_AFTER


def price_short_check(size: DomainSize, depth: CheckDepth) -> CheckCost:
    """Return the cost of the short check that the schedule starts in place of a full check.

    For a partly read domain, that check reads the newest ads within the default ceiling.
    """
    if size.checked_at or size.partly_read_mark is None:
        return price_check(size, depth.without_full_checks)
    until, limit = size.partly_read_mark - depth.overlap, size.ordinary
    return CheckCost(CheckKind.SHORT, until, 1, ceiling=limit, ordinary=limit, unattended=limit)


def estimate_regular_check(size: DomainSize, depth: CheckDepth) -> int:
    """Return the searches of a domain's usual short check, once a full check has completed.

    For a partly read domain without an exact count this is an upper bound: all its ads may run.
    """
    if size.early_count is not None:
        return size.early_count // PAGE_SIZE + 1
    return price_check(size, depth.without_full_checks).estimate


def estimate_remaining(size: DomainSize, stopped: Check) -> int:
    """Return the schedule's estimate of the searches needed to finish a stopped check.

    A short check's length is unknown, so users are shown the cost of the whole domain. The schedule
    instead expects only `_expected_short_pages`.
    """
    remaining = price_check(size, CheckDepth(), stopped).estimate
    if stopped.is_short and size.checked_at:
        remaining = max(_expected_short_pages(size, stopped.total) - stopped.pages, 1)
        if _may_have_expired_cursor(stopped, size.now):
            remaining += stopped.pages
    longest_attempt = max(size.tried_pages, stopped.pages)
    if longest_attempt <= 1:
        return remaining
    # Assume at least a third more pages than any recent attempt that failed to finish.
    return max(remaining, with_margin(longest_attempt) - stopped.pages)


def _expected_short_pages(size: DomainSize, total: TotalRange | None) -> int:
    """Return the usual pages of a short check, plus those of the ads that the domain has gained.

    The archive reports its `total` as a range, such as 700 to 800 ads. The middle is used, but the
    upper bound after a failed try, as a check that stops is wasted.
    """
    pages = size.short_requests
    if total is None:
        return pages
    if total.lower > size.agreed_ads:  # The domain has certainly gained ads.
        listed_ads = total.upper if size.tried_pages else (total.lower + total.upper) / 2
        pages += ceil((listed_ads - size.agreed_ads) / PAGE_SIZE)
    return min(pages, _full_check_cost(total.upper))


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
    if 0 < ads <= PAGE_SIZE:
        return 1
    return max(ceil(ads / PAGE_SIZE), 1) + 1
