"""Seeded mixes of work, and the judge: the rule applied without any overhead."""

import random
from dataclasses import dataclass
from itertools import count
from math import ceil

RATE, BURST, RESERVE, REST = 0.2, 5, 3.75, 900
INTERACTIVE_PAGES = 20
HUGE = 2_000_000
STEP = 0.125


@dataclass(frozen=True)
class Ask:
    at: float
    person: int
    how: str
    """look-up, name, list, schedule or alert"""
    name: str
    ads: int = 0

    @property
    def is_awaited(self):
        return self.how in {"look-up", "name"}

    @property
    def requests(self):
        pages = max(ceil(self.ads / 100), 1)
        return pages + (pages > 1)


@dataclass(frozen=True)
class Mix:
    asks: list[Ask]
    egresses: int = 1
    block_at: float | None = None
    """The first request over the first egress from then on is refused."""


BUSY = [Ask(0, 1, "list", "huge.example", HUGE)] + [
    Ask(1, 2, "list", f"client-{number}.example", 60) for number in range(20)
]
THREE_LOOK_UPS = Mix(
    BUSY
    + [
        Ask(30, 3 + n, "look-up", f"rival-{n}.example", ads)
        for n, ads in enumerate([350, 550, 950])
    ]
)


def mix_of(seed):
    dice, numbers = random.Random(seed), count()

    def asks(at, person, how, sizes):
        return [Ask(at, person, how, f"d{next(numbers)}-{ads}.example", ads) for ads in sizes]

    found = asks(0, 1, "list", [HUGE])
    for how in dice.sample(["list", "schedule", "alert"], dice.randint(0, 2)):
        sizes = [0] if how == "alert" else [30, 60, 150]
        found += asks(dice.uniform(0, 20), dice.randint(1, 4), how, dice.choices(sizes, k=3))
    for person in range(2, dice.randint(5, 6)):
        at = dice.uniform(10, 25)
        how, sizes = dice.choices(
            [
                ("look-up", [dice.choice([40, 150, 350, 550, 950])]),
                ("look-up", [40] * 8),
                ("look-up", [2450]),
                ("name", [0, 0]),
            ],
            [12, 3, 1, 4],
        )[0]
        found += asks(at, person, how, sizes)
    block_at = dice.uniform(15, 40) if seed % 10 == 2 else None
    return Mix(sorted(found, key=lambda ask: ask.at), 1 + (seed % 4 == 1), block_at)


def waiting_of(mix, served):
    """Return how long people wait: for the first response, and for the last that is theirs."""
    return sum(
        served[ask][0] + served[ask][min(ask.requests, INTERACTIVE_PAGES) - 1] - 2 * ask.at
        for ask in mix.asks
        if ask.is_awaited
    )


def judge(mix):
    """Return when each request is sent. It shares no code with the product."""
    served, turns, firsts, streak, now = {ask: [] for ask in mix.asks}, {}, [], 0, 0.0
    tokens, rates, rests = [BURST] * mix.egresses, [RATE] * mix.egresses, [0] * mix.egresses

    def class_of(ask):
        if not ask.is_awaited or len(served[ask]) >= INTERACTIVE_PAGES:
            return 3
        lately = sum(person == ask.person and at > now - 60 for person, at in firsts)
        return 2 if served[ask] or lately >= 3 else 1

    def rank(ask):
        own = class_of(ask)
        first = 0 if own == 3 and streak >= 9 else own
        return first, turns.get((own, ask.person), -1), bool(served[ask]), ask.at

    while any(len(served[ask]) < ask.requests for ask in mix.asks if ask.is_awaited):
        way = max(range(mix.egresses), key=lambda way: tokens[way] * (rests[way] <= now))
        waiting = (ask for ask in mix.asks if ask.at <= now and len(served[ask]) < ask.requests)
        ask = min(waiting, key=rank) if rests[way] <= now and tokens[way] >= 1 else None
        if not ask or tokens[way] < 1 + RESERVE * (rank(ask)[0] == 3):
            now += STEP
            tokens = [min(BURST, tokens[n] + STEP * rates[n]) for n in range(mix.egresses)]
            continue
        tokens[way] -= 1
        if way == 0 and not rests[0] and now >= (mix.block_at or float("inf")):
            rests[0], rates[0] = now + REST, RATE / 2
            continue
        own = class_of(ask)
        firsts += [(ask.person, now)] * (own == 1)
        turns[own, ask.person], streak = sum(map(len, served.values())), (streak + 1) * (own < 3)
        served[ask].append(now)
    return served
