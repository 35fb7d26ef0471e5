"""Whether PostgreSQL and Redis can work for us, and how to fix what does not.

Facts are read first and judged afterwards, so that each judgement can be tested without a server.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Any

from alembic.migration import MigrationContext
from redis import Redis
from redis.exceptions import (
    AskError,
    BusyLoadingError,
    ClusterDownError,
    NoPermissionError,
    OutOfMemoryError,
    ReadOnlyError,
    ResponseError,
)
from sqlalchemy import Engine, text

from ppcfetch.database import migrate
from ppcfetch.database.connection import has_no_slot
from ppcfetch.database.engine import forgotten_settings, translated
from ppcfetch.errors import (
    ConfigurationError,
    DatabaseUnavailable,
    DatabaseUnfit,
    PpcFetchError,
    StreamUnavailable,
    Unavailable,
)
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.redis.connections import command
from ppcfetch.redis.connections import translated as translated_redis
from ppcfetch.redis.keys import Keys

OLDEST_REDIS = (6, 2)
MAX_OFFSET = timedelta(seconds=5)
MAX_OFFSET_TO_WORK_WITH = timedelta(minutes=5)
MAX_MEMORY_USED = 0.9
PROBE_MS = 1000

REPLICA = "is a replica: what we write is refused or lost"
FULL = "refuses writes: its memory is full"
LOADING = "is still loading its data"
REFUSALS = {
    REPLICA: "name the primary in PPCFETCH_REDIS_URL, or promote this one: REPLICAOF NO ONE",
    FULL: "raise maxmemory, and keep the policy noeviction",
    LOADING: "wait until it has finished",
}
"""Why Redis refuses writes, and what to do about it."""

_DATABASE = text("""
SELECT current_setting('server_version') AS version, clock_timestamp() AS now,
    current_setting('fsync') = 'on' AND current_setting('synchronous_commit') <> 'off' AS durable,
    pg_is_in_recovery() AS standby, current_setting('transaction_read_only') = 'on' AS read_only,
    current_setting('server_encoding') AS encoding, ARRAY(
        SELECT relname::text FROM pg_class
        WHERE relkind = 'r' AND pg_table_is_visible(oid)
            AND relname IN ('ads', 'advertisers', 'domains', 'fetches', 'jobs')
            AND NOT has_table_privilege(oid, 'SELECT')
        ORDER BY relname
    ) AS hidden, ARRAY(
        -- Our own logins may add jobs; roles behind a data API cannot log in.
        SELECT DISTINCT coalesce(quote_ident(rolname), 'PUBLIC')
        FROM pg_class c CROSS JOIN aclexplode(relacl) LEFT JOIN pg_roles r ON r.oid = grantee
        WHERE c.oid IN (to_regclass('users'), to_regclass('sessions'), to_regclass('subscriptions'))
            AND grantee <> relowner AND (grantee = 0 OR NOT (
                rolsuper OR rolname = 'ppcfetch_reader'
                OR rolcanlogin AND has_table_privilege(r.oid, to_regclass('jobs'), 'INSERT')
            ))
        ORDER BY 1
    ) AS strangers
""")


NEEDED = (
    "XADD KEY NOMKSTREAM * d 1", "XREADGROUP GROUP g c COUNT 1 STREAMS KEY >", "XPENDING KEY g",
    "XCLAIM KEY g c 0 0-0", "XACK KEY g 0-0", "XDEL KEY 0-0", "XRANGE KEY 0-0 0-0", "XLEN KEY",
    "XGROUP CREATECONSUMER KEY g c", "XINFO STREAM KEY", "HGET KEY d", "HDEL KEY d", "ZCARD KEY",
    "MGET KEY", "SCAN 0 MATCH KEY", "EVAL return 0",
)  # fmt: skip
"""Commands that change nothing where there is no key, one for each kind that we need."""


_WRITE = text("""
INSERT INTO facts (name, value) VALUES (format('probe %s', pg_backend_pid()), '')
""")


class Verdict(StrEnum):
    """GOOD works, WARN works with disadvantages, BAD does not work."""

    GOOD = "good"
    WARN = "warn"
    BAD = "bad"


@dataclass(frozen=True, slots=True)
class Finding:
    """The result of one check."""

    check: str
    verdict: Verdict
    found: str
    advice: str = ""
    """What to do, empty if there is nothing to do."""
    away: bool = False
    """A server does not answer or refuses writes, which may pass without a change of settings."""


def good(check: str, found: str) -> Finding:
    """Return a finding about something that works."""
    return Finding(check, Verdict.GOOD, found)


def warn(check: str, found: str, advice: str) -> Finding:
    """Return a finding about something that works with disadvantages."""
    return Finding(check, Verdict.WARN, found, advice)


def bad(check: str, found: str, advice: str, *, away: bool = False) -> Finding:
    """Return a finding about something that does not work."""
    return Finding(check, Verdict.BAD, found, advice, away)


@dataclass(frozen=True, slots=True)
class DatabaseFacts:
    """What PostgreSQL says about itself."""

    version: str
    revision: str | None
    head: str
    offset: timedelta
    """Its clock minus ours."""
    ahead: bool
    """A newer release has migrated the schema; migrations only add, so this one still works."""
    reader_role: bool
    durable: bool
    standby: bool = False
    read_only: bool = False
    forgotten: tuple[str, ...] = ()
    """Settings that our connections asked for and did not get."""
    hidden: tuple[str, ...] = ()
    """Tables that everybody needs and our user may not read."""
    encoding: str = migrate.ENCODING
    refusal: str = ""
    """Why it refused a row, empty if it would have taken it."""
    strangers: tuple[str, ...] = ()
    """Roles that are not ours and have rights on accounts."""

    @property
    def is_fit(self) -> bool:
        """Whether this release can work on the schema."""
        return (self.ahead or self.revision == self.head) and not self.hidden

    @property
    def takes_writes(self) -> bool:
        """Whether more than reading is possible."""
        return not (self.standby or self.read_only or self.refusal)


@dataclass(frozen=True, slots=True)
class RedisFacts:
    """What Redis says about itself; version, policy and persistent are None if we may not ask."""

    kind: str
    version: tuple[int, ...] | None
    policy: str | None
    offset: timedelta
    """Its clock minus ours."""
    epoch: str | None = None
    """None if it has lost its data."""
    persistent: bool | None = None
    lost: int = 0
    """Messages held under names that no process uses."""
    refusal: str = ""
    """Why it refuses writes, one of REFUSALS if we know the reason."""
    workers: int = 0
    """How many are alive."""
    denied: tuple[str, ...] = ()
    """Commands that we need and our user may not send."""
    memory_used: float | None = None
    """The fraction of maxmemory in use, None without a limit."""
    is_cluster: bool = False


def examine_servers(
    database: Callable[[], DatabaseFacts],
    redis: Callable[[], RedisFacts],
    read_epoch: Callable[[], str],
) -> list[Finding]:
    """Return what works and what does not; a server that does not answer is a finding."""
    findings: list[Finding] = []
    epoch = None
    try:
        facts = database()
        findings.extend(findings_of_database(facts))
        epoch = read_epoch() if facts.is_fit else None
    except PpcFetchError as error:
        findings.append(_unavailable("database", error, "PPCFETCH_DATABASE_URL"))
    try:
        findings.extend(findings_of_redis(redis(), epoch=epoch))
    except PpcFetchError as error:
        findings.append(_unavailable("redis", error, "PPCFETCH_REDIS_URL"))
    return findings


def _unavailable(check: str, error: PpcFetchError, setting: str) -> Finding:
    advice = f"start it, or correct {setting}"
    if has_no_slot(error):
        advice = "raise its limit of connections, run fewer processes, or use a pooler"
    return bad(check, str(error), advice, away=isinstance(error, Unavailable))


def findings_of_database(facts: DatabaseFacts) -> Iterator[Finding]:
    """Judge the database."""
    name = f"PostgreSQL {facts.version}"
    if facts.standby:
        advice = "name the primary in PPCFETCH_DATABASE_URL, or promote this server"
        yield bad("database", f"{name} is a standby and refuses writes", advice, away=True)
    elif facts.read_only:
        advice = "turn off default_transaction_read_only for the server, the database and our user"
        yield bad("database", f"{name} is read-only and refuses writes", advice, away=True)
    elif facts.refusal:
        advice = "do what it says; if its disk is full, make room"
        yield bad("database", f"{name} refuses writes: {facts.refusal}", advice, away=True)
    else:
        yield good("database", f"{name} answers and accepts writes")
    if facts.forgotten:
        yield bad(
            "connection settings",
            f"PostgreSQL did not keep what our connections set: {', '.join(facts.forgotten)}",
            "name PostgreSQL itself or PgBouncer in PPCFETCH_DATABASE_URL, not this pooler",
        )
    yield from _tables(facts)
    if facts.revision == facts.head:
        yield good("schema", f"at the newest revision, {facts.head}")
    elif facts.ahead:
        found = f"at {facts.revision}, newer than this release, which knows {facts.head}"
        yield warn("schema", found, "finish the upgrade: replace processes of the older release")
    else:
        found = f"at {facts.revision or 'no revision'}, but this release needs {facts.head}"
        yield bad("schema", found, "run: ppcfetch db upgrade")
    yield _clock("database clock", facts.offset)
    if not facts.durable:
        yield warn(
            "durability",
            "fsync or synchronous_commit is off: a crash may lose answered requests",
            "turn both on in PostgreSQL's configuration",
        )
    if not facts.reader_role:
        yield warn(
            "reader role",
            "the role ppcfetch_reader is missing, not granted to us or may not read our tables",
            "run: ppcfetch db upgrade; if it may not create roles, let an administrator run"
            " CREATE ROLE ppcfetch_reader and GRANT ppcfetch_reader TO our user, then repeat it",
        )


def _tables(facts: DatabaseFacts) -> Iterator[Finding]:
    if facts.hidden:
        yield bad(
            "privileges",
            f"our user may not read the tables {', '.join(facts.hidden)}",
            "run ppcfetch db grant as the owner of the tables",
        )
    if facts.strangers:
        names = ", ".join(facts.strangers)
        yield warn(
            "other roles",
            f"accounts and their secrets are open to {names}, which a data API may publish",
            f"take their rights on our tables away with REVOKE ALL ON ... FROM {names}, also in"
            " ALTER DEFAULT PRIVILEGES, or install into a schema named after our login",
        )
    if facts.encoding != migrate.ENCODING:
        yield bad(
            "encoding",
            f"the database stores {facts.encoding} and changes names of other alphabets",
            f"create one with the encoding {migrate.ENCODING}, and move there with ppcfetch backup",
        )


def findings_of_redis(facts: RedisFacts, *, epoch: str | None) -> Iterator[Finding]:
    """Judge Redis; epoch is the database's value, None if the database did not answer."""
    yield _server(facts)
    if facts.denied:
        yield bad(
            "commands",
            f"our user may not send {', '.join(facts.denied)}",
            "allow them with ACL SETUSER; ppcfetch db grant prints the whole line",
        )
    yield _eviction(facts.policy)
    if facts.is_cluster:
        found = "this Redis is part of a cluster: work stops if our slot moves to another node"
        yield warn("cluster", found, "use a single server, or Sentinel")
    if not facts.refusal and (facts.memory_used or 0) > MAX_MEMORY_USED:
        found = f"{facts.memory_used:.0%} of maxmemory is used; a full Redis refuses writes"
        yield warn("memory", found, REFUSALS[FULL])
    yield _clock("redis clock", facts.offset)
    if facts.persistent is False:
        yield warn(
            "persistence",
            "Redis saves nothing to disk: after a restart the stream is rebuilt from PostgreSQL",
            "turn on appendonly to avoid that",
        )
    if facts.lost:
        yield warn(
            "pending",
            f"{facts.lost} messages are held under names that no process uses",
            "nothing, if a worker of that pool is running: it takes them over within a lease",
        )
    if not facts.refusal and epoch is not None and facts.epoch != epoch:
        yield _epoch(facts)


def _eviction(policy: str | None) -> Finding:
    if policy is None:
        advice = "make sure that maxmemory-policy is noeviction"
        return warn("eviction", "our user may not see the policy of Redis", advice)
    found, advice = f"maxmemory-policy is {policy}", "set maxmemory-policy noeviction"
    if policy == "noeviction":
        return good("eviction", found)
    if policy.startswith("volatile-"):
        risk = "jobs are safe, but a full Redis forgets rate limits and the names of workers"
        return warn("eviction", f"{found}: {risk}", f"keep its memory from filling, or {advice}")
    return bad("eviction", f"{found}: Redis may delete the stream", advice)


def _epoch(facts: RedisFacts) -> Finding:
    if facts.epoch and facts.workers:
        return bad(
            "epoch",
            "workers of another installation use this Redis, or the database was just restored",
            "wait a minute after a restore; else give each installation a number of its own, as in"
            " redis://HOST:6379/1",
            away=True,
        )
    return warn(
        "epoch",
        "Redis is new or has lost its data; the next sweep publishes every active job",
        "nothing, if a worker is running",
    )


def _server(facts: RedisFacts) -> Finding:
    version = facts.version and ".".join(map(str, facts.version))
    name = f"{facts.kind} {version}" if version else facts.kind
    if facts.refusal:
        advice = REFUSALS.get(facts.refusal, "correct what it names, then run this again")
        return bad("redis", f"{name} {facts.refusal}", advice, away=True)
    if not facts.version:
        found = f"{name} accepts writes; its version is unknown, because our user may not run INFO"
        return warn("redis", found, "make sure that it is Redis 6.2 or newer, or Valkey")
    if facts.version < OLDEST_REDIS:
        return bad("redis", f"{name} is too old", "use Redis 6.2 or newer, or Valkey")
    return good("redis", f"{name} answers and accepts writes")


def _clock(check: str, offset: timedelta) -> Finding:
    apart = abs(offset)
    side = "ahead of" if offset > timedelta(0) else "behind"
    found = f"{apart.total_seconds():.1f} s {side} ours"
    if apart < MAX_OFFSET:
        return good(check, found)
    judge = warn if apart < MAX_OFFSET_TO_WORK_WITH else bad
    return judge(check, found, "let NTP set the clocks of all machines")


def database_facts(engine: Engine, *others: Engine) -> DatabaseFacts:
    """Read the facts. The first engine must be allowed to write.

    Of the others, only the settings that the server did not keep are read.
    Raises: DatabaseUnavailable.
    """
    forgotten: list[str] = []
    for one in (engine, *others):
        with translated(), one.connect() as connection:
            forgotten.extend(forgotten_settings(connection))
    with translated(), engine.connect() as connection:
        before = datetime.now(UTC)
        row = connection.execute(_DATABASE).one()
        reader_role = migrate.has_reader(connection)
        revision = MigrationContext.configure(connection).get_current_revision()
        ahead = revision is not None and revision not in migrate.revisions()
    return DatabaseFacts(
        version=row.version,
        revision=revision,
        head=migrate.head(),
        ahead=ahead,
        offset=row.now - before,
        reader_role=reader_role,
        durable=row.durable,
        standby=row.standby,
        read_only=row.read_only,
        forgotten=tuple(dict.fromkeys(forgotten)),
        hidden=tuple(row.hidden),
        strangers=tuple(row.strangers),
        encoding=row.encoding,
        refusal="" if row.standby or row.read_only else _refused_row(engine),
    )


def _refused_row(engine: Engine) -> str:
    """Add a row and take it back; return why that was refused, or an empty text."""
    try:
        with translated(), engine.connect() as connection:
            connection.execute(_WRITE)
            connection.rollback()
    except DatabaseUnfit:
        return ""  # The schema or our rights are judged apart.
    except DatabaseUnavailable as refusal:
        return str(refusal)
    return ""


def redis_facts(client: Redis, keys: Keys) -> RedisFacts:
    """Read the facts. Raises: StreamUnavailable."""
    refusal = refused_write(client, keys)
    info = _allowed(client, "INFO") or {}
    if "sentinel" in {info.get("redis_mode"), info.get("server_mode")}:
        raise ConfigurationError("this is a sentinel: write redis+sentinel://HOST:PORT/NAME")
    if info.get("role") == "slave":
        refusal = REPLICA  # One that is not read-only takes writes, but loses them.
    version = str(info.get("valkey_version") or info.get("redis_version") or "")
    saves = _allowed(client, "CONFIG", "GET", "save")
    persistent = None if saves is None else any(saves[1:]) or bool(info.get("aof_enabled"))
    with translated_redis():
        seconds, microseconds = (int(part) for part in command(client, "TIME"))
    theirs = datetime.fromtimestamp(seconds, UTC) + timedelta(microseconds=microseconds)
    facts = RedisFacts(
        kind="Valkey" if "valkey_version" in info else "Redis",
        version=tuple(map(int, filter(str.isdigit, version.split(".")))) or None,
        policy=info.get("maxmemory_policy"),
        offset=theirs - datetime.now(UTC),
        persistent=persistent,
        refusal=refusal,
        denied=tuple(_denied(client, keys)),
        memory_used=_memory_used(info),
        is_cluster=bool(info.get("cluster_enabled")),
    )
    if refusal or facts.denied:  # A replica or a server that is loading may refuse even to be read.
        return facts
    names = RedisInspector(client, keys).consumers()
    lost = sum(one.held for one in names if one.owner is None)
    alive = sum(one.owner is not None for one in names)
    epoch = RedisStreamMaintenance(client, keys).epoch()
    return replace(facts, epoch=epoch, lost=lost, workers=alive)


def memory_used(client: Redis) -> float | None:
    """Return the fraction of maxmemory in use, None without a limit or if we may not ask.

    Raises: StreamUnavailable.
    """
    return _memory_used(_allowed(client, "INFO", "memory") or {})


def _memory_used(info: Mapping[str, Any]) -> float | None:
    return info["used_memory"] / info["maxmemory"] if info.get("maxmemory") else None


def refused_write(client: Redis, keys: Keys) -> str:
    """Write a key that expires at once; return why Redis refused it, or an empty text.

    Raises: StreamUnavailable if there is no answer.
    """
    with translated_redis():
        try:
            command(client, "SET", keys.probe, "1", "PX", PROBE_MS)
        except ReadOnlyError:
            return REPLICA
        except OutOfMemoryError:
            return FULL
        except BusyLoadingError:
            return LOADING
        except (AskError, ClusterDownError):
            raise
        except ResponseError as exc:
            return f"refuses writes: {str(exc).partition('. ')[0]}"
    return ""


def require_writes(client: Redis, keys: Keys) -> None:
    """Raise StreamUnavailable unless Redis accepts a write."""
    if refusal := refused_write(client, keys):
        raise StreamUnavailable(f"Redis {refusal}")


def _denied(client: Redis, keys: Keys) -> Iterator[str]:
    """Yield the commands that our user may not send."""
    for words in NEEDED:
        name, *arguments = words.replace("KEY", keys.absent).split()
        if name == "EVAL":
            arguments = ["return 0", "0"]
        with translated_redis():
            try:
                command(client, name, *arguments)
            except NoPermissionError:
                yield name
            except ResponseError:
                continue  # there is no such stream


def _allowed(client: Redis, *words: str) -> Any:
    """Return the reply to a command, None if our user may not send it."""
    with translated_redis():
        try:
            return command(client, *words)
        except ResponseError:
            return None
