"""The control query: "no ads" is believed only while the archive shows ads for another domain."""

import threading
import time
from collections.abc import Callable
from datetime import timedelta

from ppcfetch.archive.ad import ArchivePage, Query
from ppcfetch.archive.wire.answer import EmptyBody
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveUnavailable
from ppcfetch.infrastructure.clock import Clock, SystemClock

Search = Callable[[Query, float], ArchivePage]
"""Requests the first page of a query before a time of the monotonic clock."""


class Control:
    """Checks that a domain known to have ads still has some.

    The archive answers ``{}`` to a blocked client and to a request that it no longer understands.
    A good check is remembered only briefly: until it is repeated, a new block looks like "no ads"
    for every domain.
    """

    def __init__(self, domain: DomainName, memory: timedelta, clock: Clock | None = None) -> None:
        self._clock = clock or SystemClock()
        self._query = Query(domain)
        self._memory = memory.total_seconds()
        self._good_until = 0.0
        self._lock = threading.Lock()

    def confirm(self, search: Search, *, by: float) -> None:
        """Return if an empty answer can be believed; `by` is a time of the monotonic clock.

        Raises: ArchiveBlocked if the control query finds nothing either. The cause can also be a
        change of the archive, but a block rests the egress and loses no job. Errors of `search`.
        """
        if not self._lock.acquire(timeout=max(by - time.monotonic(), 0)):
            raise ArchiveUnavailable("no time was left to check an empty answer")
        try:
            if self._clock.monotonic() < self._good_until:
                return
            if not self._has_ads(search, by):
                domain = self._query.domain
                raise ArchiveBlocked(f"the archive answers nothing, not even for {domain}")
            self.remember()
        finally:
            self._lock.release()

    def remember(self) -> None:
        """Note that a search has just found ads, which is what the control query would show."""
        self._good_until = self._clock.monotonic() + self._memory

    def forget(self) -> None:
        """Check again at the next confirmation, however recent the last one was."""
        self._good_until = 0.0

    def _has_ads(self, search: Search, by: float) -> bool:
        try:
            return bool(search(self._query, by).ads)
        except EmptyBody:
            return False
