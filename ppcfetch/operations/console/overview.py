"""Collect the data for the overview page of the operators' web console (`/ops`).

The page shows alarms, the two worker pools, and the rate limits on requests to Google's ad archive.
Counts are capped, so that the page stays fast however many jobs are queued.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.archive.egress import EgressStatus
from ppcfetch.archive.pace import Pace, PaceLimits, RequestKind, read_pace, read_pace_limits
from ppcfetch.archive.postgres.request_count import database_time, requests_today
from ppcfetch.catalogue.backlog import Backlog, read_backlog
from ppcfetch.checks.permits.upcoming import Upcoming, read_upcoming
from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.alarms import Alarm, Alarms
from ppcfetch.operations.console.activity import PoolThroughput, ThroughputReader
from ppcfetch.operations.console.egresses import EgressRateStatus, read_egresses
from ppcfetch.operations.doctor import PoolCondition, condition_of
from ppcfetch.operations.status import MAX_COUNTED_JOBS, PoolState, pool_states
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.verification import Verification, last_verification

MAX_JOB_ROWS = 500
"""The maximum number of dead jobs, and of each pool's waiting jobs, whose rows are read."""


@dataclass(frozen=True, slots=True)
class PoolOverview:
    """A worker pool's current state and search rate, and its throughput in the last hour."""

    state: PoolState
    condition: PoolCondition
    pace: Pace
    activity: PoolThroughput
    waiting: int
    """The number of all queued jobs, whether due or not, capped at `MAX_COUNTED_JOBS`."""


@dataclass(frozen=True, slots=True)
class ConsoleOverview:
    """A snapshot of everything that the overview page shows."""

    now: datetime
    has_redis: bool
    alarms: Sequence[Alarm]
    pools: Sequence[PoolOverview]
    backlog: Backlog
    """The ads whose text and pictures have yet to be read."""
    plan: PaceLimits | None
    """The workers' configured rate limits; None before any worker has started."""
    egresses: Sequence[EgressRateStatus]
    """The status of each route to the archive, such as a proxy."""
    requests_today: int
    verification: Verification | None
    """The last test of whether the archive behaves as expected, if any."""
    upcoming: Sequence[Upcoming] = ()
    """Who gets the next requests under the rate limit."""


def read_overview(
    engine: Engine,
    inspectors: Mapping[RequestKind, RedisInspector],
    alarms: Alarms,
    throughput_reader: ThroughputReader,
    *,
    lease: timedelta,
) -> ConsoleOverview:
    """Return the overview. If Redis is down, wait for its timeout only once.

    `inspectors` has a Redis reader for each kind of request, which has its own rate limit.
    `lease` is how long a job may wait, or lack a heartbeat, before its pool counts as unhealthy.
    Raises: DatabaseUnavailable.
    """
    states = pool_states(engine, inspectors[RequestKind.SEARCHES], limit=MAX_JOB_ROWS)
    has_redis = all(state.workers is not None for state in states)
    # If no worker runs, the site keeps the stored alarms up to date.
    active_alarms = [*alarms.read_only_alarm(), *alarms.stored()]
    with translate_db_errors(), engine.connect() as connection:
        now = database_time(connection)
        limits = read_pace_limits(connection)
        backoffs: Mapping[RequestKind, Sequence[EgressStatus]] = {}
        if limits and has_redis:
            backoffs = _read_backoffs(inspectors, limits)
        throughput = throughput_reader.read(connection, now)
        pools = [
            PoolOverview(
                state,
                condition=_pool_condition(state, lease, has_redis=has_redis),
                pace=read_pace(connection, RequestKind.SEARCHES, state.pool),
                activity=throughput[state.pool],
                waiting=_count_queued_jobs(connection, state),
            )
            for state in states
        ]
        return ConsoleOverview(
            now=now,
            has_redis=has_redis,
            alarms=active_alarms,
            pools=pools,
            backlog=read_backlog(connection),
            plan=limits,
            egresses=list(read_egresses(connection, now, limits, backoffs)) if limits else [],
            requests_today=requests_today(connection, now),
            verification=last_verification(connection),
            upcoming=read_upcoming(connection),
        )


def _read_backoffs(
    inspectors: Mapping[RequestKind, RedisInspector], limits: PaceLimits
) -> Mapping[RequestKind, Sequence[EgressStatus]]:
    try:
        return {
            request_kind: inspector.egresses(limits.egresses)
            for request_kind, inspector in inspectors.items()
        }
    except StreamUnavailable:
        return {}


def _pool_condition(state: PoolState, lease: timedelta, *, has_redis: bool) -> PoolCondition:
    if not has_redis and not state.pause:
        return PoolCondition.UNKNOWN  # The workers cannot be seen, so only a pause is certain.
    return condition_of(state, lease)


def _count_queued_jobs(connection: Connection, state: PoolState) -> int:
    """Return the number of queued jobs, up to `MAX_COUNTED_JOBS`.

    The counts in `state` stop at the lower `MAX_JOB_ROWS`, so a longer queue is counted again.
    """
    queued = state.due + state.waiting + state.not_yet_due
    if queued < MAX_JOB_ROWS:
        return queued
    # An index-only scan, which can afford a much higher limit than `MAX_JOB_ROWS`.
    count_active_jobs = t"""
        SELECT count(*) FROM (
            SELECT FROM jobs WHERE pool = {state.pool} AND state IN ('queued', 'running')
            ORDER BY id LIMIT {MAX_COUNTED_JOBS + state.running}
        ) active
    """
    active: int = run_sql(connection, count_active_jobs).scalar_one()
    return max(active - state.running, 0)
