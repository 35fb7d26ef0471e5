"""Start a worker process: connect to the servers, register the worker, and build its services.

An operator runs `ppcfetch worker --pool bulk`. `workers.main` then calls `open_worker`, and runs
the generic worker loop on the `WorkerPorts` that it yields. `worker_handlers` supplies the code for
each kind of job, and `worker_tasks` the periodic maintenance.

Here a *pool* is a class of jobs, interactive or bulk. An *engine* is a set of database connections.
A worker holds a *lease* on each job that it runs, and renews its leases by regular *heartbeats*.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace
from functools import partial
from threading import Event

from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.errors import ConfigurationError, DatabaseUnavailable, StreamUnavailable, Unavailable
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.notifications.due import MESSAGE
from ppcfetch.operations.monitoring.shared_counts import sharing_counts
from ppcfetch.operations.servers import Severity, examine_servers
from ppcfetch.operations.servers.postgres import DatabaseFacts, database_facts
from ppcfetch.operations.servers.redis import redis_facts
from ppcfetch.operations.shared_settings import record_shared_settings
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.jobs import PostgresJobs
from ppcfetch.queue.postgres.kinds import HooksByKind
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
from ppcfetch.queue.sweep import SWEEP_LOCK_ROUNDS
from ppcfetch.queue.worker_ports import Handler, WorkerPorts
from ppcfetch.settings import Settings, describe_mistyped_country
from ppcfetch.wiring.addresses import find_addresses, find_source
from ppcfetch.wiring.connections import open_engine, open_redis, pruner
from ppcfetch.wiring.kinds import KINDS
from ppcfetch.wiring.origin import open_pauses, refuse_mistyped_country
from ppcfetch.wiring.pacing import publish_limits
from ppcfetch.wiring.worker_handlers import build_handlers
from ppcfetch.wiring.worker_tasks import with_periodic_tasks
from ppcfetch.wiring.worker_tools import Tools

# Custom workers import all three names from here, as `docs/custom_job.py` shows.
__all__ = ["Tools", "build_handlers", "open_worker"]

EXTRA_CONNECTIONS = 5
"""Connections on top of one per job thread: for admission, sweeps, events, alarms and pauses."""
LEASE_CONNECTIONS = 2
"""One connection for the main loop, which takes leases, and one for recording job outcomes."""
_PRUNE_SKIPS = 19
"""After finding nothing to delete, pruning skips this many sweeps (five minutes in all)."""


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

        def connect(application: str, *, size: int, one_plan: bool = False) -> Engine:
            """Return an engine whose connections show other workers that this process is alive."""
            url, lease = addresses.database, limits.lease
            engine = open_engine(stack, url, application, size=size, lease=lease, one_plan=one_plan)
            hold_presence_lock(engine, process, lease)
            return engine

        # 1. Connect, and refuse to start on a server that is down or misconfigured.
        engine = connect(f"ppcfetch {pool}", size=threads + EXTRA_CONNECTIONS)
        redis = open_redis(stack, addresses.redis, timeout=limits.renew)
        _require_healthy_servers(engine, redis)
        refuse_mistyped_country(engine, mistake=describe_mistyped_country())
        # Redis stores the random ID (epoch) of the database that it serves. Clear an earlier one's
        # now, or until the first sweep the next worker would take us for another installation.
        RedisStreamMaintenance(redis.general, keys).forget_other_epoch(read_epoch(engine))

        # 2. Announce this worker to the other workers and to the operators' alarms.
        name_lock = _register_worker(
            stack, engine, redis, pool=pool, settings=settings, threads=threads, process=process
        )
        mark_crashed = _track_crashes(stack, engine, process, pool)
        # Have stored ad texts analysed again, if this release has changed the rules for that.
        queue_outdated(engine)

        # 3. Build the code that runs jobs.
        consumer = name_lock.holder.consumer  # The worker's name, such as `bulk.1`.
        tools = Tools(
            stack=stack,
            settings=settings,
            addresses=addresses,
            database=engine,
            redis=redis,
            clock=SystemClock(),
            consumer=consumer,
            kinds=kinds,
        )
        handlers = make_handlers(tools)
        publish = partial(publish_limits, settings, engine, redis, tools.clock, consumer=consumer)
        pauses = open_pauses(engine, find_source(settings), on_release=publish)

        # 4. Open the queue. Every job passes through the lease statements, so PostgreSQL plans them
        # only once. Heartbeats have their own connections (`heartbeat_engine` and
        # `redis.renewing`), so that they never wait for other work.
        lease_engine = connect(f"ppcfetch lease {pool}", size=LEASE_CONNECTIONS, one_plan=True)
        heartbeat_engine = connect(f"ppcfetch beat {pool}", size=1)
        job_store = partial(
            PostgresJobs, limits=limits, kinds=kinds, runnable_kinds=handlers.keys()
        )
        prune = pruner(engine, settings, skip=_PRUNE_SKIPS).prune
        ports = WorkerPorts(
            # Who this worker is, and how the others tell that it is alive.
            holder=name_lock.holder,
            name_lock=name_lock,
            presence=PostgresPresence(lease_engine, limits, sending_kinds={MESSAGE}),
            signs_of_life=RedisSignsOfLife(redis.renewing, keys),
            # Receiving jobs, and recording their outcomes.
            jobs=job_store(lease_engine),
            deliveries=RedisDeliveries(
                redis, keys, pool=pool, consumer=consumer, lease=limits.lease
            ),
            acks=RedisAcknowledger(redis.general, keys, pool),
            # Heartbeats, which renew the leases in PostgreSQL and the messages in Redis.
            heartbeat_jobs=job_store(heartbeat_engine),
            renewing_acks=RedisAcknowledger(redis.renewing, keys, pool),
            # The sweep, a periodic round of maintenance.
            sweep_store=PostgresSweepStore(engine, limits, prune, settings.window),
            publisher=RedisPublisher(redis.general, keys),
            maintenance=RedisStreamMaintenance(redis.general, keys),
            # Running jobs, and stopping.
            pauses=pauses,
            handlers=handlers,
            clock=tools.clock,
            interrupt_waits=tools.stopping.close,
            record_crash=mark_crashed,
        )
        yield with_periodic_tasks(ports, tools)


def _require_healthy_servers(database: Engine, redis: Connections) -> None:
    """Raise Unavailable for a temporary server problem, or ConfigurationError for a lasting one."""

    def read_database_facts() -> DatabaseFacts:
        # An outdated release is not an error here: the worker starts, but runs no jobs.
        return replace(database_facts(database), outdated="")

    findings = examine_servers(
        read_database_facts,
        partial(redis_facts, redis.general, Keys()),
        partial(read_epoch, database),
    )
    faults = [finding for finding in findings if finding.verdict is Severity.BAD]
    # `away` marks a server that is unreachable or refuses writes. `found` describes the fault.
    outages = [fault for fault in faults if fault.away]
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
    """Record that this process runs, and return a function that marks it as crashed.

    A clean exit deletes the record, and so does a refusal to start because of a setting or a
    server. A record that is left behind counts as a crash.
    """
    marked_crashed = Event()

    def on_exit(_kind: object, error: BaseException | None, _traceback: object) -> None:
        is_refusal = isinstance(error, (ConfigurationError, Unavailable))
        has_crashed = isinstance(error, Exception) and not is_refusal
        if has_crashed or marked_crashed.is_set():
            return
        with suppress(DatabaseUnavailable):
            forget_run(database, process)

    stack.push(on_exit)
    begin_run(database, process, pool)
    return marked_crashed.set
