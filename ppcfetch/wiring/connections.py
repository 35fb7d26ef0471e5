"""Factories shared by the site, workers and commands: connections, alarms and data cleanup.

Each `open_*` function registers its cleanup on the caller's `ExitStack`. Most timeouts derive from
the lease, the time for which a worker may hold a job without renewing it.
"""

from collections.abc import Callable, Mapping
from contextlib import ExitStack
from datetime import timedelta
from functools import partial

from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.control_query import ControlHistory
from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.rate_limit.polite import PoliteRateLimiter
from ppcfetch.archive.sources.client import Pay
from ppcfetch.archive.sources.clients import CLIENTS
from ppcfetch.archive.sources.source import ARCHIVE_TIMEOUT
from ppcfetch.archive.transport import Transport
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ConfigurationError
from ppcfetch.infrastructure.clock import Clock
from ppcfetch.infrastructure.database.elastic_pool import IDLE_SECONDS
from ppcfetch.infrastructure.database.engine import Engine, make_engine
from ppcfetch.infrastructure.database.restored import is_drill
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.connections import connect as connect_to_redis
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms import Alarms, build_alarm_causes
from ppcfetch.operations.database_alarm import DatabaseAlarm
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.operations.monitoring.alarm_senders import (
    AlarmSender,
    AlarmWebhook,
    combine_senders,
    mail_alarm,
)
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.settings import Settings
from ppcfetch.settings.parsing import mail_addresses
from ppcfetch.wiring.addresses import find_source, source_key

MAX_STREAM_BLOCK = timedelta(seconds=2)
"""The longest blocking read from a Redis stream."""
MAX_REDIS_TIMEOUT = timedelta(seconds=5)
MIN_REDIS_TIMEOUT = timedelta(milliseconds=500)
FORMAT_CHANGE_COOLDOWN = timedelta(seconds=30)
"""How long the archive counts as unavailable when its response format seems to have changed."""
PAGE_LOG_RETENTION = timedelta(days=14)


def open_engine(  # noqa: PLR0913 - keywords with defaults
    stack: ExitStack,
    url: str,
    application: str,
    *,
    size: int,
    lease: timedelta | None = None,
    read_only: bool = False,
    one_plan: bool = False,
    ping: bool = True,
    idle_seconds: float = IDLE_SECONDS,
) -> Engine:
    """Return a pool of database connections, whose timeouts are derived from `lease`.

    `one_plan` plans each prepared statement only once, and `ping` tests a connection before use.
    After `idle_seconds` without use, all connections but one are closed.
    """
    engine = make_engine(
        url,
        application=application,
        pool_size=size,
        lease=lease,
        read_only=read_only,
        one_plan=one_plan,
        ping=ping,
        idle_seconds=idle_seconds,
    )
    # `engine.dispose` would create a new pool, which a thread that is still running could use.
    stack.callback(lambda: engine.pool.dispose())  # noqa: PLW0108 - look up the pool on exit
    return engine


def open_redis(stack: ExitStack, url: str, *, timeout: timedelta) -> Connections:
    """Return Redis clients whose `timeout` is clamped to between 0.5 and 5 seconds."""
    timeout = max(min(MAX_REDIS_TIMEOUT, timeout), MIN_REDIS_TIMEOUT)
    clients = connect_to_redis(url, block=MAX_STREAM_BLOCK, answer=timeout)
    stack.callback(clients.close)
    return clients


def open_client(  # noqa: PLR0913 - half are keyword-only
    stack: ExitStack,
    settings: Settings,
    url: str,
    limiter: PoliteRateLimiter | None = None,
    *,
    connect: Callable[[Proxy | None], Transport] = Transport,
    clock: Clock | None = None,
    pay: Pay | None = None,
    control_history: ControlHistory | None = None,
) -> ArchiveClient:
    """Return a client for the ad archive at `url`; for a paid provider, a `ProviderClient`.

    `connect` opens the HTTP connections, and `pay` accounts for billed requests. `control_history`
    stores the results of control queries, which request a domain known to have ads in order to
    detect false empty responses.

    Raises: ConfigurationError if the URL is empty, or a provider has no API key.
    """
    if not url:
        raise ConfigurationError("PPCFETCH_ARCHIVE_URL is not set, and no `ppcfetch up` is running")
    control_domain = DomainName.parse(settings.archive_control_domain)
    make_client = partial(
        _client_factory(settings, url, pay),
        proxies=settings.parsed_proxies,
        control=control_domain,
        control_history=control_history,
        only_country=settings.only_country,
        connect=connect,
        clock=clock,
    )
    # With a limiter, the client reports its follow-up requests (`on_extra`), and can ask whether it
    # is sending the trial request that follows a cooldown.
    if limiter:
        client = make_client(
            on_extra=limiter.charge,
            is_on_trial=limiter.is_on_trial,
            format_change_delay=FORMAT_CHANGE_COOLDOWN,
        )
    else:
        client = make_client()
    stack.callback(client.close)
    return client


def _client_factory(settings: Settings, url: str, pay: Pay | None) -> Callable[..., ArchiveClient]:
    """Return the client class for the source of ads, with the arguments that only it takes."""
    # Without a source in the settings or from a running `ppcfetch up`, there is only the URL.
    if not settings.source_address and not running.find(settings.data_dir):
        return partial(ArchiveClient, url)
    source = find_source(settings)
    if not source.is_billed:
        return partial(ArchiveClient, url)

    # A job counts as stalled if it saves nothing for `stall`. It may spend one lease period of that
    # waiting for the rate limit, which leaves the rest for a slow provider's response.
    time_before_stall = settings.limits.stall - settings.limits.lease
    return partial(
        CLIENTS[source.name],
        source,
        source_key(settings, source),
        pay=pay,
        timeout=max(time_before_stall, ARCHIVE_TIMEOUT),
        stop_within=min(settings.limits.lease / 2, ARCHIVE_TIMEOUT),
    )


def make_alarms(engine: Engine, redis: Connections, settings: Settings) -> Alarms:
    """Return the alarms (lasting problems), which workers evaluate and commands display."""
    sender = make_alarm_sender(settings)
    if sender:
        sender = partial(_send_unless_drill, engine, sender)
    # Only the embedded database has a folder on this machine.
    embedded_folder = None
    if settings.database_url is None and (settings.data_dir / "postgres").is_dir():
        embedded_folder = settings.data_dir / "postgres"

    causes = build_alarm_causes(
        engine,
        redis.general,
        lease=settings.limits.lease,
        egresses=settings.egresses,
        folder=embedded_folder,
        pictures_mb=settings.pictures_mb,
        backup_overdue=settings.backup_overdue,
        has_automatic_backups=running.find(settings.data_dir) is not None,
        every=settings.schedule_every,
        https_address=settings.certificate_address,
        pages_per_day=settings.pages_per_day,
    )
    return Alarms(
        engine,
        causes,
        grace_period=settings.limits.lease,
        post=sender,
        skippable=partial(skippable_alarms, engine),
    )


def _send_unless_drill(engine: Engine, send: AlarmSender, alarm: Mapping[str, object]) -> bool:
    """Send an alarm, unless the database is a copy that was restored as a rehearsal (a drill)."""
    if is_drill(engine):
        return False
    return send(alarm)


def make_database_alarm(redis: Connections, settings: Settings) -> DatabaseAlarm:
    """Return the alarm for an unavailable database, which every process needs."""
    return DatabaseAlarm(
        redis.general, Keys(), grace_period=settings.limits.lease, post=make_alarm_sender(settings)
    )


def make_alarm_sender(settings: Settings) -> AlarmSender | None:
    """Return a function that sends alarms by webhook and e-mail; None if neither is configured."""
    senders: list[AlarmSender] = []
    if settings.alarm_url:
        senders.append(AlarmWebhook(settings.alarm_url.get_secret_value()))
    if settings.alarm_mail and settings.mail_server:
        addresses = mail_addresses(settings.alarm_mail)
        senders += [partial(mail_alarm, settings.mail_server, address) for address in addresses]
    if not senders:
        return None
    return combine_senders(senders, f"{settings.links_to}/ops")


def pruner(engine: Engine, settings: Settings, *, skip: int = 0) -> Pruner:
    """Return a `Pruner` for expired records. It skips `skip` calls after finding nothing."""
    policy = RetentionPolicy(
        checks=timedelta(days=settings.keep_fetches_days),
        jobs=timedelta(days=settings.keep_jobs_days),
        page_log=PAGE_LOG_RETENTION,
        picture_bytes=settings.pictures_mb * 2**20,
    )
    return Pruner(engine, policy, skip=skip)
