"""The sweeper's chores in Redis: groups, orphaned entries, old consumers, and the epoch."""

from collections.abc import Sequence
from datetime import timedelta

from redis import Redis

from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.redis.connections import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.infrastructure.redis.scripts import STREAM, Argument, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.consumers import consumers_of, ensure_group

ORPHANS_A_STEP = 200
STEPS_A_CALL = 50
STRAYS_A_CALL = 500
FIRST = "0-0"
A_DAY = timedelta(days=1)

FORGOTTEN = 1
REFUSALS = {-1: "it holds deliveries", -2: "a process uses its name", -3: "it was active recently"}


class RedisStreamMaintenance:
    """The port `StreamMaintenance` on one client."""

    def __init__(self, client: Redis, keys: Keys, *, idle: timedelta = A_DAY) -> None:
        """Remove consumers after they have been idle for this long."""
        self._client = client
        self._scripts = Scripts(client, STREAM)
        self._keys = keys
        self._idle_ms = round(idle / timedelta(milliseconds=1))
        self._orphans_after = dict.fromkeys(Pool, FIRST)
        self._strays_cursor = "0"

    def epoch(self) -> str | None:
        """Return the value that Redis has, None if it lost everything."""
        with translated():
            value = self._client.get(self._keys.epoch)
        return value.decode() if isinstance(value, bytes) else None

    def restore(self, epoch: str) -> None:
        """Store the database's value."""
        with translated():
            self._client.set(self._keys.epoch, epoch)

    def forget_other_epoch(self, epoch: str) -> None:
        """Delete a value that an earlier database has left, so that Redis counts as new."""
        if self.epoch() not in {None, epoch}:
            with translated():
                self._client.delete(self._keys.epoch)

    def ensure_groups(self) -> None:
        """Create missing groups."""
        with translated():
            for pool in Pool:
                ensure_group(self._client, self._keys.stream(pool))

    def delete_orphans(self) -> int:
        """Delete entries at or before last-delivered-id that nobody has pending.

        The next call continues where this one ends. Each call also removes some records of live
        messages that are in no stream.
        """
        self._forget_strays()
        return sum(self._delete_orphans(pool) for pool in Pool)

    def forget_consumers(self) -> Sequence[str]:
        """Remove consumers that hold nothing, have been idle a day and whose name is free."""
        return [
            name
            for pool in Pool
            for name in self._names(pool)
            if self._forget(pool, name, self._idle_ms) == FORGOTTEN
        ]

    def remove_consumer(self, name: str) -> bool:
        """Remove a consumer for an operator, even if it was idle briefly; return False if unknown.

        Raises: NotAllowedNow if it holds deliveries or a process uses its name.
        """
        answers = [self._forget(pool, name, 0) for pool in Pool]
        for answer in answers:
            if answer in REFUSALS:
                raise NotAllowedNow(f"consumer {name} is kept: {REFUSALS[answer]}")
        return FORGOTTEN in answers

    def _forget(self, pool: Pool, name: str, idle_ms: int) -> int:
        keys = [self._keys.stream(pool), self._keys.consumer(name)]
        return int(self._scripts.run("forget_consumer", keys, [name, idle_ms]))

    def _names(self, pool: Pool) -> list[str]:
        return [consumer.name for consumer in consumers_of(self._client, self._keys, pool)]

    def _delete_orphans(self, pool: Pool) -> int:
        keys = [self._keys.stream(pool)]
        deleted = 0
        for _ in range(STEPS_A_CALL):
            arguments: list[Argument] = [self._orphans_after[pool], ORPHANS_A_STEP]
            count, after = self._scripts.run("delete_orphans", keys, arguments)
            deleted += count
            self._orphans_after[pool] = after.decode()
            if self._orphans_after[pool] == FIRST:
                break
        return deleted

    def _forget_strays(self) -> None:
        arguments: list[Argument] = [self._strays_cursor, STRAYS_A_CALL]
        cursor = self._scripts.run("forget_strays", self._keys.live_and_streams, arguments)
        self._strays_cursor = cursor.decode()
