"""The SQL behind the workers' periodic maintenance round (the sweep), and the worker registry.

Only one worker sweeps at a time: the holder of a named, expiring lock in the table `turns`. The
sweep's tasks are listed in `ppcfetch.queue.sweep`.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import read_fact
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder, LeaseLimits
from ppcfetch.queue.postgres.admission import ADMISSION_WINDOW, admit
from ppcfetch.queue.postgres.presence import SERVER_START_SQL

_SWEEPER_LOCK = "sweeper"
_MAX_JOB_ID = 2**63 - 1

# Returns a row if the lock was acquired or renewed.
_ACQUIRE_LOCK = text("""
INSERT INTO turns (name, holder, process, expires_at)
VALUES (:name, :holder, :process, clock_timestamp() + CAST(:length AS interval))
ON CONFLICT (name) DO UPDATE SET holder = excluded.holder,
    process = excluded.process, expires_at = excluded.expires_at
WHERE (turns.holder, turns.process) = (excluded.holder, excluded.process)
    OR turns.expires_at <= clock_timestamp()
    -- A lock that would last far longer than ours was taken before the clock was set back.
    OR turns.expires_at > excluded.expires_at + CAST(:length AS interval) + interval '1 hour'
RETURNING holder
""")

# Registers the worker as alive for :length. `revived` undoes a mistaken report of its death.
_MARK_WORKER_ALIVE = text(f"""
WITH revived AS (
    UPDATE worker_runs SET died_at = NULL WHERE process = :process AND died_at IS NOT NULL
)
INSERT INTO workers (consumer, process, expires_at, seen_at, process_key, server_started_at)
VALUES (
    :holder, :process, clock_timestamp() + CAST(:length AS interval), clock_timestamp(), :key,
    {SERVER_START_SQL}
)
ON CONFLICT (consumer) DO UPDATE SET process = excluded.process, expires_at = excluded.expires_at,
    seen_at = excluded.seen_at, process_key = excluded.process_key,
    server_started_at = excluded.server_started_at
""")  # noqa: S608 -- our own text

_UPDATE_WORKER_SETTINGS = text(
    "UPDATE workers SET threads = :threads, lease = :lease WHERE consumer = :holder"
)

_DELETE_WORKER = text("DELETE FROM workers WHERE (consumer, process) = (:holder, :process)")

# One row per job that is `admitted` to the Redis stream, and is due or has had no heartbeat for a
# lease period. Each pool has its own branch, so that its index scan starts where the last batch
# ended.
_SELECT_DUE_JOBS = text("""
(
    SELECT 0 AS rank, id, pool FROM jobs
    WHERE pool = 'interactive' AND state IN ('queued', 'running') AND admitted
        AND id > :interactive_after
        AND CASE state WHEN 'queued' THEN due_at <= clock_timestamp()
            ELSE beat_at <= clock_timestamp() - CAST(:lease AS interval) END
    ORDER BY id LIMIT :count
) UNION ALL (
    SELECT 1 AS rank, id, pool FROM jobs
    WHERE pool = 'bulk' AND state IN ('queued', 'running') AND admitted
        AND id > :bulk_after
        AND CASE state WHEN 'queued' THEN due_at <= clock_timestamp()
            ELSE beat_at <= clock_timestamp() - CAST(:lease AS interval) END
    ORDER BY id LIMIT :count
)
ORDER BY rank, id LIMIT :count
""")

_REPLACE_TASK_ERRORS = text("""
WITH succeeded AS (
    DELETE FROM failed_chores WHERE chore <> ALL(CAST(:chores AS text[]))
)
INSERT INTO failed_chores (chore, error)
SELECT * FROM unnest(CAST(:chores AS text[]), CAST(:errors AS text[]))
ON CONFLICT (chore) DO UPDATE SET error = excluded.error
""")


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
        parameters = {"name": _SWEEPER_LOCK, "length": length, **_holder_parameters(holder)}
        with translate_db_errors(), self._engine.begin() as connection:
            connection.execute(_MARK_WORKER_ALIVE, parameters)
            if why_outdated(connection):
                return False
            return connection.scalar(_ACQUIRE_LOCK, parameters) is not None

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
        is_interactive_done = last_rank > 0
        parameters = {
            "interactive_after": _MAX_JOB_ID if is_interactive_done else last_id,
            "bulk_after": last_id if is_interactive_done else 0,
            "count": count,
            "lease": self._limits.lease,
        }
        with translate_db_errors(), self._engine.begin() as connection:
            rows = connection.execute(_SELECT_DUE_JOBS, parameters)
            return [(row.id, Pool(row.pool)) for row in rows]

    def prune(self, length: timedelta = timedelta(0)) -> int:
        """Spend about `length` deleting rows past their retention; return the number deleted."""
        return self._prune(length)

    def replace_errors(self, errors: Mapping[str, str]) -> None:
        """Store error messages by task name, and clear the errors of all other tasks."""
        parameters = {"chores": list(errors), "errors": list(errors.values())}
        with translate_db_errors(), self._engine.begin() as connection:
            connection.execute(_REPLACE_TASK_ERRORS, parameters)

    def epoch(self) -> str:
        """Return the random value whose absence from Redis shows that Redis has lost its data."""
        return read_epoch(self._engine)


def acquire_named_lock(engine: Engine, name: str, holder: LeaseHolder, length: timedelta) -> bool:
    """Acquire or renew the lock called `name` for `length`; return whether `holder` has it."""
    parameters = {"name": name, "length": length, **_holder_parameters(holder)}
    with translate_db_errors(), engine.begin() as connection:
        return connection.scalar(_ACQUIRE_LOCK, parameters) is not None


def register_worker(
    engine: Engine,
    holder: LeaseHolder,
    length: timedelta,
    *,
    threads: int | None = None,
    lease: timedelta | None = None,
) -> None:
    """Register a worker as alive for `length`, with its thread count and lease period."""
    parameters = {"length": length, "threads": threads, "lease": lease} | _holder_parameters(holder)
    with translate_db_errors(), engine.begin() as connection:
        connection.execute(_MARK_WORKER_ALIVE, parameters)
        connection.execute(_UPDATE_WORKER_SETTINGS, parameters)


def unregister_worker(engine: Engine, holder: LeaseHolder) -> None:
    """Remove a stopped worker from the registry."""
    with translate_db_errors(), engine.begin() as connection:
        connection.execute(_DELETE_WORKER, _holder_parameters(holder))


def _holder_parameters(holder: LeaseHolder) -> dict[str, str | int]:
    return {"holder": holder.consumer, "process": holder.process, "key": holder.key}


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
