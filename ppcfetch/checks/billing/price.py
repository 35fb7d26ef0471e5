"""Price a check in searches, the requests that a provider bills. One search reads a page of ads.

A price consists of an estimate and a ceiling, at which the check stops. Up to the default ceiling,
say 20 searches, a check needs nobody's agreement. A domain with 5,900 ads is estimated at 60
searches, so its check stops after 20 unless a user agrees to a ceiling of 80.
"""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from math import ceil

from sqlalchemy import Connection

from ppcfetch.checks.billing.domain_size import DomainSize, read_sizes
from ppcfetch.checks.billing.page_count import full_check_pages, new_check_pages, revise_length
from ppcfetch.checks.lifecycle.check import (
    REREAD_TOP_AFTER,
    Check,
    CheckDepth,
    CheckKind,
    CheckState,
)
from ppcfetch.formatting import _, number, plural

_MIN_MARGIN = 2
"""An empty response costs two more searches: a retry, and a test that the archive still answers."""
RETRY_SEARCHES = 4
"""The searches that a continued check wastes if its link to the next page has expired.

It tries the link twice, and after each try it tests whether the archive still answers. The same
number also covers one bad response and a full last page.
"""
_MAX_CANCELLED_AGE = timedelta(days=1)
"""After this time, the ads that a cancelled check has read are outdated."""


@dataclass(frozen=True, slots=True)
class CheckPrice:
    """How far a check reads, and how many searches that takes."""

    kind: CheckKind
    until: datetime | None
    """A short check reads only the ads shown since this time; a full check reads all."""
    estimate: int
    default_ceiling: int
    """The ceiling if a user could be asked, but has not agreed to more."""
    unattended_ceiling: int
    """The ceiling if no user can be asked: in the scheduler, the API and commands."""
    is_known: bool = True
    """False if the number of ads is unknown, so that the estimate is only a minimum."""
    reserve: int = 0
    """The searches that the ceiling must allow beyond the estimate."""
    restart: int = 0
    """The part of the estimate that is spent only if a stopped check has to start again."""

    @property
    def needs_agreement(self) -> bool:
        """Whether a user must agree to the price for the check to finish."""
        return self.estimate > self.default_ceiling

    @property
    def ceiling(self) -> int:
        """The ceiling that a user is shown, and can agree to."""
        ceiling = self.default_ceiling
        if self.needs_agreement:
            ceiling = with_margin(self.estimate)
        return max(ceiling, self.estimate + self.reserve)

    def ceiling_for(self, agreed: int | None, *, is_unattended: bool = False) -> int:
        """Return the ceiling to enforce, if a user has `agreed` to so many searches or to none."""
        if agreed is not None:
            return max(min(agreed, self.ceiling), self.default_ceiling)
        if is_unattended:
            return self.unattended_ceiling
        return self.default_ceiling


def read_price(
    connection: Connection, domain: str, depth: CheckDepth, started: Check | None = None
) -> CheckPrice:
    """Return the price of finishing the check `started`, or else of the domain's next check."""
    size = read_sizes(connection, [domain])[domain]
    if started:
        return price_remainder(size, started)
    return price_check(size, depth)


def price_check(size: DomainSize, depth: CheckDepth) -> CheckPrice:
    """Return the price of a domain's next check."""
    kind, until = size.plan_check(depth)
    estimate = new_check_pages(size, kind)
    return CheckPrice(kind, until, estimate, size.default_ceiling, _unattended_ceiling(size))


def price_remainder(size: DomainSize, check: Check) -> CheckPrice:
    """Return the price of finishing a check that is running, or has stopped."""
    if check.has_stopped and size.is_partly_read:  # Continuing it must read the older ads too.
        check = replace(check, kind=CheckKind.FULL, until=None)
    length = revise_length(size, check)
    estimate = max(length.pages - check.pages, 1)

    reserve = restart = 0
    if check.has_stopped:
        if may_have_to_restart(check, size.now):
            restart = check.pages
        if length.is_known:
            # The price promises an end, so retries must not stop the check just before it.
            reserve = RETRY_SEARCHES

    return CheckPrice(
        check.kind,
        check.until,
        estimate + restart,
        size.default_ceiling,
        _unattended_ceiling(size),
        is_known=length.is_known,
        reserve=reserve,
        restart=restart,
    )


def _unattended_ceiling(size: DomainSize) -> int:
    """Reading as many ads as an earlier complete check did needs no new agreement."""
    if not size.most_ads_read:
        return size.default_ceiling
    return max(with_margin(full_check_pages(size.most_ads_read)), size.default_ceiling)


def with_margin(estimate: int) -> int:
    """Add a third to an estimate, for new ads and repeated searches: 60 becomes 80."""
    return max(ceil(estimate * 4 / 3), estimate + _MIN_MARGIN)


def may_have_to_restart(check: Check, now: datetime) -> bool:
    """Return whether a check stopped so long ago that its link to the next page may not work."""
    return check.finished_at is not None and now - check.finished_at > REREAD_TOP_AFTER


def is_cancelled_midway(check: Check, now: datetime) -> bool:
    """Return whether a check was cancelled, and continuing it is better than starting again.

    Trying an expired link to the next page wastes `RETRY_SEARCHES`. So an older check is worth
    continuing only if that could save more pages than it could waste.
    """
    if check.state is not CheckState.CANCELLED or check.finished_at is None:
        return False
    if may_have_to_restart(check, now):
        return check.pages > RETRY_SEARCHES and now - check.finished_at < _MAX_CANCELLED_AGE
    return check.found > 0


def describe_price(estimate: int, ceiling: int, *, is_minimum: bool = False) -> str:
    """Return "about 60 searches, at most 80", or "at least …" if the estimate `is_minimum`."""
    searches = plural(estimate, "{} search", "{} searches")
    if is_minimum:
        return _("at least {}, at most {}").format(searches, number(ceiling))
    return _("about {}, at most {}").format(searches, number(ceiling))
