"""What Redis says about itself, and whether it can work for us."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import Any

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

from ppcfetch.errors import (
    ConfigurationError,
    StreamUnavailable,
)
from ppcfetch.infrastructure.redis.connections import command
from ppcfetch.infrastructure.redis.connections import translated as translated_redis
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.servers.finding import Finding, bad, good, judge_clock, warn
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance

OLDEST_REDIS = (6, 2)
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

NEEDED = (
    "XADD KEY NOMKSTREAM * d 1", "XREADGROUP GROUP g c COUNT 1 STREAMS KEY >", "XPENDING KEY g",
    "XCLAIM KEY g c 0 0-0", "XACK KEY g 0-0", "XDEL KEY 0-0", "XRANGE KEY 0-0 0-0", "XLEN KEY",
    "XGROUP CREATECONSUMER KEY g c", "XINFO STREAM KEY", "HGET KEY d", "HDEL KEY d", "ZCARD KEY",
    "MGET KEY", "SCAN 0 MATCH KEY", "EVAL return 0",
)  # fmt: skip
"""Commands that change nothing where there is no key, one for each kind that we need."""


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
    yield judge_clock("redis clock", facts.offset)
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
        risk = "jobs are safe, but a full Redis forgets rate limits and which workers are alive"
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
