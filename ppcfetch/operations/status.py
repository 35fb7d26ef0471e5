"""What `status` and `doctor` show: pools, egresses and fetches that may need attention."""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.errors import StreamUnavailable
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.fetching.refresh.postgres.fetches import FETCH_COLUMNS, fetch_of
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.planned_waiting import waits_as_planned
from ppcfetch.operations.stream_inspector import PoolCounts, RedisInspector
from ppcfetch.operations.worker_liveness import read_liveness
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.tracking.watches.watches import PostgresWatches

MAX_FETCHES = 50
RECENT = timedelta(days=7)
MAX_COUNTED = 10_000
"""How many jobs of a line are counted, so that looking costs the same however many wait."""
_MAX_ADMITTED = 100_000
"""A pool's window cannot be larger."""
_LOOKED_AT = 1000
"""How many of the last pages and finished jobs are searched for the last saved page."""

_POOLS = text(f"""
SELECT ready.due, line.due AS waiting, ready.postponed + line.postponed AS not_yet_due,
    ready.running, (
        SELECT count(*) FROM (
            SELECT pool FROM undecided_jobs ORDER BY id DESC LIMIT :most
        ) newest WHERE pool = one.pool
    ) AS dead,
    now() - least(ready.oldest, line.oldest) AS oldest,
    now() - greatest(ready.progressed, (
        SELECT max(progressed_at) FROM (
            SELECT pool, progressed_at FROM jobs WHERE state IN ('done', 'cancelled')
            ORDER BY finished_at DESC, id DESC LIMIT {_LOOKED_AT}
        ) newest WHERE pool = one.pool
    ), (
        SELECT max(written_at) FROM (
            SELECT holder, written_at FROM page_log ORDER BY written_at DESC LIMIT {_LOOKED_AT}
        ) newest WHERE holder LIKE one.pool || '.%'
    )) AS progressed,
    now() - ready.last_beat AS last_beat, now() - ready.first_beat AS first_beat,
    now() - ready.first_lease AS first_lease, (
        SELECT count(*) FROM recoveries
        WHERE pool = one.pool AND recovered_at > now() - interval '24 hours'
    ) AS recovered
FROM unnest(CAST(:pools AS text[])) WITH ORDINALITY AS one (pool, place)
CROSS JOIN LATERAL (
    SELECT count(*) FILTER (WHERE state = 'queued' AND due_at <= now()) AS due,
        count(*) FILTER (WHERE state = 'queued' AND due_at > now()) AS postponed,
        count(*) FILTER (WHERE state = 'running') AS running,
        min(due_at) FILTER (WHERE state = 'queued' AND due_at <= now()) AS oldest,
        max(progressed_at) AS progressed,
        max(beat_at) FILTER (WHERE state = 'running') AS last_beat,
        min(beat_at) FILTER (WHERE state = 'running') AS first_beat,
        min(taken_at) FILTER (WHERE state = 'running') AS first_lease
    FROM (
        SELECT state, due_at, progressed_at, beat_at, taken_at FROM jobs
        WHERE pool = one.pool AND state IN ('queued', 'running') AND admitted
        ORDER BY id LIMIT {_MAX_ADMITTED}
    ) admitted
) ready
CROSS JOIN LATERAL (
    SELECT count(*) FILTER (WHERE due_at <= now()) AS due,
        count(*) FILTER (WHERE due_at > now()) AS postponed,
        min(due_at) FILTER (WHERE due_at <= now()) AS oldest
    FROM (
        (
            SELECT due_at FROM jobs
            WHERE pool = one.pool AND state = 'queued' AND NOT admitted AND NOT needs_permit
            ORDER BY turn, id LIMIT :most
        ) UNION ALL (
            SELECT due_at FROM jobs
            WHERE pool = one.pool AND state = 'queued' AND NOT admitted AND needs_permit
            ORDER BY requester, turn, id LIMIT :most
        )
        LIMIT :most
    ) next
) line
ORDER BY place
""")  # noqa: S608 -- our own names

# Each half has its own index, so that fetches without problems cost nothing.
_NOTABLE = text(f"""
(SELECT {FETCH_COLUMNS} FROM fetches WHERE state = 'active' ORDER BY id DESC LIMIT :most)
UNION ALL
(SELECT {FETCH_COLUMNS} FROM fetches
WHERE state <> 'active' AND finished_at > statement_timestamp() - CAST(:recent AS interval)
    AND EXISTS (SELECT FROM incomplete_checks WHERE id = fetches.id)
ORDER BY finished_at DESC, id DESC LIMIT :most)
""")  # noqa: S608 -- our own names


@dataclass(frozen=True, slots=True)
class PoolState:
    """What job rows and stream say about a pool."""

    pool: Pool
    pause: Pause | None = None
    due: int = 0
    """This and the next nine are the columns of `_POOLS`."""
    waiting: int = 0
    """Jobs that are due but wait for their turn, up to MAX_COUNTED."""
    not_yet_due: int = 0
    running: int = 0
    dead: int = 0
    oldest: timedelta | None = None
    """How long the oldest due job has waited."""
    progressed: timedelta | None = None
    """How long ago the last page was saved, None if not recently."""
    last_beat: timedelta | None = None
    """How long ago a worker renewed the lease of a running job."""
    longest_silence: timedelta | None = None
    """How long ago the running job was renewed that was renewed first."""
    longest_lease: timedelta | None = None
    workers: int | None = None
    """Living processes with a consumer name; None, like messages, while Redis is unavailable."""
    processes: tuple[str, ...] | None = None
    """Host, process ID and release of each."""
    messages: PoolCounts | None = None
    has_group: bool = True
    is_paced: bool = False
    """The rate limit, a rest or the daily budget holds its workers back."""
    recovered: int = 0
    """Jobs taken over from a dead or silent worker in the last 24 hours."""
    has_dead_worker: bool = False
    """A process has died so lately that its name is still taken."""

    @property
    def ledger_difference(self) -> int | None:
        """How many messages are missing, negative if there are too many.

        Rows and stream change one after the other, so a small difference comes and goes while jobs
        do. The next sweep corrects one that stays; one that outlives two sweeps is a fault.
        """
        if self.messages is None:
            return None
        return self.due + self.running - self.messages.undelivered - self.messages.held


def pool_states(
    engine: Engine, inspector: RedisInspector, *, most: int = MAX_COUNTED
) -> list[PoolState]:
    """Return the state of each pool, from at `most` so many dead jobs and jobs in line.

    Raises: DatabaseUnavailable.
    """
    pauses = PostgresPauses(engine)
    with translated(), engine.connect() as connection:
        rows = connection.execute(_POOLS, {"pools": list(map(str, Pool)), "most": most}).all()
    states = [
        replace(PoolState(pool, pauses.pause_of(pool), *row[:-1]), recovered=row.recovered)
        for pool, row in zip(Pool, rows, strict=True)
    ]
    with suppress(StreamUnavailable):
        named = inspector.owners().items()
        dead = dict(named & read_liveness(engine, inspector).dead) if named else {}
        owners = {name: place for name, place in named if name not in dead}
        workers = Counter(map(Keys.pool_of, owners))
        return [
            replace(
                state,
                workers=workers[state.pool],
                has_dead_worker=state.pool in map(Keys.pool_of, dead),
                processes=tuple(
                    place for name, place in owners.items() if Keys.pool_of(name) == state.pool
                ),
                messages=inspector.counts(state.pool),
                has_group=inspector.has_group(state.pool),
                is_paced=waits_as_planned(engine, inspector, state.pool),
            )
            for state in states
        ]
    return states


def status_rows(
    engine: Engine, inspector: RedisInspector, *, schedule: timedelta | None
) -> list[dict[str, object]]:
    """Return a row for each pool; what Redis knows is None while it is unavailable.

    Watched domains are due when they are as old as the schedule; their fetches wait in bulk.
    """
    watched = PostgresWatches(engine, engine).facts(schedule)
    return [
        {
            "pool": str(state.pool),
            "paused_since": state.pause and state.pause.since,
            "paused_until": state.pause and state.pause.ends_at,
            "paused_by": state.pause and state.pause.by,
            "paused_reason": state.pause and state.pause.reason,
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
            "watched_domains": watched.watched if state.pool is Pool.BULK else None,
            "watched_due": watched.due if state.pool is Pool.BULK else None,
            "messages_waiting": state.messages and state.messages.undelivered,
            "messages_held": state.messages and state.messages.held,
            "ledger_difference": state.ledger_difference,
        }
        for state in pool_states(engine, inspector)
    ]


def egress_rows(inspector: RedisInspector, names: Sequence[str]) -> list[dict[str, object]]:
    """Return a row for each egress, with only its name while Redis is unavailable."""
    try:
        egresses = inspector.egresses(names)
    except StreamUnavailable:
        unknown = {"state": None, "paused_seconds": None, "rate_percent": None, "why": None}
        return [{"egress": name, **unknown} for name in names]
    return [
        {
            "egress": one.name,
            "state": one.state,
            "paused_seconds": _seconds(one.rest),
            "rate_percent": round(one.rate * 100),
            "why": one.why or None,
        }
        for one in egresses
    ]


def notable_fetches(engine: Engine) -> list[Fetch]:
    """Return the newest active fetches, then those that ended with problems in the last week.

    There are at most MAX_FETCHES of each. Raises: DatabaseUnavailable.
    """
    with translated(), engine.connect() as connection:
        rows = connection.execute(_NOTABLE, {"most": MAX_FETCHES, "recent": RECENT})
        return [fetch_of(row) for row in rows]


def _seconds(length: timedelta | None) -> float | None:
    return None if length is None else round(length.total_seconds(), 1)
