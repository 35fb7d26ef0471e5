"""Request a check of a domain, for the site, the API and the commands.

The request is committed to PostgreSQL first, and only then is its job published to Redis.
"""

from dataclasses import dataclass, field
from datetime import timedelta
from typing import Protocol

import structlog

from ppcfetch.checks.lifecycle.check import Check, CheckDepth, CheckReason
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotAllowedNow
from ppcfetch.pool import Pool
from ppcfetch.queue.after_commit import publish_committed
from ppcfetch.queue.ports import Publisher


class AlreadyFresh(NotAllowedNow):
    """The domain was checked recently."""


class TooManyActive(NotAllowedNow):
    """The user has reached the limit of concurrent checks."""


@dataclass(frozen=True, slots=True)
class CheckLimits:
    """The settings that limit how often, how far back and how many domains a user can check."""

    max_age: timedelta = timedelta(0)
    """A domain counts as fresh if its last complete check is younger than this."""
    depth: CheckDepth = field(default_factory=CheckDepth)
    at_once: int | None = None
    """The user's limit of concurrent checks; None for no limit."""
    pages_per_day: int | None = None
    """The user's daily allowance of archive pages; None for no limit."""


@dataclass(frozen=True, slots=True)
class CheckRequest:
    """A request to check a domain."""

    domain: DomainName
    reason: CheckReason
    asked_by: int | None = None
    """The ID of the requesting user."""
    force: bool = False
    """Whether to check the domain even if it is fresh."""
    limits: CheckLimits = field(default_factory=CheckLimits)
    agrees_to_cost: bool | None = None
    """Whether to continue a stopped check. None continues one at its ceiling, if that is free."""
    accepts: int | None = None
    """The maximum cost, in billed searches, that the user was shown."""
    is_unattended: bool = True
    """Whether the request comes from a program, so that no user can be shown the cost."""
    is_visit: bool = False
    """Whether the request was triggered by opening the domain's page, rather than by a button."""

    @property
    def is_explicit(self) -> bool:
        """Whether the request comes from a button, the API or a command, and so is urgent."""
        return self.reason in {CheckReason.PERSON, CheckReason.COMMAND} and not self.is_visit

    @property
    def requester(self) -> str:
        """The name under which the job takes its turn in the queue, such as `user:7`."""
        return str(self.reason) if self.asked_by is None else f"user:{self.asked_by}"


@dataclass(frozen=True, slots=True)
class RequestedCheck:
    """The requested check, and the (ID, pool) of all jobs to publish, including unrelated ones."""

    check: Check
    jobs: tuple[tuple[int, Pool], ...]
    joined: bool
    """Whether the check already existed."""


class Checks(Protocol):
    """Durable storage for checks: a request that has been acknowledged is never lost."""

    def request(self, request: CheckRequest) -> RequestedCheck:
        """Store a request with its job in one transaction, or add it to the active check.

        Raises: AlreadyFresh unless force is on; TooManyActive when the limit is reached.
        """
        ...

    def get(self, check_id: int) -> Check:
        """Return a check. Raises: NotFound."""
        ...

    def cancel(self, check_id: int) -> bool:
        """End an active check now, and keep what was read; return False if it was not active."""
        ...


def request_check(request: CheckRequest, *, checks: Checks, publisher: Publisher) -> RequestedCheck:
    """Return the domain's new or active check, or a stopped one that needs agreement to continue.

    Once this returns, the request is in the database and cannot be lost: while Redis is unavailable
    no message is published, and the sweeper does it later.
    Raises: NotAllowedNow when the domain is fresh or the requester has too many active checks;
    DatabaseUnavailable when nothing is known to be stored.
    """
    result = checks.request(request)
    log = structlog.get_logger().bind(
        fetch=result.check.id, domain=str(request.domain), reason=str(request.reason)
    )
    log.info("fetch.joined" if result.joined else "fetch.requested", asked_by=request.asked_by)
    publish_committed(publisher, result.jobs)
    return result
