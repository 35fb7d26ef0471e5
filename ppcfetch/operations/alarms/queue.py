"""Causes of alarms about jobs, their messages and the sweep."""

from collections.abc import Collection
from datetime import timedelta

from redis import Redis
from sqlalchemy import Engine, text

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms.archive import wrong_source
from ppcfetch.operations.alarms.problem import Problem
from ppcfetch.operations.crashes import describe_crash_loop
from ppcfetch.operations.ledger import Kind, Ledger
from ppcfetch.operations.planned_waiting import waits_as_planned
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.suspects import count_stranded
from ppcfetch.operations.sweeper import failed_chores, sweeper_turn
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.redis.stream import live_messages
from ppcfetch.words import duration

STANDSTILL_LEASES = 1.5
"""A delivery is renewed four times a lease, or recovered by another worker after one."""
MAX_DELIVERIES = 5
MAX_DEAD_PER_HOUR = 5

# Admitted jobs are few, however many wait for their turn. Some of those that wait for a permit
# count too, since only a worker admits them. Whatever a job of any kind stores is progress, and so
# is its end.
_WORK = text("""
SELECT count(*) AS jobs, clock_timestamp() - max(beat_at) AS last_beat,
    clock_timestamp() - min(due_at) FILTER (WHERE state = 'queued') AS wait,
    clock_timestamp() - greatest(
        max(beat_at), max(due_at) FILTER (WHERE state = 'queued'), max(ended.at)
    ) AS silence,
    coalesce(greatest(max(progressed_at), max(ended.at))
        > clock_timestamp() - CAST(:limit AS interval), false) AS has_moved
FROM (
    SELECT state, due_at, beat_at, progressed_at FROM jobs
    WHERE pool = :pool AND state IN ('queued', 'running') AND admitted
    UNION ALL (
        SELECT state, due_at, beat_at, progressed_at FROM jobs
        WHERE pool = :pool AND state = 'queued' AND needs_permit AND NOT admitted
        ORDER BY requester, turn, id LIMIT 100
    )
) active LEFT JOIN (
    SELECT finished_at AS at FROM jobs
    WHERE state = 'done' AND pool = :pool
        AND finished_at > statement_timestamp() - CAST(:limit AS interval)
    ORDER BY finished_at DESC LIMIT 1
) ended ON true
WHERE state = 'running' OR due_at <= clock_timestamp()
""")

_RENEWED = text("""
SELECT id FROM jobs
WHERE id = ANY(CAST(:ids AS bigint[])) AND state = 'running'
    AND beat_at > clock_timestamp() - CAST(:lease AS interval)
""")

_DEAD = text("""
SELECT count(*) AS jobs, left(mode() WITHIN GROUP (ORDER BY error), 200) AS error
FROM undecided_jobs WHERE finished_at > statement_timestamp() - interval '1 hour'
""")


def pending_deliveries(
    engine: Engine, redis: Redis, pool: Pool, lease: timedelta
) -> Problem | None:
    """Report deliveries that are repeated too often, or that no worker renews."""
    problem = _unsettled(engine, redis, pool, lease)
    if problem and (PostgresPauses(engine).was_paused(pool, lease) or wrong_source(engine, lease)):
        return None
    return problem


def _unsettled(engine: Engine, redis: Redis, pool: Pool, lease: timedelta) -> Problem | None:
    held = {one.job_id or 0: one.token.deliveries for one in live_messages(redis, Keys(), pool)}
    often = {job for job, deliveries in held.items() if deliveries > MAX_DELIVERIES}
    if often := often - _renewed(engine, often, lease):
        job = min(often)
        return Problem(
            f"job {job} of the pool {pool} was delivered {held[job]} times: its workers die, or"
            " take it from each other; ppcfetch status --workers shows who they are"
        )
    limit = lease * STANDSTILL_LEASES
    inspector = RedisInspector(redis, Keys())
    if count := count_stranded(engine, inspector, pool, lease=lease, idle=limit):
        message = (
            f"deliveries of the pool {pool} that no worker has renewed or recovered for"
            f" {duration(limit)}: {count:,}; ppcfetch status --workers shows who holds them"
        )
        return Problem(message, lasted=limit)
    return None


def _renewed(engine: Engine, jobs: Collection[int], lease: timedelta) -> frozenset[int]:
    """Return which of these jobs a living worker of ours runs."""
    if not jobs:
        return frozenset()
    with translated(), engine.connect() as connection:
        return frozenset(connection.scalars(_RENEWED, {"ids": list(jobs), "lease": lease}))


def stuck_pool(
    engine: Engine, inspector: RedisInspector, pool: Pool, lease: timedelta
) -> Problem | None:
    """Report why a pool's waiting jobs make no progress."""
    limit = lease * STANDSTILL_LEASES
    with translated(), engine.connect() as connection:
        work = connection.execute(_WORK, {"pool": pool, "limit": limit}).one()
    if not work.jobs or wrong_source(engine, lease) or is_drill(engine):
        return None
    pauses = PostgresPauses(engine)
    if pause := pauses.pause_of(pool):
        message = (
            f"the pool {pool} has work but is paused {pause.told}; to resume it:"
            f" ppcfetch resume {pool}"
        )
        return None if pause.ends_at else Problem(message)
    is_renewed = work.last_beat is not None and work.last_beat <= lease
    if not is_renewed and pool not in map(Keys.pool_of, inspector.owners()):
        return Problem(
            f"the pool {pool} has work but no worker; start one: ppcfetch worker --pool {pool}",
            lasted=work.silence,
        )
    is_still = work.wait is not None and work.wait > limit and not work.has_moved
    if is_still and not (
        pauses.was_paused(pool, limit) or waits_as_planned(engine, inspector, pool)
    ):
        message = (
            f"jobs of the pool {pool} wait, but its workers have saved nothing for"
            f" {duration(limit)}; ppcfetch status and ppcfetch explain say more"
        )
        return Problem(message, lasted=limit)
    return None


def differing_ledger(engine: Engine, ledger: Ledger, lease: timedelta) -> Problem | None:
    """Report a lasting difference between jobs and their messages."""
    turn = sweeper_turn(engine)
    # Without sweeps, or while they fail, messages are missing for a reason that has its own alarm.
    is_swept = turn is not None and turn.is_current and not failed_chores(engine)
    ignored = {Kind.STRAY} if is_swept else {Kind.STRAY, Kind.MISSING}
    found = [one for one in ledger.lasting() if one.kind not in ignored]
    # After Redis has lost its data, running jobs need no message before they end.
    missing = {one.job for one in found if one.job and one.kind is Kind.MISSING}
    needless = _renewed(engine, missing, lease)
    found = [one for one in found if one.kind is not Kind.MISSING or one.job not in needless]
    if not found:
        return None
    return Problem(
        f"jobs and messages do not match, in {len(found):,} cases: {found[0].kind}, such as job"
        f" {found[0].job}; does another program write to our streams? ppcfetch status --ledger"
        " lists them"
    )


def failing_chores(engine: Engine) -> Problem | None:
    """Report the chores of the sweep that fail."""
    failed = failed_chores(engine)
    return Problem("; ".join(map(str, failed))) if failed else None


def dying_jobs(engine: Engine) -> Problem | None:
    """Report that too many jobs have died within an hour."""
    with translated(), engine.connect() as connection:
        dead = connection.execute(_DEAD).one()
    if dead.jobs <= MAX_DEAD_PER_HOUR:
        return None
    return Problem(
        f"jobs that died within the last hour: {dead.jobs:,}, most of them with: {dead.error};"
        " see ppcfetch dead list"
    )


def crash_loop(engine: Engine, lease: timedelta = timedelta(minutes=1)) -> Problem | None:
    """Report workers that keep dying, and the jobs that keep losing their workers."""
    with translated(), engine.connect() as connection:
        message = describe_crash_loop(connection, lease)
    return Problem(message) if message else None
