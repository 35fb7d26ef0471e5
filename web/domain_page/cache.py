"""What a process remembers of domain pages.

Nothing is trusted for a time. Each request reads the domain's state from the database, and an entry
is used only if it was made from the same state.

Triggers record changes in `revisions`, so no writer can forget to. Finished HTML is shared only
among visitors without a session.
"""

import threading
from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import replace
from typing import Generic, TypeVar

from flask import current_app

from ppcfetch.catalogue.pages.check import CheckOutcome
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from ppcfetch.days import archive_day
from web.domain_page.wordings import Cards, Wordings

MOST_ADS = 15_000
"""In the data of all remembered pages together; an ad takes about two kilobytes."""
MOST_BYTES = 8 * 2**20
"""Of finished HTML."""
_MAX_CHECKS = 2_000
"""In the versions of all remembered outcomes together."""
_IDS_PER_AD = 25
"""As many bare IDs take the room of one ad."""
_IDS_PER_OUTLINE = 12
_SMALLEST = 20
"""What a page without ads weighs."""

T = TypeVar("T")


class VersionedCache(Generic[T]):
    """One version of each value, up to a total weight. The least recently used goes first."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._weight = 0
        self._entries: OrderedDict[Hashable, tuple[object, T, int]] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: Hashable, version: object) -> T | None:
        """Return the value if it has this version."""
        with self._lock:
            entry = self._entries.get(key)
            if entry is None or entry[0] != version:
                return None
            self._entries.move_to_end(key)
            return entry[1]

    def put(self, key: Hashable, version: object, value: T, weight: int) -> None:
        """Remember a value in place of its other versions, unless it would take all the room."""
        with self._lock:
            if key in self._entries:
                self._weight -= self._entries.pop(key)[2]
            if weight <= self._capacity:
                self._entries[key] = (version, value, weight)
                self._weight += weight
            while self._weight > self._capacity:
                self._weight -= self._entries.popitem(last=False)[1][2]


class PageCache:
    """The data of pages, which is the same for everybody, and the HTML that strangers get."""

    def __init__(self, catalogue: Catalogue) -> None:
        self._catalogue = catalogue
        self._pages = VersionedCache[DomainPage](MOST_ADS)
        self.tables = VersionedCache[tuple[Wordings, Cards]](MOST_ADS // 2)
        self.html = VersionedCache[bytes](MOST_BYTES)
        self.charts = VersionedCache[str](MOST_BYTES // 4)
        self.outcomes = VersionedCache[CheckOutcome](_MAX_CHECKS)
        self.inbox_rows = VersionedCache[str](MOST_BYTES // 2)

    def page(self, query: DomainQuery, state: DomainPage | None = None) -> DomainPage:
        """Return the catalogue's outlined page. Pass the domain's state if it was just read."""
        state = state or self._catalogue.state(query.domain)
        if not state.ads:
            return state
        page = self._pages.get(query, data_version(state))
        if page is None:
            page = self._catalogue.domain_page(query, outlined=True)
            self._pages.put(query, data_version(page), page, _weight(page))
            return page
        previews = replace(state.previews, read=page.previews.read)
        return replace(
            page,
            now=state.now,
            waiting=state.waiting,
            backlog=state.backlog,
            previews=previews,
            advertiser=state.advertiser,
            is_unlisted=state.is_unlisted,
            promoted_at=state.promoted_at,
        )


def page_cache() -> PageCache:
    """Return the cache of this site."""
    found: PageCache = current_app.extensions["ppcfetch.pages"]
    return found


def data_version(page: DomainPage) -> object:
    """Return something that stays equal as long as all below the bar of a page does."""
    return page.revision, page.fetches, page.complete, page.now.date(), archive_day(page.now)


def _weight(page: DomainPage) -> int:
    choice, outlines = page.choice, page.choice.outlines
    parts = (page.payers, page.newest, choice.ads, choice.at_other_times)
    ids = sum(len(one.ids) for one in outlines) + len(outlines) * _IDS_PER_OUTLINE
    return _SMALLEST + sum(map(len, parts)) + ids // _IDS_PER_AD
