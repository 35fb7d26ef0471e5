"""Manage the Redis consumer groups, and the consumer names under which workers read jobs.

A starting worker locks the lowest free name of its pool, such as `bulk.1`, whatever its host. Names
are reused, so they stay few however often containers are replaced. A name's lock holds the ID of
the owning process, and expires unless it is renewed within the lease period.
"""

import os
import socket
import sys
from dataclasses import dataclass, replace
from datetime import timedelta
from itertools import count
from pathlib import Path
from threading import Lock
from typing import Any
from uuid import uuid4

from redis import Redis
from redis.exceptions import ResponseError

from ppcfetch.errors import NameLost
from ppcfetch.infrastructure.database.releases import THIS_RELEASE
from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.infrastructure.redis.scripts import QUEUE_SCRIPTS, Argument, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import LeaseHolder

MISSING_GROUP_ERRORS = ("NOGROUP", "no such key")


def ensure_group(client: Redis, stream: str) -> None:
    """Create the stream and its group if they are missing; raises the driver's errors.

    The group starts at 0, so that no waiting message is skipped. It is never destroyed.
    """
    try:
        command(client, "XGROUP", "CREATE", stream, CONSUMER_GROUP, "0", "MKSTREAM")
    except ResponseError as error:
        if not str(error).startswith("BUSYGROUP"):
            raise


@dataclass(frozen=True, slots=True)
class StreamConsumer:
    """A consumer in a pool's group. `held` counts its unacknowledged messages."""

    pool: Pool
    name: str
    held: int
    idle: timedelta


def consumers_of(client: Redis, keys: Keys, pool: Pool) -> list[StreamConsumer]:
    """Return the consumers of one pool; those that never received anything may be missing.

    Before Redis 7.2, `idle` counts from the last read that returned messages; since 7.2, from the
    last attempt to read.
    """
    with translate_redis_errors():
        try:
            rows = command(client, "XINFO", "CONSUMERS", keys.stream(pool), CONSUMER_GROUP)
        except ResponseError as error:
            if any(marker in str(error) for marker in MISSING_GROUP_ERRORS):
                return []
            raise
    return [_parse_consumer(pool, row) for row in rows]


def _parse_consumer(pool: Pool, row: list[Any]) -> StreamConsumer:
    fields = dict(zip(row[::2], row[1::2], strict=True))  # Names and values alternate.
    idle = timedelta(milliseconds=fields[b"idle"])
    return StreamConsumer(pool, fields[b"name"].decode(), fields[b"pending"], idle)


class ConsumerName:
    """The lock on a consumer name. The worker's heartbeat thread renews it with `keep`."""

    def __init__(self, client: Redis, keys: Keys, *, holder: LeaseHolder, lease: timedelta) -> None:
        self.holder = holder
        self._scripts = Scripts(client, QUEUE_SCRIPTS)
        self._keys = [keys.consumer(holder.consumer)]
        lease_ms = round(lease / timedelta(milliseconds=1))
        self._arguments: list[Argument] = [holder.process, lease_ms]
        self._lock = Lock()
        self._is_released = False

    def keep(self) -> None:
        """Renew the lock, or reacquire it if it has expired.

        Raises: NameLost if another process has the name. The worker must requeue its jobs and stop.
        """
        with self._lock:  # A heartbeat may still be under way while the process ends.
            if not self._is_released and not self.try_acquire():
                raise NameLost(f"another process uses the consumer name {self.holder.consumer}")

    def try_acquire(self) -> bool:
        """Try to acquire or renew the lock; return False if another process holds it."""
        return bool(self._scripts.run("keep_name", self._keys, self._arguments))

    def release(self) -> None:
        """Release the lock if this process holds it. Later calls to `keep` do nothing."""
        with self._lock:
            self._is_released = True
        self._scripts.run("release_name", self._keys, [self.holder.process])


def this_process(host: str | None = None) -> str:
    """Build a unique label for this process: `<host> pid <pid> release <release> <uuid>`."""
    return (
        f"{host or socket.gethostname()} pid {os.getpid()} release {_release_label()} {uuid4().hex}"
    )


def _release_label() -> str:
    """Return this release, with its folder's name appended if `deploy/install` installed it."""
    folder = Path(sys.prefix)
    if not (folder / "complete").is_file():  # The installer's marker of a finished installation.
        return str(THIS_RELEASE)
    return str(replace(THIS_RELEASE, version=f"{THIS_RELEASE.version}-{folder.name}"))


def describe_lock_owner(process: str) -> str:
    """Return the host, PID and release in a label from `this_process`, without its UUID."""
    return process.rpartition(" ")[0] or process


def lock_consumer_name(
    client: Redis, keys: Keys, *, pool: Pool, process: str, lease: timedelta
) -> ConsumerName:
    """Lock the lowest free consumer name of a pool for the duration `lease`."""
    for number in count(1):
        holder = LeaseHolder(f"{pool}.{number}", process)
        name = ConsumerName(client, keys, holder=holder, lease=lease)
        if name.try_acquire():
            return name
    raise AssertionError("names never end")
