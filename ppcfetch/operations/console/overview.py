"""Everything on the operators' first page, at a cost that does not grow with the jobs."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from sqlalchemy import Connection, Engine, text

from ppcfetch.archive.pace import Lane, Pace, Plan, read_pace, read_plan
from ppcfetch.archive.postgres.request_count import requests_today
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.errors import StreamUnavailable
from ppcfetch.fetching.permits.forecast import Upcoming, read_upcoming
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.restored import RestoreNotice
from ppcfetch.operations.alarms import Alarm, Alarms
from ppcfetch.operations.console.activity import Activity, LastHour
from ppcfetch.operations.console.egresses import EgressPace, read_egresses
from ppcfetch.operations.doctor import Condition, condition_of
from ppcfetch.operations.status import MAX_COUNTED, PoolState, pool_states
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.verification import Verification, last_verification

MAX_READ = 500
"""How many rows of dead jobs, and of each pool's line, are read."""

_NOW_AND_NOTICE = text("""
SELECT clock_timestamp(), (SELECT value FROM facts WHERE name = 'restore notice')
""")

# An index answers this without the rows, so it can count much further.
_ACTIVE = text("""
SELECT count(*) FROM (
    SELECT FROM jobs WHERE pool = :pool AND state IN ('queued', 'running') ORDER BY id LIMIT :most
) active
""")


@dataclass(frozen=True, slots=True)
class PoolOverview:
    """A pool now, and in the last hour."""

    state: PoolState
    condition: Condition
    pace: Pace
    activity: Activity
    waiting: int
    """Queued jobs, up to MAX_COUNTED."""


@dataclass(frozen=True, slots=True)
class Overview:
    """The installation at one moment."""

    now: datetime
    has_redis: bool
    alarms: Sequence[Alarm]
    pools: Sequence[PoolOverview]
    backlog: Backlog
    plan: Plan | None
    """None before any worker has started."""
    egresses: Sequence[EgressPace]
    requests_today: int
    verification: Verification | None
    upcoming: Sequence[Upcoming] = ()
    restore_notice: RestoreNotice | None = None


def read_overview(
    engine: Engine,
    inspectors: Mapping[Lane, RedisInspector],
    alarms: Alarms,
    hour: LastHour,
    *,
    lease: timedelta,
) -> Overview:
    """Return the overview; a silent Redis is waited for only once. Raises: DatabaseUnavailable."""
    states = pool_states(engine, inspectors[Lane.SEARCHES], most=MAX_READ)
    has_redis = all(state.workers is not None for state in states)
    current = alarms.noted()  # while no worker looks for them, the site does
    with translated(), engine.connect() as connection:
        clock, notice = connection.execute(_NOW_AND_NOTICE).one()
        now, plan = clock.astimezone(UTC), read_plan(connection)
        backoffs = {}
        if plan and has_redis:
            with suppress(StreamUnavailable):
                backoffs = {lane: one.egresses(plan.egresses) for lane, one in inspectors.items()}
        activity = hour.read(connection, now)
        pools = [
            PoolOverview(
                state,
                condition_of(state, lease) if has_redis or state.pause else Condition.UNKNOWN,
                read_pace(connection, Lane.SEARCHES, state.pool),
                activity[state.pool],
                _waiting(connection, state),
            )
            for state in states
        ]
        return Overview(
            now=now,
            has_redis=has_redis,
            alarms=current,
            pools=pools,
            backlog=read_backlog(connection),
            plan=plan,
            egresses=list(read_egresses(connection, now, plan, backoffs)) if plan else [],
            requests_today=requests_today(connection, now),
            verification=last_verification(connection),
            upcoming=read_upcoming(connection),
            restore_notice=RestoreNotice.parse(notice),
        )


def _waiting(connection: Connection, state: PoolState) -> int:
    read = state.due + state.waiting + state.not_yet_due
    if read < MAX_READ:
        return read
    values = {"pool": state.pool, "most": MAX_COUNTED + state.running}
    active: int = connection.execute(_ACTIVE, values).scalar_one()
    return max(active - state.running, 0)
