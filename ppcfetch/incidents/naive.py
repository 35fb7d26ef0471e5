"""A deliberately naive Redis queue and worker, which `ppcfetch incident` compares with ours.

Do not copy this code. It has the common mistakes that caused the replayed outages: pending messages
are never renewed, consumer names are never reused, and publishing does not check for duplicates.
The replays run this module as the worker program. Each task reads all pages of one domain's ads.
"""

import argparse
import json
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from datetime import timedelta
from itertools import count
from typing import Any, NamedTuple

from redis import Redis

from ppcfetch.archive.ad import Query
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.operations.stream_inspector import read_overdue_ids
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses
from ppcfetch.wiring.connections import open_client, open_redis

GROUP = "naive"
BLOCK_MS = 50
NAIVE_REDIS_TIMEOUT = timedelta(seconds=5)

type Task = tuple[bytes, str]
"""The ID and the domain of a message that a worker has received."""


class Event(NamedTuple):
    """Something that a worker did with a domain's task."""

    kind: str  # "started", "page <number>" or "finished".
    consumer: str
    domain: str
    unix_time: float


class NaiveQueue:
    """A Redis stream with one consumer group, and an event log of what its workers did."""

    def __init__(self, client: Redis, name: str) -> None:
        self._redis: Any = client
        self._stream = f"{{naive-{name}}}:stream"
        self._events_key = f"{{naive-{name}}}:events"

    def create_group(self, *, at: str) -> None:
        """Create the consumer group at the stream ID `at`; "$" skips all existing messages."""
        self._redis.xgroup_create(self._stream, GROUP, at, mkstream=True)

    def publish(self, domains: Sequence[str]) -> None:
        """Add a message for each domain, even if it already has one."""
        pipe = self._redis.pipeline(transaction=False)
        for domain in domains:
            pipe.xadd(self._stream, {"domain": domain})
        pipe.execute()

    def receive(self, consumer: str, claim_after: float | None) -> Task | None:
        """Return a message delivered more than `claim_after` seconds ago, else a new one."""
        entries = []
        if claim_after is not None:
            idle_ms = round(claim_after * 1000)
            entries = self._redis.xautoclaim(self._stream, GROUP, consumer, idle_ms, count=1)[1]
        if not entries:
            response = self._redis.xreadgroup(GROUP, consumer, {self._stream: ">"}, 1, BLOCK_MS)
            entries = response[0][1] if response else []
        if not entries:
            # Replays wait for idle workers to be listed. Before Redis 7.2, a read does not do that.
            self._redis.xgroup_createconsumer(self._stream, GROUP, consumer)
            return None
        message_id, fields = entries[0]
        return message_id, fields[b"domain"].decode()

    def log_event(self, kind: str, consumer: str, domain: str) -> None:
        """Append an `Event` to the log."""
        self._redis.rpush(self._events_key, json.dumps([kind, consumer, domain, time.time()]))

    def acknowledge(self, message_id: bytes) -> None:
        """Remove a message from the pending ones."""
        self._redis.xack(self._stream, GROUP, message_id)

    # Measurements for the replays

    def messages(self) -> Counter[str]:
        """Return the number of messages of each domain."""
        return Counter(fields[b"domain"].decode() for _, fields in self._redis.xrange(self._stream))

    def max_deliveries(self) -> int:
        """Return the highest delivery counter of the pending messages."""
        rows = self._redis.xpending_range(self._stream, GROUP, "-", "+", 1000)
        return max((row["times_delivered"] for row in rows), default=0)

    def started(self) -> dict[str, float]:
        """Return when each started task first started, by domain."""
        # Reversed, so that the earliest start wins.
        events = reversed(self._read_events())
        return {event.domain: event.unix_time for event in events if event.kind == "started"}

    def waits(self) -> dict[str, float]:
        """Return the seconds that each started task had waited, by domain."""
        entries = reversed(self._redis.xrange(self._stream))
        # A message ID begins with the time of publishing, in milliseconds.
        published = {
            fields[b"domain"].decode(): int(message_id.partition(b"-")[0]) / 1000
            for message_id, fields in entries
        }
        return {domain: at - published[domain] for domain, at in self.started().items()}

    def finished(self) -> set[str]:
        """Return the domains whose task was finished."""
        return {event.domain for event in self._read_events() if event.kind == "finished"}

    def peak_workers(self, domain: str) -> int:
        """Return the peak number of workers that ran a domain's task concurrently."""
        running, peak = set(), 0
        for event in self._read_events():
            if event.domain == domain and event.kind == "started":
                running.add(event.consumer)
                peak = max(peak, len(running))
            elif event.domain == domain and event.kind == "finished":
                running.discard(event.consumer)
        return peak

    def repeated_pages(self) -> int:
        """Return how many times a worker read a page that had already been read."""
        pages = [
            (event.domain, event.kind) for event in self._read_events() if "page" in event.kind
        ]
        return len(pages) - len(set(pages))

    def pending(self) -> dict[str, int]:
        """Return how many deliveries each consumer name holds, also after its worker ended."""
        consumers = self._redis.xinfo_consumers(self._stream, GROUP)
        return {consumer["name"].decode(): consumer["pending"] for consumer in consumers}

    def overdue(self, idle: timedelta) -> int:
        """Count the messages pending for at least `idle`, in the way that ppcfetch's alarm does."""
        return len(read_overdue_ids(self._redis, self._stream, GROUP, idle))

    def is_fully_delivered(self) -> bool:
        """Return whether the group has received the last message."""
        last_id = self._redis.xinfo_stream(self._stream)["last-generated-id"]
        return bool(self._redis.xinfo_groups(self._stream)[0]["last-delivered-id"] == last_id)

    def _read_events(self) -> list[Event]:
        return [Event(*json.loads(entry)) for entry in self._redis.lrange(self._events_key, 0, -1)]


def main() -> None:
    """Take a message, do the work, acknowledge, and repeat until killed."""
    parser = argparse.ArgumentParser(description="A worker as it is often written.")
    parser.add_argument("queue")
    parser.add_argument("consumer")
    parser.add_argument("--claim-seconds", type=float)
    arguments = parser.parse_args()
    settings = load_settings()
    addresses = find_addresses(settings)
    with ExitStack() as stack:
        redis = open_redis(stack, addresses.redis, timeout=NAIVE_REDIS_TIMEOUT)
        queue = NaiveQueue(redis.reading, arguments.queue)
        archive = open_client(stack, settings, addresses.archive)
        while True:
            task = queue.receive(arguments.consumer, arguments.claim_seconds)
            if task is not None:
                _run_task(queue, archive, arguments.consumer, task)


def _run_task(queue: NaiveQueue, archive: ArchiveClient, consumer: str, task: Task) -> None:
    message_id, domain = task
    queue.log_event("started", consumer, domain)
    query, cursor = Query(DomainName.parse(domain)), None
    for number in count(1):
        cursor = archive.page(query, cursor).next_cursor
        queue.log_event(f"page {number}", consumer, domain)
        if cursor is None:
            break
    queue.log_event("finished", consumer, domain)
    queue.acknowledge(message_id)


if __name__ == "__main__":
    main()
