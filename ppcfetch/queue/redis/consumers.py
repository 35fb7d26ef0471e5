"""Consumers: the group of a pool, and the names under which workers receive.

Names are ``<pool>.<n>`` with the lowest free n, on every host. They outlive processes, so there are
few however often containers are replaced. The lock on a name contains the text of its process and
expires after a lease without renewal.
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
from ppcfetch.infrastructure.redis.connections import command, translated
from ppcfetch.infrastructure.redis.keys import GROUP, Keys
from ppcfetch.infrastructure.redis.scripts import STREAM, Argument, Scripts
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Holder

ABSENT = ("NOGROUP", "no such key")


def ensure_group(client: Redis, stream: str) -> None:
    """Create the stream and its group if they are missing; raises the driver's errors.

    The group starts at 0, so that no waiting message is skipped. It is never destroyed.
    """
    try:
        command(client, "XGROUP", "CREATE", stream, GROUP, "0", "MKSTREAM")
    except ResponseError as exc:
        if not str(exc).startswith("BUSYGROUP"):
            raise


@dataclass(frozen=True, slots=True)
class Consumer:
    """A name in a pool's group, how many deliveries it holds, and how long it has been idle."""

    pool: Pool
    name: str
    held: int
    idle: timedelta


def consumers_of(client: Redis, keys: Keys, pool: Pool) -> list[Consumer]:
    """Return the consumers of one pool; those that never received anything may be missing.

    Before Redis 7.2, `idle` counts from the last read that returned something, later from the last
    attempt.
    """
    with translated():
        try:
            rows = command(client, "XINFO", "CONSUMERS", keys.stream(pool), GROUP)
        except ResponseError as exc:
            if any(words in str(exc) for words in ABSENT):
                return []
            raise
    return [_consumer(pool, row) for row in rows]


def _consumer(pool: Pool, row: list[Any]) -> Consumer:
    facts = dict(zip(row[::2], row[1::2], strict=True))
    idle = timedelta(milliseconds=facts[b"idle"])
    return Consumer(pool, facts[b"name"].decode(), facts[b"pending"], idle)


class ConsumerName:
    """A taken name; keep it every quarter lease from the thread that renews."""

    def __init__(self, client: Redis, keys: Keys, *, holder: Holder, lease: timedelta) -> None:
        self.holder = holder
        self._scripts = Scripts(client, STREAM)
        self._keys = [keys.consumer(holder.consumer)]
        lease_ms = round(lease / timedelta(milliseconds=1))
        self._arguments: list[Argument] = [lock_value(holder.process), lease_ms]
        self._lock = Lock()
        self._is_released = False

    def keep(self) -> None:
        """Hold the name for another lease, taking it back if its lock has expired.

        Raises: NameLost when another process has it: stop, and hand back what is running.
        """
        with self._lock:  # A heartbeat may still be under way while the process ends.
            if not self._is_released and not self.taken():
                raise NameLost(f"another process uses the consumer name {self.holder.consumer}")

    def taken(self) -> bool:
        """Take the name or hold it for another lease; False if another process has it."""
        return bool(self._scripts.run("keep_name", self._keys, self._arguments))

    def release(self) -> None:
        """Free the name if it is ours; the last thing that a process does with it."""
        with self._lock:
            self._is_released = True
        self._scripts.run("release_name", self._keys, self._arguments[:1])


def this_process(host: str | None = None) -> str:
    """Return a text that no other process has: host, process id and release, then a uuid."""
    return f"{host or socket.gethostname()} pid {os.getpid()} release {_release()} {uuid4().hex}"


def _release() -> str:
    """Return our release, and which of the folders of `deploy/install` this is, if it is one."""
    folder = Path(sys.prefix)
    is_named = (folder / "complete").is_file()
    named = replace(THIS_RELEASE, version=f"{THIS_RELEASE.version}-{folder.name}")
    return str(named if is_named else THIS_RELEASE)


def lock_value(process: str) -> str:
    """Return the text of a process as a number: the previous release can read nothing else."""
    return str(int.from_bytes(process.encode()))


def place_of(value: str) -> str:
    """Return the text in the value of a lock without its uuid; else the value as it is."""
    number = int(value)
    text = number.to_bytes((number.bit_length() + 7) // 8).decode(errors="replace")
    return text.rpartition(" ")[0] or value


def take_name(
    client: Redis, keys: Keys, *, pool: Pool, process: str, lease: timedelta
) -> ConsumerName:
    """Return the lowest free name of a pool, its lock held for a lease."""
    for number in count(1):
        holder = Holder(f"{pool}.{number}", process)
        name = ConsumerName(client, keys, holder=holder, lease=lease)
        if name.taken():
            return name
    raise AssertionError("names never end")
