"""Site and workers work with logins that can do little else."""

import re
from collections.abc import Iterator

import psycopg
import pytest
from psycopg.errors import InsufficientPrivilege
from redis import Redis
from redis.exceptions import NoPermissionError
from sqlalchemy import make_url

from tests.e2e.deployment import Deployment, assert_truth
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN = "bluebird-outdoor.example"
LOGINS = {"site": "limited_site", "workers": "limited_workers"}
FORBIDDEN = {
    "site": ["DELETE FROM ads", "DROP TABLE visits", "TRUNCATE visits", "CREATE TABLE mine ()"],
    "workers": ["SELECT password_hash FROM users", "DROP TABLE visits"],
}


@pytest.fixture
def logins(deployment: Deployment) -> Iterator[dict[str, dict[str, str]]]:
    """Create the logins, and return the addresses that contain them."""
    with psycopg.connect(libpq(deployment.database), autocommit=True) as server:
        for login in LOGINS.values():
            server.execute(f"CREATE ROLE {login} LOGIN PASSWORD 'any'".encode())
        yield {part: addresses(deployment, part) for part in LOGINS}
        deployment.stop()
        for login in LOGINS.values():
            server.execute(f"DROP OWNED BY {login}; DROP ROLE {login}".encode())
    with Redis.from_url(deployment.redis) as redis:
        redis.acl_deluser(*LOGINS.values())


def addresses(deployment: Deployment, part: str) -> dict[str, str]:
    """Run the command, do what it says, and return the settings of this part."""
    login = LOGINS[part]
    code, said = deployment.run("db", "grant", login, "--for", part)
    assert code == 0, said
    [rights] = re.findall(r"^  (ACL SETUSER .*)$", said, re.MULTILINE)
    with Redis.from_url(deployment.redis) as redis:
        redis.execute_command(*rights.replace("PASSWORD", "any").split())
    database = make_url(deployment.database).set(username=login, password="any")
    return {
        "PPCFETCH_DATABASE_URL": database.render_as_string(hide_password=False),
        "PPCFETCH_REDIS_URL": re.sub("//.*@", f"//{login}:any@", deployment.redis),
    }


def test_everything_works_with_limited_logins(
    deployment: Deployment, logins: dict[str, dict[str, str]]
) -> None:
    deployment.settings["PPCFETCH_PREVIEWS"] = "5"
    deployment.start_site(processes=1, **logins["site"])
    for pool in ("interactive", "bulk"):
        deployment.start_worker(pool, threads=2, **logins["workers"])
    ann = deployment.visitor()

    ann.refresh(DOMAIN)
    deployment.wait_for_end(DOMAIN)
    wait_until(
        lambda: deployment.one("SELECT bool_and(state IN ('done', 'cancelled')) FROM jobs"),
        describe="previews are read as well",
    )

    assert_truth(deployment, DOMAIN)
    assert deployment.query("SELECT * FROM failed_chores") == []
    for process in deployment.processes:
        assert "ermission" not in process.log.read_text("utf-8"), process.log
    for part, statements in FORBIDDEN.items():
        with psycopg.connect(
            libpq(logins[part]["PPCFETCH_DATABASE_URL"]), autocommit=True
        ) as limited:
            for statement in statements:
                with pytest.raises(InsufficientPrivilege):
                    limited.execute(statement.encode())
        with Redis.from_url(logins[part]["PPCFETCH_REDIS_URL"]) as redis:
            for command in ("FLUSHALL", "GET other", "KEYS *", "CONFIG GET *"):
                with pytest.raises(NoPermissionError):
                    redis.execute_command(*command.split())
