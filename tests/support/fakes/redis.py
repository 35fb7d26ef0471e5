"""Redis in memory, on a virtual clock.

It has streams, pending lists and delivery counters as real servers do; the contract tests run
on both. It can also fail like them: `down`,
`full`, a lost reply, FLUSHALL, a rewind, deleted streams, groups, consumers and entries.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import timedelta
from threading import RLock

from ppcfetch.errors import StreamUnavailable
from ppcfetch.operations.stream_inspector import MessageLocation, PoolCounts
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, LeaseHolder
from ppcfetch.queue.redis.stream import encode
from tests.support.fakes.consumer import FakeAcknowledger, FakeDeliveries, FakeName
from tests.support.fakes.stream import FakeGroup, FakeStream, Id, parse, show


@dataclass(slots=True)
class State:
    """Everything the server has stored; a copy of it is a backup."""

    streams: dict[Pool, FakeStream] = field(
        default_factory=lambda: {pool: FakeStream(pool) for pool in Pool}
    )
    live: dict[int, tuple[Pool, Id]] = field(default_factory=dict)
    dead: list[tuple[Delivery, str]] = field(default_factory=list)
    names: dict[str, tuple[str, float]] = field(default_factory=dict)
    signs: dict[int, float] = field(default_factory=dict)
    epoch: str | None = None


class FakeRedis:
    """The server, which is also a `Publisher` and a `StreamMaintenance`.

    `now` returns seconds, and `advance` adds to them. A read that would block calls `on_block`
    with the time that it would have waited, and returns at once.
    """

    def __init__(
        self,
        now: Callable[[], float] = lambda: 1_000.0,
        *,
        forgets_after: timedelta = timedelta(days=1),
        on_block: Callable[[timedelta], None] = lambda _: None,
    ) -> None:
        self.state = State()
        self.down = False
        self.full = False
        self.lose_next_reply = False
        self.on_block = on_block
        self._now = now
        self._ahead = 0.0
        self._forgets_after = forgets_after.total_seconds()
        self._one_at_a_time = RLock()

    # The clock and the ways to reach the server

    def now(self) -> float:
        return self._now() + self._ahead

    def advance(self, length: timedelta) -> None:
        self._ahead += length.total_seconds()

    @contextmanager
    def step(self) -> Iterator[State]:
        """Run one command or script completely or not at all; its reply can be lost."""
        with self._one_at_a_time:
            if self.down:
                raise StreamUnavailable("Redis cannot be reached")
            yield self.state
            if self.lose_next_reply:
                self.lose_next_reply = False
                raise StreamUnavailable("Redis did not answer in time")

    def add(self, stream: FakeStream, payload: bytes) -> Id:
        if self.full:
            raise StreamUnavailable("Redis refused: OOM")
        return stream.add(payload, self.now())

    def deliveries(self, pool: Pool, consumer: str, lease: timedelta) -> FakeDeliveries:
        return FakeDeliveries(self, pool, consumer, lease)

    def acks(self, pool: Pool) -> FakeAcknowledger:
        return FakeAcknowledger(self, pool)

    def take_name(self, pool: Pool, process: str, lease: timedelta) -> FakeName:
        number = 1
        while True:
            holder = LeaseHolder(f"{pool}.{number}", process)
            name = FakeName(self, holder, lease)
            if name.taken():
                return name
            number += 1

    # Publisher

    def publish(self, jobs: Sequence[tuple[int, Pool]]) -> int:
        with self.step() as state:
            return sum(self.publish_one(state, job_id, pool) for job_id, pool in jobs)

    def publish_one(self, state: State, job_id: int, pool: Pool) -> bool:
        old = state.live.get(job_id)
        if old and old[0] is pool and state.streams[pool].is_live(old[1]):
            return False
        state.live[job_id] = (pool, self.add(state.streams[pool], encode(job_id)))
        if old:
            state.streams[old[0]].remove(old[1])
        return True

    def bury(self, state: State, delivery: Delivery, reason: str) -> None:
        if self.full:
            raise StreamUnavailable("Redis refused: OOM")
        state.dead.append((delivery, reason))

    # SignsOfLife

    def mark_alive(self, process_key: int, length: timedelta) -> None:
        with self.step() as state:
            if self.full:
                raise StreamUnavailable("Redis refused: OOM")
            state.signs[process_key] = self.now() + length.total_seconds()

    def missing(self, process_keys: Collection[int]) -> frozenset[int]:
        with self.step() as state:
            if self.full:
                raise StreamUnavailable("Redis refused: OOM")
            return frozenset(key for key in process_keys if state.signs.get(key, 0) <= self.now())

    # StreamMaintenance

    def epoch(self) -> str | None:
        with self.step() as state:
            return state.epoch

    def restore(self, epoch: str) -> None:
        with self.step() as state:
            state.epoch = epoch

    def ensure_groups(self) -> None:
        with self.step() as state:
            for stream in state.streams.values():
                stream.make_group()

    def delete_orphans(self) -> int:
        with self.step() as state:
            kept = {j: at for j, at in state.live.items() if at[1] in state.streams[at[0]].entries}
            state.live = kept
            found = [(stream, one) for stream in state.streams.values() for one in stream.orphans()]
            for stream, message_id in found:
                stream.remove(message_id)
            return len(found)

    def forget_consumers(self) -> Sequence[str]:
        with self.step() as state:
            groups = [stream.group for stream in state.streams.values() if stream.group]
            found = [
                (g, name) for g in groups for name in g.consumers if self._forgettable(g, name)
            ]
            for group, name in found:
                del group.consumers[name]
            return [name for _, name in found]

    def _forgettable(self, group: FakeGroup, name: str) -> bool:
        fresh = self.now() - group.consumers[name] < self._forgets_after
        return not fresh and not group.held_by(name) and self.owner(name) is None

    # What operators see

    def owner(self, consumer: str) -> str | None:
        process, expires = self.state.names.get(consumer, (None, 0.0))
        return process if expires > self.now() else None

    def counts(self, pool: Pool) -> PoolCounts:
        with self.step() as state:
            stream = state.streams[pool]
            waiting = [one for one in stream.entries if one > stream.read_up_to()]
            held = len(stream.group.pending) if stream.group else 0
            read = len(stream.entries) - len(waiting)
            return PoolCounts(len(waiting), held, max(read - held, 0))

    def forget(self, job_ids: Collection[int]) -> int:
        """Fake `RedisDeadLetters.forget`."""
        with self.step() as state:
            kept = [one for one in state.dead if one[0].job_id not in job_ids]
            forgotten, state.dead = len(state.dead) - len(kept), kept
            return forgotten

    def where(self, job_id: int) -> MessageLocation | None:
        with self.step() as state:
            pool, message_id = state.live.get(job_id, (Pool.BULK, (0, 0)))
            if not state.streams[pool].is_live(message_id):
                return None
            entry = state.streams[pool].entry(message_id)
            if entry is None:
                return MessageLocation(pool, show(message_id), None, timedelta(0), 0)
            idle = timedelta(seconds=self.now() - entry.since)
            return MessageLocation(pool, show(message_id), entry.consumer, idle, entry.deliveries)

    # What may happen to a server

    def flushall(self) -> None:
        self.state = State()
        self._tick()

    def backup(self) -> State:
        return deepcopy(self.state)

    def rewind(self, backup: State) -> None:
        """Restart from a backup; locks that would have expired since then have expired."""
        self.state = deepcopy(backup)
        self._tick()

    def _tick(self) -> None:
        """Let time pass, so that a new stream does not reuse IDs of the lost one."""
        self.advance(timedelta(milliseconds=1))

    def delete_stream(self, pool: Pool) -> None:
        self.state.streams[pool] = FakeStream(pool)
        self._tick()

    def destroy_group(self, pool: Pool) -> None:
        self.state.streams[pool].group = None

    def delete_consumer(self, pool: Pool, name: str) -> None:
        """Delete a consumer; nobody will ever receive what it held."""
        group = self.state.streams[pool].make_group()
        group.consumers.pop(name, None)
        for message_id in group.held_by(name):
            del group.pending[message_id]

    def delete_entry(self, pool: Pool, message_id: str) -> None:
        """Delete an entry; if it is pending, it stays so without its payload."""
        self.state.streams[pool].entries.pop(parse(message_id), None)

    def expire_name(self, consumer: str) -> None:
        self.state.names.pop(consumer, None)
