"""Site and workers work with logins that can do little else."""

import re
from collections.abc import Iterator

import psycopg
import pytest
from psycopg.errors import InsufficientPrivilege
from redis import Redis
from redis.exceptions import NoPermissionError
from sqlalchemy import make_url

from tests.e2e.plant import Plant, assert_truth
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

DOMAIN = "bluebird-outdoor.example"
LOGINS = {"site": "limited_site", "workers": "limited_workers"}
FORBIDDEN = {
    "site": ["DELETE FROM ads", "DROP TABLE visits", "TRUNCATE visits", "CREATE TABLE mine ()"],
    "workers": ["SELECT password_hash FROM users", "DROP TABLE visits"],
}


@pytest.fixture
def logins(plant: Plant) -> Iterator[dict[str, dict[str, str]]]:
    """Create the logins, and return the addresses that contain them."""
    with psycopg.connect(libpq(plant.database), autocommit=True) as server:
        for login in LOGINS.values():
            server.execute(f"CREATE ROLE {login} LOGIN PASSWORD 'any'".encode())
        yield {part: addresses(plant, part) for part in LOGINS}
        plant.stop()
        for login in LOGINS.values():
            server.execute(f"DROP OWNED BY {login}; DROP ROLE {login}".encode())
    with Redis.from_url(plant.redis) as redis:
        redis.acl_deluser(*LOGINS.values())


def addresses(plant: Plant, part: str) -> dict[str, str]:
    """Run the command, do what it says, and return the settings of this part."""
    login = LOGINS[part]
    code, said = plant.run("db", "grant", login, "--for", part)
    assert code == 0, said
    [rights] = re.findall(r"^  (ACL SETUSER .*)$", said, re.MULTILINE)
    with Redis.from_url(plant.redis) as redis:
        redis.execute_command(*rights.replace("PASSWORD", "any").split())
    database = make_url(plant.database).set(username=login, password="any")
    return {
        "PPCFETCH_DATABASE_URL": database.render_as_string(hide_password=False),
        "PPCFETCH_REDIS_URL": re.sub("//.*@", f"//{login}:any@", plant.redis),
    }


@pytest.mark.proof
def test_everything_works_with_limited_logins(
    plant: Plant, logins: dict[str, dict[str, str]]
) -> None:
    plant.settings["PPCFETCH_PREVIEWS"] = "5"
    plant.start_site(processes=1, **logins["site"])
    for pool in ("interactive", "bulk"):
        plant.start_worker(pool, threads=2, **logins["workers"])
    ann = plant.visitor()

    ann.refresh(DOMAIN)
    plant.wait_for_end(DOMAIN)
    wait_until(
        lambda: plant.one("SELECT bool_and(state IN ('done', 'cancelled')) FROM jobs"),
        describe="previews are read as well",
    )

    assert_truth(plant, DOMAIN)
    assert plant.query("SELECT * FROM failed_chores") == []
    for process in plant.processes:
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
