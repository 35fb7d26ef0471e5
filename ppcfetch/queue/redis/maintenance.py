"""Clean up and repair the Redis job streams, mainly in the workers' periodic sweep.

An *orphan* is a stream entry that no worker will receive: the consumer group has read past it, but
no consumer holds it. The *epoch* is a random value copied from PostgreSQL, whose absence shows that
Redis has lost its data.
"""

from collections.abc import Sequence
from datetime import timedelta

from redis import Redis

from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.redis.connections import translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.infrastructure.redis.scripts import QUEUE_SCRIPTS, Argument, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.consumers import consumers_of, ensure_group

ORPHAN_BATCH_SIZE = 200
MAX_ORPHAN_BATCHES = 50
LIVE_INDEX_BATCH_SIZE = 500
START_CURSOR = "0-0"
MAX_IDLE = timedelta(days=1)

# The result codes of the Lua script `forget_consumer`.
CONSUMER_REMOVED = 1
REFUSALS = {-1: "it holds deliveries", -2: "a process uses its name", -3: "it was active recently"}


class RedisStreamMaintenance:
    """The Redis implementation of `ppcfetch.queue.ports.StreamMaintenance`."""

    def __init__(self, client: Redis, keys: Keys, *, idle: timedelta = MAX_IDLE) -> None:
        """`idle` is how long a consumer must be inactive before `forget_consumers` removes it."""
        self._client = client
        self._scripts = Scripts(client, QUEUE_SCRIPTS)
        self._keys = keys
        self._idle_ms = round(idle / timedelta(milliseconds=1))
        self._orphan_cursors = dict.fromkeys(Pool, START_CURSOR)
        self._index_cursor = "0"

    def epoch(self) -> str | None:
        """Return the epoch stored in Redis, or None if Redis has lost its data."""
        with translate_redis_errors():
            value = self._client.get(self._keys.epoch)
        return value.decode() if isinstance(value, bytes) else None

    def restore(self, epoch: str) -> None:
        """Store the database's epoch in Redis."""
        with translate_redis_errors():
            self._client.set(self._keys.epoch, epoch)

    def forget_other_epoch(self, epoch: str) -> None:
        """Delete an epoch left by an earlier database, so that Redis counts as new."""
        if self.epoch() not in {None, epoch}:
            with translate_redis_errors():
                self._client.delete(self._keys.epoch)

    def ensure_groups(self) -> None:
        """Create each pool's stream and consumer group if they are missing."""
        with translate_redis_errors():
            for pool in Pool:
                ensure_group(self._client, self._keys.stream(pool))

    def delete_orphans(self) -> int:
        """Delete orphans, and return how many. Also prune the index of live messages.

        Each call scans a limited number of entries, and the next call continues from there.
        """
        self._prune_live_index()
        return sum(self._delete_orphans(pool) for pool in Pool)

    def forget_consumers(self) -> Sequence[str]:
        """Remove idle consumers that have no messages and no process; return their names."""
        return [
            consumer.name
            for pool in Pool
            for consumer in consumers_of(self._client, self._keys, pool)
            if self._try_remove_consumer(pool, consumer.name, self._idle_ms) == CONSUMER_REMOVED
        ]

    def remove_consumer(self, name: str) -> bool:
        """Remove a consumer for an operator, even if it was idle briefly; return False if unknown.

        Raises: NotAllowedNow if it holds deliveries or a process uses its name.
        """
        codes = [self._try_remove_consumer(pool, name, 0) for pool in Pool]
        for code in codes:
            if code in REFUSALS:
                raise NotAllowedNow(f"consumer {name} is kept: {REFUSALS[code]}")
        return CONSUMER_REMOVED in codes

    def _try_remove_consumer(self, pool: Pool, name: str, idle_ms: int) -> int:
        keys = [self._keys.stream(pool), self._keys.consumer(name)]
        return int(self._scripts.run("forget_consumer", keys, [name, idle_ms]))

    def _delete_orphans(self, pool: Pool) -> int:
        keys = [self._keys.stream(pool)]
        deleted = 0
        for _ in range(MAX_ORPHAN_BATCHES):
            arguments: list[Argument] = [self._orphan_cursors[pool], ORPHAN_BATCH_SIZE]
            count, cursor = self._scripts.run("delete_orphans", keys, arguments)
            deleted += count
            self._orphan_cursors[pool] = cursor.decode()
            if self._orphan_cursors[pool] == START_CURSOR:
                break
        return deleted

    def _prune_live_index(self) -> None:
        """Scan part of the job-to-message index, and drop entries whose message is gone."""
        arguments: list[Argument] = [self._index_cursor, LIVE_INDEX_BATCH_SIZE]
        cursor = self._scripts.run("forget_strays", self._keys.live_and_streams, arguments)
        self._index_cursor = cursor.decode()
