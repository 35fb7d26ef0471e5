"""What a consumer uses of the Redis in memory: deliveries, acknowledgements and its name."""

from collections.abc import Sequence
from datetime import timedelta
from typing import TYPE_CHECKING

from ppcfetch.errors import NameLost
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, DeliveryToken, LeaseHolder, PendingDelivery
from ppcfetch.queue.redis.stream import encode
from tests.support.fakes.stream import parse

if TYPE_CHECKING:
    from tests.support.fakes.redis import FakeRedis, State


class FakeName:
    """A consumer name, which may be taken."""

    def __init__(self, server: FakeRedis, holder: LeaseHolder, lease: timedelta) -> None:
        self.holder = holder
        self._server = server
        self._lease = lease.total_seconds()
        self._is_released = False

    def keep(self) -> None:
        if not self._is_released and not self.taken():
            raise NameLost(f"another process uses the consumer name {self.holder.consumer}")

    def taken(self) -> bool:
        with self._server.step() as state:
            if self._server.owner(self.holder.consumer) not in {None, self.holder.process}:
                return False
            expires = self._server.now() + self._lease
            state.names[self.holder.consumer] = (self.holder.process, expires)
            return True

    def release(self) -> None:
        self._is_released = True
        with self._server.step() as state:
            if self._server.owner(self.holder.consumer) == self.holder.process:
                del state.names[self.holder.consumer]


class FakeDeliveries:
    """The port `Deliveries`."""

    def __init__(self, server: FakeRedis, pool: Pool, consumer: str, lease: timedelta) -> None:
        self._server = server
        self._pool = pool
        self._consumer = consumer
        self._lease = lease.total_seconds()

    def receive(self, count: int, block: timedelta) -> Sequence[Delivery]:
        with self._server.step() as state:
            stream = state.streams[self._pool]
            found = stream.read(self._consumer, count, self._server.now())
        if not found:
            self._server.on_block(block)
        return found

    def pending(self, after: str, count: int) -> Sequence[PendingDelivery]:
        with self._server.step() as state:
            stream, now = state.streams[self._pool], self._server.now()
            found: list[PendingDelivery] = []
            for read, (message_id, entry) in enumerate(stream.pending_after(parse(after)), 1):
                if message_id in stream.entries:
                    is_idle = now - entry.since >= self._lease
                    found.append(PendingDelivery(stream.delivery(message_id), is_idle))
                else:
                    stream.remove(message_id)
                if found and read % count == 0:  # a page is not filled up after deleted entries
                    break
            return found

    def claim(self, deliveries: Sequence[Delivery]) -> Sequence[Delivery]:
        with self._server.step() as state:
            stream, now = state.streams[self._pool], self._server.now()
            claimed = [stream.claim(self._consumer, one.token, now) for one in deliveries]
            return [one for one in claimed if one is not None]


class FakeAcknowledger:
    """The port `Acknowledger` for the consumers of one pool."""

    def __init__(self, server: FakeRedis, pool: Pool) -> None:
        self._server = server
        self._pool = pool

    def renew(self, tokens: Sequence[DeliveryToken]) -> frozenset[str]:
        with self._server.step() as state:
            stream, now = state.streams[self._pool], self._server.now()
            return frozenset(one.message_id for one in tokens if stream.touch(one, now))

    def settle(self, deliveries: Sequence[Delivery]) -> int:
        with self._server.step() as state:
            ours = [one for one in deliveries if _is_ours(state, one)]
            for delivery in ours:
                _end(state, delivery)
            return len(ours)

    def move(self, deliveries: Sequence[Delivery], pool: Pool) -> int:
        with self._server.step() as state:
            ours = [one for one in deliveries if _is_ours(state, one)]
            for delivery in ours:
                self._move(state, delivery, pool)
            return len(ours)

    def dead_letter(self, delivery: Delivery, reason: str) -> bool:
        with self._server.step() as state:
            if not _is_ours(state, delivery):
                return False
            self._server.bury(state, delivery, reason)
            _end(state, delivery)
            return True

    def _move(self, state: State, delivery: Delivery, pool: Pool) -> None:
        message = (delivery.pool, parse(delivery.token.message_id))
        job_id = delivery.job_id
        if job_id is None:
            self._server.add(state.streams[pool], delivery.raw)
        elif (other := state.live.get(job_id, message)) == message or not state.streams[
            other[0]
        ].is_live(other[1]):
            new = self._server.add(state.streams[pool], encode(job_id))
            state.live[job_id] = (pool, new)
        state.streams[delivery.pool].remove(message[1])


def _is_ours(state: State, delivery: Delivery) -> bool:
    return state.streams[delivery.pool].owns(delivery.token)


def _end(state: State, delivery: Delivery) -> None:
    message_id = parse(delivery.token.message_id)
    state.streams[delivery.pool].remove(message_id)
    if delivery.job_id is not None and state.live.get(delivery.job_id) == (
        delivery.pool,
        message_id,
    ):
        del state.live[delivery.job_id]
