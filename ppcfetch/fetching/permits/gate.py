"""The gate that every search passes: a job gets its permit in its turn, or leaves its thread.

Waiting in line counts neither as an attempt nor as running time. A job takes its permit at the
moment of sending, so a late start never becomes a burst. A block keeps everybody's place, and the
daily budget closes whole classes. Without Redis nobody can be called, so jobs wait in their
threads.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from itertools import islice

from sqlalchemy import Engine

from ppcfetch.archive.egress import Permit
from ppcfetch.archive.pace import Plan
from ppcfetch.archive.rate_limit.polite import WITHOUT_DATABASE
from ppcfetch.archive.rate_limit.shared import Free, RedisRateLimiter
from ppcfetch.errors import DatabaseUnavailable, NoPermit
from ppcfetch.fetching.permits.line import Line, anybody_waits, call, note_permit, read_line
from ppcfetch.fetching.permits.rule import OPERATOR, Claim, Urgency
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job
from ppcfetch.queue.ports import Publisher

Acquire = Callable[[Pool], Permit | timedelta]
"""That of the rate limiter, which also knows blocks and the daily budget."""

SOON = timedelta(seconds=0.1)
"""A job that was called has taken its permit by then, as a rule."""
LONGEST_PAUSE = timedelta(seconds=5)
"""Between two looks at a line, since a rest can be lifted and a pool can come back."""
AT_ONCE = 32
"""The most jobs that are called at once. While as many permits are free, nobody has to wait."""

_VERIFICATION = Claim(0, OPERATOR, "verification", Urgency.BACKGROUND)


class Gate:
    """Applies the rule for one process; threads can share it."""

    def __init__(self, database: Engine, buckets: RedisRateLimiter, plan: Plan) -> None:
        self._database = database
        self.buckets = buckets
        self._plan = plan

    def acquire(self, job: Job, acquire: Acquire) -> Permit | timedelta:
        """Return the job's permit, or how long to wait in its thread while a server fails.

        Raises: NoPermit if it has to wait in line.
        """
        try:
            with translated():
                # Only the line knows whose share of a provider's plan a search belongs to.
                is_judged = self._plan.is_billed or anybody_waits(self._database)
                if is_judged and (free := self.buckets.free()):
                    if not free[Pool.INTERACTIVE].permits:
                        raise NoPermit
                    return self._in_turn(self._read([job.id]), job.id, free, acquire)
        except DatabaseUnavailable:
            return WITHOUT_DATABASE
        if self._plan.is_billed:
            return WITHOUT_DATABASE  # Without Redis, nothing would keep to the hourly limit.
        # Nobody waits, or nobody can be called because Redis is unavailable.
        permit = acquire(job.pool)
        if isinstance(permit, Permit) or self.buckets.free() is None:
            return permit
        raise NoPermit

    def acquire_without_job(self, acquire: Acquire) -> Permit | timedelta:
        """Return a permit for verification, in the operator's turn, or when to ask again."""
        if (free := self.buckets.free()) is None:
            return acquire(Pool.BULK)
        with translated():
            line = self._read()
        line = replace(line, claims=[*line.claims, _VERIFICATION])
        try:
            return self._in_turn(line, _VERIFICATION.job, free, acquire)
        except NoPermit:
            return max(free[next(line.order())[1]].wait, SOON)

    def call_next(self, publisher: Publisher) -> timedelta | None:
        """Admit and publish the jobs whose permits are free; return when to look again.

        None means that nobody waits. Raises: DatabaseUnavailable, StreamUnavailable.
        """
        with translated():
            if not anybody_waits(self._database):
                return None
            if (free := self.buckets.free()) is None:
                return LONGEST_PAUSE
            if not free[Pool.INTERACTIVE].permits:
                self.buckets.note_waiting(Pool)
                return min(free[Pool.INTERACTIVE].wait, LONGEST_PAUSE)
            line = self._read()
        self.buckets.note_waiting({Pool(line.jobs[claim.job].pool) for claim in line.claims})
        due = [claim.job for claim, _ in _served_now(line, free)]
        if not due:
            return min(free[Pool.BULK].wait, LONGEST_PAUSE) if line.claims else LONGEST_PAUSE
        if uncalled := [job for job in due if not line.jobs[job].admitted]:
            with translated(), self._database.begin() as connection:
                called = call(connection, uncalled)
            publisher.publish(called)
        return SOON

    def _in_turn(
        self, line: Line, job: int, free: Mapping[Pool, Free], acquire: Acquire
    ) -> Permit | timedelta:
        rivals = line
        if free[Pool.BULK].permits >= AT_ONCE:
            rivals = replace(line, claims=[claim for claim in line.claims if claim.job == job])
        served = (one for one in _served_now(rivals, free) if one[0].job == job)
        if (own := next(served, None)) is None:
            raise NoPermit
        claim, bucket = own
        permit = acquire(bucket)
        if isinstance(permit, Permit):
            with suppress(DatabaseUnavailable), translated():
                note_permit(self._database, line, claim)
        elif (again := self.buckets.free()) and not again[bucket].permits:
            raise NoPermit  # Otherwise Redis does not know why, and would call the job at once.
        return permit

    def _read(self, also: Sequence[int] = ()) -> Line:
        with self._database.connect() as connection:
            return read_line(connection, self._plan, also)


def _served_now(line: Line, free: Mapping[Pool, Free]) -> Iterator[tuple[Claim, Pool]]:
    """Yield the beginning of the order, as far as permits are free."""
    for ahead, (claim, bucket) in enumerate(islice(line.order(), AT_ONCE)):
        if ahead >= free[bucket].permits:
            return
        yield claim, bucket
        if claim.urgency is Urgency.BACKGROUND and bucket is Pool.INTERACTIVE:
            return  # Nobody passes its share, even if there are permits for both.
