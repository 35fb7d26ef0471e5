"""The signs of life that workers with jobs leave in Redis."""

from collections.abc import Collection
from datetime import timedelta

from redis import Redis

from ppcfetch.infrastructure.redis.connections import translated
from ppcfetch.infrastructure.redis.keys import Keys


class RedisSignsOfLife:
    """The port `ppcfetch.queue.liveness.SignsOfLife` on one client."""

    def __init__(self, client: Redis, keys: Keys) -> None:
        self._client = client
        self._keys = keys

    def leave(self, process_key: int, length: timedelta) -> None:
        """Show for so long from now that a process is alive."""
        with translated():
            self._client.set(self._keys.alive(process_key), 1, px=length)

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        """Return the processes without a sign, after a write that a full Redis would refuse."""
        with translated():
            self._client.set(self._keys.probe, 1, px=1)
            return frozenset(
                key for key in process_keys if not self._client.exists(self._keys.alive(key))
            )
