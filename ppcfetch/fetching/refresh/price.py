"""The price of a check at a provider, and whether the check is short or full."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.pace import ORDINARY_SEARCHES
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.fetching.refresh.fetch import SAME_TOP, Fetch, FetchKind, WalkScope, kind_of
from ppcfetch.words import _, number, plural

_CONFIRMATION = 2
"""The searches that confirm an empty response: its repeat, and the control query."""
REPEATS = 4
"""The most searches that a continued check loses before it gives up an expired cursor: two replies,
each with a control query. One bad reply costs at most two, and a list's full last page one."""
_OUTGROWN = 1.05
"""A check may find a few more ads than the total, since ads start and expire while it runs."""
TRIED_AGAIN_AFTER = timedelta(days=30)
"""For so long, a check that has stopped shows that the next one needs more searches than it had."""


@dataclass(frozen=True, slots=True)
class Size:
    """What is known of a domain before a check; by default nothing."""

    now: datetime
    ordinary: int = ORDINARY_SEARCHES
    """The searches that a look-up may use without anybody's agreement."""
    mark: datetime | None = None
    walked_at: datetime | None = None
    checked_at: datetime | None = None
    ads: int = 0
    agreed_ads: int = 0
    """The most ads that one check has read to its end. Somebody has agreed to pay for as many."""
    short_requests: int = 1
    doubted_from: datetime | None = None
    """While a takedown is in doubt: how far back the check has read that raised the doubt."""
    partly_read_ads: int = 0
    """Until a check is complete: the ads that are stored."""
    partly_read_mark: datetime | None = None
    """Until a check is complete: the `mark` of the checks that have stopped."""
    tried_pages: int = 0
    """The most pages that a check has lately read in vain, if more than one, with none complete."""
    early_count: int | None = None
    """Until a check is complete: the running ads, if a check has read beyond them."""

    @property
    def is_unknown(self) -> bool:
        """Whether no check has told anything about the number of ads yet."""
        return self.checked_at is None and not self.ads


@dataclass(frozen=True, slots=True)
class Price:
    """How far a check reads, and its cost in searches."""

    kind: FetchKind
    until: datetime | None
    """How far back a short check reads."""
    estimate: int
    ceiling: int
    ordinary: int
    unattended: int
    """The ceiling where nobody can be asked: in the schedule, the API and commands."""
    is_known: bool = True
    """False if the source gives no total, or one that the ads found so far have disproved."""

    @property
    def needs_agreement(self) -> bool:
        """Whether a person has to see the price before the check may use its ceiling."""
        return self.estimate > self.ordinary

    def allowed(self, accepted: int | None, *, is_unattended: bool = False) -> int:
        """Return the searches that the check may use if somebody has accepted so many."""
        if is_unattended and accepted is None:
            return self.unattended
        return max(min(accepted or 0, self.ceiling), self.ordinary)


def price_check(size: Size, reach: WalkScope, running: Fetch | None = None) -> Price:
    """Return the price of a domain's next check, or of the rest of the `running` one."""
    kind = kind_of(
        size.mark, size.walked_at, now=size.now, full_every=reach.full_every, full=reach.full
    )
    until = size.mark - reach.overlap if size.mark and kind is FetchKind.REFRESH else None
    if size.doubted_from and reach == reach.without_full_checks:
        kind, until = FetchKind.REFRESH, size.doubted_from
    # The rest of a partly read domain is all of it, also after a check of its newest ads.
    if running and not (running.needs_consent and size.partly_read_ads):
        kind, until = running.kind, running.until
    found = max(size.partly_read_ads, running.found if running else 0)
    total = running.total if running else None
    if total and found > total.upper * _OUTGROWN:
        total = None
    is_known = True
    pages = running.pages if running else 0
    # What a check finds raises `short_requests`, so a stopped one always seems to be near its end.
    near_end = _CONFIRMATION if running and running.needs_consent and pages else 0
    if kind is FetchKind.REFRESH and pages + near_end <= size.short_requests:
        estimate = size.short_requests
    elif total:  # also of a short check that has proved longer than expected
        estimate = ceil((total.lower + total.upper) / 2 / PAGE_SIZE)
    else:
        estimate = _full_check(max(size.ads, found)) if size.ads or size.checked_at else 1
        is_known = not running or size.ads > found
    estimate = max(estimate - pages, 1)
    if running and running.finished_at and size.now - running.finished_at > SAME_TOP:
        estimate += pages if running.needs_consent else 0  # to read the top again
    ceiling = with_margin(estimate) if estimate > size.ordinary else size.ordinary
    if running and running.needs_consent and is_known:
        ceiling = max(ceiling, estimate + REPEATS)
    agreed = with_margin(_full_check(size.agreed_ads)) if size.agreed_ads else 0
    return Price(
        kind, until, estimate, ceiling, size.ordinary, max(agreed, size.ordinary), is_known
    )


def price_short_check(size: Size, reach: WalkScope) -> Price:
    """Return the price of the check that the schedule starts in place of a full one.

    If the domain has never been read whole, it reads the newest ads with the unasked searches.
    """
    if size.checked_at or size.partly_read_mark is None:
        return price_check(size, reach.without_full_checks)
    until, most = size.partly_read_mark - reach.overlap, size.ordinary
    return Price(FetchKind.REFRESH, until, 1, ceiling=most, ordinary=most, unattended=most)


def estimate_regular_check(size: Size, reach: WalkScope) -> int:
    """Return the searches of a domain's usual short check, once the domain has been read whole.

    For a partly read domain without an exact count this is an upper bound: all its ads may run.
    """
    if size.early_count is not None:
        return size.early_count // PAGE_SIZE + 1
    return price_check(size, reach.without_full_checks).estimate


def estimate_rest(size: Size, stopped: Fetch) -> int:
    """Return the searches that the schedule expects the rest of a stopped check to take.

    Nobody knows how far a short check has to go. A person is shown the price of the whole domain.
    The schedule expects the usual pages, and those of the ads that the archive has gained. Its
    total is rounded, and a check that falls short is wasted, so after one the upper end counts.
    """
    rest = price_check(size, WalkScope(), stopped).estimate
    if stopped.is_refresh and size.checked_at:
        whole = size.short_requests
        if total := stopped.total:
            listed = total.upper if size.tried_pages else (total.lower + total.upper) / 2
            gained = listed - size.agreed_ads
            whole += ceil(gained / PAGE_SIZE) if total.lower > size.agreed_ads else 0
            whole = min(whole, _full_check(total.upper))
        is_outdated = stopped.finished_at and size.now - stopped.finished_at > SAME_TOP
        rest = max(whole - stopped.pages, 1) + (stopped.pages if is_outdated else 0)
    tried = max(size.tried_pages, stopped.pages)
    return max(rest, with_margin(tried) - stopped.pages) if tried > 1 else rest


def with_margin(estimate: int) -> int:
    """Return the ceiling of an estimate: a third more, for growth and repeated requests."""
    return max(ceil(estimate * 4 / 3), estimate + _CONFIRMATION)


def describe_price(estimate: int, ceiling: int, *, is_minimum: bool = False) -> str:
    """Return a price such as "about 60 searches, at most 80".

    With `is_minimum`, it begins with "at least": an unchecked domain counts as one search, but may
    take any number.
    """
    searches = plural(estimate, "{} search", "{} searches")
    words = _("at least {}, at most {}") if is_minimum else _("about {}, at most {}")
    return words.format(searches, number(ceiling))


def _full_check(ads: int) -> int:
    """Return the pages, and one more to read the top again or to confirm that there are no ads."""
    return 1 if 0 < ads <= PAGE_SIZE else max(ceil(ads / PAGE_SIZE), 1) + 1
