"""What `doctor` makes of facts: one row for each judgement."""

import re
from dataclasses import fields, replace
from datetime import timedelta
from typing import Any

import pytest

from ppcfetch.errors import ConfigurationError, DatabaseUnavailable, StreamUnavailable
from ppcfetch.operations.doctor import diagnose_queue
from ppcfetch.operations.servers import Diagnosis, Severity, examine_servers
from ppcfetch.operations.servers.postgres import DatabaseFacts, diagnose_database
from ppcfetch.operations.servers.redis import LOADING, RedisFacts, diagnose_redis
from ppcfetch.operations.status import PoolState
from ppcfetch.operations.stream_inspector import PoolCounts
from ppcfetch.operations.sweeper import MAINTENANCE_TASK_LABELS, SweeperTurn
from ppcfetch.pool import Pool
from ppcfetch.queue.pause import Pause
from ppcfetch.queue.sweep import SweepReport
from tests.support.builders import NOON

GOOD, WARN, BAD = Severity
HEALTHY = DatabaseFacts(
    "18.4", "0002", "0002", timedelta(0), is_schema_newer=False, is_durable=True
)
REDIS = RedisFacts("Valkey", (9, 1, 2), "noeviction", timedelta(0), "e", persistent=True)
POOL = PoolState(
    Pool.BULK, due=3, running=2, oldest=timedelta(seconds=9), workers=1, messages=PoolCounts(3, 2)
)
TURN = SweeperTurn("bulk.1", timedelta(seconds=40))


def judged(facts: DatabaseFacts | RedisFacts | PoolState, **changes: Any) -> list[Diagnosis]:
    """Return the findings about changed facts, each with advice unless it is good."""
    facts = replace(facts, **changes)
    if isinstance(facts, DatabaseFacts):
        findings = list(diagnose_database(facts))
    elif isinstance(facts, RedisFacts):
        findings = list(diagnose_redis(facts, epoch="e"))
    else:
        findings = list(diagnose_queue([facts], TURN, timeout=timedelta(seconds=60)))
    assert all(bool(one.advice) is (one.verdict is not GOOD) for one in findings)
    return findings


@pytest.mark.parametrize("facts", [HEALTHY, REDIS, POOL])
def test_nothing_is_wrong_with_what_works(facts: DatabaseFacts | RedisFacts | PoolState) -> None:
    assert {one.verdict for one in judged(facts)} == {GOOD}


@pytest.mark.parametrize(
    ("change", "check", "verdict"),
    [
        ({"revision": None}, "schema", BAD),
        ({"revision": "0001"}, "schema", BAD),
        # during a deployment a newer release migrates first; the older one keeps working
        ({"revision": "0003", "is_schema_newer": True}, "schema", WARN),
        ({"offset": timedelta(seconds=4)}, "database clock", GOOD),
        ({"offset": timedelta(seconds=-6)}, "database clock", WARN),
        ({"offset": timedelta(minutes=-6)}, "database clock", BAD),
        ({"is_durable": False}, "durability", WARN),
        ({"message_locale": "de_DE.UTF-8"}, "database language", WARN),
        ({"message_locale": "Czech_Czechia.1250"}, "database language", WARN),
        ({"outside_roles": ("anon",)}, "other roles", WARN),
        ({"is_standby": True, "is_read_only": True}, "database", BAD),
        ({"is_read_only": True}, "database", BAD),
        ({"write_error": "the database has no room"}, "database", BAD),
        ({"lost_settings": ("lock_timeout",)}, "connection settings", BAD),
        ({"unreadable_tables": ("jobs",)}, "privileges", BAD),
        ({"encoding": "LATIN1"}, "encoding", BAD),
    ],
)
def test_the_database_is_judged(change: dict[str, Any], check: str, verdict: Severity) -> None:
    assert {one.check: one.verdict for one in judged(HEALTHY, **change)}[check] is verdict


@pytest.mark.parametrize(
    ("change", "check", "verdict"),
    [
        ({"version": (6, 0, 16)}, "redis", BAD),
        ({"version": (6, 2)}, "redis", GOOD),
        ({"version": None}, "redis", WARN),
        ({"refusal": LOADING}, "redis", BAD),
        ({"refusal": "refuses writes: MISCONF", "version": None}, "redis", BAD),
        ({"memory_used": 0.95}, "memory", WARN),
        ({"policy": "allkeys-lru"}, "eviction", BAD),
        ({"policy": "volatile-lru"}, "eviction", WARN),
        ({"is_cluster": True}, "cluster", WARN),
        ({"policy": None}, "eviction", WARN),
        ({"persistent": False}, "persistence", WARN),
        ({"offset": timedelta(minutes=10)}, "redis clock", BAD),
        ({"epoch": None}, "epoch", WARN),
        ({"epoch": "of a database that is gone"}, "epoch", WARN),
        ({"epoch": "of another installation", "workers": 1}, "epoch", BAD),
        ({"denied_commands": ("XCLAIM",)}, "commands", BAD),
        ({"abandoned_messages": 3}, "pending", WARN),
    ],
)
def test_redis_is_judged(change: dict[str, Any], check: str, verdict: Severity) -> None:
    assert {one.check: one.verdict for one in judged(REDIS, **change)}[check] is verdict


@pytest.mark.parametrize(
    ("change", "check", "found", "advice"),
    [
        ({"workers": 0}, "pool bulk", "no worker is alive", "ppcfetch worker --pool bulk"),
        (
            {"workers": 0, "last_beat": timedelta(seconds=61)},
            "pool bulk",
            "no worker is alive",
            "ppcfetch worker --pool bulk",
        ),
        (
            {"workers": 0, "last_beat": timedelta(seconds=4)},
            "pool bulk",
            "Redis knows no worker, but one renewed a lease 4 seconds ago",
            "nothing, if this passes",
        ),
        ({"oldest": timedelta(seconds=61)}, "pool bulk", "has waited for 61 s", "start more"),
        (
            {"pause": Pause(Pool.BULK, NOON, "ann", "a look"), "workers": 0},
            "pool bulk",
            "paused since 2026-11-30 12:00 UTC by ann: a look",
            "ppcfetch resume bulk",
        ),
        ({"pause": Pause(Pool.BULK, NOON, "ann")}, "pool bulk", "by ann;", "resume bulk"),
        ({"has_group": False}, "stream bulk", "no consumer group", "creates the group"),
        (
            {"messages": PoolCounts(0, 0, orphans=4)},
            "stream bulk",
            "4 messages were skipped",
            "publishes their jobs again",
        ),
        ({"dead": 2}, "dead jobs", "2 need your decision", "ppcfetch dead list"),
    ],
)
def test_a_pool_is_judged(change: dict[str, Any], check: str, found: str, advice: str) -> None:
    (finding,) = (one for one in judged(POOL, **change) if one.verdict is not GOOD)

    assert (finding.check, finding.verdict) == (check, WARN)
    assert found in finding.found
    assert advice in finding.advice


@pytest.mark.parametrize(
    ("turn", "found"),
    [
        (None, "no worker has swept yet"),
        (SweeperTurn("bulk.1", timedelta(seconds=-30)), "turn of bulk.1 expired 30 seconds ago"),
        (SweeperTurn("bulk.1", timedelta(0)), "expired 0 seconds ago"),
    ],
)
@pytest.mark.parametrize(
    ("worker", "advice"),
    [
        ({"workers": 0}, "start a worker"),
        ({"workers": 1}, "nothing, if a worker sweeps"),
        ({"workers": 0, "last_beat": timedelta(seconds=4)}, "nothing, if a worker sweeps"),
    ],
)
def test_without_sweeps_a_worker_is_missing_unless_one_is_alive(
    turn: SweeperTurn | None, found: str, worker: dict[str, Any], advice: str
) -> None:
    findings = diagnose_queue([replace(POOL, **worker)], turn, timeout=timedelta(seconds=60))

    (finding,) = (one for one in findings if one.check == "sweeper")

    assert finding.verdict is WARN
    assert found in finding.found
    assert advice in finding.advice


@pytest.mark.parametrize(
    ("error", "may_pass"), [(DatabaseUnavailable, True), (ConfigurationError, False)]
)
def test_an_outage_may_pass_but_a_wrong_setting_does_not(
    error: type[Exception], *, may_pass: bool
) -> None:
    def database() -> DatabaseFacts:
        raise error("no answer")

    def redis() -> RedisFacts:
        raise StreamUnavailable("timed out")

    findings = examine_servers(database, redis, lambda: "e")

    assert [(one.check, one.away) for one in findings] == [("database", may_pass), ("redis", True)]


def test_a_certificate_that_is_not_trusted_gets_the_safe_advice_first() -> None:
    def refuse():
        raise StreamUnavailable("[SSL: CERTIFICATE_VERIFY_FAILED] self-signed certificate")

    _database, redis = examine_servers(refuse, refuse, lambda: "e")

    assert re.search("ssl_ca_certs.*ssl_cert_reqs=none.*verifies nothing", str(redis))


def test_every_maintenance_task_of_a_sweep_has_a_name_for_people() -> None:
    assert set(MAINTENANCE_TASK_LABELS) == {field.name for field in fields(SweepReport)}


@pytest.mark.parametrize("locale", ["", "C", "C.UTF-8", "POSIX", "en_GB.utf8", "English_US.1252"])
def test_english_database_messages_need_no_warning(locale: str) -> None:
    findings = diagnose_database(replace(HEALTHY, message_locale=locale))

    assert {finding.verdict for finding in findings} == {GOOD}
