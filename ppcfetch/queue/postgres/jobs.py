"""Job rows under the lease protocol: taken, renewed and settled by the database clock.

Every transaction locks job rows in the order of their ids, and the rows of their kinds after them.

Heartbeats skip locked rows, so that one stuck transaction cannot block all leases of a process. The
fence covers the gap.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import Engine, text

from ppcfetch.errors import WaitReason
from ppcfetch.infrastructure.database.driver import Raw, array, ask, driver, lent
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.pool import Pool
from ppcfetch.queue.job import Job, JobState
from ppcfetch.queue.lease import Holder, Lease, LeaseRefusal, Limits, RefusalReason
from ppcfetch.queue.outcome import Outcome
from ppcfetch.queue.ports import LeaseRequest
from ppcfetch.queue.postgres.crash_loops import CRASHES_OFTEN
from ppcfetch.queue.postgres.kinds import Kinds, tell_ended
from ppcfetch.queue.postgres.outcomes import ends_job, settle_outcomes
from ppcfetch.queue.postgres.presence import LOCKED_ON, key_of

JOB_COLUMNS = (
    "id, kind, pool, subject, state, fence, starts, attempts, pages, task, checkpoint, error,"
    " wait_reason"
)
"""What `job_of` reads, for the select list of a statement."""
_COLUMNS = ", ".join(f"jobs.{name}" for name in JOB_COLUMNS.split(", "))

# A job of a kind that this worker does not run waits a minute without a message, so that it fills
# no place among those that can run: it may have been written by a newer release.
_TAKE = f"""
WITH asked AS (
    SELECT id, request
    FROM unnest(CAST(%(ids)s AS bigint[]), CAST(%(requests)s AS text[])) AS asked (id, request)
), found AS (
    SELECT {_COLUMNS}, asked.request AS asked_request, jobs.taken_at,
        {CRASHES_OFTEN} AS crashes_often,
        CASE
            WHEN jobs.request = asked.request THEN (
                SELECT last_holder FROM recoveries
                WHERE job_id = jobs.id AND request = asked.request
            )
            WHEN jobs.state = 'running' THEN jobs.holder
        END AS recovered_from,
        CASE
            -- This very request was granted, and its answer lost: the same answer again.
            WHEN jobs.request = asked.request AND jobs.holder = %(consumer)s
                AND jobs.state IN ('running', 'dead')
            THEN CASE jobs.state WHEN 'running' THEN 'leased' ELSE 'used up' END
            WHEN jobs.state NOT IN ('queued', 'running') THEN 'settled'
            WHEN jobs.state = 'queued' AND NOT jobs.admitted THEN 'not due'
            WHEN jobs.pool <> %(pool)s THEN 'other pool'
            WHEN jobs.state = 'queued' AND jobs.due_at > clock_timestamp() THEN 'not due'
            WHEN jobs.state = 'running'
                AND jobs.beat_at > clock_timestamp() - CAST(%(lease)s AS interval)
            THEN 'held'
            WHEN jobs.kind <> ALL(CAST(%(runs)s AS text[])) THEN 'unknown kind'
            WHEN jobs.starts >= %(max_starts)s THEN 'dies'
            WHEN jobs.starts > 0 AND NOT %(suspects)s THEN 'suspect'
            WHEN NOT %(suspects)s AND {CRASHES_OFTEN} THEN 'suspect'
            ELSE 'free'
        END AS verdict
    FROM jobs JOIN asked ON asked.id = jobs.id
    ORDER BY jobs.id
    FOR UPDATE OF jobs
), put_aside AS (
    UPDATE jobs SET state = 'queued', admitted = false,
        due_at = clock_timestamp() + interval '1 minute', wait_reason = NULL,
        error = format(
            'no worker runs jobs of the kind %%s; a newer release may have written it', jobs.kind)
    FROM found WHERE jobs.id = found.id AND found.verdict = 'unknown kind'
), recovered AS (
    -- Recorded with the lease: a job that kills its workers leaves them no time to count it.
    INSERT INTO recoveries (job_id, request, pool, last_holder)
    SELECT id, asked_request, pool, recovered_from FROM found
    WHERE verdict = 'free' AND recovered_from IS NOT NULL
    ON CONFLICT DO NOTHING
), taken AS (
    UPDATE jobs SET
        state = CASE found.verdict WHEN 'free' THEN 'running' ELSE 'dead' END,
        fence = jobs.fence + 1,
        starts = jobs.starts + CASE found.verdict WHEN 'free' THEN 1 ELSE 0 END,
        start_given_back = false,
        holder = %(consumer)s,
        request = found.asked_request,
        process_key = %(process_key)s,
        process_fence = jobs.fence + 1,
        server_started_at = {LOCKED_ON},
        beat_at = clock_timestamp(),
        taken_at = CASE found.verdict WHEN 'free' THEN clock_timestamp() ELSE jobs.taken_at END,
        finished_at = CASE found.verdict WHEN 'dies' THEN clock_timestamp() END,
        error = CASE found.verdict
            WHEN 'dies' THEN format('started %%s times without storing anything', jobs.starts)
            ELSE jobs.error
        END
    FROM found
    WHERE jobs.id = found.id AND found.verdict = ANY(CAST(%(written)s AS text[]))
    RETURNING {_COLUMNS}, found.verdict, found.recovered_from, found.crashes_often
)
SELECT {JOB_COLUMNS}, verdict, recovered_from, crashes_often, NULL AS taken_at FROM taken
UNION ALL
SELECT {JOB_COLUMNS}, verdict, recovered_from, crashes_often, taken_at FROM found
WHERE verdict <> ALL(CAST(%(written)s AS text[]))
""".encode()  # noqa: S608 -- column names of our own

_LEASED = frozenset({"free", "leased"})
_REFUSALS = {
    "settled": RefusalReason.SETTLED,
    "other pool": RefusalReason.OTHER_POOL,
    "not due": RefusalReason.NOT_DUE,
    "held": RefusalReason.HELD,
    "unknown kind": RefusalReason.UNKNOWN_KIND,
    "suspect": RefusalReason.SUSPECT,
    "dies": RefusalReason.EXHAUSTED,
    "used up": RefusalReason.EXHAUSTED,
}


@dataclass(frozen=True, slots=True)
class Taker:
    """Who asks for leases, and within which limits."""

    holder: Holder
    pool: Pool
    limits: Limits
    runs: Collection[str]
    """The kinds of jobs that it can run."""
    suspects: bool
    """Whether it takes jobs whose last worker ended without a report."""


@dataclass(frozen=True, slots=True)
class Answers:
    """What became of each request, and which jobs died in this statement, as (kind, id)."""

    by_job: dict[int, Lease | LeaseRefusal]
    died: Sequence[tuple[str, int]]


def take_leases(
    raw: Raw, takings: Sequence[LeaseRequest], taker: Taker, *, kills: bool = False
) -> Answers:
    """Answer each request, as the port's `Jobs.take_lease` says, in one statement.

    A job whose starts are used up is refused as such, and becomes dead only with `kills`: that
    needs a transaction, since the end of a job may mean something to its kind.
    """
    requests = {taking.job_id: taking.request for taking in takings}
    values = {
        "ids": array(requests),
        "requests": array(requests.values()),
        "consumer": taker.holder.consumer,
        "process_key": key_of(taker.holder.process),
        "pool": taker.pool.value,
        "lease": taker.limits.lease,
        "max_starts": taker.limits.max_starts,
        "runs": array(taker.runs),
        "suspects": taker.suspects,
        "written": "{free,dies}" if kills else "{free}",
    }
    rows = ask(raw, _TAKE, values).fetchall()
    found = {row.id: _answer(row, taker.holder, requests[row.id]) for row in rows}
    answers = {one: found.get(one) or LeaseRefusal(one, RefusalReason.UNKNOWN) for one in requests}
    died = [(row.kind, row.id) for row in rows if kills and row.verdict == "dies"]
    return Answers(answers, died)


def _answer(row: Any, holder: Holder, request: str) -> Lease | LeaseRefusal:
    if row.verdict in _LEASED:
        return Lease(job_of(row), row.fence, holder, request, row.recovered_from, row.crashes_often)
    starts = row.starts if row.verdict == "suspect" else 0
    leased_at = row.taken_at.timestamp() if row.taken_at else 0.0
    return LeaseRefusal(row.id, _REFUSALS[row.verdict], Pool(row.pool), starts, leased_at)


def job_of(row: Any) -> Job:
    """Return the job of a row with `JOB_COLUMNS`, from SQLAlchemy or from the driver."""
    return Job(
        id=row.id,
        kind=row.kind,
        pool=Pool(row.pool),
        subject=row.subject,
        state=JobState(row.state),
        fence=row.fence,
        starts=row.starts,
        attempts=row.attempts,
        pages=row.pages,
        task=row.task,
        checkpoint=row.checkpoint,
        error=row.error,
        wait_reason=WaitReason.of(row.wait_reason),
    )


# A row that another transaction has locked must not delay the heartbeats of the others: it counts
# as held meanwhile. It is our own page write, which counts as a heartbeat, or the next round shows.
_BEAT = text(f"""
WITH asked AS (
    SELECT * FROM unnest(CAST(:ids AS bigint[]), CAST(:requests AS text[])) AS asked (id, request)
), held AS (
    SELECT jobs.id FROM jobs JOIN asked USING (id, request) WHERE jobs.state = 'running'
), free AS (
    SELECT jobs.id FROM jobs JOIN asked USING (id, request)
    WHERE jobs.state = 'running'
    ORDER BY jobs.id
    FOR UPDATE OF jobs SKIP LOCKED
), beaten AS (
    UPDATE jobs SET beat_at = clock_timestamp(),
        server_started_at = {LOCKED_ON}
    FROM free WHERE jobs.id = free.id
)
SELECT id FROM held
""")  # noqa: S608 -- our own text

_REFUND = text("""
WITH held AS (
    SELECT jobs.id
    FROM jobs
    JOIN unnest(CAST(:ids AS bigint[]), CAST(:requests AS text[])) AS asked (id, request)
        USING (id, request)
    WHERE jobs.state = 'running' AND NOT jobs.start_given_back
    ORDER BY jobs.id
    FOR UPDATE OF jobs
)
UPDATE jobs SET starts = greatest(jobs.starts - 1, 0), start_given_back = true
FROM held WHERE jobs.id = held.id
""")

_ACTIVELY_HELD = text("""
SELECT id FROM jobs
WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'running'
    AND beat_at > clock_timestamp() - CAST(:lease AS interval)
""")


class PostgresJobs:
    """The port `ppcfetch.queue.ports.Jobs` on PostgreSQL."""

    def __init__(
        self, engine: Engine, limits: Limits, kinds: Kinds, *, runs: Collection[str]
    ) -> None:
        """Keep what the ends of jobs mean, and the kinds that this worker can run."""
        self._engine = engine
        self._limits = limits
        self._kinds = kinds
        self._runs = runs

    def take_lease(
        self,
        takings: Sequence[LeaseRequest],
        *,
        holder: Holder,
        pool: Pool,
        suspects: bool = False,
    ) -> Mapping[int, Lease | LeaseRefusal]:
        """Lease what may be leased, end what has used up its starts, refuse the rest."""
        if not takings:
            return {}
        taker = Taker(holder, pool, self._limits, self._runs, suspects)
        with translated(), lent(self._engine) as raw:
            answers = take_leases(raw, takings, taker).by_job
        used_up = [one for one in takings if _is_exhausted(answers[one.job_id])]
        if used_up:
            with translated(), self._engine.begin() as connection:
                with driver(connection) as raw:
                    last = take_leases(raw, used_up, taker, kills=True)
                tell_ended(connection, last.died, self._kinds)
            answers |= last.by_job
        return answers

    def beat(self, leases: Sequence[Lease]) -> frozenset[int]:
        """Renew all leases in one statement; a job that is not returned is lost."""
        if not leases:
            return frozenset()
        with translated(), self._engine.begin() as connection:
            return frozenset(connection.scalars(_BEAT, _fences(leases)))

    def refund_starts(self, leases: Sequence[Lease]) -> None:
        """Take back the start of each lease, at most once however often it is asked."""
        if not leases:
            return
        with translated(), self._engine.begin() as connection:
            connection.execute(_REFUND, _fences(leases))

    def settle(self, outcomes: Sequence[tuple[Lease, Outcome]]) -> frozenset[int]:
        """Write the outcomes; an outcome that is there already counts as written."""
        if not outcomes:
            return frozenset()
        if not any(self._means_something(*each) for each in outcomes):
            with translated(), lent(self._engine) as raw:
                return frozenset(row.id for row in settle_outcomes(raw, outcomes))
        with translated(), self._engine.begin() as connection:
            with driver(connection) as raw:
                rows = settle_outcomes(raw, outcomes)
            ended = ((row.kind, row.id) for row in rows if row.has_ended)
            tell_ended(connection, ended, self._kinds)
        return frozenset(row.id for row in rows)

    def actively_held(self, job_ids: Collection[int]) -> frozenset[int]:
        """Return the jobs that a living worker runs."""
        if not job_ids:
            return frozenset()
        asked = {"ids": list(job_ids), "lease": self._limits.lease}
        with translated(), self._engine.begin() as connection:
            return frozenset(connection.scalars(_ACTIVELY_HELD, asked))

    def _means_something(self, lease: Lease, outcome: Outcome) -> bool:
        """Return whether the outcome ends a job whose kind wants to know."""
        return lease.job.kind in self._kinds and ends_job(outcome)


def _is_exhausted(answer: Lease | LeaseRefusal) -> bool:
    return isinstance(answer, LeaseRefusal) and answer.why is RefusalReason.EXHAUSTED


def _fences(leases: Sequence[Lease]) -> dict[str, list[int] | list[str]]:
    return {
        "ids": [lease.job.id for lease in leases],
        "requests": [lease.request for lease in leases],
    }
