"""What a domain's page says that its check is waiting for."""
# ruff: noqa: S608 -- our own values

from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from sqlalchemy import Engine, text

from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.domains.domain_name import DomainName
from tests.contract.pages_rig import ad, fetched, lease_of

SHOES = DomainName("shoes.example")
QUEUED = "UPDATE jobs SET state = 'queued' WHERE kind = 'walk'"
NOT_ADMITTED = "UPDATE jobs SET admitted = false WHERE kind = 'walk'"
EARLIER, LATER = "now() - interval '1 day'", "now() + interval '1 day'"


def other_job(**columns: object) -> str:
    """Return SQL that adds a job. By default it is queued in the bulk pool, and admitted."""
    values = {"kind": "'previews'", "pool": "'bulk'", **columns}
    return f"INSERT INTO jobs ({', '.join(values)}) VALUES ({', '.join(map(str, values.values()))})"


def worker(name: str, expires_at: str = LATER) -> str:
    return f"INSERT INTO workers VALUES ('{name}', 'p1', {expires_at})"


def alarm(name: str) -> str:
    return f"INSERT INTO alarms (name, message) VALUES ('{name}', '')"


# Each example starts from a check that a worker of the bulk pool is running.
EXAMPLES: dict[str, tuple[list[str], dict[str, object]]] = {
    "a running check is not in the queue": ([], {"ahead": None, "resumes_at": None}),
    "a check whose worker has gone is": (
        [f"UPDATE jobs SET beat_at = {EARLIER}"],
        {"ahead": 0, "workers": 0, "running": 0, "typical_duration": None},
    ),
    "a stopped check waits for an agreement": (
        ["UPDATE fetches SET state = 'failed', needs_consent = true, finished_at = now()"],
        {"for_agreement": True, "ahead": None},
    ),
    "a postponed check knows until when, and why": (
        [QUEUED, "UPDATE jobs SET due_at = '2999-01-01 00:00Z', error = 'busy'"],
        {"ahead": None, "resumes_at": datetime(2999, 1, 1, tzinfo=UTC), "error": "busy"},
    ),
    "admitted jobs go by due time": (
        [QUEUED, other_job(due_at=EARLIER), other_job(due_at=LATER), other_job(admitted=False)],
        {"ahead": 1},
    ),
    "other jobs follow all admitted ones": (
        [QUEUED, NOT_ADMITTED, other_job(due_at=LATER)],
        {"ahead": 1},
    ),
    "and go by turn": (
        [
            QUEUED,
            NOT_ADMITTED,
            *[other_job(admitted=False)] * 4,
            "UPDATE jobs SET turn = mod(id, 3)",
        ],
        {"ahead": 1},  # The check is job 1, with turn 1. Only job 3 has an earlier turn.
    ),
    "a job that waits for the rate limit is not ahead": (
        [QUEUED, NOT_ADMITTED, other_job(admitted=False, needs_permit=True)],
        {"ahead": 0},
    ),
    "nor is a job of the other pool": (
        [QUEUED, other_job(pool="'interactive'", due_at=EARLIER)],
        {"ahead": 0},
    ),
    "a running job shows that its worker lives": (
        [QUEUED, other_job(state="'running'", holder="'bulk.2'", beat_at="now()", due_at=EARLIER)],
        {"ahead": 0, "running": 1, "workers": 1},
    ),
    "only live workers of the pool count": (
        [QUEUED, worker("bulk.2"), worker("bulk.3", EARLIER), worker("interactive.1")],
        {"workers": 1},
    ),
    "a stuck pool is blocked": ([QUEUED, alarm("stuck_bulk")], {"is_blocked": True}),
    "so is any pool without Redis": ([QUEUED, alarm("redis_away")], {"is_blocked": True}),
    "the other pool's alarm is no block": (
        [QUEUED, alarm("stuck_interactive")],
        {"is_blocked": False},
    ),
}


def run(engine: Engine, *statements: str) -> None:
    with engine.begin() as connection:
        for statement in statements:
            connection.execute(text(statement))


@pytest.mark.quick_cases("a running check is not in the queue")
@pytest.mark.parametrize(("given", "expected"), EXAMPLES.values(), ids=EXAMPLES)
def test_the_wait_status(
    engine: Engine, catalogue: Catalogue, given: list[str], expected: dict[str, Any]
) -> None:
    lease_of(engine)
    run(engine, *given)

    waiting = catalogue.progress(SHOES).waiting

    assert {name: getattr(waiting, name) for name in expected} == expected


@pytest.mark.proof
def test_the_typical_duration_is_the_median(engine: Engine, catalogue: Catalogue) -> None:
    for seconds in (2, 10, 40):
        fetched(engine, ad(1), domain=f"{seconds}.example")
    run(
        engine,
        "UPDATE fetches SET started_at = jobs.finished_at"
        "    - CAST(split_part(fetches.domain, '.', 1) || ' seconds' AS interval)"
        " FROM jobs WHERE jobs.id = fetches.job_id",
    )
    lease_of(engine)
    run(engine, "UPDATE jobs SET state = 'queued' WHERE subject = 'shoes.example'")

    assert catalogue.progress(SHOES).waiting.typical_duration == timedelta(seconds=10)
