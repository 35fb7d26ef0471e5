"""The control query: "no ads" is believed only while the archive shows ads for another domain."""

import threading
import time
from collections.abc import Callable
from datetime import timedelta
from typing import Protocol

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.only_country import country_phrase
from ppcfetch.archive.wire.answer import EmptyBody
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveUnavailable, ControlHasNoAds
from ppcfetch.infrastructure.clock import Clock, SystemClock

Search = Callable[[Query, float], ArchivePage]
"""Requests the first page of a query before a time of the monotonic clock."""


class ControlHistory(Protocol):
    """The pairs of a control domain and a country for which ads were found. A set will do."""

    def add(self, found: tuple[DomainName, str], /) -> None:
        """Note that the domain has ads in the country."""

    def __contains__(self, found: tuple[DomainName, str], /) -> bool:
        """Return whether the domain has had ads in the country."""


class Control:
    """Checks that a domain known to have ads still has some.

    The archive answers ``{}`` to a blocked client and to a request that it no longer understands.
    A good check is remembered only briefly: until it is repeated, a new block looks like "no ads"
    for every domain.

    A source may also answer nothing for one country alone, so the query carries an installation's
    only country. If it has never found ads there, a query for all countries tells a block from a
    domain that does not advertise there.
    """

    def __init__(
        self,
        domain: DomainName,
        memory: timedelta,
        clock: Clock | None = None,
        history: ControlHistory | None = None,
    ) -> None:
        self._clock = clock or SystemClock()
        self._domain = domain
        self._history: ControlHistory = set() if history is None else history
        self._memory = memory.total_seconds()
        self._good_until = 0.0
        self._lock = threading.Lock()

    def confirm(self, search: Search, *, by: float, country: str | None = None) -> None:
        """Return if an empty answer can be believed; `by` is a time of the monotonic clock.

        Raises: ArchiveBlocked if the control query finds nothing either. The cause can also be a
        change of the archive, but a block rests the egress and loses no job. Errors of `search`.
        ControlHasNoAds if the domain has ads only outside `country`.
        """
        if not self._lock.acquire(timeout=max(by - time.monotonic(), 0)):
            raise ArchiveUnavailable("no time was left to check an empty answer")
        try:
            if self._clock.monotonic() < self._good_until:
                return
            domain = self._domain
            if not self._has_ads(search, by, country):
                is_unproven = country and (domain, country) not in self._history
                if is_unproven and self._has_ads(search, by, None):
                    raise ControlHasNoAds(
                        f"the control domain {domain} has no ads that were shown in"
                        f" {country_phrase(country)}, so an empty answer cannot be confirmed"
                        " (PPCFETCH_ARCHIVE_CONTROL_DOMAIN)"
                    )
                raise ArchiveBlocked(f"the archive answers nothing, not even for {domain}")
            if country:
                self._history.add((domain, country))
            self.remember()
        finally:
            self._lock.release()

    def remember(self) -> None:
        """Note that a search has just found ads, which is what the control query would show."""
        self._good_until = self._clock.monotonic() + self._memory

    def forget(self) -> None:
        """Check again at the next confirmation, however recent the last one was."""
        self._good_until = 0.0

    def _has_ads(self, search: Search, by: float, country: str | None) -> bool:
        try:
            return bool(search(Query(self._domain, country), by).ads)
        except EmptyBody:
            return False
