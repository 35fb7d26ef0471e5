"""Decide which check of a due domain fits into a watcher's share, and give the check its ceiling.

**A domain is never worse off with a stopped check than without.** The stopped check is continued if
its rest fits. Otherwise the domain gets the short check that it would have had without it.

A full check that a short one can replace gets the spare searches or a tenth of what the watcher has
left, within a day's allowance, and is postponed otherwise. A check that nothing can replace gets
the spare searches or half, so that the watcher's other domains go on. A first check starts with an
ordinary look-up's ceiling; `consent` says whether it may be continued.
"""

from dataclasses import dataclass, replace
from math import inf

from ppcfetch.fetching.refresh.fetch import SAME_TOP, Fetch, FetchKind, WalkScope
from ppcfetch.fetching.refresh.price import Size, price_check, price_short_check, with_margin
from ppcfetch.tracking.watches.share import Due

_OPTIONAL_PART = 0.1
_NEEDED_PART = 0.5


@dataclass(frozen=True, slots=True)
class Room:
    """The requests that a watcher's next check can draw on."""

    spare: float
    """What nobody's short checks need."""
    left: float = 0
    """Of the watcher's own share."""
    allowance: int | None = None
    """What is left of the watcher's allowance for the day, if they have one."""
    per_day: int | None = None
    """That allowance for a whole day. A larger check would hold up all their watches for days."""

    def part(self, of_share: float) -> float:
        """Return the spare requests or a part of the share, whichever is more."""
        return max(self.spare, self.left * of_share, 1)


def fit_check(due: Due, size: Size, reach: WalkScope, room: Room) -> Due | None:
    """Return the check to start or to continue; None if the domain has to wait for its turn."""
    stopped = due.stopped
    if stopped is None:
        return _fit_new(due, size, reach, room)
    if room.allowance == 0:
        return None
    new = replace(due, stopped=None, replaces=stopped)
    new = _fit_new(new, size, reach, room, may_be_full=False)
    has_short = price_check(size, reach.without_full_checks).kind is FetchKind.REFRESH
    is_optional = has_short and stopped.kind is FetchKind.FULL and stopped.needs_consent
    most = min(room.part(_OPTIONAL_PART if is_optional else _NEEDED_PART), _or_all(room.allowance))
    if due.may_continue:
        if continued := _fit_rest(due, stopped, size, most):
            return continued
        if has_short and _may_be_near_its_end(due, stopped, size):
            return replace(due, requests=new.requests, ceiling=new.ceiling)
    return new if due.may_replace else None


def _may_be_near_its_end(due: Due, stopped: Fetch, size: Size) -> bool:
    """Return whether a new check's searches are better spent on a stopped short check.

    Nobody knows how far a short check has to go, so its rest is priced like the whole domain. On a
    busy day it lacks only a few pages. After an hour it would have to read its beginning again.
    """
    if not stopped.is_refresh or stopped.finished_at is None:
        return stopped.is_refresh
    return due.is_first_stop and size.now - stopped.finished_at < SAME_TOP


def _fit_new(
    due: Due, size: Size, reach: WalkScope, room: Room, *, may_be_full: bool = True
) -> Due:
    price, short = price_check(size, reach), price_short_check(size, reach)
    is_first = size.checked_at is None
    most = short.estimate + room.part(_OPTIONAL_PART)
    may_be_full = may_be_full and price.estimate <= _or_all(room.per_day)
    postpones = price.kind is not short.kind and not (may_be_full and price.estimate <= most)
    if postpones:
        price = short
    ceiling = max(price.ceiling, int(min(price.unattended, most)))
    if is_first or (short.kind is FetchKind.FULL and price.estimate > room.part(_NEEDED_PART)):
        ceiling = price.ordinary
    requests = min(price.estimate, ceiling)
    return replace(due, requests=requests, postpones_full=postpones, ceiling=ceiling)


def _fit_rest(due: Due, stopped: Fetch, size: Size, most: float) -> Due | None:
    """Return the continuation if the rest fits.

    After one continuation in vain the estimate has proved wrong, so the pages so far must fit too.
    The ceiling allows for the whole domain, since nobody knows how far a short check has to go.
    """
    rest = price_check(size, WalkScope(), stopped).estimate
    if rest + (stopped.pages if due.was_continued else 0) > most:
        return None
    whole = max(price_check(size, WalkScope(full=True)).estimate, rest + stopped.pages)
    return replace(due, requests=rest, ceiling=int(min(with_margin(whole), most)))


def _or_all(requests: int | None) -> float:
    return inf if requests is None else requests
