"""Signs of life: short-lived Redis keys that show that a worker with jobs is still running."""

from collections.abc import Collection
from datetime import timedelta

from redis import Redis

from ppcfetch.infrastructure.redis.connections import translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys


class RedisSignsOfLife:
    """The Redis implementation of `ppcfetch.queue.liveness.SignsOfLife`."""

    def __init__(self, client: Redis, keys: Keys) -> None:
        self._client = client
        self._keys = keys

    def mark_alive(self, process_key: int, length: timedelta) -> None:
        """Set a key that marks the process as alive for `length` from now."""
        with translate_redis_errors():
            self._client.set(self._keys.alive(process_key), 1, px=length)

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        """Return the processes whose key is absent."""
        with translate_redis_errors():
            # Fail if Redis is full, because live workers could not renew their keys either.
            self._client.set(self._keys.probe, 1, px=1)
            return frozenset(
                key for key in process_keys if not self._client.exists(self._keys.alive(key))
            )
