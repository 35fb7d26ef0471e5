"""Add up what all processes count, in one hash in Redis.

So one address tells about all machines, and workers need no port. If Redis is emptied, counting
begins again at zero, which Prometheus expects of counters.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from datetime import timedelta
from functools import partial

from redis import Redis

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.redis.connections import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.monitoring.background import repeating

EVERY = timedelta(seconds=5)


def share_counts(client: Redis, keys: Keys) -> None:
    """Add what this process has counted since the last time; keep it if that fails.

    If only the reply was lost, some events are counted twice.
    """
    taken = counts.take()
    if not taken:
        return
    try:
        with translated(), client.pipeline(transaction=True) as pipeline:
            for name, number in taken.items():
                pipeline.hincrby(keys.counts, name, number)
            pipeline.execute()
    except StreamUnavailable:
        counts.give_back(taken)


def read_counts(client: Redis, keys: Keys) -> Mapping[str, int]:
    """Return what all processes have counted. Raises: StreamUnavailable."""
    with translated():
        found = client.hgetall(keys.counts)
    return {_text(name): int(number) for name, number in found.items()}


@contextmanager
def sharing_counts(client: Redis, keys: Keys) -> Iterator[None]:
    """Share the counts every few seconds, and once more at the end."""
    share = partial(share_counts, client, keys)
    try:
        with repeating("counts", share, EVERY):
            yield
    finally:
        share()


def _text(name: bytes | str) -> str:
    return name if isinstance(name, str) else name.decode()
