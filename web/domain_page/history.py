"""The latest checks of a domain: how each ended, and what it found."""

from collections.abc import Sequence
from dataclasses import dataclass

from ppcfetch.catalogue.views import DomainPage
from ppcfetch.catalogue.words import STATES, count_ads
from ppcfetch.fetching.refresh.fetch import Fetch, FetchState
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news import event
from ppcfetch.tracking.news.words.descriptions import describe
from ppcfetch.words import _, plural


@dataclass(frozen=True, slots=True)
class Event:
    """An event of a check. Only the retired `history_of` fills these in."""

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


def _found_by(fetch: Fetch, events: Sequence[event.Event]) -> Sequence[event.Event]:
    return [one for one in events if one.fetch_id == fetch.id]


def _summary(fetch: Fetch, events: Sequence[event.Event], *, is_oldest: bool) -> str:
    """Return how a check ended, and how much it found."""
    if fetch.state is not FetchState.DONE:
        found = _("{} found before that").format(count_ads(fetch.found)) if fetch.found else ""
        return ", ".join(filter(None, (STATES[fetch.state], found)))
    if is_oldest and fetch.new == fetch.found:
        return _("First check: {}").format(count_ads(fetch.found))
    turns = (one for one in events if one.kind is Kind.TAKEN_DOWN or one.ends_takedown)
    if turn := next(turns, None):
        return describe(turn).label
    if new := sum(one.new_ads for one in events):
        return plural(new, "{} new ad", "{} new ads")
    if fetch.shrunk or not (fetch.found or fetch.is_refresh):
        return (
            _("only {} found").format(count_ads(fetch.found)) if fetch.found else _("no ads found")
        )
    older = plural(fetch.new, "{} more ad stored", "{} more ads stored")
    return older if fetch.new else _("no new ads")
