"""The Redis in memory answers any sequence of steps and losses as a real server does."""

from collections.abc import Callable, Sequence
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, example, given, settings
from hypothesis import strategies as st

from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, PendingDelivery
from tests.contract.queue.redis.stream_rig import BULK, INTERACTIVE, NOW, FakeRig, RealRig, Rig

pytestmark = pytest.mark.proof

CONSUMERS = ("a", "b", "interactive.1")
POOLS = (INTERACTIVE, BULK)


class Player:
    """Plays steps on one rig and remembers every delivery that it ever saw, by number."""

    def __init__(self, rig: Rig) -> None:
        self.rig = rig
        self.seen: list[Delivery] = []
        self._aliases: dict[tuple[Pool, str], int] = {}

    def play(self, step: str, one: int, other: int) -> object:
        """Return the reply, with IDs replaced by the order in which they appeared."""
        return STEPS[step](self, one, other)

    def note(self, deliveries: Sequence[Delivery]) -> object:
        self.seen += deliveries
        return [(d.job_id, self.alias(d), d.token.consumer, d.token.deliveries) for d in deliveries]

    def note_pending(self, found: Sequence[PendingDelivery]) -> object:
        return self.note([one.delivery for one in found]), [one.is_idle for one in found]

    def alias(self, delivery: Delivery) -> int:
        key = (delivery.pool, delivery.token.message_id)
        return self._aliases.setdefault(key, len(self._aliases))

    def pick(self, number: int) -> list[Delivery]:
        """Return one of the newest deliveries, which are most likely still held."""
        return [self.seen[-1 - number % min(len(self.seen), 6)]] if self.seen else []

    def deliveries(self, number: int) -> Any:
        return self.rig.deliveries(CONSUMERS[number % 3])

    def state(self) -> object:
        """Return what can be seen of the streams."""
        counts = [self.rig.counts(pool) for pool in POOLS]
        where = [self.rig.where(job) for job in range(1, 5)]
        return (
            [(one.undelivered, one.held) for one in counts],
            [len(self.rig.messages(pool)) for pool in POOLS],
            [one and (one.pool, one.consumer, one.deliveries) for one in where],
            sorted(self.rig.live_jobs()),
            self.rig.dead(),
            self.rig.owner(CONSUMERS[2]),
        )


# ruff: noqa: ARG005 - a step takes both numbers, whether it needs them or not
STEPS: dict[str, Callable[[Player, int, int], object]] = {
    "publish": lambda p, a, b: p.rig.publisher.publish([(1 + a % 4, POOLS[b % 2])]),
    "publish here": lambda p, a, b: p.rig.publisher.publish([(1 + a % 4, INTERACTIVE)]),
    "receive": lambda p, a, b: p.note(p.deliveries(a).receive(1 + b % 3, NOW)),
    "pending": lambda p, a, b: p.note_pending(p.deliveries(a).pending("0", 1 + b % 3)),
    "claim": lambda p, a, b: p.note(p.deliveries(a).claim(here(p.pick(b)))),
    "renew": lambda p, a, b: len(p.rig.acks().renew([d.token for d in here(p.pick(b))])),
    "settle": lambda p, a, b: p.rig.acks().settle(p.pick(b)),
    "move": lambda p, a, b: p.rig.acks().move(p.pick(b), POOLS[a % 2]),
    "bury": lambda p, a, b: [p.rig.acks().dead_letter(d, "given up") for d in p.pick(b)],
    "take name": lambda p, a, b: p.rig.take_name(f"p{a % 2}").holder.consumer,
    "orphans": lambda p, a, b: p.rig.maintenance.delete_orphans(),
    "groups": lambda p, a, b: p.rig.maintenance.ensure_groups(),
    "age": lambda p, a, b: _after_groups(p, p.rig.age),
    "expire name": lambda p, a, b: p.rig.expire_name(CONSUMERS[2]),
    "rubbish": lambda p, a, b: p.rig.add(b"rubbish"),
    "newer": lambda p, a, b: p.rig.add(b'{"v":2}'),
    "lose consumer": lambda p, a, b: _after_groups(
        p, lambda: p.rig.delete_consumer(CONSUMERS[a % 3])
    ),
    "delete entry": lambda p, a, b: [
        p.rig.delete_entry(message_id) for message_id in p.rig.messages()[b % 3 :][:1]
    ],
    "lose group": lambda p, a, b: _after_groups(p, p.rig.destroy_group),
    "lose stream": lambda p, a, b: p.rig.delete_stream(),
    "lose all": lambda p, a, b: p.rig.flushall(),
}
WEIGHTED = [step for step in STEPS for _ in range(1 if step.startswith("lose") else 4)]
"""Losses are rarer than the rest, so that something is left to lose."""


def here(deliveries: list[Delivery]) -> list[Delivery]:
    """Return those of the interactive pool, whose consumers take part."""
    return [one for one in deliveries if one.pool is INTERACTIVE]


def _after_groups(player: Player, loss: Callable[[], object]) -> None:
    player.rig.maintenance.ensure_groups()
    loss()


STEPS_WITHOUT_PAYLOAD = [
    (step, 0, 0)
    for step in (
        *("publish here", "receive", "receive", "delete entry", "claim", "settle"),
        *("publish here", "receive", "delete entry", "renew", "settle"),
        *("publish here", "delete entry", "orphans", "publish here"),
    )
]
STEPS_WITH_SHORT_PAGE = [
    *[("publish here", job, 0) for job in range(3)],
    ("receive", 0, 2),
    ("receive", 0, 2),
    ("delete entry", 0, 1),
    ("age", 0, 0),
    ("pending", 0, 1),
]
STEPS_WITH_ORPHAN = [
    (step, 0, 0) for step in ("publish here", "receive", "receive", "lose consumer", "orphans")
]


@settings(
    max_examples=settings().max_examples // 4,
    phases=[Phase.explicit, Phase.generate],
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
@given(
    steps=st.lists(
        st.tuples(st.sampled_from(WEIGHTED), st.integers(0, 11), st.integers(0, 11)),
        min_size=20,
        max_size=60,
    )
)
@example(steps=[("publish here", 0, 0), ("receive", 0, 0), ("receive", 0, 0), ("settle", 0, 0)])
@example(steps=STEPS_WITHOUT_PAYLOAD)
@example(steps=STEPS_WITH_SHORT_PAGE)
@example(steps=STEPS_WITH_ORPHAN)
def test_replies_are_the_same_after_any_sequence_of_steps_and_losses(
    real: RealRig, steps: list[tuple[str, int, int]]
) -> None:
    real.flushall()
    players = Player(FakeRig()), Player(real)

    for number, step in enumerate(steps):
        fake_reply, real_reply = (player.play(*step) for player in players)
        assert fake_reply == real_reply, f"step {number}: {step}"
        fake_state, real_state = (player.state() for player in players)
        assert fake_state == real_state, f"after step {number}: {step}"
