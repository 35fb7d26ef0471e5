"""Assemble a worker process: its connections, job handlers and periodic tasks.

`workers.main` calls `open_worker`, and runs the generic worker loop on the services that it yields.
`build_handlers` supplies the code for each kind of job. The main kind is a check, which pages
through a domain's ads at the configured source: Google's archive, a paid provider or the emulator.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from functools import partial
from threading import Event

from ppcfetch.ad_content.chart_samples import ChartSampler
from ppcfetch.ad_content.countries import read_countries
from ppcfetch.ad_content.details import read_details, read_many_details
from ppcfetch.ad_content.picture_cache import PictureCache
from ppcfetch.ad_content.preview_queue import PREVIEW_SLOTS
from ppcfetch.ad_content.previews import SAVE_BATCH_SIZE, PreviewAccess, read_previews
from ppcfetch.ad_content.profile import read_profile
from ppcfetch.ad_content.request import COUNTRIES, DETAILS, PREVIEWS, PROFILE, fill_preview_slots
from ppcfetch.ad_content.summary import finish_check, finish_queued
from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.archive.ad import PreviewKind
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.only_country import allowed_placements
from ppcfetch.archive.pace import RequestKind
from ppcfetch.archive.postgres.control_history import PostgresControlHistory
from ppcfetch.archive.postgres.failing_hosts import HostFailures
from ppcfetch.archive.preview.client import PreviewClient
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.sources.source import Feature, Source
from ppcfetch.archive.transport import Transport
from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.checks.billing.meter import Meter
from ppcfetch.checks.lifecycle.check import CHECK_JOB
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks
from ppcfetch.checks.paging.billing import Provider
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from ppcfetch.checks.paging.postgres.history import read_history
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.checks.paging.run_job import run_job
from ppcfetch.checks.permits.gate import Gate
from ppcfetch.errors import ConfigurationError, DatabaseUnavailable, StreamUnavailable, Unavailable
from ppcfetch.events.activity import count_queued
from ppcfetch.events.day_queue import DeferredErrors
from ppcfetch.events.past import backfill_events
from ppcfetch.infrastructure.clock import Clock, SystemClock
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.local_servers.running import Addresses
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.lists.summary import store_missing_summaries
from ppcfetch.name_search.job import fetch_suggestions
from ppcfetch.name_search.request import SUGGESTIONS
from ppcfetch.notifications.delivery import NotificationSender, send_notification
from ppcfetch.notifications.due import MESSAGE, queue_due
from ppcfetch.operations.clock_change import correct_future_times
from ppcfetch.operations.idleness import idle_tasks
from ppcfetch.operations.monitoring.shared_counts import sharing_counts
from ppcfetch.operations.servers import Severity, examine_servers
from ppcfetch.operations.servers.new_connections import ConnectionProbe, check_redis_login
from ppcfetch.operations.servers.postgres import database_facts
from ppcfetch.operations.servers.redis import redis_facts
from ppcfetch.operations.shared_settings import record_shared_settings
from ppcfetch.operations.sweeper import read_sweeper_lock
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pauses
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import HooksByKind, JobStepStore
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.postgres.presence import PostgresPresence, hold_presence_lock
from ppcfetch.queue.postgres.sweep import (
    PostgresSweepStore,
    read_epoch,
    register_worker,
    unregister_worker,
)
from ppcfetch.queue.postgres.worker_runs import begin_run, forget_run, mark_dead_workers
from ppcfetch.queue.redis.consumers import ConsumerName, lock_consumer_name, this_process
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.signs_of_life import RedisSignsOfLife
from ppcfetch.queue.redis.stream import RedisAcknowledger, RedisDeliveries, RedisPublisher
from ppcfetch.queue.sweep import SWEEP_LOCK_ROUNDS, SweepTask
from ppcfetch.queue.worker_ports import Handler, JobRun, WorkerPorts
from ppcfetch.settings import Settings, why_country_is_unread
from ppcfetch.watches.schedule import schedule
from ppcfetch.watches.watches import Watches
from ppcfetch.wiring.addresses import find_addresses, find_source, is_invented
from ppcfetch.wiring.connections import make_alarms, open_client, open_engine, open_redis, pruner
from ppcfetch.wiring.drill import watch_database
from ppcfetch.wiring.kinds import KINDS
from ppcfetch.wiring.origin import open_pauses, refuse_mistyped_country, with_database_country
from ppcfetch.wiring.pacing import (
    Limiters,
    build_pace_limits,
    open_gate,
    open_limiters,
    publish_limits,
)
from ppcfetch.wiring.quota import start_quota_updates
from ppcfetch.wiring.verification import Verifier

EXTRA_CONNECTIONS = 5
"""Connections on top of one per job thread: for admission, sweeps, events, alarms and pauses."""
LEASE_CONNECTIONS = 2
"""One connection for the main loop, which takes leases, and one for recording job outcomes."""
_PRUNE_SKIPS = 19
"""After finding nothing to delete, pruning skips this many sweeps (five minutes in all)."""


@dataclass(frozen=True, slots=True)
class Tools:
    """The resources from which job handlers are built. Register any cleanup on `stack`."""

    stack: ExitStack
    settings: Settings
    addresses: Addresses
    database: Engine
    redis: Connections
    clock: Clock
    consumer: str
    """The worker's consumer name in Redis, such as `bulk.1`."""
    kinds: HooksByKind
    connect: Callable[[Proxy | None], Transport] = Transport
    stopping: ExitStack = field(default_factory=ExitStack)
    """Callbacks to run as soon as the worker begins to shut down."""

    @property
    def steps(self) -> JobStepStore:
        """The store in which handlers save a job's progress."""
        return JobStepStore(self.database, self.clock, self.kinds)


def build_handlers(tools: Tools) -> Mapping[str, Handler]:
    """Return the handler for each built-in kind of job."""
    settings = tools.settings
    source = find_source(settings)
    _require_usable_source(settings, source)
    limiters = _limiters(tools)
    archive, access = _open_archive(tools, source, limiters[RequestKind.SEARCHES])
    search_handlers = {
        CHECK_JOB: _check_handler(tools, source, access),
        **_content_handlers(tools, source, archive, access),
    }
    # A database may be restricted to one country, which then applies to every search.
    handlers = {
        kind: with_database_country(tools.database, archive, tools.clock, handler)
        for kind, handler in search_handlers.items()
    }
    previews = partial(
        read_previews,
        access=_preview_access(tools, limiters),
        steps=tools.steps,
        # The number of a domain's ads whose content is read automatically.
        window=settings.previews,
    )
    sender = NotificationSender(settings.links_to, settings.mail_server, settings.private_networks)
    notify = partial(send_notification, database=tools.database, steps=tools.steps, outlet=sender)
    return {**handlers, PREVIEWS: previews, MESSAGE: notify}


def _require_usable_source(settings: Settings, source: Source) -> None:
    if source.is_billed and not settings.is_billed:
        raise ConfigurationError(
            f"`ppcfetch up` uses {source.title}; so that this worker keeps to its plan too, set"
            f" PPCFETCH_SOURCE={source.name}"
        )
    unsupported = [code for code in settings.placements if not source.can_search(code)]
    if unsupported:
        raise ConfigurationError(
            f"PPCFETCH_COUNTRIES: {source.title} cannot search in {', '.join(unsupported)}"
        )


def _open_archive(
    tools: Tools, source: Source, rate_limiter: PoliteRateLimiter
) -> tuple[ArchiveClient, ArchiveAccess]:
    """Return the archive's client, and the rate and spending limits that all searches share."""
    settings = tools.settings
    gate = _gate(tools) if settings.requests_per_second else None
    meter = None  # Counts the searches that a provider bills.
    if source.is_billed:
        meter = Meter(tools.database, build_pace_limits(settings), settings.pages_per_day)
    archive = open_client(
        tools.stack,
        settings,
        tools.addresses.archive,
        rate_limiter,
        connect=tools.connect,
        clock=tools.clock,
        pay=meter.pay if meter else None,
        control_history=PostgresControlHistory(tools.database),
    )
    # `hurry` makes a provider's client give up slow requests, so that the worker can stop in time.
    tools.stopping.callback(archive.hurry)
    max_wait = settings.limits.lease
    return archive, ArchiveAccess(archive, rate_limiter, tools.clock, max_wait, gate, meter)


def _check_handler(tools: Tools, source: Source, access: ArchiveAccess) -> Handler:
    """Return the handler that pages through a domain's ads."""
    settings = tools.settings
    finish = partial(
        finish_check,
        previews=settings.previews,
        with_countries=False,
        placements=settings.placements,
    )
    read_check_history = partial(read_history, tools.database)
    provider = Provider(
        source.name, read_check_history, build_pace_limits(settings).ordinary_searches
    )
    return partial(
        run_job,
        archive=access.archive,
        pages=PostgresPages(tools.database, finish),
        rate_limiter=access.rate_limiter,
        clock=tools.clock,
        max_wait=access.max_wait,
        first_check_limit=settings.ask_above_pages,
        meter=access.meter,
        gate=access.gate,
        read_history=read_check_history,
        provider=provider if source.is_billed else None,
    )


def _content_handlers(
    tools: Tools, source: Source, archive: ArchiveClient, access: ArchiveAccess
) -> dict[str, Handler]:
    """Return the handlers that request countries, ad details, profiles and name suggestions."""
    settings, database, steps = tools.settings, tools.database, tools.steps

    def if_supported(feature: Feature, handler: Handler) -> Handler:
        return handler if source.offers(feature) else partial(_skip_job, steps=steps)

    details_of_listed_ads = if_supported(
        Feature.DETAILS,
        partial(read_many_details, ad_pages=archive, access=access, database=database, steps=steps),
    )

    def countries(run: JobRun) -> Iterator[object]:
        # A task that lists specific ads ("creatives") reads their details instead of searching.
        if "creatives" in run.lease.job.task:
            return details_of_listed_ads(run)
        return read_countries(
            run,
            access=access,
            database=database,
            steps=steps,
            window=settings.previews,
            countries=allowed_placements(archive.only_country, settings.placements),
        )

    details = partial(read_details, ad_pages=archive, access=access, steps=steps)
    profile = partial(read_profile, access=access, steps=steps)
    suggestions = partial(
        fetch_suggestions, names=archive, access=access, database=database, steps=steps
    )
    return {
        COUNTRIES: countries,
        DETAILS: if_supported(Feature.DETAILS, details),
        PROFILE: if_supported(Feature.PROFILES, profile),
        SUGGESTIONS: if_supported(Feature.NAME_SEARCH, suggestions),
    }


def _skip_job(run: JobRun, *, steps: JobStepStore) -> Iterator[None]:
    """Finish a job that the source does not support, without a request or a result."""
    steps.save(run, {}, ended=True)
    yield


def _limiters(tools: Tools) -> Limiters:
    return open_limiters(
        tools.settings, tools.database, tools.redis, tools.clock, consumer=tools.consumer
    )


def _gate(tools: Tools) -> Gate:
    """Return the gate, which decides which waiting job may send the next search."""
    return open_gate(
        tools.settings, tools.database, tools.redis, tools.clock, consumer=tools.consumer
    )


def _preview_access(tools: Tools, limiters: Limiters) -> PreviewAccess:
    """Return the client and rate limiters for downloading ads' pictures and scripts (previews)."""
    settings = tools.settings
    source = find_source(settings)
    failures = HostFailures(tools.database, tools.clock)
    client = PreviewClient(
        source.preview_address and tools.addresses.archive,  # None means Google's own hosts.
        proxies=settings.parsed_proxies,
        connect=tools.connect,
        on_extra=limiters[RequestKind.PICTURES].charge,
        pictures=PictureCache(tools.database).get,
        on_response=failures.answered,
        on_failure=failures.failed,
    )
    tools.stack.callback(client.close)
    rate = settings.pictures_per_second
    return PreviewAccess(
        previews=client,
        rate_limiters={
            PreviewKind.IMAGE: limiters[RequestKind.PICTURES],
            PreviewKind.PAGE: limiters[RequestKind.PICTURES],
            PreviewKind.SCRIPT: limiters[RequestKind.SCRIPTS],
        },
        pause=timedelta(seconds=SAVE_BATCH_SIZE / rate) if rate else timedelta(0),
        database=tools.database,
        clock=tools.clock,
        max_wait=settings.limits.lease / 2,
        slots=_preview_slots(settings),
    )


def _preview_slots(settings: Settings) -> int:
    """Return the number of domains whose previews may be downloaded at once in the background.

    One thread keeps several egresses (proxies) busy, so every fourth egress adds one domain.
    """
    return PREVIEW_SLOTS + len(settings.egresses) // 4


@contextmanager
def open_worker(
    settings: Settings,
    *,
    pool: Pool,
    threads: int,
    make_handlers: Callable[[Tools], Mapping[str, Handler]] = build_handlers,
    kinds: HooksByKind = KINDS,
) -> Iterator[WorkerPorts]:
    """Yield a worker's services. On exit, its consumer name is released before Redis is closed.

    Raises: ConfigurationError if a server is misconfigured; Unavailable if one does not respond, in
    which case a supervisor should restart the worker.
    """
    addresses, limits, keys = find_addresses(settings), settings.limits, Keys()
    process = this_process(settings.worker_name)
    with ExitStack() as stack:

        def open_pool(application: str, *, size: int, one_plan: bool = False) -> Engine:
            """Return a pool whose connections show other workers that this process is alive."""
            url, lease = addresses.database, limits.lease
            engine = open_engine(stack, url, application, size=size, lease=lease, one_plan=one_plan)
            hold_presence_lock(engine, process, lease)
            return engine

        engine = open_pool(f"ppcfetch {pool}", size=threads + EXTRA_CONNECTIONS)
        redis = open_redis(stack, addresses.redis, timeout=limits.renew)
        _require_healthy_servers(engine, redis)
        refuse_mistyped_country(engine, why_country_is_unread())
        # Clear an earlier database's marker from Redis now. Otherwise, until the first sweep, the
        # next worker would think that this one belongs to another installation.
        RedisStreamMaintenance(redis.general, keys).forget_other_epoch(read_epoch(engine))

        name = _register_worker(
            stack, engine, redis, pool=pool, settings=settings, threads=threads, process=process
        )
        mark_crashed = _track_crashes(stack, engine, process, pool)
        # Have stored ad texts analysed again, if this release has changed the rules for that.
        queue_outdated(engine)

        consumer = name.holder.consumer
        tools = Tools(stack, settings, addresses, engine, redis, SystemClock(), consumer, kinds)
        handlers = make_handlers(tools)
        publish = partial(publish_limits, settings, engine, redis, tools.clock, consumer=consumer)
        pauses = open_pauses(engine, find_source(settings), on_release=publish)

        # Heartbeats have their own connections (`heartbeat_pool` and `redis.renewing`), so that
        # they never wait for other work.
        lease_pool = open_pool(f"ppcfetch lease {pool}", size=LEASE_CONNECTIONS, one_plan=True)
        heartbeat_pool = open_pool(f"ppcfetch beat {pool}", size=1)
        job_store = partial(
            PostgresJobs, limits=limits, kinds=kinds, runnable_kinds=handlers.keys()
        )
        prune = pruner(engine, settings, skip=_PRUNE_SKIPS).prune
        ports = WorkerPorts(
            holder=name.holder,
            name_lock=name,
            jobs=job_store(lease_pool),
            presence=PostgresPresence(lease_pool, limits, sending_kinds={MESSAGE}),
            signs_of_life=RedisSignsOfLife(redis.renewing, keys),
            heartbeat_jobs=job_store(heartbeat_pool),
            deliveries=RedisDeliveries(
                redis, keys, pool=pool, consumer=consumer, lease=limits.lease
            ),
            acks=RedisAcknowledger(redis.general, keys, pool),
            renewing_acks=RedisAcknowledger(redis.renewing, keys, pool),
            sweep_store=PostgresSweepStore(engine, limits, prune, settings.window),
            publisher=RedisPublisher(redis.general, keys),
            maintenance=RedisStreamMaintenance(redis.general, keys),
            pauses=pauses,
            handlers=handlers,
            clock=tools.clock,
            interrupt_waits=tools.stopping.close,
            record_crash=mark_crashed,
        )
        yield _with_periodic_tasks(ports, tools)


def _with_periodic_tasks(ports: WorkerPorts, tools: Tools) -> WorkerPorts:
    """Add the health checks, and the tasks of the sweep (a worker's periodic maintenance round)."""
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
            length=settings.sweep_every / 4,
            pages_per_day=settings.pages_per_day,
            searches_names=find_source(settings).offers(Feature.NAME_SEARCH),
        ),
        judge_wordings=partial(_derive_events, database, settings, sampler),
        check_alarms=_make_monitor(tools),
        # Needed even without a rate limit, because jobs may still be waiting under an earlier one.
        wake_next=partial(_gate(tools).wake_next, RedisPublisher(redis.general, Keys())),
        idle_tasks=partial(idle_tasks, database),
        report_database=watch_database(database, redis, settings),
        is_first_start=read_sweeper_lock(database) is None,
        try_login=partial(
            _check_logins, ConnectionProbe(tools.addresses.database), tools.addresses.redis
        ),
    )


def _check_logins(database: ConnectionProbe, redis_url: str) -> None:
    """Raise an error unless PostgreSQL and Redis still accept new connections."""
    database.check()
    check_redis_login(redis_url)


def _derive_events(database: Engine, settings: Settings, sampler: ChartSampler | None) -> int:
    """Process the follow-up work queued by finished checks, and return how many items were done.

    Each task gets an equal share of the sweep interval, and runs even if another fails.
    """
    finish = partial(finish_queued, previews=settings.previews, placements=settings.placements)
    tasks = (finish, count_queued, process_wording_queue, backfill_events)
    time_limit = settings.sweep_every / len(tasks)
    done = 0
    with DeferredErrors() as failures:
        for task in tasks:
            with failures.kept():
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
    if not tools.addresses.archive or is_invented(settings):
        return alarms.watch
    verifier = Verifier(settings, tools.database, _limiters(tools), tools.clock, gate=_gate(tools))
    tools.stack.callback(verifier.stop)

    def watch() -> None:
        alarms.watch()
        verifier.start()

    return watch


def _require_healthy_servers(database: Engine, redis: Connections) -> None:
    """Raise Unavailable for a temporary server problem, or ConfigurationError for a lasting one."""
    findings = examine_servers(
        # An outdated release is not an error here: the worker starts, but runs no jobs.
        lambda: replace(database_facts(database), outdated=""),
        partial(redis_facts, redis.general, Keys()),
        partial(read_epoch, database),
    )
    faults = [finding for finding in findings if finding.verdict is Severity.BAD]
    outages = [fault for fault in faults if fault.away]  # Unreachable, or refusing writes.
    if outages:
        raise Unavailable("; ".join(outage.found for outage in outages))
    if faults:
        raise ConfigurationError(
            "\n".join(f"{fault.check}: {fault.found} ({fault.advice})" for fault in faults)
        )


def _register_worker(
    stack: ExitStack,
    database: Engine,
    redis: Connections,
    *,
    pool: Pool,
    settings: Settings,
    threads: int,
    process: str,
) -> ConsumerName:
    """Reserve a consumer name, and register this worker as alive until `stack` closes."""
    lease = settings.limits.lease
    name = lock_consumer_name(redis.renewing, Keys(), pool=pool, process=process, lease=lease)

    def release() -> None:
        # If a server is unavailable, the registration there expires by itself.
        with suppress(StreamUnavailable):
            name.release()
        with suppress(DatabaseUnavailable):
            unregister_worker(database, name.holder)

    stack.callback(release)
    stack.enter_context(sharing_counts(redis.general, Keys()))
    registration_ttl = settings.sweep_every * SWEEP_LOCK_ROUNDS
    mark_dead_workers(database, name.holder.consumer)
    register_worker(database, name.holder, registration_ttl, threads=threads, lease=lease)
    record_shared_settings(database, "workers", settings.shared)
    return name


def _track_crashes(
    stack: ExitStack, database: Engine, process: str, pool: Pool
) -> Callable[[], None]:
    """Record this process until it exits cleanly. A record that remains counts as a crash.

    The record remains if the returned function was called, or after an exception other than a
    refusal to start because of a setting or a server.
    """
    has_failed = Event()

    def on_exit(_kind: object, error: BaseException | None, _traceback: object) -> None:
        is_refusal = isinstance(error, (ConfigurationError, Unavailable))
        has_crashed = isinstance(error, Exception) and not is_refusal
        if not (has_crashed or has_failed.is_set()):
            with suppress(DatabaseUnavailable):
                forget_run(database, process)

    stack.push(on_exit)
    begin_run(database, process, pool)
    return has_failed.set


def _make_scheduler(
    settings: Settings, engine: Engine, redis: Connections, pauses: Pauses
) -> SweepTask:
    """Return the sweep task that queues outdated watched domains and waiting previews."""
    queue_checks = partial(
        schedule,
        settings.schedule_every,
        watched=Watches(engine, engine),
        imports=BulkChecks(engine, settings.window),
        publisher=RedisPublisher(redis.general, Keys()),
        pauses=pauses,
        depth=settings.depth,
        pages_per_day=settings.pages_per_day,
        is_paced=settings.schedule_hours is None,
    )

    def run() -> int:
        correct_future_times(engine)
        PostgresPauses(engine).end_expired()
        return (
            fill_preview_slots(engine, _preview_slots(settings))
            + queue_checks()
            + store_missing_summaries(engine)
        )

    return run
