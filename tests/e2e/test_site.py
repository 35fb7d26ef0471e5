"""The site as a process, as operators start it."""

import psycopg
import pytest

from ppcfetch.wiring.local_stack import free_port
from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.support.logins import as_login
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof


def test_the_address_of_the_command_applies_to_the_whole_site(deployment: Deployment) -> None:
    """On loopback it accepts only loopback names, although the setting has another address."""
    deployment.start_site(PPCFETCH_HOST="192.0.2.1")

    answers = [
        ask(deployment.site, headers={"Host": name}) for name in ("localhost", "evil.example")
    ]

    assert [answer.status_code for answer in answers] == [200, 400]


def test_the_site_is_not_ready_when_the_database_takes_no_new_connection(deployment):
    login = as_login(deployment.database, "site")
    site = deployment.start_site(PPCFETCH_DATABASE_URL=login)
    wait_until(lambda: ask(f"{deployment.site}/readyz").is_success, describe="the site is ready")

    with psycopg.connect(libpq(deployment.database)) as owner:
        owner.execute(f'REVOKE CONNECT ON DATABASE "{owner.info.dbname}" FROM PUBLIC'.encode())
    try:
        wait_until(
            lambda: ask(f"{deployment.site}/readyz").status_code == 503, describe="it is not"
        )
    finally:
        with psycopg.connect(libpq(deployment.database)) as owner:
            owner.execute(f'GRANT CONNECT ON DATABASE "{owner.info.dbname}" TO PUBLIC'.encode())

    wait_until(lambda: ask(f"{deployment.site}/readyz").is_success, describe="it is ready again")
    assert [one["address"] for one in site.events("site.listening")] == [deployment.site]


@pytest.mark.soak
def test_gunicorn_can_be_given_the_application_without_brackets(deployment):
    address = f"127.0.0.1:{free_port()}"
    options = ["--config", "python:web.gunicorn_conf", "--bind", address]
    site = deployment.start("gunicorn", "-m", "gunicorn", *options, "web.wsgi:application")
    wait_until(lambda: site.events("site.listening"), describe="gunicorn listens")

    assert ask(f"http://{address}/livez").json() == {"status": "ok"}
