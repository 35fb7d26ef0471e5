"""Read-only queries on the job queue and rate limits in Redis, for status displays and alarms.

Each worker pool has a stream with one message per runnable job. A worker reads it under a consumer
name, such as `bulk.1`, which it reserves with an expiring key.

- The *owner* of a consumer name is the process that has reserved it.
- A *delivery* is a message that a consumer has received but not acknowledged.
- An *egress* is a rate-limited route to Google's ad archive, such as a proxy.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from redis import Redis
from redis.exceptions import ResponseError

from ppcfetch.archive.egress import EgressStatus
from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import (
    CONSUMER_GROUP,
    PICTURE_KEYS,
    SCRIPT_KEYS,
    Keys,
)
from ppcfetch.infrastructure.redis.scripts import QUEUE_SCRIPTS, RATE_LIMIT_SCRIPTS, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.consumers import MISSING_GROUP_ERRORS, consumers_of, describe_lock_owner
from ppcfetch.queue.redis.signs_of_life import RedisSignsOfLife

KEYS_PER_SCAN = 1000
MAX_COUNTED = 1000


@dataclass(frozen=True, slots=True)
class PoolCounts:
    """How many messages a pool has."""

    undelivered: int
    held: int
    """Messages that were delivered but not yet acknowledged."""
    orphans: int = 0
    """Messages that were read and belong to no consumer: nobody will receive them."""


@dataclass(frozen=True, slots=True)
class MessageLocation:
    """Where a job's live message is."""

    pool: Pool
    message_id: str
    consumer: str | None
    """The consumer that holds the message; None if it is undelivered."""
    idle: timedelta
    """The time since the message was delivered or renewed by a heartbeat."""
    deliveries: int


@dataclass(frozen=True, slots=True)
class ConsumerView:
    """A consumer name, and the process that uses it."""

    pool: Pool
    name: str
    held: int = 0
    """How many deliveries the consumer holds."""
    idle: timedelta | None = None
    """The consumer's idle time; None if it has never polled for messages."""
    owner: str | None = None
    """The host, PID and release of the process; None if no process uses the name."""


class RedisInspector:
    """Reads the streams through one client. Raises: StreamUnavailable, from every method."""

    def __init__(self, client: Redis, keys: Keys) -> None:
        self.signs_of_life = RedisSignsOfLife(client, keys)
        self._client = client
        self._stream_scripts = Scripts(client, QUEUE_SCRIPTS)
        self._rate_limit_scripts = Scripts(client, RATE_LIMIT_SCRIPTS)
        self._keys = keys

    def counts(self, pool: Pool) -> PoolCounts:
        """Count the pool's undelivered, held and orphaned messages atomically."""
        return PoolCounts(*self._stream_scripts.run("counts", [self._keys.stream(pool)]))

    def overdue(self, pool: Pool, idle: timedelta) -> int:
        """Count deliveries that have been idle for this long, up to MAX_COUNTED."""
        return len(self.overdue_messages(pool, idle))

    def overdue_messages(self, pool: Pool, idle: timedelta) -> set[str]:
        """Return the message IDs of the deliveries that `overdue` counts."""
        message_ids = read_overdue_ids(self._client, self._keys.stream(pool), CONSUMER_GROUP, idle)
        return {message_id.decode() for message_id in message_ids}

    def sum_counters(self, prefix: str) -> int:
        """Sum the metric counters, over all processes, whose names start with `prefix`."""
        with translate_redis_errors():
            counts: Any = self._client.hgetall(self._keys.counts)
        return sum(int(count) for name, count in counts.items() if name.startswith(prefix.encode()))

    def has_group(self, pool: Pool) -> bool:
        """Return whether the pool's stream has its consumer group."""
        with translate_redis_errors():
            try:
                groups = command(self._client, "XINFO", "GROUPS", self._keys.stream(pool))
            except ResponseError as exc:
                if "no such key" in str(exc):
                    return False
                raise
        return any(CONSUMER_GROUP.encode() in group for group in groups)

    def consumers(self) -> list[ConsumerView]:
        """List the consumers by pool, including reserved names that have not joined a group."""
        owners = self.owners()
        views = []
        for pool in Pool:
            for member in consumers_of(self._client, self._keys, pool):
                owner = owners.pop(member.name, None)
                views.append(ConsumerView(pool, member.name, member.held, member.idle, owner))
        for name, owner in owners.items():
            owner_pool = self._keys.pool_of(name)
            if owner_pool is not None:
                views.append(ConsumerView(owner_pool, name, owner=owner))
        return sorted(views, key=lambda view: (view.pool, view.name))

    def owners(self) -> dict[str, str]:
        """Map each reserved consumer name to the host, PID and release of its process."""
        prefix = self._keys.consumer("")
        with translate_redis_errors():
            keys = list(self._client.scan_iter(match=f"{prefix}*", count=KEYS_PER_SCAN))
            values = self._client.mget(keys) if keys else []
        return {
            key.decode().removeprefix(prefix): describe_lock_owner(value.decode())
            for key, value in sorted(zip(keys, values, strict=True))
            if isinstance(value, bytes)
        }

    def name_expiries(self, names: Sequence[str]) -> dict[str, timedelta]:
        """Return the TTL of each reserved name. A heartbeat resets it to the job lease duration."""
        with translate_redis_errors(), self._client.pipeline(transaction=False) as pipeline:
            for name in names:
                pipeline.pttl(self._keys.consumer(name))
            ttls = zip(names, pipeline.execute(), strict=True)
        return {name: timedelta(milliseconds=ms) for name, ms in ttls if ms >= 0}

    def egresses(self, names: Sequence[str]) -> list[EgressStatus]:
        """Return the state of each egress, in the order of the names."""
        # For each egress, the Lua script returns the remaining cooldown, whether it is being
        # retried after a failure, its rate in millionths of the full rate, and the last error.
        reply = self._rate_limit_scripts.run("look", [self._keys.pace(name) for name in names])
        statuses = []
        for name, egress_reply in zip(names, reply, strict=True):
            cooldown_ms, is_being_retried, rate_ppm, last_error = egress_reply
            status = EgressStatus(
                name=name,
                rest=timedelta(milliseconds=cooldown_ms),
                trying=bool(is_being_retried),
                rate=rate_ppm / 1_000_000,
                why=last_error.decode(errors="replace"),
            )
            statuses.append(status)
        return statuses

    def shortest_cooldown(self, egresses: Sequence[str]) -> timedelta:
        """Return the shortest remaining cooldown among the egresses; zero if one has none."""
        return min(egress.rest for egress in self.egresses(egresses))

    def has_waited(self, pool: Pool, egresses: Sequence[str], *, within: timedelta) -> bool:
        """Return whether any rate limit has recently made a job of the pool wait."""
        with translate_redis_errors(), self._client.pipeline(transaction=False) as pipeline:
            pipeline.time()
            # Searches, pictures and preview scripts have separate rate limits on each egress.
            for keys in (self._keys, PICTURE_KEYS, SCRIPT_KEYS):
                for egress in egresses:
                    pipeline.hget(keys.pace(egress), f"waited_{pool}")
            server_time, *last_waits_ms = pipeline.execute()
        now_seconds, _microseconds = server_time
        for waited_at_ms in last_waits_ms:
            if not waited_at_ms:
                continue  # This limit has no record of a wait.
            # A wait far in the future means that the server's clock was set back, so ignore it.
            age_seconds = now_seconds - float(waited_at_ms) / 1000
            if abs(age_seconds) < within.total_seconds():
                return True
        return False

    def where(self, job_id: int) -> MessageLocation | None:
        """Return where the job's message is, None if it has none."""
        reply = self._stream_scripts.run("where", self._keys.live_and_streams, [job_id])
        if reply is None:
            return None
        # The Lua script returns "pool|message ID", the consumer or "", idle ms and delivery count.
        pool_and_id, consumer_name, idle_ms, deliveries = reply
        pool, message_id = pool_and_id.decode().split("|")
        consumer = consumer_name.decode() or None
        idle = timedelta(milliseconds=idle_ms)
        return MessageLocation(Pool(pool), message_id, consumer, idle, deliveries)


def read_overdue_ids(client: Redis, stream: str, group: str, idle: timedelta) -> set[bytes]:
    """Return the message IDs of deliveries idle for this long, up to MAX_COUNTED.

    Raises: StreamUnavailable.
    """
    milliseconds = round(idle / timedelta(milliseconds=1))
    with translate_redis_errors():
        try:
            rows: Any = client.xpending_range(
                stream, group, "-", "+", MAX_COUNTED, idle=milliseconds
            )
        except ResponseError as exc:
            if any(marker in str(exc) for marker in MISSING_GROUP_ERRORS):
                return set()
            raise
    return {row["message_id"] for row in rows}
