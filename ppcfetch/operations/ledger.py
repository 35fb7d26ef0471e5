"""Reconcile jobs in PostgreSQL with messages in Redis, for `status --ledger` and an alarm.

Every admitted job that is due or running must have exactly one message, in its own pool's stream.
The two servers cannot be read atomically, so a difference counts only if it is seen twice.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from redis import Redis
from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery
from ppcfetch.queue.redis.stream import live_messages

type LedgerSnapshot = tuple[Mapping[int, Pool], Sequence[Delivery]]
"""A snapshot of both servers: the pool of each due or running job by ID, and all live messages."""


class DifferenceKind(StrEnum):
    """How rows and messages can differ."""

    MISSING = "the job has no message"
    STRAY = "the message is for no job that may run now"
    ELSEWHERE = "the message is in the stream of another pool"
    TWICE = "the job has more than one message"


@dataclass(frozen=True, slots=True)
class Difference:
    """A job or a message without its counterpart."""

    kind: DifferenceKind
    pool: Pool
    job: int | None = None
    message: str | None = None


def read_ledger_snapshot(engine: Engine, client: Redis) -> LedgerSnapshot:
    """Read the jobs and their messages. Raises: DatabaseUnavailable, StreamUnavailable."""
    # Messages first: a job that ends in between then has a stray message, not a missing one.
    messages = [message for pool in Pool for message in live_messages(client, Keys(), pool)]
    with translate_db_errors(), engine.connect() as connection:
        runnable_jobs_query = t"""
            SELECT id, pool FROM jobs
            WHERE state IN ('queued', 'running') AND admitted
                AND (state = 'running' OR due_at <= clock_timestamp())
            ORDER BY id
        """
        jobs = {row.id: Pool(row.pool) for row in run_sql(connection, runnable_jobs_query)}
    return jobs, messages


def differences(read: Callable[[], LedgerSnapshot]) -> list[Difference]:
    """Return the differences present in two consecutive snapshots; others are transient."""
    first_pass = set(_compare(*read()))
    if not first_pass:
        return []
    return [difference for difference in _compare(*read()) if difference in first_pass]


class Ledger:
    """Finds differences that persist from one periodic call to the next."""

    def __init__(self, read: Callable[[], LedgerSnapshot]) -> None:
        self._read = read
        self._last_seen: frozenset[Difference] = frozenset()

    def lasting(self) -> list[Difference]:
        """Take a snapshot, and return the differences that the previous call also saw."""
        before = self._last_seen
        self._last_seen = frozenset(_compare(*self._read()))
        return sorted(self._last_seen & before, key=lambda diff: (diff.kind, diff.job or 0))


def _compare(jobs: Mapping[int, Pool], messages: Sequence[Delivery]) -> Iterator[Difference]:
    first_by_job = {
        message.job_id: message for message in reversed(messages) if message.job_id is not None
    }
    for job, pool in jobs.items():
        message = first_by_job.get(job)
        if message is None:
            yield Difference(DifferenceKind.MISSING, pool, job)
        elif message.pool is not pool:
            yield Difference(DifferenceKind.ELSEWHERE, pool, job, message.token.message_id)
    for message in messages:
        job_id, message_id = message.job_id, message.token.message_id
        if job_id is None or job_id not in jobs:
            yield Difference(DifferenceKind.STRAY, message.pool, job_id, message_id)
        elif message is not first_by_job[job_id]:
            yield Difference(DifferenceKind.TWICE, message.pool, job_id, message_id)
