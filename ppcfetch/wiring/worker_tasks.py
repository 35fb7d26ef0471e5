"""Give a worker its periodic tasks and health checks.

Some work is not a job that anybody requested. For example, a watched domain must be checked again
when its data gets old. Such tasks run in the *sweep*, a round of maintenance that one worker at a
time performs at a fixed interval; see `ppcfetch.queue.sweep`.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from ppcfetch.ad_content.chart_samples import ChartSampler
from ppcfetch.ad_content.request import fill_preview_slots
from ppcfetch.ad_content.summary import finish_queued
from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.archive.sources.source import Feature
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks
from ppcfetch.events.activity import count_queued
from ppcfetch.events.day_queue import DeferredErrors
from ppcfetch.events.past import backfill_events
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.lists.summary import store_missing_summaries
from ppcfetch.notifications.due import queue_due
from ppcfetch.operations.clock_change import correct_future_times
from ppcfetch.operations.idleness import idle_tasks
from ppcfetch.operations.servers.new_connections import ConnectionProbe, check_redis_login
from ppcfetch.operations.sweeper import read_sweeper_lock
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.redis.stream import RedisPublisher
from ppcfetch.queue.sweep import SweepTask
from ppcfetch.queue.worker_ports import WorkerPorts
from ppcfetch.settings import Settings
from ppcfetch.watches.schedule import schedule
from ppcfetch.watches.watches import Watches
from ppcfetch.wiring.addresses import find_source, is_invented
from ppcfetch.wiring.connections import make_alarms, open_client
from ppcfetch.wiring.drill import database_alarm_callback
from ppcfetch.wiring.quota import start_quota_updates
from ppcfetch.wiring.verification import Verifier
from ppcfetch.wiring.worker_tools import Tools, preview_slots, rate_limiters, search_gate

_ALERTS_SHARE_OF_SWEEP = 0.25
"""Updating brand alerts may take this fraction of the sweep interval."""


def with_periodic_tasks(ports: WorkerPorts, tools: Tools) -> WorkerPorts:
    """Return the ports with the tasks of the sweep and the health checks added."""
    settings, database, redis = tools.settings, tools.database, tools.redis
    sampler = None  # Only the demo samples example ads for its chart markers.
    if settings.has_own_emulator and settings.previews > 0:
        sampler = ChartSampler(database, previews=settings.previews)
    return replace(
        ports,
        schedule=_make_scheduler(settings, database, redis, ports.pauses),
        queue_messages=partial(queue_due, database, settings.schedule_every),
        update_alerts=partial(
            update_alerts,
            database,
            length=settings.sweep_every * _ALERTS_SHARE_OF_SWEEP,
            pages_per_day=settings.pages_per_day,
            searches_names=find_source(settings).offers(Feature.NAME_SEARCH),
        ),
        # Judging the ads' wordings is one of several tasks that follow a check.
        judge_wordings=partial(_process_finished_checks, database, settings, sampler),
        check_alarms=_make_monitor(tools),
        # Wakes the jobs that wait for the rate limit. It is needed even without a limit, because
        # jobs may still be waiting under an earlier one.
        wake_next=partial(search_gate(tools).wake_next, RedisPublisher(redis.general, Keys())),
        idle_tasks=partial(idle_tasks, database),
        report_database=database_alarm_callback(database, redis, settings),
        is_first_start=read_sweeper_lock(database) is None,
        try_login=partial(
            _check_logins, ConnectionProbe(tools.addresses.database), tools.addresses.redis
        ),
    )


def _check_logins(database: ConnectionProbe, redis_url: str) -> None:
    """Raise an error unless PostgreSQL and Redis still accept new connections."""
    database.check()
    check_redis_login(redis_url)


def _process_finished_checks(
    database: Engine, settings: Settings, sampler: ChartSampler | None
) -> int:
    """Process the follow-up work queued by finished checks, and return how many items were done.

    Each task gets an equal share of the sweep interval, and runs even if another fails.
    """
    finish = partial(finish_queued, previews=settings.previews, placements=settings.placements)
    tasks = (finish, count_queued, process_wording_queue, backfill_events)
    time_limit = settings.sweep_every / len(tasks)
    done = 0
    with DeferredErrors() as failures:
        for task in tasks:
            with failures.kept():  # An error is raised only after all tasks have run.
                done += task(database, time_limit)
        if sampler:
            sampler.queue_samples()
    return done


def _make_monitor(tools: Tools) -> Callable[[], None]:
    """Return the task after each sweep: check alarms, and poll the quota or verify the archive."""
    settings = tools.settings
    alarms = make_alarms(tools.database, tools.redis, settings)
    if settings.is_billed:
        client = open_client(tools.stack, settings, tools.addresses.archive, connect=tools.connect)
        return start_quota_updates(tools.database, client, then=alarms.watch)
    # Only the real archive can change its responses, so an emulator needs no verification.
    if not tools.addresses.archive or is_invented(settings):
        return alarms.watch
    verifier = Verifier(
        settings, tools.database, rate_limiters(tools), tools.clock, gate=search_gate(tools)
    )
    tools.stack.callback(verifier.stop)

    def watch_and_verify() -> None:
        alarms.watch()
        verifier.start()

    return watch_and_verify


def _make_scheduler(
    settings: Settings, engine: Engine, redis: Connections, pauses: Pauses
) -> SweepTask:
    """Return the sweep task that queues due checks and previews, and does some small upkeep."""
    queue_checks = partial(
        schedule,
        settings.schedule_every,
        watches=Watches(reading=engine, writing=engine),
        bulk_checks=BulkChecks(engine, settings.window),
        publisher=RedisPublisher(redis.general, Keys()),
        pauses=pauses,
        depth=settings.depth,
        pages_per_day=settings.pages_per_day,
        # Unless the operator has chosen an interval, watches keep to their share of the rate limit.
        is_paced=settings.schedule_hours is None,
    )

    def run() -> int:
        correct_future_times(engine)  # The database's clock may have been set back.
        PostgresPauses(engine).end_expired()
        done = fill_preview_slots(engine, preview_slots(settings))
        done += queue_checks()
        done += store_missing_summaries(engine)
        return done

    return run
