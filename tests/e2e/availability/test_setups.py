"""The product behind PgBouncer, on few connections, and through two failovers."""

import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import psycopg
import pytest

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.database import blockers, migrate
from ppcfetch.infrastructure.redis.connections import REDIS_TIMEOUT, connect, translate_redis_errors
from tests.e2e.availability.drill import Drill
from tests.e2e.deployment import assert_truth
from tests.e2e.loopback import ask
from tests.support.servers import postgres_setups as setups
from tests.support.servers.daemons import haproxy
from tests.support.servers.sentinels import SENTINEL_PASSWORD, Sentinels
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "ads-250.example"
LEFT_BEHIND = """
SELECT name FROM pg_settings WHERE source = 'session' AND setting <> reset_val
    AND name <> 'application_name'
UNION ALL SELECT name FROM pg_prepared_statements
UNION ALL SELECT current_user WHERE current_user <> session_user
UNION ALL SELECT locktype FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
"""
SESSIONS = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'owner'"


@pytest.fixture
def port(prepare):
    server = prepare("postgres")
    setups.start_postgres(server)
    return server.port


def test_everything_works_behind_pgbouncer_and_leaves_nothing(prepare, install, port, redis_url):
    _, url = setups.pgbouncer(prepare, setups.address(port))
    deployment = install(url, redis_url)
    deployment.start_worker()
    visitor = deployment.visitor()

    visitor.refresh(DOMAIN)
    deployment.wait_for_end(DOMAIN)
    for command in (["db", "upgrade"], ["doctor"], ["backup", "copy"], ["export", DOMAIN]):
        code, output = deployment.run(*command)
        assert code == 0, output

    assert_truth(deployment, DOMAIN)
    assert output.count("\n") > 250
    assert "interactive.1 are taken over after the lease" in deployment.run("doctor")[1]
    assert visitor.client.get(f"/domains/{DOMAIN}").status_code == 200
    with ExitStack() as stack:  # Each open transaction holds another of the pooled sessions.
        for _ in range(setups.as_superuser(port, SESSIONS)):
            assert stack.enter_context(psycopg.connect(url)).execute(LEFT_BEHIND).fetchall() == []


def test_an_upgrade_commits_before_it_waits_for_its_observer(prepare, port, monkeypatch):
    """With one pooled session, the observer cannot end until the upgrade gives that session up."""
    direct, seen = setups.address(port), []
    _, pooled = setups.pgbouncer(prepare, direct, "default_pool_size = 1")
    migrate.upgrade(direct, to="0082")

    class Observer(blockers.Thread):
        def join(self, timeout):
            seen.append(migrate.revision(direct))
            super().join(timeout)

    monkeypatch.setattr(blockers, "Thread", Observer)
    migrate.upgrade(pooled)

    assert seen == [migrate.head()]


@pytest.mark.soak
def test_the_default_processes_work_on_a_small_hosted_database(prepare, install, port, redis_url):
    """Twenty connections, no right to create roles, a schema of its own, HAProxy in front."""
    setups.as_superuser(port, "ALTER ROLE owner CONNECTION LIMIT 20")
    with psycopg.connect(setups.address(port)) as owner:
        owner.execute("CREATE SCHEMA owner")
    deployment = install(setups.address(port), redis_url)
    deployment.start_site(processes=None)
    proxy = haproxy(prepare, f"server site {deployment.site.removeprefix('http://')}", mode="http")
    deployment.site = f"http://127.0.0.1:{proxy.port}"
    for pool in ("interactive", "bulk"):
        deployment.start_worker(pool, threads=4)
    visitor = deployment.visitor()
    domains = [f"ads-{count}.example" for count in range(20, 28)]

    deployment.ask(*domains)
    with ThreadPoolExecutor(16) as crowd:
        pages = crowd.map(visitor.client.get, [f"/domains/{domain}" for domain in domains] * 3)
        code, findings = deployment.run("doctor", "--json")
    chunked = ask(
        f"{deployment.site}/api/v1/lookup",
        method="POST",
        content=iter([b'{"domains": ', json.dumps(domains).encode(), b"}"]),
        headers={"Authorization": f"Bearer {visitor.create_key()}"},
    )

    assert {page.status_code for page in pages} == {200}
    assert code == 0, findings
    assert (chunked.status_code, domains[-1] in chunked.text) == (200, True)
    for domain in domains:
        deployment.wait_for_end(domain)


def test_work_follows_a_sentinel_failover_with_passwords_and_tls(prepare, install, database_url):
    redis = Sentinels(prepare, tls=True)
    deployment = install(database_url, redis.url, PPCFETCH_LEASE_SECONDS="6")
    deployment.start_worker()
    drill = Drill(deployment, ads=1450, page_ms=400)
    clients = connect(redis.url, block=REDIS_TIMEOUT)
    strangers = connect(redis.url.replace(SENTINEL_PASSWORD, "opensesame"), block=REDIS_TIMEOUT)

    def fault():
        deployment.behave(latency_ms=3000)
        redis.sentinels[0].kill()
        redis.primary.freeze()

    drill.run(fault, redis.is_promoted, then=deployment.behave)

    assert clients.general.keys("*LIMITER*"), "the site counts its rate limits there too"
    with (
        pytest.raises(StreamUnavailable, match=r"refuse our sentinel_password$"),
        translate_redis_errors(),
    ):
        strangers.general.ping()
    clients.close()
    strangers.close()


@pytest.mark.soak
def test_a_frozen_primary_is_named_and_then_left_for_the_promoted_one(prepare, install, redis_url):
    primary, standby = prepare("a"), prepare("b")
    setups.start_postgres(primary, standby)
    setups.make_synchronous(primary)
    url = setups.address(primary.port, standby.port)
    deployment = install(url, redis_url, PPCFETCH_LEASE_SECONDS="4", PPCFETCH_STALL_SECONDS="180")
    worker = deployment.start_worker()
    drill = Drill(deployment, ads=1450, page_ms=400)
    check = ("worker", "--pool", "interactive", "--check")

    def alarms():
        return [event for one in deployment.processes for event in one.events("alarm.began")]

    def fault():
        primary.freeze()
        (alarm, *_) = wait_until(alarms, describe="an alarm begins")
        wait_until(lambda: worker.events("worker.unhealthy"), describe="the worker notices")
        code, output = deployment.run(*check)
        setups.as_superuser(standby.port, "SELECT pg_promote()")
        assert alarm["alarm"] == "database_away"
        assert (code, "can renew no lease" in output) == (1, True), output

    drill.run(
        fault,
        lambda: "selected new timeline" in standby.log.read_text(),
        new_primary=setups.address(standby.port),
    )

    wait_until(lambda: deployment.run(*check)[0] == 0, describe="the worker is healthy again")
