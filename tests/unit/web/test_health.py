"""How the site checks its servers without waiting for them or asking too often."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from threading import Event

import pytest
from structlog.testing import capture_logs

from ppcfetch.errors import DatabaseUnavailable, StreamUnavailable
from ppcfetch.operations.servers import DatabaseFacts
from tests.support.waiting import wait_until
from web.http.health import Health, HealthChecker

FACTS = DatabaseFacts(
    version="18.4",
    revision="0003",
    head="0003",
    is_schema_newer=False,
    offset=timedelta(0),
    is_durable=True,
)
A_MOMENT = timedelta(milliseconds=20)
GOOD = Health(database=True, schema=True, stream=True)


@pytest.fixture
def hung() -> Iterator[Event]:
    """Set at the end of the test; until then, servers that wait for it do not answer."""
    event = Event()
    yield event
    event.set()


def unavailable() -> DatabaseFacts:
    raise DatabaseUnavailable("no answer")


def silent() -> str:
    raise StreamUnavailable("no answer")


def test_each_problem_is_reported_on_its_own() -> None:
    old = replace(FACTS, revision="0002")
    newer = replace(FACTS, revision="0004", is_schema_newer=True)
    standby = replace(FACTS, is_standby=True)

    assert HealthChecker(lambda: newer, lambda: "e")() == GOOD
    assert HealthChecker(unavailable, lambda: "e")() == Health(
        database=False, schema=False, stream=True
    )
    assert HealthChecker(lambda: FACTS, silent)() == replace(GOOD, stream=False)
    assert HealthChecker(lambda: old, lambda: "e")() == replace(GOOD, schema=False)
    assert HealthChecker(lambda: standby, lambda: "e")() == replace(GOOD, takes_writes=False)


def test_a_server_that_hangs_is_asked_once_and_its_late_answer_is_used(hung: Event) -> None:
    asked: list[int] = []

    def hangs() -> DatabaseFacts:
        asked.append(1)
        hung.wait()
        return FACTS

    checks = HealthChecker(hangs, lambda: "epoch", timeout=A_MOMENT, now=lambda: 100.0)

    with capture_logs() as logs:
        found = [checks() for _ in range(5)]
    hung.set()
    wait_until(lambda: checks() == GOOD, describe="the late answer is used")

    assert found == [Health(database=False, schema=False, stream=True)] * 5
    assert [log["database"] for log in logs] == ["no answer within 0.02 s"]
    assert len(asked) == 1


def test_an_answer_is_reused_for_seconds_and_a_failure_is_not() -> None:
    now = [100.0]
    asked: list[float] = []

    def answers_at_first() -> DatabaseFacts:
        asked.append(now[0])
        return FACTS if now[0] < 102 else unavailable()

    checks = HealthChecker(answers_at_first, lambda: "epoch", now=lambda: now[0])
    found = []

    for now[0] in (100.0, 102.9, 103.1, 103.2):
        found.append(checks().database)

    assert found == [True, True, False, False]
    assert asked == [100.0, 103.1, 103.2]


def test_the_log_says_why_the_site_is_not_ready_but_not_at_every_check() -> None:
    now = [100.0]
    old = replace(FACTS, revision="0002")
    gone = HealthChecker(unavailable, silent, now=lambda: now[0])
    unfit = HealthChecker(lambda: old, lambda: "epoch", now=lambda: now[0])

    with capture_logs() as logs:
        for now[0] in (100.0, 110.0, 131.0):
            gone()
        unfit()
        HealthChecker(lambda: FACTS, silent)()

    assert [(log["event"], log["log_level"]) for log in logs] == [("site.not_ready", "warning")] * 3
    assert [log["database"] for log in logs] == [
        "no answer",
        "no answer",
        "schema at 0002, the code wants 0003",
    ]
    assert [log["stream"] for log in logs] == ["no answer", "no answer", ""]


def test_a_slow_probe_does_not_show_that_jobs_are_stopped() -> None:
    released = Event()

    health = HealthChecker(lambda: FACTS, released.wait, timeout=A_MOMENT)()
    released.set()

    assert (health.stream, health.stops_jobs) == (False, False)
    assert HealthChecker(lambda: FACTS, silent)().stops_jobs
