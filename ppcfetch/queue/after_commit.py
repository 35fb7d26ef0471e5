"""Announce newly committed jobs to the workers, without failing if a server is unavailable.

Once a job's row is committed, the user's request has succeeded. If admitting or publishing the job
then fails, the next sweep does it. The job is only delayed, so the user must not see an error.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import structlog

from ppcfetch.errors import Unavailable
from ppcfetch.pool import Pool
from ppcfetch.queue.ports import Publisher


@contextmanager
def defer_if_unavailable() -> Iterator[None]:
    """Log and suppress `Unavailable` in a block whose work the next sweep would repeat."""
    try:
        yield
    except Unavailable as error:
        structlog.get_logger().warning("publish.failed", error=str(error))


def publish_committed(publisher: Publisher, jobs: Sequence[tuple[int, Pool]]) -> None:
    """Publish admitted jobs, unless Redis is unavailable."""
    with defer_if_unavailable():
        if jobs:
            publisher.publish(jobs)
