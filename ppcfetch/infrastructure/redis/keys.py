"""Names of Redis keys. They share a hash tag, so a Lua script touches only one cluster slot.

A pool is a group of workers with its own stream of jobs. An egress is a route to Google's ad
archive, such as one proxy.
"""

from dataclasses import dataclass

from ppcfetch.pool import Pool

CONSUMER_GROUP = "workers"


@dataclass(frozen=True, slots=True)
class Keys:
    """Key names under one prefix, which contains the hash tag in braces."""

    prefix: str = "{ppcfetch}"

    @property
    def live(self) -> str:
        """The hash from a job's ID to its current stream message, as ``<pool>|<message id>``."""
        return f"{self.prefix}:live"

    @property
    def dead(self) -> str:
        """The stream of dead letters."""
        return f"{self.prefix}:dead"

    @property
    def epoch(self) -> str:
        """A value that is compared with PostgreSQL's copy to detect that Redis lost its data."""
        return f"{self.prefix}:epoch"

    @property
    def probe(self) -> str:
        """A short-lived key that is written to test whether Redis accepts writes."""
        return f"{self.prefix}:probe"

    @property
    def absent(self) -> str:
        """A key that never exists, for testing harmlessly which commands our login may run."""
        return f"{self.prefix}:absent"

    @property
    def database_alarm(self) -> str:
        """A flag that operators have been notified of the current database outage."""
        return f"{self.prefix}:database-alarm"

    @property
    def counts(self) -> str:
        """The hash of metric counters, summed over all processes."""
        return f"{self.prefix}:counts"

    def stream(self, pool: Pool) -> str:
        """The stream of one pool."""
        return f"{self.prefix}:{pool}"

    def consumer(self, name: str) -> str:
        """The lock on a consumer name; its value says which process has it."""
        return f"{self.prefix}:consumer:{name}"

    def alive(self, process_key: int) -> str:
        """The sign of life of a worker process that has jobs; see `ppcfetch.queue.liveness`."""
        return f"{self.prefix}:alive:{process_key}"

    @staticmethod
    def pool_of(name: str) -> Pool | None:
        """Return the pool of a consumer name such as `bulk.1`, or None if it names no pool."""
        pool = name.rpartition(".")[0]
        return Pool(pool) if pool in set(Pool) else None

    def pace(self, egress: str) -> str:
        """The token bucket and circuit breaker of one egress."""
        return f"{self.prefix}:pace:{egress}"

    @property
    def failure_streak(self) -> str:
        """The state shared by all egresses: the number of consecutive unanswered requests."""
        return f"{self.prefix}:pace"

    @property
    def active_processes(self) -> str:
        """The processes that recently asked for permission to send a request, and when."""
        return f"{self.prefix}:askers"

    @property
    def live_and_streams(self) -> list[str]:
        """The keys for Lua scripts that handle job messages: `live`, then each pool's stream."""
        return [self.live, *(self.stream(pool) for pool in Pool)]


PICTURE_KEYS, SCRIPT_KEYS = Keys("{ppcfetch}:pictures"), Keys("{ppcfetch}:scripts")
"""Ad previews come from other hosts than the archive, so their rate limits have separate keys."""
