"""What `/livez` and `/readyz` answer when a server is limited or unavailable."""

from dataclasses import replace

import psycopg
import pytest
import redis
from sqlalchemy import make_url
from structlog.testing import capture_logs

from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.operations.servers import DatabaseFacts
from tests.support.servers.embedded import libpq
from tests.support.site import ADDRESS, Site, a_fetch, open_test_site

WORKS = {"database": True, "schema": True, "stream": True}
ADD_WORKER = "INSERT INTO workers VALUES ('bulk.1', 'p', 'infinity')"


def test_a_healthy_site_is_ready_and_fills_no_log(site: Site) -> None:
    with capture_logs() as events:
        answers = [site.visitor().get(path) for path in ("/livez", "/readyz")]

    assert [answer.json for answer in answers] == [{"status": "ok"}, {"status": "ok", **WORKS}]
    assert {answer.headers["Cache-Control"] for answer in answers} == {"no-store"}
    assert events == []


@pytest.mark.proof
def test_health_checks_work_under_any_name(site: Site) -> None:
    browser = site.variant(trusted_hosts=("shop.example",)).visitor()

    answers = [browser.get(path).status_code for path in ("/livez", "/readyz", "/")]

    assert answers == [200, 200, 400]


@pytest.mark.proof
def test_with_a_database_that_refuses_writes_pages_can_be_read(
    database_url: str, redis_url: str
) -> None:
    name = make_url(database_url).database
    with open_test_site(database_url, redis_url, as_owner=True) as site:
        site.store(a_fetch())
        site.run(ADD_WORKER)
    with psycopg.connect(libpq(database_url), autocommit=True) as server:
        server.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on".encode())

    with open_test_site(database_url, redis_url, as_owner=True) as site:
        answer, page = (site.visitor().get(path) for path in ("/readyz", ADDRESS))
        status_page = site.visitor().get("/status")

    assert "Checks are not running" in status_page.text
    assert (answer.status_code, page.status_code) == (200, 200)
    assert answer.json == WORKS | {"status": "degraded", "reason": "the database refuses writes"}


@pytest.mark.proof
def test_with_a_redis_that_refuses_writes_pages_can_be_read(site: Site, redis_url: str) -> None:
    site.run(ADD_WORKER)
    with redis.from_url(redis_url) as client:
        client.replicaof("127.0.0.1", "1")
        try:
            answer = site.variant().visitor().get("/readyz")
            status_page = site.variant().visitor().get("/status")
        finally:
            client.replicaof("NO", "ONE")

    reason = "Redis is unavailable or refuses writes"
    assert "Checks are not running" in status_page.text
    assert answer.status_code == 200
    assert answer.json == WORKS | {"status": "degraded", "reason": reason, "stream": False}


def test_without_its_database_the_site_lives_and_is_not_ready(site: Site) -> None:
    def unavailable() -> DatabaseFacts:
        raise DatabaseUnavailable("no answer")

    browser = site.variant(replace(site.services, database_facts=unavailable)).visitor()

    ready, alive = browser.get("/readyz"), browser.get("/livez")

    assert (ready.status_code, alive.status_code) == (503, 200)
    assert ready.json == {
        "status": "unavailable",
        "reason": "the database is unavailable",
        **WORKS,
        "database": False,
        "schema": False,
    }
