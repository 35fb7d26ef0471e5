"""The archive and its rate limit, as a walk sees them."""

from datetime import timedelta
from typing import Protocol

from ppcfetch.archive.ad import Advertiser, ArchivePage, Query
from ppcfetch.archive.egress import Permit
from ppcfetch.errors import ArchiveUnreadable, Retryable
from ppcfetch.pool import Pool


class Archive(Protocol):
    """The public ad archive."""

    def page(self, query: Query, cursor: str | None, *, via: str) -> ArchivePage:
        """Request one page of a search over an egress; cursor None is the first page.

        A page without ads and cursor says that nothing is left. After a cursor this can be true,
        because ads that were shown again have moved to the top, or a mistake of the archive.

        Raises: ArchiveUnavailable, ArchiveThrottled, ArchiveBlocked, ArchiveRejected or
        ArchiveChanged, always within the client's deadline.
        """
        ...

    def advertiser(self, advertiser_id: str, *, via: str) -> Advertiser | None:
        """Request an advertiser; None if the archive does not know the ID. Raises: like `page`."""
        ...


class RateLimiter(Protocol):
    """How often each egress may call the archive and when it must rest, shared by all workers."""

    def acquire(self, pool: Pool) -> Permit | timedelta:
        """Count a call and return its permit, or return how long to wait."""
        ...

    def succeeded(self, permit: Permit) -> None:
        """Report an answered call: the rate recovers slowly and the breaker closes."""
        ...

    def failed(self, permit: Permit, error: Retryable) -> timedelta | None:
        """Report a failed call; return None if its egress can still be used.

        Otherwise the egress rests. Return the time until any egress is free, zero if one is.
        """
        ...

    def suspect(self, permit: Permit, error: ArchiveUnreadable) -> None:
        """Rest the egress of an unreadable answer, if there is another one to use."""
        ...
