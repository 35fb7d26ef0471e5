"""The control query, with which archive clients distinguish "no ads" from a silent block.

A control query is a search for a domain that is known to have ads, such as google.com. If that
search is empty too, an empty result for another domain cannot be trusted.
"""

import threading
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.wire.response import EmptyBody
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveUnavailable, ControlHasNoAds
from ppcfetch.infrastructure.clock import Clock, SystemClock

type Search = Callable[[Query, float], ArchivePage]
"""Requests a query's first page, given a deadline on the monotonic clock."""


class ControlHistory(Protocol):
    """The (control domain, country) pairs for which ads were found. A plain set qualifies."""

    def add(self, pair: tuple[DomainName, str], /) -> None:
        """Record that the domain has ads in the country."""

    def __contains__(self, pair: tuple[DomainName, str], /) -> bool:
        """Return whether the domain has had ads in the country."""


class ControlQuery:
    """Runs the control query, and caches a success for `ttl`.

    The archive returns ``{}`` to a blocked client, and for a request that it no longer understands.
    The cache is short-lived, because until it expires a new block looks like "no ads".

    Results may also be empty for just one country, so an installation that is restricted to a
    country runs the query there. If the domain has never had ads there, a second, worldwide query
    distinguishes a block from a domain that does not advertise in that country.
    """

    def __init__(
        self,
        domain: DomainName,
        ttl: timedelta,
        clock: Clock | None = None,
        history: ControlHistory | None = None,
    ) -> None:
        self._clock = clock or SystemClock()
        self._domain = domain
        self._history: ControlHistory = set() if history is None else history
        self._ttl_seconds = ttl.total_seconds()
        self._valid_until = 0.0
        self._lock = threading.Lock()

    def confirm(self, search: Search, *, deadline: float, country: str | None = None) -> None:
        """Raise unless an empty result can be trusted. `deadline` is on the monotonic clock.

        Raises: ArchiveBlocked if the control query is empty too. The archive's format may have
        changed instead, but assuming a block only delays requests and loses no job. ControlHasNoAds
        if the domain has ads only outside `country`. Any error of `search`.
        """
        if not self._lock.acquire(timeout=max(deadline - time.monotonic(), 0)):
            raise ArchiveUnavailable("no time was left to check an empty answer")
        try:
            if self._clock.monotonic() >= self._valid_until:
                self._require_ads(search, deadline, country)
                self.remember()
        finally:
            self._lock.release()

    def remember(self) -> None:
        """Cache a success. Any search that finds ads is as good as a control query."""
        self._valid_until = self._clock.monotonic() + self._ttl_seconds

    def forget(self) -> None:
        """Drop the cached success, so that the next `confirm` sends the query."""
        self._valid_until = 0.0

    def _require_ads(self, search: Search, deadline: float, country: str | None) -> None:
        if self._has_ads(search, deadline, country):
            if country:
                self._history.add((self._domain, country))
            return
        never_had_ads_there = country and (self._domain, country) not in self._history
        if never_had_ads_there and self._has_ads(search, deadline, None):
            raise ControlHasNoAds(
                f"the control domain {self._domain} has no ads that were shown in"
                f" {country_phrase(country)}, so an empty answer cannot be confirmed"
                " (PPCFETCH_ARCHIVE_CONTROL_DOMAIN)"
            )
        raise ArchiveBlocked(f"the archive answers nothing, not even for {self._domain}")

    def _has_ads(self, search: Search, deadline: float, country: str | None) -> bool:
        try:
            return bool(search(Query(self._domain, country), deadline).ads)
        except EmptyBody:
            return False
