"""The health check of a worker's container is about the worker, not about its servers."""

import os
import signal
from contextlib import contextmanager

import psycopg
import pytest
import yaml
from redis import Redis

from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from ppcfetch.operations.servers.new_connections import check_redis_login
from tests.e2e.deployment import SHORT_LEASES, Deployment
from tests.support.moved_clock import needs_the_real_clock
from tests.support.servers.embedded import heal, libpq
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

COMPOSE = yaml.safe_load((ROOT / "docker-compose.yml").read_text("utf-8"))


def test_a_worker_is_healthy_without_redis_and_unhealthy_when_it_hangs(
    deployment: Deployment, valkey_server: EmbeddedValkey
) -> None:
    service = COMPOSE["services"]["worker-bulk"]
    program, *check = service["healthcheck"]["test"][1:]
    file = deployment.folder / "var" / "worker-bulk.alive"
    missing = deployment.run(*check)
    worker = deployment.command(*service["command"])

    wait_until(file.exists, describe="the worker has started")
    valkey_server.stop()
    os.utime(file, (0, 0))
    wait_until(lambda: file.stat().st_mtime > 0, describe="it works without Redis")
    check_redis_login(deployment.redis)
    healthy = deployment.run(*check)
    heal(valkey_server)
    worker.signal(signal.SIGSTOP)
    wait_until(worker.is_suspended, describe="the worker hangs")
    os.utime(file, (0, 0))
    hangs = deployment.run(*check)

    assert program == "ppcfetch"
    assert [code for code, _ in (missing, healthy, hangs)] == [1, 0, 1]
    assert "no such file" in missing[1]
    assert "start it again" in hangs[1]


@needs_the_real_clock("the kernel dates new files by the real one")
def test_the_check_fails_as_soon_as_the_worker_is_killed_but_not_while_it_is_slow(deployment):
    check = ("worker", "--pool", "bulk", "--check")
    file = deployment.folder / "var" / "worker-bulk.alive"
    worker = deployment.start_worker("bulk")
    wait_until(file.exists, describe="the worker has started")
    file.unlink()
    wait_until(lambda: file.exists() and file.read_text(), describe="the new file is locked")

    worker.signal(signal.SIGSTOP)
    assert deployment.run(*check)[0] == 0
    worker.kill()
    code, output = deployment.run(*check)
    assert (code, "process has ended" in output) == (1, True)
    deployment.start_worker("bulk")
    wait_until(lambda: deployment.run(*check)[0] == 0, describe="the successor is healthy")


@contextmanager
def new_database_password(deployment):
    with psycopg.connect(libpq(deployment.database), autocommit=True) as server:
        old = deployment.one("SELECT rolpassword FROM pg_authid WHERE rolname = 'test_workers'")
        server.execute("ALTER ROLE test_workers PASSWORD 'new'")
        try:
            yield "password authentication failed"
        finally:
            server.execute(f"ALTER ROLE test_workers PASSWORD '{old}'")


@contextmanager
def new_redis_password(deployment):
    with Redis.from_url(deployment.redis) as server:
        old = server.config_get("requirepass")["requirepass"]
        server.config_set("requirepass", "new")
        try:
            yield "Redis refuses the user or password"
        finally:
            server.config_set("requirepass", old)


@pytest.mark.parametrize("change", [new_database_password, new_redis_password])
def test_a_worker_is_unhealthy_while_its_password_is_refused(deployment, change):
    check = ("worker", "--pool", "bulk", "--check")
    worker = deployment.start_worker("bulk", **SHORT_LEASES)

    with change(deployment) as cause:
        wait_until(lambda: worker.events("worker.unhealthy"), describe="the worker notices")
        wait_until(lambda: cause in deployment.run(*check)[1], describe="the check says why")
        assert deployment.run(*check)[0] == 1

    wait_until(lambda: deployment.run(*check)[0] == 0, describe="the worker is healthy again")
