"""`make ha`: time failovers under load, with the default processes and lease.

It judges seconds, so it is no part of `make test` or `make proof`.

A fault passes if no ad is lost or doubled, pages are readable within 5 seconds of the promotion (15
after a freeze), and old and new checks move within 5 seconds (one lease after a freeze).
"""

import pytest

from ppcfetch.infrastructure.local_servers.installed import postgres_servers
from tests.e2e.availability.drill import Drill
from tests.e2e.loopback import ask
from tests.support.servers import postgres_setups as setups
from tests.support.servers.daemons import find
from tests.support.servers.sentinels import Sentinels, port_behind
from tests.support.waiting import wait_until

LEASE = 60
READABLE = MOVING = 5
READABLE_AFTER_FREEZE = 15
PAGES_BEHIND = 24
PACKAGES = {
    "etcd": "etcd-server",
    "haproxy": "haproxy",
    "pgbouncer": "pgbouncer",
    "redis-server": "redis-server",
}


@pytest.fixture(scope="session", autouse=True)
def _programs():
    missing = [package for name, package in PACKAGES.items() if not find(name)]
    missing += [] if postgres_servers() else ["postgresql"]
    if missing:
        pytest.exit(f"programs are missing; on Debian: apt-get install {' '.join(missing)}")


@pytest.fixture
def start(install):
    def on(database, redis):
        deployment = install(database, redis, PPCFETCH_SWEEP_SECONDS="")
        deployment.start_site(processes=None)
        for pool in ("interactive", "bulk"):
            deployment.start_worker(pool, threads=4)
        return Drill(deployment, ads=5950, page_ms=250)

    return on


@pytest.fixture
def judge(request, capsys):
    def report(figures, fault="kill"):
        with capsys.disabled():
            print(  # noqa: T201 - the result
                f"\n{request.node.name}: promoted in {figures.promoted:.1f} s;"
                f" then readable in {figures.readable:.1f} s, moving in {figures.moving:.1f} s,"
                f" a new check in {figures.new_work:.1f} s;"
                f" {figures.failed_views} of {figures.views} views failed;"
                f" {figures.lost} lost, {figures.doubled} doubled"
            )
        assert figures.readable <= (READABLE_AFTER_FREEZE if fault == "freeze" else READABLE)
        assert max(figures.moving, figures.new_work) <= (LEASE if fault == "freeze" else MOVING)

    return report


@pytest.mark.parametrize(
    ("way", "fault"),
    [("hosts", "kill"), ("hosts", "switchover"), ("hosts", "freeze"), ("haproxy", "freeze")],
)
def test_patroni(prepare, start, judge, redis_url, *, way, fault):
    cluster = setups.Patroni(prepare)
    url = cluster.behind_haproxy() if way == "haproxy" else setups.address(*cluster.ports)
    cause = cluster.switch_over if fault == "switchover" else getattr(cluster.primary, fault)
    drill = start(url, redis_url)

    judge(
        drill.run(cause, cluster.is_promoted, new_primary=setups.address(cluster.ports[1])), fault
    )


def test_lagging_standby(prepare, start, judge, redis_url):
    primary, standby = prepare("a"), prepare("b")
    setups.start_postgres(primary, standby)
    drill = start(setups.address(primary.port, standby.port), redis_url)
    deployment = drill.deployment
    member = deployment.visitor("ben@mail.example")
    key = {"Authorization": f"Bearer {member.create_key()}"}
    written = setups.as_superuser(primary.port, "SELECT pg_current_wal_lsn()")
    wait_until(
        lambda: setups.as_superuser(
            standby.port, f"SELECT pg_last_wal_replay_lsn() >= '{written}'"
        ),
        describe="the standby has the key",
    )
    setups.stop_replication(primary)
    deployment.ask("ads-7.example")
    deployment.wait_for_pages(drill.domain, deployment.pages(drill.domain) + PAGES_BEHIND)

    def fail_over():
        primary.kill()
        setups.as_superuser(standby.port, "SELECT pg_promote()")

    def go_live():  # as docs/availability.md prescribes
        assert deployment.run("db", "go-live")[0] == 0

    figures = drill.run(
        fail_over,
        lambda: setups.is_primary(standby.port),
        then=go_live,
        new_primary=setups.address(standby.port),
    )

    judge(figures)
    # What an asynchronous standby costs: it never heard of this answered request.
    assert deployment.query("SELECT id FROM fetches WHERE domain = 'ads-7.example'") == []
    assert deployment.one("SELECT next_position()") > 10**14
    assert deployment.query("SELECT value FROM facts WHERE name = 'restore notice'") == []
    assert "ben@mail.example" in member.get("/account").get_text()
    assert ask(f"{deployment.site}/api/v1/lists", headers=key).status_code == 200


@pytest.mark.parametrize("fault", ["kill", "restart", "freeze"])
@pytest.mark.parametrize("way", ["hosts", "haproxy"])
def test_sentinel(prepare, start, judge, database_url, *, way, fault):
    redis = Sentinels(prepare, tls=way == "hosts")
    drill = start(database_url, redis.url if way == "hosts" else redis.behind_haproxy())

    figures = drill.run(
        redis.primary.freeze if fault == "freeze" else redis.primary.kill,
        redis.is_promoted,
        then=redis.primary.start_again if fault == "restart" else lambda: None,
    )

    judge(figures, fault)


@pytest.mark.parametrize("dead_sentinels", [0, 1])
def test_haproxy_sends_no_connection_to_the_primary_that_sentinel_replaced(prepare, dead_sentinels):
    redis = Sentinels(prepare, tls=False)
    url = redis.behind_haproxy()
    for server in (*redis.sentinels[:dead_sentinels], redis.primary):
        server.kill()
    wait_until(redis.is_promoted, describe="the replica is promoted")
    redis.primary.start_again()
    reached_ports = set()

    def connect_until_demoted():
        reached_ports.add(port_behind(url))
        return "Connecting to MASTER" in redis.primary.log.read_text()

    wait_until(connect_until_demoted, describe="the old primary follows the new one")

    assert reached_ports - {None} == {redis.replica.port}


def test_pgbouncer(prepare, start, judge, redis_url):
    server = prepare("a")
    setups.start_postgres(server)
    bouncer, url = setups.pgbouncer(prepare, setups.address(server.port))
    drill = start(url, redis_url)

    def restart():
        bouncer.kill()
        bouncer.start_again()

    judge(drill.run(restart, lambda: bouncer.log.read_text().count("process up") == 2))
