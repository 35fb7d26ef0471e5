"""The database side of a sweep: whose turn it is, which jobs need a message, what is over."""

from collections.abc import Callable, Collection, Mapping, Sequence
from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Holder, Limits
from ppcfetch.queue.postgres.admission import WINDOW, admit
from ppcfetch.queue.postgres.presence import LOCKED_ON, key_of

_SWEEPER = "sweeper"
_AFTER_ALL = 2**63 - 1

# A turn that would last far longer than ours was taken before the clock was set back.
_TAKE_TURN = text("""
INSERT INTO turns (name, holder, process, expires_at)
VALUES (:name, :holder, :process, clock_timestamp() + CAST(:length AS interval))
ON CONFLICT (name) DO UPDATE SET holder = excluded.holder,
    process = excluded.process, expires_at = excluded.expires_at
WHERE (turns.holder, turns.process) = (excluded.holder, excluded.process)
    OR turns.expires_at <= clock_timestamp()
    OR turns.expires_at > excluded.expires_at + CAST(:length AS interval) + interval '1 hour'
RETURNING holder
""")

_SEEN = text(f"""
WITH revived AS (
    UPDATE worker_runs SET died_at = NULL WHERE process = :process AND died_at IS NOT NULL
)
INSERT INTO workers (consumer, process, expires_at, seen_at, process_key, server_started_at)
VALUES (
    :holder, :process, clock_timestamp() + CAST(:length AS interval), clock_timestamp(), :key,
    {LOCKED_ON}
)
ON CONFLICT (consumer) DO UPDATE SET process = excluded.process, expires_at = excluded.expires_at,
    seen_at = excluded.seen_at, process_key = excluded.process_key,
    server_started_at = excluded.server_started_at
""")  # noqa: S608 -- our own text

_STARTED_WITH = text(
    "UPDATE workers SET threads = :threads, lease = :lease WHERE consumer = :holder"
)

_GONE = text("DELETE FROM workers WHERE (consumer, process) = (:holder, :process)")

# One branch for each pool, so that each reads the index from where the last batch ended.
_DUE = text("""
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

_NOTE_ERRORS = text("""
WITH succeeded AS (
    DELETE FROM failed_chores WHERE chore <> ALL(CAST(:chores AS text[]))
)
INSERT INTO failed_chores (chore, error)
SELECT * FROM unnest(CAST(:chores AS text[]), CAST(:errors AS text[]))
ON CONFLICT (chore) DO UPDATE SET error = excluded.error
""")

_EPOCH = text("SELECT value FROM facts WHERE name = 'epoch'")


class PostgresDue:
    """The port `ppcfetch.queue.ports.Due` on PostgreSQL."""

    def __init__(
        self,
        engine: Engine,
        limits: Limits,
        prune: Callable[[timedelta], int] = lambda _length: 0,
        window: int = WINDOW,
    ) -> None:
        self._engine = engine
        self._window = window
        self._limits = limits
        self._prune = prune

    def take_turn(self, holder: Holder, length: timedelta) -> bool:
        """Take the turn if it is free or expired; keep it if it is ours.

        Every worker asks for it in each round, which also shows that it is alive. A worker that is
        too old for the schema never gets it.
        """
        turn = {"name": _SWEEPER, "length": length, **_who(holder)}
        with translated(), self._engine.begin() as connection:
            connection.execute(_SEEN, turn)
            if why_outdated(connection):
                return False
            return connection.scalar(_TAKE_TURN, turn) is not None

    def admit(self, again: Collection[int] = ()) -> Sequence[tuple[int, Pool]]:
        """Admit the jobs whose turn it is."""
        return admit(self._engine, self._window, again)

    def due_without_message(
        self, after: tuple[int, int] | None, count: int
    ) -> Sequence[tuple[int, Pool]]:
        """Return the next jobs that should have a message."""
        rank, job_id = after or (0, 0)
        values = {
            "interactive_after": job_id if rank == 0 else _AFTER_ALL,
            "bulk_after": 0 if rank == 0 else job_id,
            "count": count,
            "lease": self._limits.lease,
        }
        with translated(), self._engine.begin() as connection:
            return [(row.id, Pool(row.pool)) for row in connection.execute(_DUE, values)]

    def prune(self, length: timedelta = timedelta(0)) -> int:
        """Delete what is older than its retention time."""
        return self._prune(length)

    def note_errors(self, errors: Mapping[str, str]) -> None:
        """Store the errors and forget those of chores that have succeeded since."""
        values = {"chores": list(errors), "errors": list(errors.values())}
        with translated(), self._engine.begin() as connection:
            connection.execute(_NOTE_ERRORS, values)

    def epoch(self) -> str:
        """Return the value that the first migration generated."""
        return read_epoch(self._engine)


def take_turn(engine: Engine, name: str, holder: Holder, length: timedelta) -> bool:
    """Take a turn if it is free or expired; keep it if it is the holder's."""
    turn = {"name": name, "length": length, **_who(holder)}
    with translated(), engine.begin() as connection:
        return connection.scalar(_TAKE_TURN, turn) is not None


def note_worker(
    engine: Engine,
    holder: Holder,
    length: timedelta,
    *,
    threads: int | None = None,
    lease: timedelta | None = None,
) -> None:
    """Store that a worker is alive, and will say so again within this time."""
    with translated(), engine.begin() as connection:
        connection.execute(_SEEN, {"length": length, **_who(holder)})
        connection.execute(_STARTED_WITH, {"threads": threads, "lease": lease, **_who(holder)})


def forget_worker(engine: Engine, holder: Holder) -> None:
    """Store that a worker has ended."""
    with translated(), engine.begin() as connection:
        connection.execute(_GONE, _who(holder))


def _who(holder: Holder) -> dict[str, str | int]:
    return {"holder": holder.consumer, "process": holder.process, "key": key_of(holder.process)}


def read_epoch(engine: Engine) -> str:
    """Return the value that Redis must have. Raises: ConfigurationError if it is missing."""
    with translated(), engine.begin() as connection:
        value = connection.scalar(_EPOCH)
    if value is None:
        raise ConfigurationError("the database has lost its epoch; run: ppcfetch db upgrade")
    return str(value)
