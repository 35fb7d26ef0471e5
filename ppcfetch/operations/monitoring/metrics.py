"""The Prometheus collector behind the site's `/metrics` endpoint.

Gauges are read from PostgreSQL and Redis on each scrape, at a cost that does not grow with the job
queue. Counters are summed over all processes; see `shared_counts`. Labels have low cardinality.

A pool is a job queue with its workers, and a message is a job's entry in the pool's Redis stream.
The archive is Google's ad archive, and an egress is a route to it, such as a proxy.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum, auto
from math import inf

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import (
    CounterMetricFamily,
    GaugeMetricFamily,
    HistogramMetricFamily,
    Metric,
)
from prometheus_client.exposition import CONTENT_TYPE_PLAIN_0_0_4
from prometheus_client.registry import Collector
from redis import Redis
from sqlalchemy import Engine

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.counts import BUCKETS
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.monitoring.shared_counts import read_counts
from ppcfetch.operations.recoveries import count_recoveries
from ppcfetch.operations.servers.postgres import DatabaseFacts
from ppcfetch.operations.servers.redis import refused_write
from ppcfetch.operations.status import PoolState, pool_states
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.operations.suspects import count_stranded
from ppcfetch.pool import Pool
from ppcfetch.watches.lateness.lateness import count_stopped

CONTENT_TYPE = CONTENT_TYPE_PLAIN_0_0_4
EGRESS_STATES = ("well", "slowed", "on trial", "resting")

type GaugeGetter = Callable[[PoolState], float | None]

POOL_GAUGES: Mapping[str, tuple[str, GaugeGetter]] = {
    "jobs_waiting": (
        "Jobs that could run now, counted up to 10,000 of those that wait for their turn",
        lambda pool: pool.due + pool.waiting,
    ),
    "jobs_postponed": (
        "Jobs that are not due yet, counted in the same way",
        lambda pool: pool.not_yet_due,
    ),
    "jobs_in_flight": ("Jobs that a worker runs", lambda pool: pool.running),
    "dead_letters": (
        "Jobs that failed for good and need a decision, among the last 10,000",
        lambda pool: pool.dead,
    ),
    "oldest_waiting_seconds": (
        "How long the job has waited that has waited longest",
        lambda pool: _seconds(pool.oldest, 0),
    ),
    "last_page_age_seconds": (
        "How long ago a page was saved: a pool can be full and still move; +Inf if not recently",
        lambda pool: _seconds(pool.progressed, inf),
    ),
    "lease_age_max_seconds": (
        "How long ago the oldest lease was taken",
        lambda pool: _seconds(pool.longest_lease, 0),
    ),
    "heartbeat_age_max_seconds": (
        "How long ago the running job was renewed that was renewed first",
        lambda pool: _seconds(pool.longest_silence, 0),
    ),
    "pool_paused": (
        "Whether an operator has paused the pool, or the site is closed after a restore",
        lambda pool: bool(pool.pause),
    ),
    "pool_paced": (
        "Whether the pool waits for the rate limit, the end of a rest or the daily budget",
        lambda pool: pool.is_paced,
    ),
    "workers_alive": ("Worker processes", lambda pool: pool.workers),
    "messages_undelivered": (
        "Messages that no worker has received",
        lambda pool: None if pool.messages is None else pool.messages.undelivered,
    ),
    "messages_held": (
        "Messages that workers have received and not settled",
        lambda pool: None if pool.messages is None else pool.messages.held,
    ),
}
"""The help text and getter of each per-pool gauge. Values from Redis are omitted while it is
down."""

JOB_LABEL_VALUES = {
    "outcome": {"done": "done", "died": "dead", "stopped": "stopped"},
    "reason": {  # Why a job was queued again.
        "handed_back": "handed_back",  # A shutdown or pause.
        "rested": "rested",  # A cooldown or similar delay.
        "retried": "retried",  # An error.
        "spilled": "spilled",  # A move to the bulk pool after running too long.
        "waited": "waited",  # The rate limit.
    },
}
"""For each label, maps the job outcomes that workers count to their exported values."""
ARCHIVE_OUTCOMES = (
    "answered", "blocked", "proxy_failed", "rejected", "throttled", "unanswered", "unreadable",
)  # fmt: skip
STATUS_CLASSES = ("2xx", "3xx", "4xx", "5xx")
HISTOGRAM_HELP_TEXTS = {
    "archive_request_seconds": "How long the archive took to answer, or not to",
    "http_request_seconds": "How long the site took to answer, without files",
    "job_run_seconds": "How long a worker kept a job before it ended or others had their turn",
}


class _Access(Enum):
    """What a server lets us do at the moment."""

    WRITABLE = auto()
    READ_ONLY = auto()
    UNREACHABLE = auto()


@dataclass(frozen=True, slots=True)
class Metrics(Collector):
    """Collects all of ppcfetch's metrics."""

    engine: Engine
    redis: Redis
    keys: Keys
    lease: timedelta
    """How long a worker may hold a job without a heartbeat."""
    egresses: Sequence[str]
    alarms: Alarms
    database_facts: Callable[[], DatabaseFacts]
    every: timedelta | None = None
    """The interval between automatic checks of a watched domain."""

    def text(self) -> bytes:
        """Return the current values in Prometheus's text format."""
        registry = CollectorRegistry()
        registry.register(self)
        return generate_latest(registry)

    def describe(self) -> Sequence[Metric]:
        """Describe no metrics; the registry only uses this to detect clashes between collectors."""
        return ()

    def collect(self) -> Iterator[Metric]:
        """Yield all metrics, except those that need an unreachable server."""
        database = _probe(lambda: self.database_facts().takes_writes)
        redis = _probe(lambda: not refused_write(self.redis, self.keys))
        works = {"database": database is _Access.WRITABLE, "redis": redis is _Access.WRITABLE}
        yield _gauge("server_works", "Whether a server answers and accepts writes", "server", works)

        has_database = database is not _Access.UNREACHABLE
        if has_database:
            yield from _all_or_none(self._read_pools())
            yield from _all_or_none(self._read_alarms())
            yield from _all_or_none(self._read_watches())
        if redis is not _Access.UNREACHABLE:
            yield from _all_or_none(self._read_redis(has_database=has_database))
            yield from _all_or_none(self._read_counts())

    def _read_pools(self) -> Iterator[Metric]:
        pools = pool_states(self.engine, RedisInspector(self.redis, self.keys))
        for name, (help_text, get_value) in POOL_GAUGES.items():
            values = {str(pool.pool): get_value(pool) for pool in pools}
            yield _gauge(name, help_text, "pool", values)
        with translate_db_errors(), self.engine.connect() as connection:
            recovered = {str(pool): jobs for pool, jobs in count_recoveries(connection).items()}
        help_text = "Jobs that were taken over from a worker that died or fell silent"
        yield _counter("jobs_recovered", help_text, "pool", recovered)

    def _read_alarms(self) -> Iterator[Metric]:
        active = {alarm.name for alarm in self.alarms.stored()}
        values = {name: name in active for name in self.alarms.names}
        yield _gauge("alarm", "Whether an alarm is on", "alarm", values)

    def _read_watches(self) -> Iterator[Metric]:
        with translate_db_errors(), self.engine.connect() as connection:
            domains, _oldest = count_stopped(connection, self.every)
        help_text = "Watched domains without a check for two intervals."
        yield GaugeMetricFamily("ppcfetch_watches_stopped", help_text, value=domains)

    def _read_redis(self, *, has_database: bool) -> Iterator[Metric]:
        inspector = RedisInspector(self.redis, self.keys)
        overdue = {}
        for pool in Pool:
            if has_database:
                # The database can exclude the messages that wait on purpose. Redis alone cannot.
                count = count_stranded(
                    self.engine, inspector, pool, lease=self.lease, idle=self.lease
                )
            else:
                count = inspector.overdue(pool, idle=self.lease)
            overdue[str(pool)] = count
        help_text = "Messages that no worker has renewed or recovered for a lease, up to 1,000"
        yield _gauge("messages_overdue", help_text, "pool", overdue)
        states = [egress.state for egress in inspector.egresses(self.egresses)]
        values = {state.replace(" ", "_"): states.count(state) for state in EGRESS_STATES}
        yield _gauge("egresses", "Ways to the archive, by how they are doing", "state", values)

    def _read_counts(self) -> Iterator[Metric]:
        """Yield the counters that all processes add up in Redis, such as `jobs:done:bulk`."""
        counts = read_counts(self.redis, self.keys)
        help_text = "Jobs that are done, dead or stopped at their ceiling"
        yield _job_counter("jobs_finished", help_text, "outcome", counts)
        yield _job_counter("jobs_requeued", "Jobs that wait again", "reason", counts)
        lost = {str(pool): counts.get(f"jobs:lost:{pool}", 0) for pool in Pool}
        help_text = "Leases that ended before their worker could write the result"
        yield _counter("leases_lost", help_text, "pool", lost)
        outcomes = {name: counts.get(f"archive_requests:{name}", 0) for name in ARCHIVE_OUTCOMES}
        yield _counter("archive_requests", "Requests to the archive", "outcome", outcomes)
        codes = {code: counts.get(f"http_requests:{code}", 0) for code in STATUS_CLASSES}
        yield _counter("http_requests", "Requests to the site", "code", codes)
        for name, help_text in HISTOGRAM_HELP_TEXTS.items():
            yield _histogram(name, help_text, counts)


def _probe(accepts_writes: Callable[[], bool]) -> _Access:
    try:
        if accepts_writes():
            return _Access.WRITABLE
    except PpcFetchError:
        return _Access.UNREACHABLE
    return _Access.READ_ONLY


def _all_or_none(metrics: Iterator[Metric]) -> list[Metric]:
    """Read a group of metrics. If a server fails meanwhile, only this group is omitted."""
    try:
        return list(metrics)
    except PpcFetchError:
        return []


def _seconds(duration: timedelta | None, default: float) -> float:
    if duration is None:
        return default
    return max(duration, timedelta(0)).total_seconds()


def _gauge(name: str, help_text: str, label: str, values: Mapping[str, float | None]) -> Metric:
    metric = GaugeMetricFamily(f"ppcfetch_{name}", f"{help_text}.", labels=[label])
    for label_value, value in values.items():
        if value is not None:
            metric.add_metric([label_value], float(value))
    return metric


def _counter(name: str, help_text: str, label: str, values: Mapping[str, int]) -> Metric:
    metric = CounterMetricFamily(f"ppcfetch_{name}", f"{help_text}.", labels=[label])
    for label_value, value in values.items():
        metric.add_metric([label_value], value)
    return metric


def _job_counter(name: str, help_text: str, label: str, counts: Mapping[str, int]) -> Metric:
    """Build a counter of jobs by pool and by `label`, a key of `JOB_LABEL_VALUES`."""
    metric = CounterMetricFamily(f"ppcfetch_{name}", f"{help_text}.", labels=["pool", label])
    for outcome, label_value in JOB_LABEL_VALUES[label].items():
        for pool in Pool:
            metric.add_metric([str(pool), label_value], counts.get(f"jobs:{outcome}:{pool}", 0))
    return metric


def _histogram(name: str, help_text: str, counts: Mapping[str, int]) -> Metric:
    """Build a cumulative histogram from per-bucket counts and a sum in milliseconds."""
    metric = HistogramMetricFamily(f"ppcfetch_{name}", f"{help_text}.")
    total, buckets = 0, []
    for index, limit in enumerate((*BUCKETS, inf)):
        total += counts.get(f"{name}:{index}", 0)
        buckets.append(("+Inf" if limit == inf else str(limit), total))
    metric.add_metric([], buckets, counts.get(f"{name}:sum", 0) / 1000)
    return metric
