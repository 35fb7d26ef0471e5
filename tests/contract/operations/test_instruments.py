"""Each fault is named by the page, the health check, an alarm and the commands of operators."""

import re
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import replace
from datetime import timedelta

import psycopg
import pytest
from bs4 import BeautifulSoup
from sqlalchemy import make_url

from ppcfetch.archive.egress import DIRECT, Permit
from ppcfetch.archive.rate_limit.shared import RedisRateLimiter
from ppcfetch.archive.verify import ProbeResult
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveUnavailable,
    DatabaseUnavailable,
    NotYet,
    WaitReason,
)
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.clock import SystemClock
from ppcfetch.infrastructure.database.engine import NO_ROOM, make_engine
from ppcfetch.infrastructure.redis.connections import connect
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.alarms import Alarms, build_alarm_causes
from ppcfetch.operations.database_alarm import DatabaseAlarm
from ppcfetch.operations.verification import store_verification
from ppcfetch.pool import Pool
from ppcfetch.queue.outcome import outcome_for_error
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from tests.contract.cli.commands_rig import NOWHERE, Commands
from tests.contract.database_rig import LEASE, MOMENT, RealRig
from tests.support.servers.embedded import libpq
from tests.support.site import open_test_site

DOMAIN = "shop.example"
HOUR = timedelta(hours=1)
"""How long rests last, so that none ends during a test."""
CHECK = ProbeResult("search", "", "", "", holds=False, breaks="")
BOX = re.compile("[│┃]")
STATUS = re.compile("ALARM|paused (by|reason) [^–]|database:|redis:|sweep:|direct [^w–]")
TEST_SERVERS = {"durability"}
"""What `doctor` finds because the servers of tests are in a hurry."""
NO_DATABASE = "postgresql://127.0.0.1:1/none"


class Scene:
    """A domain whose check waits, an idle worker in each pool, and ways to break things."""

    def __init__(self, database_url: str, redis_url: str) -> None:
        self.rig = RealRig(database_url)
        self.commands = Commands(self.rig, redis_url, database_url)
        store_verification(self.rig.engine, [replace(CHECK, holds=True)])
        self.job = self.rig.queued(DOMAIN)
        self.rig.due.admit()
        self.rig.passes(LEASE)
        self.start_workers()
        self.commands.publish(self.job)

    def start_workers(self) -> None:
        """Let a worker of each pool sweep an empty Redis."""
        redis = self.commands.redis.general
        redis.flushall()
        maintenance = RedisStreamMaintenance(redis, Keys())
        maintenance.ensure_groups()
        maintenance.restore(self.rig.due.epoch())
        for pool in Pool:
            self.rig.due.acquire_lock(self.commands.start_worker(pool=pool), LEASE)

    def set_read_only(self) -> None:
        """Make new connections read-only; then no worker can say that it is alive."""
        self.rig.passes(LEASE)
        with psycopg.connect(libpq(self.rig.url), autocommit=True) as server:
            name = make_url(self.rig.url).database
            server.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on".encode())

    def close(self) -> None:
        self.commands.redis.close()
        self.rig.engine.dispose()

    def end(self, error: Exception) -> None:
        """Let a run of the job end with this error."""
        lease = self.rig.lease(self.job)
        outcome = outcome_for_error(error, lease.job, max_attempts=8, jitter=1)
        self.rig.jobs.settle([(lease, outcome)])
        self.start_workers()

    def say(self) -> dict[str, str]:
        """Return what each instrument says, by its name."""
        alarm = self.alarm()
        with open_test_site(
            self.commands.database_url, self.commands.redis_url, as_owner=True
        ) as site:
            page = BeautifulSoup(site.visitor().get(f"/domains/{DOMAIN}").text, "lxml")
            ready = site.visitor().get("/readyz")
        shown = page.select_one(".fresh p") or page.select_one("main .spaced")
        assert shown is not None
        reason = ready.json.get("reason") if ready.json else None
        return {
            "page": one_line(shown.text),
            "ready": f"{ready.status_code}, {reason}" if reason else str(ready.status_code),
            "alarm": alarm,
            "status": self.status(),
            "doctor": self.doctor(),
            "explain": self.explain(),
        }

    def alarm(self) -> str:
        """Let a worker look for alarms as it does after a sweep; return the first news."""
        news: list[str] = []

        def hear(one: Mapping[str, object]) -> bool:
            news.append(f"{one['alarm']}: {str(one['text']).partition(': ')[2]}")
            return True

        engine = make_engine(self.commands.database_url, application="test", pool_size=2)
        redis = connect(self.commands.redis_url, block=MOMENT)
        looking = build_alarm_causes(engine, redis.general, lease=LEASE, egresses=[DIRECT])
        now = timedelta(0)
        try:
            Alarms(engine, looking, grace_period=now, post=hear).watch()
        except DatabaseUnavailable as problem:
            DatabaseAlarm(redis.general, Keys(), grace_period=now, post=hear).record(str(problem))
        engine.dispose()
        redis.close()
        return one_line(news[0]) if news else "none"

    def status(self) -> str:
        """Return the lines that only a fault causes."""
        result = self.commands.run("status")
        if result.exception and not isinstance(result.exception, SystemExit):
            return one_line(str(result.exception))
        lines = [one_line(line) for line in (result.stdout + result.stderr).splitlines()]
        told = [line for line in lines if STATUS.match(line)]
        return "\n".join(told)

    def doctor(self) -> str:
        """Return the findings that are not good."""
        found = [one for one in self.commands.json("doctor") if one["verdict"] != "good"]
        return "\n".join(
            one_line(f"{one['found']} → {one['advice']}")
            for one in found
            if one["check"] not in TEST_SERVERS
        )

    def explain(self) -> str:
        """Return why the check does not continue, and what happens next."""
        result = self.commands.run("explain", DOMAIN)
        if result.exception:
            return one_line(str(result.exception))
        lines = [line.split(maxsplit=1) for line in result.stdout.splitlines()]
        why, then = ([w[1] for w in lines if w[0] == name] for name in ("why", "next"))
        return one_line(f"{why[0]} → {then[0]}")


def one_line(text: str) -> str:
    """Return a text in one line, without the borders of tables."""
    return " ".join(BOX.sub(" ", text).split())


def kill_workers(scene: Scene) -> None:
    scene.rig.lease(scene.job)
    scene.rig.passes(LEASE * 3)
    scene.commands.redis.general.delete(*[Keys().consumer(f"{pool}.1") for pool in Pool])


def silence_archive(scene: Scene) -> None:
    client = scene.commands.redis.general
    error = ArchiveUnavailable("the archive gave no answer: 503", retry_after=HOUR)
    scene.end(error)
    limiter = RedisRateLimiter(
        client,
        Keys(),
        egresses=[DIRECT],
        rate_per_second=1,
        clock=SystemClock(),
        process_name="test",
    )
    for _ in range(5):
        limiter.failed(Permit(DIRECT), error)


def change_archive(scene: Scene) -> None:
    text = "the archive's field 1[1].1 is not as expected: Expected `str`, got `int`"
    scene.end(ArchiveChanged(text, field="1"))
    store_verification(scene.rig.engine, [CHECK])


def pause(scene: Scene) -> None:
    scene.rig.pauses.pause(Pool.INTERACTIVE, OperatorAction("ann", AuditAction.PAUSE, "new proxy"))


def forget_database(scene: Scene) -> None:
    scene.commands.database_url = NO_DATABASE


def forget_redis(scene: Scene) -> None:
    scene.commands.redis_url = NOWHERE


def fill_redis(scene: Scene) -> None:
    scene.commands.redis.general.config_set("maxmemory", 1)


def fill_disk(scene: Scene) -> None:
    scene.end(
        NotYet(f"{NO_ROOM}: could not extend file", retry_after=HOUR, reason=WaitReason.DISK_FULL)
    )


FACTS = {
    silence_archive: {
        "page": "Waiting for the archive",
        "ready": "200",
        "alarm": "archive_away",
        "status": "direct resting",
        "doctor": "direct is resting",
        "explain": "no requests are sent",
    },
    forget_database: {
        "page": "database is not responding",
        "ready": "503",
        "alarm": "database_away",
        "status": "database gave no answer",
        "doctor": "PPCFETCH_DATABASE_URL",
        "explain": "database gave no answer",
    },
    Scene.set_read_only: {
        "page": "No worker is available",
        "ready": "200, the database refuses",
        "alarm": "database_away",
        "status": "read-only",
        "doctor": "default_transaction_read_only",
        "explain": "read-only",
    },
    fill_disk: {
        "page": "disk is full",
        "ready": "200",
        "alarm": "disk_full",
        "status": "no room",
        "doctor": "no room",
        "explain": "no room",
    },
    forget_redis: {
        "page": "cannot start",
        "ready": "200, Redis",
        "alarm": "redis_away",
        "status": "Redis cannot be reached",
        "doctor": "PPCFETCH_REDIS_URL",
        "explain": "start Redis",
    },
    fill_redis: {
        "page": "cannot start",
        "ready": "200, Redis",
        "alarm": "redis_away",
        "status": "memory is full",
        "doctor": "raise maxmemory",
        "explain": "raise maxmemory",
    },
    change_archive: {
        "page": "The check failed",
        "ready": "200",
        "alarm": "archive_changed",
        "status": "archive verify",
        "doctor": "dead list",
        "explain": "dead retry 1",
    },
    kill_workers: {
        "page": "No worker is available",
        "ready": "200",
        "alarm": "stuck_interactive",
        "status": "no worker",
        "doctor": "worker --pool interactive",
        "explain": "worker --pool interactive",
    },
    pause: {
        "page": "new proxy",
        "ready": "200",
        "alarm": "stuck_interactive",
        "status": "paused by ann",
        "doctor": "resume interactive",
        "explain": "resume interactive",
    },
}
"""For each fault, the cause or remedy that each instrument must name."""


@pytest.mark.quick_cases("silence_archive")
@pytest.mark.ci_cases(
    "change_archive", "fill_disk", "forget_database", "forget_redis", "pause", "silence_archive"
)
@pytest.mark.parametrize("happen", FACTS)
def test_every_instrument_names_the_fault(
    database_url: str, redis_url: str, happen: Callable[[Scene], None]
) -> None:
    with closing(Scene(database_url, redis_url)) as scene:
        happen(scene)
        said = scene.say()

    assert {place: text for place, text in said.items() if FACTS[happen][place] not in text} == {}
