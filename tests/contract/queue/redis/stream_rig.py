"""The stream's ports on the Redis in memory and on a real server, for tests that run on both."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from datetime import timedelta
from typing import cast

from redis import Redis

from ppcfetch.infrastructure.redis.connections import command, connect
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.stream_inspector import MessageLocation, PoolCounts, RedisInspector
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery
from ppcfetch.queue.ports import Acknowledger, Deliveries, Publisher, StreamMaintenance
from ppcfetch.queue.redis.consumers import ConsumerName, lock_consumer_name
from ppcfetch.queue.redis.dead_letters import RedisDeadLetters
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.stream import RedisAcknowledger, RedisDeliveries, RedisPublisher
from tests.support.fakes.consumer import FakeName
from tests.support.fakes.redis import FakeRedis
from tests.support.fakes.stream import parse, show

LEASE = timedelta(minutes=1)
NOW = timedelta(0)
PAST_LEASE = timedelta(minutes=2)
INTERACTIVE = Pool.INTERACTIVE
BULK = Pool.BULK


class _Ports(ABC):
    publisher: Publisher
    maintenance: StreamMaintenance

    @abstractmethod
    def deliveries(self, consumer: str, *, pool: Pool = INTERACTIVE) -> Deliveries: ...

    @abstractmethod
    def counts(self, pool: Pool = INTERACTIVE) -> PoolCounts: ...

    def drained(self, pool: Pool = INTERACTIVE) -> bool:
        """Return whether nothing waits and no consumer holds anything."""
        counts = self.counts(pool)
        return not counts.undelivered and not counts.held

    def received(self, *jobs: int, by: str = "a") -> Sequence[Delivery]:
        """Publish jobs and have a consumer receive them."""
        self.publisher.publish([(job, INTERACTIVE) for job in jobs])
        consumer = self.deliveries(by)
        self.maintenance.ensure_groups()
        return consumer.receive(len(jobs), NOW)


class FakeRig(_Ports):
    """The Redis in memory."""

    def __init__(self) -> None:
        self.server = FakeRedis()
        self.publisher = self.maintenance = self.letters = self.server
        self.hasty_maintenance = FakeRedis(forgets_after=NOW)
        self.hasty_maintenance.state = self.server.state

    def deliveries(self, consumer: str, *, pool: Pool = INTERACTIVE) -> Deliveries:
        return self.server.deliveries(pool, consumer, LEASE)

    def acks(self, pool: Pool = INTERACTIVE) -> Acknowledger:
        return self.server.acks(pool)

    def take_name(self, process: str, *, lease: timedelta = LEASE) -> FakeName:
        return self.server.take_name(INTERACTIVE, f"{process} uuid", lease)

    def owner(self, consumer: str) -> str | None:
        process = self.server.owner(consumer)
        return process and process.removesuffix(" uuid")

    def counts(self, pool: Pool = INTERACTIVE) -> PoolCounts:
        return self.server.counts(pool)

    def where(self, job_id: int) -> MessageLocation | None:
        return self.server.where(job_id)

    def messages(self, pool: Pool = INTERACTIVE) -> list[str]:
        return [show(one) for one in self.server.state.streams[pool].entries]

    def consumers(self, pool: Pool = INTERACTIVE) -> set[str]:
        group = self.server.state.streams[pool].group
        return set(group.consumers) if group else set()

    def live_jobs(self) -> set[int]:
        return set(self.server.state.live)

    def dead(self) -> list[tuple[int | None, bytes, str]]:
        return [(one.job_id, one.raw, why) for one, why in self.server.state.dead]

    def add(self, payload: bytes, *, message_id: str = "*") -> None:
        stream = self.server.state.streams[INTERACTIVE]
        if message_id == "*":
            stream.add(payload, self.server.now())
        else:
            stream.newest = parse(message_id)
            stream.entries[stream.newest] = payload

    def age(self) -> None:
        """Make every pending entry idle for longer than a lease."""
        self.server.advance(PAST_LEASE)
        for name, (process, expires) in self.server.state.names.items():
            later = expires + PAST_LEASE.total_seconds()
            self.server.state.names[name] = (process, later)

    def advance(self, length: timedelta) -> None:
        """Let time pass; on a real server it passes anyway."""
        self.server.advance(length)

    def expire_name(self, consumer: str) -> None:
        self.server.expire_name(consumer)

    def shorten_name(self, consumer: str, left: timedelta) -> None:
        process, _ = self.server.state.names[consumer]
        self.server.state.names[consumer] = (process, self.server.now() + left.total_seconds())

    def name_is_held_for(self, consumer: str) -> timedelta:
        return timedelta(seconds=self.server.state.names[consumer][1] - self.server.now())

    def fill(self, *, full: bool = True) -> None:
        self.server.full = full

    def flushall(self) -> None:
        self.server.flushall()

    def delete_stream(self) -> None:
        self.server.delete_stream(INTERACTIVE)

    def destroy_group(self) -> None:
        self.server.destroy_group(INTERACTIVE)

    def delete_consumer(self, consumer: str) -> None:
        self.server.delete_consumer(INTERACTIVE, consumer)

    def delete_entry(self, message_id: str) -> None:
        self.server.delete_entry(INTERACTIVE, message_id)


class RealRig(_Ports):
    """A server process."""

    def __init__(self, url: str) -> None:
        self.url = url
        self.keys = Keys("{test}")
        self.connections = connect(url, block=timedelta(seconds=2))
        self.client: Redis = self.connections.general
        self.publisher = RedisPublisher(self.client, self.keys)
        self.letters = RedisDeadLetters(self.client, self.keys)
        self.maintenance = self.operators = RedisStreamMaintenance(self.client, self.keys)
        self.hasty_maintenance = RedisStreamMaintenance(self.client, self.keys, idle=NOW)
        self.inspector = RedisInspector(self.client, self.keys)
        self._stream = self.keys.stream(INTERACTIVE)
        self._consumers: dict[tuple[str, Pool], Deliveries] = {}
        self._acks = {pool: RedisAcknowledger(self.client, self.keys, pool) for pool in Pool}

    def close(self) -> None:
        self.connections.close()

    def deliveries(self, consumer: str, *, pool: Pool = INTERACTIVE) -> Deliveries:
        key = (consumer, pool)
        if key not in self._consumers:
            self._consumers[key] = RedisDeliveries(
                self.connections, self.keys, pool=pool, consumer=consumer, lease=LEASE
            )
        return self._consumers[key]

    def acks(self, pool: Pool = INTERACTIVE) -> Acknowledger:
        return self._acks[pool]

    def take_name(self, process: str, *, lease: timedelta = LEASE) -> ConsumerName:
        return lock_consumer_name(
            self.client, self.keys, pool=INTERACTIVE, process=f"{process} uuid", lease=lease
        )

    def owner(self, consumer: str) -> str | None:
        return self.inspector.owners().get(consumer)

    def counts(self, pool: Pool = INTERACTIVE) -> PoolCounts:
        return self.inspector.counts(pool)

    def where(self, job_id: int) -> MessageLocation | None:
        return self.inspector.where(job_id)

    def messages(self, pool: Pool = INTERACTIVE) -> list[str]:
        entries = command(self.client, "XRANGE", self.keys.stream(pool), "-", "+")
        return [message_id.decode() for message_id, _ in entries]

    def consumers(self, pool: Pool = INTERACTIVE) -> set[str]:
        found = self.inspector.consumers()
        return {one.name for one in found if one.pool is pool and one.idle is not None}

    def live_jobs(self) -> set[int]:
        return {int(job) for job in command(self.client, "HKEYS", self.keys.live)}

    def dead(self) -> list[tuple[int | None, bytes, str]]:
        letters = [fields for _, fields in command(self.client, "XRANGE", self.keys.dead, "-", "+")]
        return [
            (int(one[b"job"] or 0) or None, one[b"raw"], one[b"reason"].decode()) for one in letters
        ]

    def add(self, payload: bytes, *, message_id: str = "*") -> None:
        self.client.execute_command("XADD", self._stream, message_id, "d", payload)  # type: ignore[no-untyped-call]

    def age(self) -> None:
        idle = round(PAST_LEASE / timedelta(milliseconds=1))
        for row in self.client.xpending_range(self._stream, CONSUMER_GROUP, "-", "+", 1000):
            owner, message_id = cast("bytes", row["consumer"]), row["message_id"]
            if not self.client.xrange(self._stream, message_id, message_id):
                continue  # since Redis 7, XCLAIM would drop it, which time alone does not
            self.client.xclaim(
                self._stream, CONSUMER_GROUP, owner, 0, [message_id], idle=idle, justid=True
            )

    def advance(self, length: timedelta) -> None: ...

    def expire_name(self, consumer: str) -> None:
        self.client.delete(self.keys.consumer(consumer))

    def shorten_name(self, consumer: str, left: timedelta) -> None:
        # Long enough for a slow test to keep the name before it expires.
        self.client.pexpire(self.keys.consumer(consumer), left + LEASE / 2)

    def name_is_held_for(self, consumer: str) -> timedelta:
        left = int(self.client.pttl(self.keys.consumer(consumer)))
        return timedelta(milliseconds=left) - LEASE / 2

    def fill(self, *, full: bool = True) -> None:
        self.client.config_set("maxmemory", 1 if full else 0)

    def flushall(self) -> None:
        self.client.flushall()

    def delete_stream(self) -> None:
        self.client.delete(self._stream)

    def destroy_group(self) -> None:
        self.client.xgroup_destroy(self._stream, CONSUMER_GROUP)

    def delete_consumer(self, consumer: str) -> None:
        self.client.xgroup_delconsumer(self._stream, CONSUMER_GROUP, consumer)

    def delete_entry(self, message_id: str) -> None:
        self.client.xdel(self._stream, message_id)


type Rig = FakeRig | RealRig
