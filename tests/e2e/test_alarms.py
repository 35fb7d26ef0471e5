"""An alarm begins and ends with real processes."""

import json
import signal
from functools import partial

import pytest
from redis import Redis

from ppcfetch.errors import ConfigurationError, StreamUnavailable
from ppcfetch.infrastructure.redis.keys import CONSUMER_GROUP, Keys
from ppcfetch.operations.alarms.queue import MAX_DELIVERIES
from ppcfetch.pool import Pool
from ppcfetch.queue.redis.maintenance import RedisStreamMaintenance
from ppcfetch.queue.redis.stream import PAYLOAD_FIELD, RedisPublisher, encode
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from tests.e2e.deployment import SECRET, SHORT_LEASES, Deployment
from tests.e2e.loopback import ask
from tests.support.servers.mail import mailbox
from tests.support.servers.raw_server import Connection, serving
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

BULK_SESSIONS = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND application_name ~ 'bulk$'
"""
FAILING = """
import sys
from contextlib import contextmanager
from dataclasses import replace
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.worker import open_worker
from workers.main import run_worker

@contextmanager
def failing(*arguments, **options):
    with open_worker(*arguments, **options) as ports:
        yield replace(ports, report_database=lambda problem: 1 / 0)

sys.exit(run_worker(load_settings(), pool=Pool.BULK, threads=1, opening=failing))
"""


@pytest.fixture(autouse=True)
def _early_alarms(deployment: Deployment) -> None:
    """An alarm begins when its cause has lasted for a lease."""
    deployment.settings |= SHORT_LEASES


def test_a_pool_without_workers_is_reported_once_and_so_is_its_end(deployment: Deployment) -> None:
    posted = []

    def receive(connection: Connection) -> None:
        news = json.loads(connection.request().partition(b"\r\n\r\n")[2])
        posted.append((news["alarm"], news["state"]))
        connection.send(b"HTTP/1.1 204 No Content\r\n\r\n")

    with serving(receive) as receiver:
        deployment.settings["PPCFETCH_ALARM_URL"] = receiver.address
        watchers = [deployment.start_worker("bulk"), deployment.start_worker("bulk")]
        deployment.run("fetch", "ads-250.example")
        wait_until(lambda: posted, describe="the alarm is posted")
        code, output = deployment.run("status")
        deployment.start_worker("interactive")
        wait_until(lambda: len(posted) > 1, describe="its end is posted")

    logged = [one["event"] for process in watchers for one in process.events("alarm.began")]
    assert posted == [("stuck_interactive", "began"), ("stuck_interactive", "ended")]
    assert logged == ["alarm.began"]
    assert code == 1
    assert "no worker" in output


def let_minutes_pass(deployment: Deployment, minutes: int) -> None:
    deployment.query(
        "UPDATE worker_runs SET started_at = started_at - length, died_at = died_at - length"
        " FROM make_interval(mins => %s) AS length RETURNING 1",
        minutes,
    )


def test_a_worker_that_keeps_dying_is_reported_whatever_its_jobs(deployment: Deployment) -> None:
    """Its lease is long, so it never gets the same name twice."""
    watcher = deployment.start_worker("interactive")
    long_lease = {"PPCFETCH_LEASE_SECONDS": "3600", "PPCFETCH_STALL_SECONDS": "10800"}
    worker, deaths = deployment.start_worker("bulk", **long_lease), []
    for ending in (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL):
        assert watcher.events("alarm.began") == []
        let_minutes_pass(deployment, 10)
        pid = worker.popen.pid
        worker.signal(ending)
        worker.wait()
        wait_until(lambda: not deployment.one(BULK_SESSIONS), describe="its sessions are closed")
        worker = deployment.start_worker("bulk", **long_lease)
        deaths.append(deployment.one("SELECT count(died_at) FROM worker_runs WHERE pool = 'bulk'"))

    (began,) = wait_until(lambda: watcher.events("alarm.began"), describe="the alarm begins")
    let_minutes_pass(deployment, 60)

    wait_until(lambda: watcher.events("alarm.ended"), describe="the alarm ends after a calm")
    assert (deaths, began["alarm"]) == ([1, 1, 2], "crash_loop")
    assert "workers of the pool bulk keep dying: 2 since" in began["message"]
    assert f" pid {pid} " in began["message"]


def test_a_worker_that_exits_after_a_fault_of_its_own_has_died(deployment: Deployment) -> None:
    code = deployment.start("failing", "-c", FAILING).wait()
    deployment.start_worker("bulk")

    assert (code, deployment.one("SELECT count(died_at) FROM worker_runs")) == (71, 1)


@pytest.mark.ci_cases("MemoryError-1")
@pytest.mark.parametrize(
    ("error", "deaths"), [(MemoryError, 1), (ConfigurationError, 0), (StreamUnavailable, 0)]
)
def test_an_exception_in_the_main_thread_is_a_death_but_a_refusal_to_start_is_not(
    deployment, error, deaths
):
    settings = load_settings(database_url=deployment.database, redis_url=deployment.redis)
    opening = partial(open_worker, settings, pool=Pool.BULK, threads=1, make_handlers=lambda _: {})
    with pytest.raises(error), opening():
        raise error("the end")

    with opening():
        assert deployment.one("SELECT count(died_at) FROM worker_runs") == deaths


def test_the_usual_mistakes_of_other_programs_on_our_streams_are_named(
    deployment: Deployment,
) -> None:
    """The incidents, with the usual code in place of our workers: only the site looks."""
    heard: dict[str, str] = {}

    def receive(connection: Connection) -> None:
        news = json.loads(connection.request().partition(b"\r\n\r\n")[2])
        heard[news["alarm"]] = news["text"]
        connection.send(b"HTTP/1.1 204 No Content\r\n\r\n")

    def take(pool: Pool, consumer: str) -> None:
        streams = {Keys().stream(pool): ">"}
        assert redis.xreadgroup(CONSUMER_GROUP, consumer, streams, count=1)

    with serving(receive) as receiver, Redis.from_url(deployment.redis) as redis:
        deployment.settings["PPCFETCH_ALARM_URL"] = receiver.address
        RedisStreamMaintenance(redis, Keys()).ensure_groups()
        deployment.ask("ads-1.example", "ads-2.example", "ads-3.example")
        RedisPublisher(redis, Keys()).publish([(10**6, Pool.BULK)])
        # The fourteen-hour night: a worker "rescues" the job that another one runs.
        take(Pool.INTERACTIVE, "worker-1")
        for number in range(MAX_DELIVERIES + 1):
            redis.xautoclaim(Keys().stream(Pool.INTERACTIVE), CONSUMER_GROUP, f"worker-{number}", 0)
        # The healer: jobs that have waited are published again.
        for _ in range(5):
            redis.xadd(Keys().stream(Pool.INTERACTIVE), {PAYLOAD_FIELD: encode(2)})
        # The deploy: the name of the process that received a message never comes back.
        take(Pool.BULK, "host-4711")
        deployment.start_site()
        wait_until(lambda: len(heard) > 3, describe="four alarms are posted")

    assert sorted(heard) == [
        "ledger_differs",
        "pending_bulk",
        "pending_interactive",
        "stuck_interactive",
    ]
    assert "workers die, or take it from each other" in heard["pending_interactive"]
    assert "the job has more than one message, such as job 2" in heard["ledger_differs"]
    assert "no worker has renewed or recovered" in heard["pending_bulk"]


def test_when_no_worker_is_left_the_site_mails_the_alarm(deployment: Deployment) -> None:
    with mailbox() as box:
        deployment.settings |= {
            "PPCFETCH_ALARM_MAIL": "ops@agency.example",
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": "https://ads.agency.example",
        }
        deployment.start_site(PPCFETCH_METRICS_TOKEN=SECRET)
        deployment.run("fetch", "ads-250.example")
        wait_until(lambda: box.mails, describe="the alarm is mailed")
        answer = ask(f"{deployment.site}/metrics", headers={"Authorization": f"Bearer {SECRET}"})
        deployment.start_worker("interactive")
        wait_until(lambda: len(box.mails) > 1, describe="its end is mailed")

    began, ended = box.mails
    assert began["To"] == "ops@agency.example"
    assert "alarm began: the pool interactive has work but no worker" in began["Subject"]
    assert "alarm ended" in ended["Subject"]
    assert 'ppcfetch_alarm{alarm="stuck_interactive"} 1.0' in answer.text
