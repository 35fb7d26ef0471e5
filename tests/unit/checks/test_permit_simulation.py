"""How many permits are granted until a job is done, as a table of examples."""

from types import SimpleNamespace

import pytest

from ppcfetch.archive.pace import PaceLimits
from ppcfetch.checks.permits.front_jobs import permit_requests
from ppcfetch.checks.permits.permit_queue import PermitQueue
from ppcfetch.checks.permits.queued_work import Work
from ppcfetch.checks.permits.rule import PermitTurns
from ppcfetch.checks.permits.simulation import Simulation

LIMITS = PaceLimits(("direct",), {}, interactive_pages=20, bulk_pages=10, reserve=4)


def job(pages_left, requester="lists:1", *, is_new=False, is_target=False):
    return SimpleNamespace(
        kind="walk",
        pool="interactive" if requester.startswith("user:") else "bulk",
        requester=requester,
        followers=[],
        pages=0,
        begins_first_check=is_new,
        pages_left=pages_left,
        is_target=is_target,
    )


def target(*args, **options):
    return job(*args, **options, is_target=True)


def count_permits(queued):
    jobs = dict(enumerate(queued))
    for position, row in jobs.items():
        row.id = row.turn = position
    work = {row.id: Work(permit_requests(row, LIMITS), row.pages_left) for row in queued}
    requests = [request for item in work.values() for request in item.requests]
    queue = PermitQueue(1000, PermitTurns(), requests, jobs)
    [target_id] = [row.id for row in queued if row.is_target]
    return Simulation(work, queue, LIMITS, interval=5).run_until_done(target_id)


# The jobs in queue order, the permits granted, and the tokens that refill the reserve.
EXAMPLES = {
    "a job alone": ([target(3)], 3, 0),
    "a requester's jobs go in order": ([job(2), target(3), job(9)], 5, 0),
    "in rounds of ten pages": ([job(50), target(11), job(50)], 20 + 11 + 10, 0),
    "a user's requesters take turns": ([job(50, "schedule:1"), target(3)], 6, 0),
    "another user gets one turn for all requesters": (
        [job(50, "lists:2"), job(50, "schedule:2"), target(3)],
        6,
        0,
    ),
    "the three levels together": (
        [job(2), job(1, "schedule:1"), job(100, "lists:2"), target(3)],
        12,
        0,
    ),
    "a new domain's only page overtakes second pages": (
        [job(9, is_new=True), target(1, is_new=True)],
        2,
        0,
    ),
    "a new domain's second page is overtaken": (
        [target(9, is_new=True), job(5, is_new=True)],
        10,
        0,
    ),
    "look-ups of two users alternate": ([job(9, "user:2"), target(3, "user:1")], 6, 0),
    "a look-up leaves every tenth permit": ([job(50), target(12, "user:1")], 13, 0),
    "background work waits for look-ups and the reserve": ([target(3), job(5, "user:2")], 8, 4),
    "a look-up of over twenty pages ends as background work": ([target(25, "user:1")], 25, 4),
}


@pytest.mark.parametrize(("queued", "granted", "refill"), EXAMPLES.values(), ids=EXAMPLES)
def test_the_permits_until_the_target_is_done(queued, granted, refill):
    count = count_permits(queued)

    assert (count.granted, count.refill) == (granted, refill)
