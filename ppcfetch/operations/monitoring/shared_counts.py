"""Sum the metric counters of all processes in one Redis hash.

The site's `/metrics` can then cover every machine, and workers need no HTTP port. If Redis is
emptied, the counters restart at zero, which Prometheus handles.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import timedelta
from functools import partial

from redis import Redis

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.redis.connections import translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.background import repeat_in_background

FLUSH_INTERVAL = timedelta(seconds=5)


def share_counts(client: Redis, keys: Keys) -> None:
    """Flush this process's counter increments to Redis; on failure, keep them for the next flush.

    If only the reply was lost, some events are counted twice.
    """
    increments = counts.take()
    if not increments:
        return
    try:
        with translate_redis_errors(), client.pipeline(transaction=True) as pipeline:
            for name, number in increments.items():
                pipeline.hincrby(keys.counts, name, number)
            pipeline.execute()
    except StreamUnavailable:
        counts.give_back(increments)


def read_counts(client: Redis, keys: Keys) -> Mapping[str, int]:
    """Return each counter's total over all processes. Raises: StreamUnavailable."""
    with translate_redis_errors():
        totals = client.hgetall(keys.counts)
    return {_decode(name): int(number) for name, number in totals.items()}


@contextmanager
def sharing_counts(client: Redis, keys: Keys) -> Iterator[None]:
    """Flush the counters every few seconds during the block, and once more on exit."""
    flush = partial(share_counts, client, keys)
    try:
        with repeat_in_background("counts", flush, FLUSH_INTERVAL):
            yield
    finally:
        flush()


def _decode(name: bytes | str) -> str:
    return name if isinstance(name, str) else name.decode()
