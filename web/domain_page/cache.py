"""In-process caches for the data and HTML of domain pages.

Entries have a version instead of a TTL. Every request reads the domain's state (a small summary
without the ads) from the database, and uses an entry only if it was built from the same state.
Database triggers record changes in `revisions`, so no writer can forget to invalidate the cache.

The HTML of a whole page is shared only among anonymous visitors.
"""

import threading
from collections import OrderedDict
from collections.abc import Hashable
from dataclasses import replace
from typing import NamedTuple

from flask import current_app

from ppcfetch.catalogue.pages.check import CheckOutcome
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainPage, DomainQuery
from ppcfetch.days import archive_day
from web.domain_page.wordings import Cards, Wordings

MAX_CACHED_ADS = 15_000
"""The capacity of the page data cache, in ads. An ad takes about two kilobytes."""
MAX_CACHED_BYTES = 8 * 2**20
"""The capacity of the HTML cache."""
_MAX_CACHED_CHECKS = 2_000
"""The capacity of the `outcomes` cache. An entry weighs one unit per recent check of its domain."""
_IDS_PER_AD = 25
"""This many ad IDs take as much memory as one fully loaded ad."""
_IDS_PER_OUTLINE = 12
_BASE_WEIGHT = 20
"""The weight of a page without ads."""


class _Entry[T](NamedTuple):
    version: object
    value: T
    weight: int


class VersionedCache[T]:
    """A thread-safe LRU cache that holds one version per key and limits the total weight."""

    def __init__(self, capacity: int) -> None:
        self._capacity = capacity
        self._weight = 0
        self._entries: OrderedDict[Hashable, _Entry[T]] = OrderedDict()
        self._lock = threading.Lock()

    def get(self, key: Hashable, version: object) -> T | None:
        """Return the cached value, or None if it is missing or has another version."""
        with self._lock:
            entry = self._entries.get(key)
            if entry is None or entry.version != version:
                return None
            self._entries.move_to_end(key)
            return entry.value

    def put(self, key: Hashable, version: object, value: T, weight: int) -> None:
        """Replace the key's entry. A value heavier than the whole capacity is not stored."""
        with self._lock:
            if key in self._entries:
                self._weight -= self._entries.pop(key).weight
            if weight <= self._capacity:
                self._entries[key] = _Entry(version, value, weight)
                self._weight += weight
            while self._weight > self._capacity:
                _key, least_recent = self._entries.popitem(last=False)
                self._weight -= least_recent.weight


class PageCache:
    """The caches of one app: page data, which is the same for everybody, and rendered HTML."""

    def __init__(self, catalogue: Catalogue) -> None:
        self._catalogue = catalogue
        self._pages = VersionedCache[DomainPage](MAX_CACHED_ADS)
        # Callers fill these themselves: grouped ads, whole pages, charts, the numbers of new ads
        # that the latest check found, and the inbox's rows or the start page's cards.
        self.tables = VersionedCache[tuple[Wordings, Cards]](MAX_CACHED_ADS // 2)
        self.html = VersionedCache[bytes](MAX_CACHED_BYTES)
        self.charts = VersionedCache[tuple[str, str]](MAX_CACHED_BYTES // 4)
        self.outcomes = VersionedCache[CheckOutcome](_MAX_CACHED_CHECKS)
        self.inbox_rows = VersionedCache[str](MAX_CACHED_BYTES // 2)

    def page(self, query: DomainQuery, state: DomainPage | None = None) -> DomainPage:
        """Return the page data for a query. Pass the domain's `state` if it was just read.

        Most ads are loaded only as outlines: just enough to count, group and sort them.
        """
        state = state or self._catalogue.state(query.domain)
        if not state.ads:
            return state
        page = self._pages.get(query, data_version(state))
        if page is None:
            page = self._catalogue.domain_page(query, outlined=True)
            self._pages.put(query, data_version(page), page, _weight(page))
            return page
        # These fields can change while the version stays the same, so take them from `state`.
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
    """Return the cache of the current Flask app."""
    cache: PageCache = current_app.extensions["ppcfetch.pages"]
    return cache


def data_version(page: DomainPage) -> object:
    """Return a value that changes whenever the data below the page's status bar changes."""
    return page.revision, page.checks, page.last_complete, page.now.date(), archive_day(page.now)


def _weight(page: DomainPage) -> int:
    """Estimate the memory that a page takes, in units of one ad."""
    matches, outlines = page.matches, page.matches.outlines
    collections = (page.payers, page.newest, matches.ads, matches.at_other_times)
    id_count = sum(len(outline.ids) for outline in outlines) + len(outlines) * _IDS_PER_OUTLINE
    return _BASE_WEIGHT + sum(map(len, collections)) + id_count // _IDS_PER_AD
