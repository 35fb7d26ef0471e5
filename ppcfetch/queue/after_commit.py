"""After a request is committed: its jobs are admitted and published now, or by the next sweep.

The job row is the request. Whatever fails after its commit only delays the job, so the person who
asked must not be told of an error.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.ports import Publisher


@contextmanager
def or_at_the_next_sweep() -> Iterator[None]:
    """Try a step that sweeps repeat; if a server is unavailable, log that and go on."""
    try:
        yield
    except Unavailable as error:
        structlog.get_logger().warning("publish.failed", error=str(error))


def publish_committed(publisher: Publisher, jobs: Sequence[tuple[int, Pool]]) -> None:
    """Publish admitted jobs, unless Redis is unavailable."""
    with or_at_the_next_sweep():
        if jobs:
            publisher.publish(jobs)
