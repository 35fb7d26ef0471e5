"""The SQL behind the workers' periodic maintenance round (the sweep), and the worker registry.

Only one worker sweeps at a time: the holder of a named, expiring lock in the table `turns`. The
sweep's tasks are listed in `ppcfetch.queue.sweep`.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import read_fact
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder, LeaseLimits
from ppcfetch.queue.postgres.admission import ADMISSION_WINDOW, admit
from ppcfetch.queue.postgres.presence import SERVER_START_SQL

_SWEEPER_LOCK = "sweeper"
_MAX_JOB_ID = 2**63 - 1


class PostgresSweepStore:
    """The port `ppcfetch.queue.ports.SweepStore` on PostgreSQL."""

    def __init__(
        self,
        engine: Engine,
        limits: LeaseLimits,
        prune: Callable[[timedelta], int] = lambda _length: 0,
        window: int = ADMISSION_WINDOW,
    ) -> None:
        self._engine = engine
        self._window = window
        self._limits = limits
        self._prune = prune

    def acquire_lock(self, holder: LeaseHolder, length: timedelta) -> bool:
        """Acquire or renew the sweeper's lock for `length`; return whether `holder` has it.

        Every worker calls this in each round, so it also records that the worker is alive. A worker
        whose release is too old for the schema never gets the lock.
        """
        with translate_db_errors(), self._engine.begin() as connection:
            _mark_worker_alive(connection, holder, length)
            if why_outdated(connection):
                return False
            return _acquire_lock(connection, _SWEEPER_LOCK, holder, length)

    def admit(self, requeued_ids: Collection[int] = ()) -> Sequence[tuple[int, Pool]]:
        """Admit the next waiting jobs to the streams; return (job ID, pool) pairs to publish."""
        return admit(self._engine, self._window, requeued_ids)

    def list_due_jobs(
        self, after: tuple[int, int] | None, count: int
    ) -> Sequence[tuple[int, Pool]]:
        """Return the next batch of jobs that should have a Redis message, as (job ID, pool).

        `after` is the (pool rank, job ID) at which the last batch ended; rank 0 is interactive.
        """
        last_rank, last_id = after or (0, 0)
        if last_rank == 0:
            interactive_after, bulk_after = last_id, 0
        else:
            interactive_after, bulk_after = _MAX_JOB_ID, last_id
        lease = self._limits.lease
        # One row per job that is `admitted` to the Redis stream, and is due or has had no heartbeat
        # for a lease period. Each pool has its own branch, so that its index scan starts where the
        # last batch ended.
        query = t"""
            (
                SELECT 0 AS rank, id, pool FROM jobs
                WHERE pool = 'interactive' AND state IN ('queued', 'running') AND admitted
                    AND id > {interactive_after}
                    AND CASE state WHEN 'queued' THEN due_at <= clock_timestamp()
                        ELSE beat_at <= clock_timestamp() - CAST({lease} AS interval) END
                ORDER BY id LIMIT {count}
            ) UNION ALL (
                SELECT 1 AS rank, id, pool FROM jobs
                WHERE pool = 'bulk' AND state IN ('queued', 'running') AND admitted
                    AND id > {bulk_after}
                    AND CASE state WHEN 'queued' THEN due_at <= clock_timestamp()
                        ELSE beat_at <= clock_timestamp() - CAST({lease} AS interval) END
                ORDER BY id LIMIT {count}
            )
            ORDER BY rank, id LIMIT {count}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            rows = run_sql(connection, query)
            return [(row.id, Pool(row.pool)) for row in rows]

    def prune(self, length: timedelta = timedelta(0)) -> int:
        """Spend about `length` deleting rows past their retention; return the number deleted."""
        return self._prune(length)

    def replace_errors(self, errors: Mapping[str, str]) -> None:
        """Store error messages by task name, and clear the errors of all other tasks."""
        query = t"""
            WITH succeeded AS (
                DELETE FROM failed_chores WHERE chore <> ALL(CAST({list(errors)} AS text[]))
            )
            INSERT INTO failed_chores (chore, error)
            SELECT *
            FROM unnest(CAST({list(errors)} AS text[]), CAST({list(errors.values())} AS text[]))
            ON CONFLICT (chore) DO UPDATE SET error = excluded.error
        """
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, query)

    def epoch(self) -> str:
        """Return the random value whose absence from Redis shows that Redis has lost its data."""
        return read_epoch(self._engine)


def acquire_named_lock(engine: Engine, name: str, holder: LeaseHolder, length: timedelta) -> bool:
    """Acquire or renew the lock called `name` for `length`; return whether `holder` has it."""
    with translate_db_errors(), engine.begin() as connection:
        return _acquire_lock(connection, name, holder, length)


def _acquire_lock(
    connection: Connection, name: str, holder: LeaseHolder, length: timedelta
) -> bool:
    # Returns a row if the lock was acquired or renewed.
    query = t"""
        INSERT INTO turns (name, holder, process, expires_at)
        VALUES (
            {name}, {holder.consumer}, {holder.process},
            clock_timestamp() + CAST({length} AS interval)
        )
        ON CONFLICT (name) DO UPDATE SET holder = excluded.holder,
            process = excluded.process, expires_at = excluded.expires_at
        WHERE (turns.holder, turns.process) = (excluded.holder, excluded.process)
            OR turns.expires_at <= clock_timestamp()
            -- A lock that would last far longer than ours was taken before the clock was set back.
            OR turns.expires_at > excluded.expires_at
                + CAST({length} AS interval) + interval '1 hour'
        RETURNING holder
    """
    return run_sql(connection, query).scalar() is not None


def register_worker(
    engine: Engine,
    holder: LeaseHolder,
    length: timedelta,
    *,
    threads: int | None = None,
    lease: timedelta | None = None,
) -> None:
    """Register a worker as alive for `length`, with its thread count and lease period."""
    with translate_db_errors(), engine.begin() as connection:
        _mark_worker_alive(connection, holder, length)
        query = t"""
            UPDATE workers SET threads = {threads}, lease = {lease}
            WHERE consumer = {holder.consumer}
        """
        run_sql(connection, query)


def unregister_worker(engine: Engine, holder: LeaseHolder) -> None:
    """Remove a stopped worker from the registry."""
    with translate_db_errors(), engine.begin() as connection:
        query = t"""
            DELETE FROM workers WHERE (consumer, process) = ({holder.consumer}, {holder.process})
        """
        run_sql(connection, query)


def _mark_worker_alive(connection: Connection, holder: LeaseHolder, length: timedelta) -> None:
    """Register a worker as alive for `length`. `revived` undoes a mistaken report of its death."""
    query = t"""
        WITH revived AS (
            UPDATE worker_runs SET died_at = NULL
            WHERE process = {holder.process} AND died_at IS NOT NULL
        )
        INSERT INTO workers (consumer, process, expires_at, seen_at, process_key, server_started_at)
        VALUES (
            {holder.consumer}, {holder.process}, clock_timestamp() + CAST({length} AS interval),
            clock_timestamp(), {holder.key}, {SERVER_START_SQL}
        )
        ON CONFLICT (consumer) DO UPDATE SET process = excluded.process,
            expires_at = excluded.expires_at, seen_at = excluded.seen_at,
            process_key = excluded.process_key, server_started_at = excluded.server_started_at
    """
    run_sql(connection, query)


def read_epoch(engine: Engine) -> str:
    """Return the epoch, a random value set by the first migration and by each restore.

    Redis stores a copy, whose absence shows that Redis has lost its data.
    Raises: ConfigurationError if the database has no epoch.
    """
    with translate_db_errors(), engine.begin() as connection:
        epoch = read_fact(connection, "epoch")
    if epoch is None:
        raise ConfigurationError("the database has lost its epoch; run: ppcfetch db upgrade")
    return epoch
