"""The resources that a worker's job handlers and periodic tasks share."""

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field

from ppcfetch.ad_content.preview_queue import PREVIEW_SLOTS
from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.transport import Transport
from ppcfetch.checks.permits.gate import Gate
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.queue.postgres.kinds import HooksByKind, JobStepStore
from ppcfetch.settings import Settings
from ppcfetch.wiring.pacing import Limiters, open_gate, open_limiters

_EGRESSES_PER_PREVIEW_SLOT = 4


@dataclass(frozen=True, slots=True)
class Tools:
    """The resources from which job handlers are built. Register any cleanup on `stack`."""

    stack: ExitStack
    settings: Settings
    addresses: Addresses
    database: Engine
    redis: Connections
    clock: Clock
    consumer: str
    """The worker's consumer name in Redis, such as `bulk.1`."""
    kinds: HooksByKind
    """The hooks that run when a job ends or is retried, by kind of job."""
    connect: Callable[[Proxy | None], Transport] = Transport
    """Opens an HTTP connection to the archive, directly or through a proxy."""
    stopping: ExitStack = field(default_factory=ExitStack)
    """Callbacks to run as soon as the worker begins to shut down."""

    @property
    def steps(self) -> JobStepStore:
        """The store in which handlers save a job's progress."""
        return JobStepStore(self.database, self.clock, self.kinds)


def rate_limiters(tools: Tools) -> Limiters:
    """Publish this worker's limits, and return a rate limiter for each kind of request."""
    return open_limiters(
        tools.settings, tools.database, tools.redis, tools.clock, consumer=tools.consumer
    )


def search_gate(tools: Tools) -> Gate:
    """Return the gate, which decides which waiting job may send the next search."""
    return open_gate(
        tools.settings, tools.database, tools.redis, tools.clock, consumer=tools.consumer
    )


def preview_slots(settings: Settings) -> int:
    """Return the number of domains whose previews may be downloaded at once in the background.

    One thread keeps several egresses (proxies) busy, so every fourth egress adds one domain.
    """
    return PREVIEW_SLOTS + len(settings.egresses) // _EGRESSES_PER_PREVIEW_SLOT
