"""Request a check of a domain, for the site, the API and the commands.

Say Ada clicks "Check now" on the page of shop.example. The view describes her click in a
`CheckRequest` and passes it to `request_check`, which has one of three results:

- If a check of the shop is already active, Ada *joins* it and shares its result.
- If the shop's latest check has stopped early, her request may *continue* it from where it stopped.
- Otherwise a new check starts, unless the shop is still fresh or Ada has reached a limit.

A check stops early if it is cancelled or reaches its *ceiling*, the most searches that it may use.
A *search* is one request to the archive that a provider bills. `billing.steps` decides who pays.
"""

from dataclasses import dataclass, field
from datetime import timedelta
from enum import Enum, auto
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


class NeedsExplicitRequest(NotAllowedNow):
    """A visit may not start a check of this domain, because an operator has forgotten it."""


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


class Trigger(Enum):
    """What sent a request, which decides whether anybody can be asked about the cost."""

    PROGRAM = auto()
    """An API client, a command or ppcfetch itself. Nobody is there to be shown a price."""
    CLICK = auto()
    """A user pressed a button on the site, which shows the price of an expensive check.

    An AI assistant's request counts as a click that has accepted no price."""
    VISIT = auto()
    """A user opened the page of an outdated domain, whose form then submitted itself."""


class ReadAll(Enum):
    """Whether the requester agrees that a check reads on beyond the point where it stopped."""

    YES = auto()
    """Continue it, even if that is billed: "Read all" on the site, in the API or in a command."""
    NO = auto()
    """Do not continue it. The site's other buttons say this, and so does a visit."""
    IF_FREE = auto()
    """Continue a check that has reached its ceiling, but only if no provider bills the searches."""


@dataclass(frozen=True, slots=True)
class CheckRequest:
    """A request to check a domain."""

    domain: DomainName
    reason: CheckReason
    asked_by: int | None = None
    """The ID of the requesting user; None if no user is behind the request, as in a command."""
    force: bool = False
    limits: CheckLimits = field(default_factory=CheckLimits)
    trigger: Trigger = Trigger.PROGRAM
    read_all: ReadAll = ReadAll.IF_FREE
    accepted_ceiling: int | None = None
    """The ceiling that the user accepted with the form's price; None if it showed no price."""

    def __post_init__(self) -> None:
        if self.trigger is Trigger.PROGRAM and self.accepted_ceiling is not None:
            raise ValueError("a program is shown no price, so it cannot have accepted a ceiling")

    @property
    def is_explicit(self) -> bool:
        """Whether the request comes from a button, the API or a command, and so is urgent."""
        if self.trigger is Trigger.VISIT:
            return False
        return self.reason in {CheckReason.PERSON, CheckReason.COMMAND}

    @property
    def requester(self) -> str:
        """The name under which the job takes its turn in the queue, such as `user:7`."""
        if self.asked_by is None:
            return str(self.reason)
        return f"user:{self.asked_by}"


@dataclass(frozen=True, slots=True)
class RequestedCheck:
    """The result of a stored request."""

    check: Check
    jobs: tuple[tuple[int, Pool], ...]
    """The ID and pool of each job to publish now, which may include the jobs of other checks."""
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

    The request is committed to PostgreSQL before its job is published to Redis, so it cannot be
    lost once this returns. If Redis is unavailable, the sweeper publishes the job later.

    Raises: NotAllowedNow when the domain is fresh or the requester has reached a limit;
    DatabaseUnavailable when nothing is known to be stored.
    """
    result = checks.request(request)
    # The site's page about privacy promises that its log names neither the domain nor the user.
    log = structlog.get_logger().bind(fetch=result.check.id, reason=str(request.reason))
    if result.joined:
        log.info("fetch.joined")
    else:
        log.info("fetch.requested")
    publish_committed(publisher, result.jobs)
    return result
