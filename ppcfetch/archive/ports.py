"""The protocols through which jobs use the ad archive and its rate limiter.

An egress is a proxy or the direct connection; `via` is its name.
"""

from datetime import timedelta
from typing import Protocol

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query
from ppcfetch.archive.egress import Permit
from ppcfetch.errors import ArchiveUnreadable, Retryable
from ppcfetch.pool import Pool


class Archive(Protocol):
    """The public ad archive."""

    def page(self, query: Query, cursor: str | None, *, via: str) -> ArchivePage:
        """Request one page of search results; the first page if `cursor` is None.

        A page with neither ads nor a cursor means that no ads remain. After a cursor, that may be a
        mistake of the archive, or true because ads that were shown again have moved to the top.

        Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveBlocked, ArchiveRejected or
        ArchiveChanged, always within the client's deadline.
        """
        ...

    def advertiser(self, advertiser_id: str, *, via: str) -> Advertiser | None:
        """Request an advertiser; None if the archive does not know the ID. Raises: like `page`."""
        ...


class RateLimiter(Protocol):
    """Enforces each egress's request rate and cooldowns across all workers."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        ...

    def succeeded(self, permit: Permit) -> None:
        """Report a successful call: the rate recovers slowly and the circuit breaker closes."""
        ...

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call; return None if its egress can still be used.

        Otherwise the egress cools down. Return the time until any egress is free, possibly zero.
        """
        ...

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        """Cool down an egress that gave an unparsable response, unless it is the only egress."""
        ...
