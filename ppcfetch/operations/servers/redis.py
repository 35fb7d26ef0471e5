"""Diagnose the Redis server that carries the job queue, for `doctor`, health checks and alarms.

`redis_facts` asks the server, and `diagnose_redis` turns the answers into advice. For example, a
Redis that may evict any key gets "set maxmemory-policy noeviction". A diagnosis with `away=True`
means that no work can be done at the moment, as if the server were down.

The *epoch* is a token stored in both PostgreSQL and Redis. A mismatch means that Redis is new or
has lost its data, that the database was restored, or that another installation uses this Redis.
"""

import shlex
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

from ppcfetch.errors import ConfigurationError, StreamUnavailable
from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.servers.finding import Diagnosis, bad, diagnose_clock, good, warn
from ppcfetch.operations.stream_inspector import RedisInspector
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance

OLDEST_REDIS = (6, 2)
MAX_MEMORY_USED = 0.9
PROBE_MS = 1000  # The lifetime of the key that tests whether Redis accepts writes.

# A refusal says why Redis accepts no writes, and completes a sentence that begins with "Redis".
REPLICA = "is a replica: what we write is refused or lost"
MEMORY_FULL = "refuses writes: its memory is full"
LOADING = "is still loading its data"
ADVICE_BY_REFUSAL = {
    REPLICA: "name the primary in PPCFETCH_REDIS_URL, or promote this one: REPLICAOF NO ONE",
    MEMORY_FULL: "raise maxmemory, and keep the policy noeviction",
    LOADING: "wait until it has finished",
}

PERMISSION_PROBES = (
    "XADD KEY NOMKSTREAM * d 1", "XREADGROUP GROUP g c COUNT 1 STREAMS KEY >", "XPENDING KEY g",
    "XCLAIM KEY g c 0 0-0", "XACK KEY g 0-0", "XDEL KEY 0-0", "XRANGE KEY 0-0 0-0", "XLEN KEY",
    "XGROUP CREATECONSUMER KEY g c", "XINFO STREAM KEY", "HGET KEY d", "HDEL KEY d", "ZCARD KEY",
    "MGET KEY", "SCAN 0 MATCH KEY", "EVAL 'return 0' 0",
)  # fmt: skip
"""A sample of each kind of command that we need, to test permissions. KEY is replaced by a key that
does not exist, so nothing is changed."""


@dataclass(frozen=True, slots=True)
class RedisFacts:
    """A snapshot of the Redis server's configuration and state.

    `version`, `policy` (maxmemory-policy) and `persistent` are None if we may not query them.
    """

    kind: str
    version: tuple[int, ...] | None
    policy: str | None
    offset: timedelta
    """The server's time minus the local time."""
    epoch: str | None = None
    """The epoch stored in Redis; None if Redis has lost its data or could not be read."""
    persistent: bool | None = None
    abandoned_messages: int = 0
    """The number of pending stream messages whose consumer has no live worker."""
    refusal: str = ""
    """Why Redis refuses writes (a key of `ADVICE_BY_REFUSAL` if recognised); otherwise empty."""
    workers: int = 0
    """The number of live workers."""
    denied_commands: tuple[str, ...] = ()
    """Commands that we need and our user may not send."""
    memory_used: float | None = None
    """The fraction of maxmemory in use, None without a limit."""
    is_cluster: bool = False


def diagnose_redis(facts: RedisFacts, *, epoch: str | None) -> Iterator[Diagnosis]:
    """Yield the diagnoses of Redis. `epoch` is the database's epoch, or None if unavailable."""
    yield _diagnose_server(facts)
    if facts.denied_commands:
        yield bad(
            "commands",
            f"our user may not send {', '.join(facts.denied_commands)}",
            "allow them with ACL SETUSER; ppcfetch db grant prints the whole line",
        )
    yield _diagnose_eviction(facts.policy)
    if facts.is_cluster:
        summary = "this Redis is part of a cluster: work stops if our slot moves to another node"
        yield warn("cluster", summary, "use a single server, or Sentinel")
    is_nearly_full = facts.memory_used is not None and facts.memory_used > MAX_MEMORY_USED
    if is_nearly_full and not facts.refusal:
        summary = f"{facts.memory_used:.0%} of maxmemory is used; a full Redis refuses writes"
        yield warn("memory", summary, ADVICE_BY_REFUSAL[MEMORY_FULL])
    yield diagnose_clock("redis clock", facts.offset)
    if facts.persistent is False:
        yield warn(
            "persistence",
            "Redis saves nothing to disk: after a restart the stream is rebuilt from PostgreSQL",
            "turn on appendonly to avoid that",
        )
    if facts.abandoned_messages:
        yield warn(
            "pending",
            f"{facts.abandoned_messages} messages are held under names that no process uses",
            "nothing, if a worker of that pool is running: it takes them over within a lease",
        )
    if not facts.refusal and epoch is not None and facts.epoch != epoch:
        yield _diagnose_epoch_mismatch(facts)


def _diagnose_eviction(policy: str | None) -> Diagnosis:
    if policy is None:
        advice = "make sure that maxmemory-policy is noeviction"
        return warn("eviction", "our user may not see the policy of Redis", advice)
    summary, advice = f"maxmemory-policy is {policy}", "set maxmemory-policy noeviction"
    if policy == "noeviction":
        return good("eviction", summary)
    if policy.startswith("volatile-"):
        risk = "jobs are safe, but a full Redis forgets rate limits and which workers are alive"
        return warn("eviction", f"{summary}: {risk}", f"keep its memory from filling, or {advice}")
    return bad("eviction", f"{summary}: Redis may delete the stream", advice)


def _diagnose_epoch_mismatch(facts: RedisFacts) -> Diagnosis:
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


def _diagnose_server(facts: RedisFacts) -> Diagnosis:
    name = facts.kind
    if facts.version:
        name += " " + ".".join(map(str, facts.version))
    if facts.refusal:
        advice = ADVICE_BY_REFUSAL.get(facts.refusal, "correct what it names, then run this again")
        return bad("redis", f"{name} {facts.refusal}", advice, away=True)
    if not facts.version:
        caveat = "its version is unknown, because our user may not run INFO"
        advice = "make sure that it is Redis 6.2 or newer, or Valkey"
        return warn("redis", f"{name} accepts writes; {caveat}", advice)
    if facts.version < OLDEST_REDIS:
        return bad("redis", f"{name} is too old", "use Redis 6.2 or newer, or Valkey")
    return good("redis", f"{name} answers and accepts writes")


def redis_facts(client: Redis, keys: Keys) -> RedisFacts:
    """Read the server's configuration and state.

    Raises: StreamUnavailable, or ConfigurationError if the server is a sentinel.
    """
    refusal = refused_write(client, keys)
    info = _run_if_allowed(client, "INFO") or {}
    if "sentinel" in {info.get("redis_mode"), info.get("server_mode")}:
        raise ConfigurationError("this is a sentinel: write redis+sentinel://HOST:PORT/NAME")
    if info.get("role") == "slave":
        refusal = REPLICA  # A writable replica accepts writes, but loses them.
    persistent = _read_persistence(client, info)
    server_now = _read_server_time(client)
    facts = RedisFacts(
        kind="Valkey" if "valkey_version" in info else "Redis",
        version=_parse_version(info),
        policy=info.get("maxmemory_policy"),
        offset=server_now - datetime.now(UTC),
        persistent=persistent,
        refusal=refusal,
        denied_commands=tuple(_denied_commands(client, keys)),
        memory_used=_memory_fraction(info),
        is_cluster=bool(info.get("cluster_enabled")),
    )
    if refusal or facts.denied_commands:
        return facts  # A replica or a server that is loading may refuse even to be read.
    consumers = RedisInspector(client, keys).consumers()
    abandoned = 0
    worker_count = 0
    for consumer in consumers:
        if consumer.owner is None:  # No process uses this name, so its messages are left behind.
            abandoned += consumer.held
        else:
            worker_count += 1
    epoch = RedisStreamMaintenance(client, keys).epoch()
    return replace(facts, epoch=epoch, abandoned_messages=abandoned, workers=worker_count)


def _parse_version(info: Mapping[str, Any]) -> tuple[int, ...] | None:
    version = str(info.get("valkey_version") or info.get("redis_version") or "")
    numbers = tuple(int(part) for part in version.split(".") if part.isdigit())
    return numbers or None


def _read_persistence(client: Redis, info: Mapping[str, Any]) -> bool | None:
    """Return whether snapshots or the append-only file keep the data; None if we may not ask."""
    reply = _run_if_allowed(client, "CONFIG", "GET", "save")  # ["save", snapshot schedule]
    if reply is None:
        return None
    return any(reply[1:]) or bool(info.get("aof_enabled"))


def _read_server_time(client: Redis) -> datetime:
    with translate_redis_errors():
        seconds, microseconds = (int(part) for part in command(client, "TIME"))
    return datetime.fromtimestamp(seconds, UTC) + timedelta(microseconds=microseconds)


def memory_used(client: Redis) -> float | None:
    """Return the fraction of maxmemory in use, or None if unlimited or INFO is not permitted.

    Raises: StreamUnavailable.
    """
    return _memory_fraction(_run_if_allowed(client, "INFO", "memory") or {})


def _memory_fraction(info: Mapping[str, Any]) -> float | None:
    if not info.get("maxmemory"):
        return None
    return float(info["used_memory"] / info["maxmemory"])


def refused_write(client: Redis, keys: Keys) -> str:
    """Write a short-lived test key; return why Redis refused it, or an empty string.

    Raises: StreamUnavailable if there is no answer.
    """
    with translate_redis_errors():
        try:
            command(client, "SET", keys.probe, "1", "PX", PROBE_MS)
        except ReadOnlyError:
            return REPLICA
        except OutOfMemoryError:
            return MEMORY_FULL
        except BusyLoadingError:
            return LOADING
        except AskError, ClusterDownError:
            raise  # These are ResponseErrors too, but mean that the cluster cannot serve our keys.
        except ResponseError as exc:
            return f"refuses writes: {str(exc).partition('. ')[0]}"
    return ""


def require_writes(client: Redis, keys: Keys) -> None:
    """Raise StreamUnavailable unless Redis accepts a write."""
    if refusal := refused_write(client, keys):
        raise StreamUnavailable(f"Redis {refusal}")


def _denied_commands(client: Redis, keys: Keys) -> Iterator[str]:
    """Yield the commands that our user may not send."""
    for template in PERMISSION_PROBES:
        name, *arguments = shlex.split(template.replace("KEY", keys.absent))
        with translate_redis_errors():
            try:
                command(client, name, *arguments)
            except NoPermissionError:
                yield name
            except ResponseError:
                continue  # The command is permitted; only the stream is missing.


def _run_if_allowed(client: Redis, *arguments: str) -> Any:
    """Return the reply to a command, None if our user may not send it."""
    with translate_redis_errors():
        try:
            return command(client, *arguments)
        except ResponseError:
            return None
