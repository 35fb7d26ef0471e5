"""Build the database and Redis services for short-lived CLI commands, such as `ppcfetch status`.

Commands call `open_commands`. The site's operator console calls `command_services` with its own
connections.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from datetime import timedelta
from functools import partial

from ppcfetch.accounts.users import Users
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.errors import DatabaseUnavailable, ReleaseOutdated
from ppcfetch.infrastructure.audit import PostgresAudit
from ppcfetch.infrastructure.database.engine import Engine
from ppcfetch.infrastructure.database.releases import why_outdated
from ppcfetch.infrastructure.redis.connections import Connections
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.lists.lists import Lists
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.jobs import JobViews
from ppcfetch.operations.ledger import LedgerSnapshot, read_ledger_snapshot
from ppcfetch.operations.servers import Diagnosis, examine_servers
from ppcfetch.operations.servers.postgres import database_facts
from ppcfetch.operations.servers.redis import redis_facts
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.postgres.dead_jobs import PostgresDeadJobs
from ppcfetch.queue.postgres.pauses import PostgresPauses
from ppcfetch.queue.postgres.sweep import read_epoch
from ppcfetch.queue.redis.dead_letters import RedisDeadLetters
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.stream import RedisPublisher
from ppcfetch.settings import Settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import make_alarms, open_engine, open_redis
from ppcfetch.wiring.kinds import KINDS

COMMAND_REDIS_TIMEOUT = timedelta(seconds=2)


@dataclass(frozen=True, slots=True)
class CommandServices:
    """The services available to a command."""

    reading: Engine
    """A read-only connection pool."""
    writing: Engine
    catalogue: Catalogue
    """Queries the stored ads."""
    users: Users
    checks: PostgresChecks
    """Requests and looks up checks; `imports` requests them in bulk."""
    imports: BulkChecks
    lists: Lists
    publisher: RedisPublisher
    pauses: PostgresPauses
    jobs: JobViews
    dead_jobs: PostgresDeadJobs
    letters: RedisDeadLetters
    """The dead letters: Redis messages of permanently failed jobs, and unreadable messages."""
    maintenance: RedisStreamMaintenance
    inspector: RedisInspector
    """Reads the state of the queue and of the rate limits in Redis."""
    audit: PostgresAudit
    alarms: Alarms
    read_ledger: Callable[[], LedgerSnapshot]
    """Reads the jobs in PostgreSQL and their messages in Redis, to compare them."""
    examine_servers: Callable[[], list[Diagnosis]]


@contextmanager
def open_commands(
    settings: Settings, *, even_if_outdated: bool = False
) -> Iterator[CommandServices]:
    """Yield the services and close them on exit. An unreachable server raises only when used.

    Raises: ReleaseOutdated if the schema needs a newer release. Diagnostic commands pass
    `even_if_outdated` to skip that check.
    """
    addresses = find_addresses(settings)
    with ExitStack() as stack:
        open_pool = partial(open_engine, stack, addresses.database, "ppcfetch command", size=2)
        reading, writing = open_pool(read_only=True), open_pool()
        clients = open_redis(stack, addresses.redis, timeout=COMMAND_REDIS_TIMEOUT)
        services = command_services(settings, reading, writing, clients)
        reason = ""
        if not even_if_outdated:
            with suppress(DatabaseUnavailable):
                reason = services.catalogue.read(why_outdated)
        if reason:
            raise ReleaseOutdated(reason)
        yield services


def command_services(
    settings: Settings, reading: Engine, writing: Engine, clients: Connections
) -> CommandServices:
    """Return the services on connections that the caller closes."""
    # `settings.window` limits how many queued jobs are kept ready for the workers.
    redis, keys = clients.general, Keys()
    return CommandServices(
        reading=reading,
        writing=writing,
        catalogue=Catalogue(reading),
        users=Users(writing),
        checks=PostgresChecks(writing, settings.window),
        imports=BulkChecks(writing, settings.window),
        lists=Lists(reading, writing),
        publisher=RedisPublisher(redis, keys),
        pauses=PostgresPauses(writing),
        jobs=JobViews(reading),
        dead_jobs=PostgresDeadJobs(writing, KINDS, settings.window),
        letters=RedisDeadLetters(redis, keys),
        maintenance=RedisStreamMaintenance(redis, keys),
        inspector=RedisInspector(redis, keys),
        audit=PostgresAudit(writing),
        alarms=make_alarms(writing, clients, settings),
        read_ledger=partial(read_ledger_snapshot, reading, redis),
        examine_servers=partial(
            examine_servers,
            partial(database_facts, writing, reading),
            partial(redis_facts, redis, keys),
            partial(read_epoch, writing),
        ),
    )
