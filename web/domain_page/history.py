"""The latest checks of a domain: how each ended, and what it found."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.words import STATES, count_ads
from ppcfetch.events import event
from ppcfetch.events.kinds import Kind
from ppcfetch.events.ranking import merge
from ppcfetch.events.selection import with_details
from ppcfetch.events.timeline import read_check_events
from ppcfetch.events.words import describe, quote
from ppcfetch.refresh.fetch import Fetch, FetchState
from ppcfetch.words import _, plural
from web.http.visitor import services

MOST_NAMED = 2
"""Events that `history_of` names for a check."""
KINDS = {
    AdFormat.TEXT: _("text ads"),
    AdFormat.IMAGE: _("image ads"),
    AdFormat.VIDEO: _("video ads"),
    AdFormat.UNKNOWN: _("other ads"),
}


@dataclass(frozen=True, slots=True)
class Event:
    """An event of a check, as `history_of` returns it."""

    what: str
    advertiser: str
    words: str
    count: int


@dataclass(frozen=True, slots=True)
class Check:
    """A row of the table of checks."""

    fetch: Fetch
    summary: str
    events: Sequence[Event] = ()
    is_own: bool = False


def checks_of(
    page: DomainPage, user_id: int | None, events: Sequence[event.Event]
) -> Sequence[Check]:
    """Return the finished checks of a domain, newest first. The bar shows the active one."""
    ended = [fetch for fetch in page.fetches if fetch.state is not FetchState.ACTIVE]
    oldest = min((fetch.id for fetch in ended if fetch.state is FetchState.DONE), default=None)
    return [
        Check(
            fetch,
            _summary(fetch, _found_by(fetch, events), is_oldest=fetch.id == oldest),
            is_own=fetch.is_requested_by(user_id),
        )
        for fetch in ended
    ]


def history_of(page: DomainPage, user_id: int | None) -> Sequence[Check]:
    """Return `checks_of` with the most important events of each, for programs that call this."""
    read = services().catalogue.read
    events = read(read_check_events, page)
    return [
        replace(check, events=list(map(_named, read(with_details, ranked[:MOST_NAMED]))))
        for check in checks_of(page, user_id, events)
        for ranked in [merge(_found_by(check.fetch, events))]
    ]


def _found_by(fetch: Fetch, events: Sequence[event.Event]) -> Sequence[event.Event]:
    return [one for one in events if one.fetch_id == fetch.id]


def _named(one: event.Event) -> Event:
    return Event(describe(one).label, one.advertiser, quote(next(iter(one.shown), None)), one.ads)


def _summary(fetch: Fetch, events: Sequence[event.Event], *, is_oldest: bool) -> str:
    """Return how a check ended, and how much it found."""
    if fetch.state is not FetchState.DONE:
        found = _("{} found before that").format(count_ads(fetch.found)) if fetch.found else ""
        return ", ".join(filter(None, (STATES[fetch.state], found)))
    if is_oldest and fetch.new == fetch.found:
        return _("First check: {}").format(count_ads(fetch.found))
    if turn := next((one for one in events if one.kind in {Kind.TAKEN_DOWN, Kind.ADS_BACK}), None):
        return describe(turn).label
    if new := sum(one.new_ads for one in events):
        return plural(new, "{} new ad", "{} new ads")
    if fetch.shrunk or not (fetch.found or fetch.is_refresh):
        return (
            _("only {} found").format(count_ads(fetch.found)) if fetch.found else _("no ads found")
        )
    older = plural(fetch.new, "{} more ad stored", "{} more ads stored")
    return older if fetch.new else _("nothing new")
