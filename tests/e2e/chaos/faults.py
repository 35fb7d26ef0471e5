"""The faults, and schedules of them drawn from a seed."""

import os
import signal
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from random import Random

from tests.e2e.chaos.stage import Stage
from tests.support.servers.embedded import heal
from tests.support.servers.link import Link
from tests.support.waiting import wait_until

SECONDS = 8.0
MIN_FAULTS, MAX_FAULTS = 6, 10
GROUP = "workers"
LARGER_THAN_A_BEAT = 4000
"""In bytes: of everything that a worker sends to the database, only pages are larger."""
MAX_STALL_SECONDS = 5.0

type Act = Callable[[Stage], bool | None]
"""Returns False when it could not be done."""
type Drawn = list[Event]
type Draw = Callable[[str, Random, float], Drawn]


@dataclass(frozen=True)
class Event:
    """Something that is done at a moment of the schedule."""

    at: float
    """In seconds since the start."""
    kind: str
    """The fault that begins; empty when one ends."""
    act: Act


def schedule(seed: int) -> Drawn:
    """Draw a schedule; the same seed gives the same one.

    The seed chooses the kind of one fault: as many schedules as there are kinds have all of them.
    """
    random = Random(seed)
    events = [Event(random.uniform(0.2, SECONDS / 2), "", Stage.copy_redis)]
    for earliest in (0.6, SECONDS / 2):
        events += _busiest_stalls(random, earliest + random.uniform(0, 1.5))
    kinds = list(FAULTS)
    others = random.randint(MIN_FAULTS, MAX_FAULTS) - 1
    drawn = random.choices(kinds, [weight for weight, _ in FAULTS.values()], k=others)
    for kind in (kinds[seed % len(kinds)], *drawn):
        _, draw = FAULTS[kind]
        events += draw(kind, random, random.uniform(0.3, SECONDS))
    return sorted(events, key=lambda event: event.at)


def _signal(kind: str, random: Random, at: float, *, number: signal.Signals) -> Drawn:
    return [Event(at, kind, _send_signal(random.randrange(4), number))]


def _suspend(kind: str, random: Random, at: float) -> Drawn:
    post, length = random.randrange(4), random.uniform(1.5, 3.0)
    return [
        Event(at, kind, _send_signal(post, signal.SIGSTOP)),
        Event(at + length, "", _send_signal(post, signal.SIGCONT)),
    ]


def _spoil(kind: str, random: Random, at: float, *, name: str, mode: str) -> Drawn:
    post, drop = random.randrange(4), random.random() < 0.3
    amount = random.uniform(0.02, 0.3) if mode == "slow" else random.randrange(1, 20_000)
    length = random.uniform(1.0, 2.8)
    return [
        Event(at, kind, lambda s: s.posts[post].links[name].spoil(mode, amount)),
        Event(at + length, "", lambda s: s.posts[post].links[name].heal(drop=drop)),
    ]


def _busiest_stalls(random: Random, at: float) -> Drawn:
    """Hold back a page of the busiest worker until another one has its job."""
    met: list[Link] = []
    fences: dict[int, int] = {}

    def stall(stage: Stage) -> None:
        post = stage.busiest()
        met.append(post.links["database"])
        met[0].spoil("armed", LARGER_THAN_A_BEAT)
        fences.update(stage.fences(post))

    def resume(stage: Stage) -> None:
        def passed_on() -> bool:
            stage.keep_running()
            return stage.passed_on(fences)

        # If the machine is so busy that nobody takes the job, the schedule continues.
        with suppress(AssertionError):
            wait_until(passed_on, describe="another has the job", timeout=MAX_STALL_SECONDS)
        met[0].heal(drop=False)

    return [
        Event(at, "database link of the busiest worker stalls", stall),
        Event(at + random.uniform(2.5, 3.5), "", resume),
    ]


def _redis_killed(kind: str, _random: Random, at: float) -> Drawn:
    return [
        Event(at, kind, lambda s: os.kill(s.valkey.pid, signal.SIGKILL)),
        Event(at + 0.5, "", lambda s: heal(s.valkey)),
    ]


def _redis_hangs(kind: str, random: Random, at: float) -> Drawn:
    return [
        Event(at, kind, lambda s: os.kill(s.valkey.pid, signal.SIGSTOP)),
        Event(at + random.uniform(0.5, 2.0), "", lambda s: heal(s.valkey)),
    ]


def _redis_told(kind: str, random: Random, at: float, *, words: str) -> Drawn:
    pool = random.choice(("interactive", "bulk"))
    command = words.format(stream=f"{{ppcfetch}}:{pool}", group=GROUP).split()
    return [Event(at, kind, lambda s: s.redis(*command) is not None)]


def _consumer_deleted(kind: str, _random: Random, at: float) -> Drawn:
    def act(stage: Stage) -> bool:
        one = stage.busiest()
        stream = f"{{ppcfetch}}:{one.pool}"
        return bool(stage.redis("XGROUP", "DELCONSUMER", stream, GROUP, one.consumer))

    return [Event(at, kind, act)]


def _redis_full(kind: str, random: Random, at: float) -> Drawn:
    return [
        *_redis_told(kind, random, at, words="CONFIG SET maxmemory 1"),
        *_redis_told("", random, at + random.uniform(0.3, 1.5), words="CONFIG SET maxmemory 0"),
    ]


def _redis_clock(kind: str, random: Random, at: float) -> Drawn:
    """It stays wrong until the end, so what workers have left alone does not look old."""
    seconds = random.uniform(2, 30)
    return [Event(at, kind, lambda s: s.valkey.set_back(seconds))]


def _rewind(kind: str, _random: Random, at: float) -> Drawn:
    return [Event(max(at, SECONDS / 2), kind, Stage.rewind_redis)]


def _database_killed(kind: str, _random: Random, at: float) -> Drawn:
    return [
        Event(at, kind, lambda s: os.kill(s.postgres.pid, signal.SIGKILL)),
        Event(at + 0.3, "", lambda s: heal(s.postgres)),
    ]


def _database_rewound(kind: str, random: Random, at: float) -> Drawn:
    return [
        Event(at, "", Stage.copy_database),
        Event(at + random.uniform(0.2, 2.0), kind, Stage.promote_standby),
    ]


def _database_read_only(kind: str, random: Random, at: float) -> Drawn:
    return [
        Event(at, kind, lambda s: s.allow_writes(allowed=False)),
        Event(at + random.uniform(0.5, 2.0), "", lambda s: s.allow_writes(allowed=True)),
    ]


def _unknown_kind(kind: str, random: Random, at: float) -> Drawn:
    """A newer release queues a job that only it can run."""
    pool = random.choice(("interactive", "bulk"))
    add = f"INSERT INTO jobs (kind, pool, admitted) VALUES ('recheck', '{pool}', false)"  # noqa: S608
    return [Event(at, kind, lambda s: s.execute(add))]


def _frozen_admission(kind: str, random: Random, at: float) -> Drawn:
    post = random.randrange(4)
    lock = b"pg_advisory_xact_lock"
    return [
        Event(at, kind, lambda s: s.posts[post].links["database"].spoil("half-open", after=lock)),
        Event(at + 3, "", lambda s: s.posts[post].links["database"].heal(drop=False)),
    ]


def _lethal_job(kind: str, random: Random, at: float) -> Drawn:
    """One job kills each worker that runs it, and with it whatever else runs there."""

    def begin(stage: Stage) -> bool:
        running = list(stage.fences(stage.busiest()))
        stage.lethal = running[0] if running else None
        stage.killers.update(running[:1])
        return bool(running)

    def end(stage: Stage) -> None:
        stage.lethal = None

    return [Event(at, kind, begin), Event(at + random.uniform(2, 5), "", end)]


def _sessions_ended(kind: str, _random: Random, at: float) -> Drawn:
    statement = (
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE datname = current_database() AND application_name LIKE 'ppcfetch %'"
    )
    return [Event(at, kind, lambda s: s.execute(statement))]


def _send_signal(post: int, number: signal.Signals) -> Act:
    return lambda stage: stage.signal(stage.posts[post], number)


FAULTS: dict[str, tuple[float, Draw]] = {
    "worker killed": (4, partial(_signal, number=signal.SIGKILL)),
    "worker stopped politely": (2, partial(_signal, number=signal.SIGTERM)),
    "worker suspended": (5, _suspend),
    **{
        f"{name} link {mode}": (weight * share, partial(_spoil, name=name, mode=mode))
        for name, weight in (("database", 0.7), ("redis", 0.4), ("archive", 0.1))
        for mode, share in (("slow", 1), ("cut", 1), ("half-open", 2), ("one-way", 2))
    },
    "redis killed": (1, _redis_killed),
    "redis suspended": (1, _redis_hangs),
    "redis emptied": (0.8, partial(_redis_told, words="FLUSHALL")),
    "stream deleted": (0.8, partial(_redis_told, words="DEL {stream}")),
    "stream trimmed": (0.8, partial(_redis_told, words="XTRIM {stream} MAXLEN 1")),
    "group destroyed": (0.8, partial(_redis_told, words="XGROUP DESTROY {stream} {group}")),
    "live entries deleted": (0.8, partial(_redis_told, words="DEL {{ppcfetch}}:live")),
    "consumer deleted with what it held": (1, _consumer_deleted),
    "redis full": (1, _redis_full),
    "redis rewound to an older copy": (2, _rewind),
    "redis clock set back": (2, _redis_clock),
    "database killed": (1, _database_killed),
    "database sessions ended": (1, _sessions_ended),
    "database rewound by its last commits": (2, _database_rewound),
    "database read-only": (1, _database_read_only),
    "job of an unknown kind": (1, _unknown_kind),
    "client frozen in admission": (2, _frozen_admission),
    "job that kills its workers": (2, _lethal_job),
}
"""The weight of each kind, and what draws its events."""
