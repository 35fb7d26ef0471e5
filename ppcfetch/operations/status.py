"""Read the state of the job queue for `ppcfetch status`, `doctor`, the web console and metrics.

An operator wants to know whether work is moving: for example, that the bulk pool has two workers,
that 40 jobs are due, and that the oldest has waited for three minutes.

A pool (interactive or bulk) is a job queue with its workers. A job waits in PostgreSQL until its
turn comes. It is then *admitted*, and gets a message in the pool's Redis stream; see
`ppcfetch.queue`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Engine

from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.checks.lifecycle.postgres.checks import CHECK_COLUMNS, check_from_row
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.stream_inspector import PoolCounts, RedisInspector
from ppcfetch.operations.throttling import is_pool_throttled
from ppcfetch.operations.worker_liveness import Liveness, read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.postgres.pauses import read_pause
from ppcfetch.watches.watches import Watches

MAX_CHECKS = 50
_RECENT_PERIOD = timedelta(days=7)
MAX_COUNTED_JOBS = 10_000
"""The cap on counts of waiting or dead jobs, which keeps queries cheap however long the queue."""
_MAX_ADMITTED = 100_000
"""An upper bound on the number of jobs that a pool can have admitted."""
_MAX_SCANNED = 1000
"""How many recent pages and finished jobs are searched for a pool's last progress."""


@dataclass(frozen=True, slots=True)
class PoolState:
    """A pool's job counts and timings from PostgreSQL, and its workers and messages from Redis."""

    pool: Pool
    pause: Pause | None = None
    due: int = 0
    """Admitted jobs that are due and wait for a worker."""
    waiting: int = 0
    """Jobs that are due but not yet admitted, up to `MAX_COUNTED_JOBS`."""
    not_yet_due: int = 0
    running: int = 0
    dead: int = 0
    oldest: timedelta | None = None
    """How long the oldest due job has waited."""
    progressed: timedelta | None = None
    """How long ago the last page was saved, None if not recently."""
    last_beat: timedelta | None = None
    """The time since the latest heartbeat of any running job."""
    longest_silence: timedelta | None = None
    """The longest time that a running job has now gone without a heartbeat."""
    longest_lease: timedelta | None = None
    workers: int | None = None
    """The number of live workers; None, like `processes` and `messages`, while Redis is down."""
    processes: tuple[str, ...] | None = None
    """Host, process ID and release of each live worker."""
    messages: PoolCounts | None = None
    has_group: bool = True
    """Whether the pool's stream has its consumer group."""
    is_paced: bool = False
    """Whether the rate limit, a cooldown or the daily budget is holding the workers back."""
    recovered: int = 0
    """Jobs taken over from a dead or silent worker in the last 24 hours."""
    has_dead_worker: bool = False
    """Whether a worker died so recently that it is still registered in Redis."""

    @property
    def ledger_difference(self) -> int | None:
        """The number of due and running jobs minus their messages; None while Redis is down.

        Rows and messages are not updated atomically, so a busy pool shows small, transient
        differences. The next sweep (maintenance round) corrects a lasting difference; one that
        survives two sweeps is a fault.
        """
        if self.messages is None:
            return None
        return self.due + self.running - self.messages.undelivered - self.messages.held


def pool_states(
    engine: Engine, inspector: RedisInspector, *, limit: int = MAX_COUNTED_JOBS
) -> list[PoolState]:
    """Return the state of each pool, with the counts of dead and waiting jobs capped at `limit`.

    Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.connect() as connection:
        rows = run_sql(connection, _pool_states_sql(limit)).mappings().all()
        is_closed = is_closed_after_restore(connection)
        states = []
        for pool, row in zip(Pool, rows, strict=True):
            if is_closed:
                # Show the closure as a pause, or the waiting jobs would suggest a fault.
                pause = read_any_pause(connection, pool)
            else:
                pause = read_pause(connection, pool)
            states.append(PoolState(pool, pause, **row))
    try:
        return _with_redis_state(engine, inspector, states)
    except StreamUnavailable:
        return states


def _pool_states_sql(limit: int) -> Template:
    """Select one row per pool, in the order of `Pool`. The columns are fields of `PoolState`."""
    pool_names = [str(pool) for pool in Pool]
    pool = t"pools.pool"
    return t"""
        SELECT admitted.due,
            unadmitted.due AS waiting,
            admitted.not_yet_due + unadmitted.not_yet_due AS not_yet_due,
            admitted.running,
            -- Permanently failed jobs that an operator has yet to retry or discard.
            (
                SELECT count(*) FROM (
                    SELECT pool FROM undecided_jobs ORDER BY id DESC LIMIT {limit}
                ) newest WHERE pool = {pool}
            ) AS dead,
            now() - least(admitted.first_due_at, unadmitted.first_due_at) AS oldest,
            now() - greatest(
                admitted.last_page_at,
                ({_last_page_of_finished_jobs_sql(pool)}),
                ({_last_logged_page_sql(pool)})
            ) AS progressed,
            now() - admitted.last_beat_at AS last_beat,
            now() - admitted.first_beat_at AS longest_silence,
            now() - admitted.first_lease_at AS longest_lease,
            (
                SELECT count(*) FROM recoveries
                WHERE pool = {pool} AND recovered_at > now() - interval '24 hours'
            ) AS recovered
        FROM unnest(CAST({pool_names} AS text[])) WITH ORDINALITY AS pools (pool, pool_order)
        CROSS JOIN LATERAL ({_admitted_totals_sql(pool)}) admitted
        CROSS JOIN LATERAL ({_unadmitted_totals_sql(pool, limit)}) unadmitted
        ORDER BY pool_order
    """


def _admitted_totals_sql(pool: Template) -> Template:
    """Select one row that sums up the pool's admitted jobs."""
    return t"""
        SELECT count(*) FILTER (WHERE state = 'queued' AND due_at <= now()) AS due,
            count(*) FILTER (WHERE state = 'queued' AND due_at > now()) AS not_yet_due,
            count(*) FILTER (WHERE state = 'running') AS running,
            min(due_at) FILTER (WHERE state = 'queued' AND due_at <= now()) AS first_due_at,
            max(progressed_at) AS last_page_at,
            -- beat_at is the last heartbeat of a job, and taken_at the start of its lease.
            max(beat_at) FILTER (WHERE state = 'running') AS last_beat_at,
            min(beat_at) FILTER (WHERE state = 'running') AS first_beat_at,
            min(taken_at) FILTER (WHERE state = 'running') AS first_lease_at
        FROM (
            SELECT state, due_at, progressed_at, beat_at, taken_at FROM jobs
            WHERE pool = {pool} AND state IN ('queued', 'running') AND admitted
            ORDER BY id LIMIT {_MAX_ADMITTED:literal}
        ) admitted_jobs
    """


def _unadmitted_totals_sql(pool: Template, limit: int) -> Template:
    """Select one row that sums up at most `limit` jobs that still wait for admission."""
    waiting_for_room = t"""
        SELECT due_at FROM jobs
        WHERE pool = {pool} AND state = 'queued' AND NOT admitted AND NOT needs_permit
        ORDER BY turn, id LIMIT {limit}
    """
    # These jobs are queued in a different order.
    waiting_for_rate_limit = t"""
        SELECT due_at FROM jobs
        WHERE pool = {pool} AND state = 'queued' AND NOT admitted AND needs_permit
        ORDER BY requester, turn, id LIMIT {limit}
    """
    return t"""
        SELECT count(*) FILTER (WHERE due_at <= now()) AS due,
            count(*) FILTER (WHERE due_at > now()) AS not_yet_due,
            min(due_at) FILTER (WHERE due_at <= now()) AS first_due_at
        FROM (({waiting_for_room}) UNION ALL ({waiting_for_rate_limit}) LIMIT {limit}) next_jobs
    """


def _last_page_of_finished_jobs_sql(pool: Template) -> Template:
    return t"""
        SELECT max(progressed_at) FROM (
            SELECT pool, progressed_at FROM jobs WHERE state IN ('done', 'cancelled')
            ORDER BY finished_at DESC, id DESC LIMIT {_MAX_SCANNED:literal}
        ) newest
        WHERE pool = {pool}
    """


def _last_logged_page_sql(pool: Template) -> Template:
    return t"""
        SELECT max(written_at) FROM (
            SELECT holder, written_at FROM page_log
            ORDER BY written_at DESC LIMIT {_MAX_SCANNED:literal}
        ) newest
        -- The holder is a worker, whose name begins with its pool, as in `bulk.1`.
        WHERE holder LIKE {pool} || '.%'
    """


def _with_redis_state(
    engine: Engine, inspector: RedisInspector, states: Sequence[PoolState]
) -> list[PoolState]:
    """Add each pool's workers, messages and throttling. Raises: StreamUnavailable."""
    owners = inspector.owners()  # Maps each worker's name, such as `bulk.1`, to its process.
    liveness = read_liveness(engine, inspector) if owners else Liveness()

    def complete(state: PoolState) -> PoolState:
        workers = [(name, owners[name]) for name in owners if Keys.pool_of(name) == state.pool]
        alive = [process for name, process in workers if (name, process) not in liveness.dead]
        return replace(
            state,
            workers=len(alive),
            processes=tuple(alive),
            has_dead_worker=len(alive) < len(workers),
            messages=inspector.counts(state.pool),
            has_group=inspector.has_group(state.pool),
            is_paced=is_pool_throttled(engine, inspector, state.pool),
        )

    return [complete(state) for state in states]


def status_rows(
    engine: Engine, inspector: RedisInspector, *, schedule: timedelta | None
) -> list[dict[str, object]]:
    """Return a row of `ppcfetch status` per pool; values from Redis are None while it is down.

    `schedule` is the check interval of watched domains, whose checks run in the bulk pool.
    """
    watched = Watches(reading=engine, writing=engine).facts(schedule)
    rows = []
    for state in pool_states(engine, inspector):
        # A None below is filled in afterwards if it applies. This keeps the order of the columns.
        row: dict[str, object] = {
            "pool": str(state.pool),
            "paused_since": None,
            "paused_until": None,
            "paused_by": None,
            "paused_reason": None,
            "workers": state.workers,
            "processes": state.processes,
            "due": state.due,
            "waiting_for_turn": state.waiting,
            "not_yet_due": state.not_yet_due,
            "running": state.running,
            "dead": state.dead,
            "recovered_in_24_hours": state.recovered,
            "oldest_waiting_seconds": _seconds(state.oldest),
            "last_page_seconds_ago": _seconds(state.progressed),
            "watched_domains": None,
            "watched_due": None,
            "messages_waiting": None,
            "messages_held": None,
            "ledger_difference": state.ledger_difference,
        }
        if state.pause:
            row["paused_since"] = state.pause.since
            row["paused_until"] = state.pause.ends_at
            row["paused_by"] = state.pause.by
            row["paused_reason"] = state.pause.reason
        if state.pool is Pool.BULK:
            row["watched_domains"] = watched.watched
            row["watched_due"] = watched.due
        if state.messages:
            row["messages_waiting"] = state.messages.undelivered
            row["messages_held"] = state.messages.held
        rows.append(row)
    return rows


def egress_rows(inspector: RedisInspector, names: Sequence[str]) -> list[dict[str, object]]:
    """Return a row per egress (route to the archive), with only its name while Redis is down."""
    try:
        egresses = inspector.egresses(names)
    except StreamUnavailable:
        unknown = {"state": None, "paused_seconds": None, "rate_percent": None, "why": None}
        return [{"egress": name, **unknown} for name in names]
    return [
        {
            "egress": egress.name,
            "state": egress.state,
            "paused_seconds": _seconds(egress.rest),
            "rate_percent": round(egress.rate * 100),
            "why": egress.why or None,
        }
        for egress in egresses
    ]


def read_notable_checks(engine: Engine) -> list[Check]:
    """Return the newest active checks, then those that ended with problems in the last week.

    There are at most MAX_CHECKS of each. Raises: DatabaseUnavailable.
    """
    with translate_db_errors(), engine.connect() as connection:
        # Each half of the union has its own index, so that successful checks cost nothing.
        notable_checks_query = t"""
            (
                SELECT {CHECK_COLUMNS} FROM fetches WHERE state = 'active'
                ORDER BY id DESC LIMIT {MAX_CHECKS}
            ) UNION ALL (
                SELECT {CHECK_COLUMNS} FROM fetches
                WHERE state <> 'active'
                    AND finished_at > statement_timestamp() - CAST({_RECENT_PERIOD} AS interval)
                    AND EXISTS (SELECT FROM incomplete_checks WHERE id = fetches.id)
                ORDER BY finished_at DESC, id DESC LIMIT {MAX_CHECKS}
            )
        """
        rows = run_sql(connection, notable_checks_query)
        return [check_from_row(row) for row in rows]


def _seconds(duration: timedelta | None) -> float | None:
    if duration is None:
        return None
    return round(duration.total_seconds(), 1)
