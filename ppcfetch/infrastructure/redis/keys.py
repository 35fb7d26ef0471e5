"""The names of all keys; one hash tag, so that a script touches one slot of a cluster."""

from dataclasses import dataclass

from ppcfetch.pool import Pool

GROUP = "workers"


@dataclass(frozen=True, slots=True)
class Keys:
    """Key names under one prefix, which contains the hash tag in braces."""

    prefix: str = "{ppcfetch}"

    @property
    def live(self) -> str:
        """The hash from job id to ``<pool>|<message id>``."""
        return f"{self.prefix}:live"

    @property
    def dead(self) -> str:
        """The stream of dead letters."""
        return f"{self.prefix}:dead"

    @property
    def epoch(self) -> str:
        """The value that tells whether Redis lost everything."""
        return f"{self.prefix}:epoch"

    @property
    def probe(self) -> str:
        """The key that is written to see whether Redis takes writes; it expires at once."""
        return f"{self.prefix}:probe"

    @property
    def absent(self) -> str:
        """A key that nobody writes, to see which commands are allowed."""
        return f"{self.prefix}:absent"

    @property
    def database_alarm(self) -> str:
        """Present while operators know that the database does not work."""
        return f"{self.prefix}:database-alarm"

    @property
    def counts(self) -> str:
        """The hash of what all processes have counted."""
        return f"{self.prefix}:counts"

    def stream(self, pool: Pool) -> str:
        """The stream of one pool."""
        return f"{self.prefix}:{pool}"

    def consumer(self, name: str) -> str:
        """The lock on a consumer name; its value says which process has it."""
        return f"{self.prefix}:consumer:{name}"

    def alive(self, process_key: int) -> str:
        """The sign of life of a worker that has jobs."""
        return f"{self.prefix}:alive:{process_key}"

    @staticmethod
    def pool_of(name: str) -> Pool | None:
        """Return the pool of a consumer name such as bulk.1, None when it is none.

        Older releases put the name of the host in front.
        """
        pool = name.rpartition(".")[0].rpartition(".")[2]
        return Pool(pool) if pool in set(Pool) else None

    def pace(self, egress: str) -> str:
        """The token bucket and the breaker of one way out to the archive."""
        return f"{self.prefix}:pace:{egress}"

    @property
    def paces(self) -> str:
        """What all ways out share: how many calls in a row remained without an answer."""
        return f"{self.prefix}:pace"

    @property
    def askers(self) -> str:
        """The processes that recently asked for permission to send a request, and when."""
        return f"{self.prefix}:askers"

    @property
    def live_and_streams(self) -> list[str]:
        """What every script about live messages touches: the hash, then the pools' streams."""
        return [self.live, *(self.stream(pool) for pool in Pool)]


PICTURES, SCRIPTS = Keys("{ppcfetch}:pictures"), Keys("{ppcfetch}:scripts")
"""For the rate limits of previews, which are on other hosts than the archive."""
