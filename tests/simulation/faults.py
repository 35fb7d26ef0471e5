"""What can go wrong in a run, drawn before it begins.

A fault waits for its moment: a point in time, or the next call of a certain kind, before or after
it is done. Then its process is killed or paused between two lines, its answer is lost, or a server
loses its memory.
"""

import random
from dataclasses import dataclass
from enum import Enum

from ppcfetch.queue.lease import LeaseLimits
from tests.simulation.wires import Server, Side

CALLS: dict[Server, tuple[str, ...]] = {
    Server.DATABASE: (
        "take_lease", "take_lease", "write_page", "write_page", "renew_leases", "settle", "settle",
        "actively_held", "refund_starts", "list_due_jobs", "acquire_lock",
        "request", "cancel", "admit", "admit", "sessionless_leases", "expire", "expire_dropped",
    ),
    Server.REDIS: (
        "receive", "receive", "pending", "claim", "claim", "settle", "settle", "move", "renew",
        "publish", "dead_letter", "keep", "take_name", "restore", "delete_orphans", "mark_alive",
        "missing",
    ),
    Server.ARCHIVE: ("page",),
}  # fmt: skip
"""The calls that a fault may wait for; the busiest ones are listed twice."""

COSTLY_ANSWERS = (
    (Server.DATABASE, "take_lease"),
    (Server.DATABASE, "write_page"),
    (Server.DATABASE, "settle"),
    (Server.REDIS, "receive"),
    (Server.REDIS, "claim"),
    (Server.REDIS, "move"),
)
"""Those whose loss would do most harm if it counted."""


class Cost(Enum):
    """How many starts a fault may cost a job (L3)."""

    NONE = 0
    ONE = 1
    EACH_LEASE = 2
    """One, and another for each lease that it lasts."""


KINDS: dict[str, tuple[int, Cost]] = {
    "kill": (6, Cost.ONE),
    "power cut": (2, Cost.ONE),
    "pause": (6, Cost.ONE),
    "sessions lost": (4, Cost.EACH_LEASE),
    "sessions lost for a moment": (3, Cost.NONE),
    "cut off from the database": (4, Cost.EACH_LEASE),
    "cut off from redis": (2, Cost.EACH_LEASE),
    "database restarted": (2, Cost.NONE),
    "lost answer": (6, Cost.NONE),
    "lost call": (3, Cost.NONE),
    "stop": (3, Cost.NONE),
    "stop and kill": (3, Cost.ONE),
    "flush": (2, Cost.ONE),
    "rewind": (2, Cost.ONE),
    "stream deleted": (3, Cost.NONE),
    "group destroyed": (2, Cost.NONE),
    "consumer deleted": (3, Cost.NONE),
    "entry deleted": (1, Cost.NONE),
    "name expired": (2, Cost.NONE),
    "database away": (2, Cost.EACH_LEASE),
    "database read-only": (2, Cost.EACH_LEASE),
    "database full": (2, Cost.NONE),
    "database rewound": (3, Cost.ONE),
    "database clock back": (2, Cost.NONE),
    "redis away": (2, Cost.EACH_LEASE),
    "redis full": (1, Cost.NONE),
    "redis clock back": (3, Cost.NONE),
    "redis clock forward": (3, Cost.NONE),
    "partition": (3, Cost.EACH_LEASE),
    "archive unavailable": (2, Cost.NONE),
    "archive throttled": (2, Cost.NONE),
    "archive blocked": (1, Cost.NONE),
    "archive rejects": (1, Cost.NONE),
    "archive unreadable": (1, Cost.NONE),
    "archive unavailable for a domain": (1, Cost.NONE),
    "archive repeats itself": (1, Cost.NONE),
    "hang": (1, Cost.ONE),
    "cancel": (2, Cost.NONE),
    "retry": (1, Cost.NONE),
    "pool paused": (1, Cost.NONE),
    "rubbish": (1, Cost.NONE),
    "unknown kind": (2, Cost.NONE),
}
"""Each kind with its weight and cost."""

SIDES = {"lost answer": Side.AFTER, "lost call": Side.BEFORE, "hang": Side.BEFORE}
"""The kinds that strike the call itself."""

STRICT_SHARE = 1 / 4


@dataclass(frozen=True, slots=True)
class Fault:
    """One thing that will go wrong."""

    kind: str
    at: float
    """In seconds since the start."""
    length: float
    """In seconds."""
    pick: float
    """From 0 to 1: the die for anything that is to be chosen."""
    server: Server | None = None
    call: str | None = None
    """The call it waits for; None: time alone decides."""
    side: Side = Side.BEFORE

    def cost(self, limits: LeaseLimits) -> int:
        """Return how many starts this may cost one job (L3)."""
        cost = KINDS[self.kind][1]
        if cost is Cost.EACH_LEASE:
            return 1 + int(self.length / limits.lease.total_seconds())
        return int(cost is Cost.ONE)

    def __str__(self) -> str:
        """Return it as a line of the story."""
        where = f" {self.side} {self.server}.{self.call}" if self.call else ""
        return f"{self.at:6.1f} s  {self.kind}{where} (for {self.length:.1f} s)"


def draw(dice: random.Random, *, lease: float) -> list[Fault]:
    """Return the faults of a run, in the order in which they may strike."""
    span = lease * dice.uniform(1.5, 5)
    # In some runs nothing goes wrong that may cost a start, so that every lost one is seen.
    is_strict = dice.random() < STRICT_SHARE
    weights = {k: w for k, (w, cost) in KINDS.items() if not is_strict or cost is Cost.NONE}
    kinds = dice.choices(list(weights), list(weights.values()), k=dice.randint(3, 8))
    faults = [_one(dice, kind, span, lease) for kind in kinds]
    return sorted(faults, key=lambda fault: fault.at)


def _one(dice: random.Random, kind: str, span: float, lease: float) -> Fault:
    server = call = None
    if kind in SIDES or dice.random() < 0.7:
        server = Server.ARCHIVE if kind == "hang" else dice.choice([*[*Server][:2], *Server])
        call = dice.choice(CALLS[server])
    if kind == "lost answer" and dice.random() < 0.5:
        server, call = dice.choice(COSTLY_ANSWERS)
    if kind == "pause" and dice.random() < 0.3:
        # The moment at which only the fence is left to stop a late writer.
        server, call = Server.DATABASE, "write_page"
    length = dice.uniform(2, 4) * lease if kind == "pause" else dice.uniform(0.1, 3) * lease
    side = SIDES.get(kind) or dice.choice(list(Side))
    return Fault(kind, dice.uniform(0, span), length, dice.random(), server, call, side)


@dataclass(frozen=True, slots=True)
class Clog:
    """A link of a process that is cut at one time and restored at another, in seconds."""

    pick: float
    server: Server
    closes: float
    opens: float


def draw_clogs(dice: random.Random, *, lease: float) -> list[Clog]:
    """Return links to cut one by one and restore in another order, in a quarter of all runs."""
    if dice.random() >= 0.25:
        return []
    count = dice.randint(2, 6)
    closes = sorted(dice.uniform(1, 2) * lease for _ in range(count))
    opens = [closes[-1] + dice.uniform(0.1, 1.5) * lease for _ in range(count)]
    return [
        Clog(dice.random(), dice.choice([Server.REDIS, Server.DATABASE]), closes[n], opens[n])
        for n in range(count)
    ]
