"""The ledger: every job that is due or running has exactly one message, in its own pool."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from redis import Redis
from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery
from ppcfetch.queue.redis.stream import live_messages

_DUE_OR_RUNNING = text("""
SELECT id, pool FROM jobs
WHERE state IN ('queued', 'running') AND admitted
    AND (state = 'running' OR due_at <= clock_timestamp())
ORDER BY id
""")

Books = tuple[Mapping[int, Pool], Sequence[Delivery]]
"""Jobs that are due or running, and all live messages, at about the same moment."""


class Kind(StrEnum):
    """How rows and messages can differ."""

    MISSING = "the job has no message"
    STRAY = "the message is for no job that may run now"
    ELSEWHERE = "the message is in the stream of another pool"
    TWICE = "the job has more than one message"


@dataclass(frozen=True, slots=True)
class Difference:
    """A job or a message without its counterpart."""

    kind: Kind
    pool: Pool
    job: int | None = None
    message: str | None = None


def read_books(engine: Engine, client: Redis) -> Books:
    """Read both. Raises: DatabaseUnavailable, StreamUnavailable."""
    # Messages first: a job that ends in between then has a stray message, not a missing one.
    messages = [one for pool in Pool for one in live_messages(client, Keys(), pool)]
    with translated(), engine.connect() as connection:
        jobs = {row.id: Pool(row.pool) for row in connection.execute(_DUE_OR_RUNNING)}
    return jobs, messages


def differences(read: Callable[[], Books]) -> list[Difference]:
    """Return the differences that are there twice in a row; others were about to go."""
    seen = set(_compare(*read()))
    again = _compare(*read()) if seen else ()
    return [one for one in again if one in seen]


class Ledger:
    """Compares both again and again, with more time in between."""

    def __init__(self, read: Callable[[], Books]) -> None:
        """Keep what reads the books."""
        self._read = read
        self._seen: frozenset[Difference] = frozenset()

    def lasting(self) -> list[Difference]:
        """Return the differences that were already there the last time."""
        before, self._seen = self._seen, frozenset(_compare(*self._read()))
        return sorted(self._seen & before, key=lambda one: (one.kind, one.job or 0))


def _compare(jobs: Mapping[int, Pool], messages: Sequence[Delivery]) -> Iterator[Difference]:
    first = {one.job_id: one for one in reversed(messages) if one.job_id is not None}
    for job, pool in jobs.items():
        message = first.get(job)
        if message is None:
            yield Difference(Kind.MISSING, pool, job)
        elif message.pool is not pool:
            yield Difference(Kind.ELSEWHERE, pool, job, message.token.message_id)
    for message in messages:
        if message.job_id is None or message.job_id not in jobs:
            yield Difference(Kind.STRAY, message.pool, message.job_id, message.token.message_id)
        elif message is not first[message.job_id]:
            yield Difference(Kind.TWICE, message.pool, message.job_id, message.token.message_id)
