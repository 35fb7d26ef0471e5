"""The ledger: how rows and messages can differ."""

from collections.abc import Iterator, Sequence

import pytest

from ppcfetch.operations.ledger import Difference, DifferenceKind, LedgerSnapshot, differences
from ppcfetch.pool import Pool
from ppcfetch.queue.lease import Delivery, DeliveryToken

BULK, FAST = Pool.BULK, Pool.INTERACTIVE


def message(pool: Pool, message_id: str, job: int | None) -> Delivery:
    return Delivery(pool, DeliveryToken(message_id, "", 0), job)


@pytest.mark.parametrize(
    ("jobs", "messages", "found"),
    [
        ([], [], []),
        ([(1, BULK)], [message(BULK, "1-0", 1)], []),
        ([(1, BULK)], [], [Difference(DifferenceKind.MISSING, BULK, 1)]),
        ([], [message(BULK, "1-0", 1)], [Difference(DifferenceKind.STRAY, BULK, 1, "1-0")]),
        ([], [message(FAST, "1-0", None)], [Difference(DifferenceKind.STRAY, FAST, None, "1-0")]),
        (
            [(1, BULK)],
            [message(FAST, "1-0", 1)],
            [Difference(DifferenceKind.ELSEWHERE, BULK, 1, "1-0")],
        ),
        (
            [(1, BULK)],
            [message(BULK, "1-0", 1), message(BULK, "2-0", 1)],
            [Difference(DifferenceKind.TWICE, BULK, 1, "2-0")],
        ),
        (
            [],
            [message(BULK, "1-0", 1), message(BULK, "2-0", 1)],
            [
                Difference(DifferenceKind.STRAY, BULK, 1, "1-0"),
                Difference(DifferenceKind.STRAY, BULK, 1, "2-0"),
            ],
        ),
    ],
)
def test_each_difference_is_named(
    jobs: Sequence[tuple[int, Pool]], messages: Sequence[Delivery], found: Sequence[Difference]
) -> None:
    assert differences(lambda: (dict(jobs), messages)) == found


def test_what_only_one_of_two_looks_sees_was_on_its_way() -> None:
    looks: Iterator[LedgerSnapshot] = iter([({1: BULK, 2: BULK}, []), ({2: BULK, 3: BULK}, [])])

    assert differences(lambda: next(looks)) == [Difference(DifferenceKind.MISSING, BULK, 2)]


def test_a_ledger_in_order_is_looked_at_once() -> None:
    looks = iter([({1: BULK}, [message(BULK, "1-0", 1)])])

    assert differences(lambda: next(looks)) == []
