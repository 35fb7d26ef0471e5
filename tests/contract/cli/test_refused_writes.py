"""What `doctor` and `status` say about servers that refuse writes or forget our limits."""

from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

import psycopg
import pytest
from redis import Redis
from redis.exceptions import MovedError
from sqlalchemy import make_url

from ppcfetch.errors import StreamUnavailable
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.operations.servers.redis import diagnose_redis, redis_facts, require_writes
from ppcfetch.pool import Pool
from tests.contract.cli.commands_rig import Commands
from tests.support.servers.embedded import Databases, libpq

pytestmark = pytest.mark.proof

FORGET = """
CREATE FUNCTION forget() RETURNS event_trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM set_config('statement_timeout', '0', false);
    PERFORM set_config('idle_in_transaction_session_timeout', '0', false);
END $$;
CREATE EVENT TRIGGER forget ON login EXECUTE FUNCTION forget();
"""
REMEMBER = "DROP EVENT TRIGGER forget; DROP FUNCTION forget;"


@pytest.fixture
def read_only(commands: Commands, databases: Databases) -> Iterator[None]:
    """Make new connections to the commands' database read-only until the test ends."""
    name = make_url(commands.database_url).database
    with psycopg.connect(libpq(databases.server.url), autocommit=True) as server:
        server.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on".encode())
        yield
        server.execute(f"ALTER DATABASE {name} RESET default_transaction_read_only".encode())


@contextmanager
def forgetful(url: str) -> Iterator[None]:
    """Let the database forget what connections set at their start, as some poolers do."""
    with psycopg.connect(libpq(url), autocommit=True) as server:
        server.execute(FORGET.encode())
        try:
            yield
        finally:
            server.execute(REMEMBER.encode())


@pytest.fixture
def redis(redis_url: str) -> Iterator[Redis]:
    """The commands' Redis for its administrator; it takes writes again at the end."""
    with Redis.from_url(redis_url) as client:
        yield client
        client.replicaof("NO", "ONE")
        client.config_set("maxmemory", 0)
        client.config_set("replica-serve-stale-data", "yes")
        client.config_set("replica-read-only", "yes")


@pytest.mark.usefixtures("read_only")
def test_a_read_only_database_is_named_with_what_to_do(commands: Commands) -> None:
    findings = commands.findings()

    assert findings["database"]["verdict"] == "bad"
    assert "PostgreSQL" in findings["database"]["found"]
    assert "default_transaction_read_only" in findings["database"]["advice"]
    assert "pool interactive" not in findings
    assert commands.run("doctor").exit_code == 1


def test_a_database_that_takes_no_row_is_noticed(commands: Commands) -> None:
    rig = commands.database
    rig.run(
        "CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS"
        " $$ BEGIN RAISE EXCEPTION 'could not extend file' USING ERRCODE = '53100'; END $$"
    )
    rig.run("CREATE TRIGGER no_room BEFORE INSERT ON facts EXECUTE FUNCTION no_room()")
    try:
        found = commands.findings()["database"]
    finally:
        rig.run("DROP FUNCTION no_room CASCADE")

    assert found["verdict"] == "bad"
    assert "refuses writes: the database has no room" in found["found"]


def test_our_limits_hold_on_a_server_that_resets_them_at_login(commands: Commands) -> None:
    with forgetful(commands.database_url):
        assert "connection settings" not in commands.findings()


@pytest.mark.ci_cases("replica-read-only-no")
@pytest.mark.parametrize(
    ("setting", "value"),
    [
        ("replica-read-only", "yes"),
        ("replica-serve-stale-data", "no"),
        ("replica-read-only", "no"),  # it takes writes, but the primary never gets them
    ],
)
def test_a_replica_is_named_with_what_to_do(
    commands: Commands, redis: Redis, setting: str, value: str
) -> None:
    redis.config_set(setting, value)
    redis.replicaof("127.0.0.1", "1")

    findings = commands.findings()

    assert findings["redis"]["verdict"] == "bad"
    assert "is a replica" in findings["redis"]["found"]
    assert "PPCFETCH_REDIS_URL" in findings["redis"]["advice"]
    assert not any("start it" in one["advice"] for one in findings.values())


def test_a_full_redis_is_named_with_what_to_do(commands: Commands, redis: Redis) -> None:
    redis.config_set("maxmemory", 1)

    finding = commands.findings()["redis"]

    assert "memory is full" in finding["found"]
    assert "raise maxmemory" in finding["advice"]


@pytest.mark.quick
def test_an_almost_full_redis_is_named_with_what_to_do(commands: Commands) -> None:
    commands.report_memory(0.95)

    findings = diagnose_redis(redis_facts(commands.redis.general, Keys()), epoch=None)

    [finding] = [one for one in findings if one.check == "memory"]
    assert "95% of maxmemory is used" in finding.found
    assert "raise maxmemory" in finding.advice


def test_a_redis_user_without_info_gets_a_warning_about_the_version(
    commands: Commands, redis: Redis
) -> None:
    redis.acl_setuser(
        "guest", enabled=True, nopass=True, keys=["*"], categories=["+@all", "-@dangerous"]
    )
    parts = urlsplit(commands.redis_url)
    commands.redis_url = parts._replace(
        netloc=f"guest:any@{parts.netloc.rpartition('@')[2]}"
    ).geturl()

    findings = commands.findings()

    redis.acl_deluser("guest")
    assert findings["redis"]["verdict"] == "warn"
    assert "version is unknown" in findings["redis"]["found"]
    assert "6.2" in findings["redis"]["advice"]
    assert "pool interactive" in findings


def test_commands_that_a_redis_user_may_not_send_are_named(
    commands: Commands, redis: Redis
) -> None:
    denied = ["-scan", "-xclaim"]
    redis.acl_setuser("guest", enabled=True, nopass=True, keys=["*"], commands=["+@all", *denied])
    parts = urlsplit(commands.redis_url)
    commands.redis_url = parts._replace(
        netloc=f"guest:any@{parts.netloc.rpartition('@')[2]}"
    ).geturl()

    found = commands.findings()["commands"]

    redis.acl_deluser("guest")
    assert found["verdict"] == "bad"
    assert "XCLAIM, SCAN" in found["found"]


@pytest.mark.quick
def test_a_cluster_is_named_as_such() -> None:
    class Node(Redis):
        def execute_command(self, *_args: object, **_options: object) -> None:
            raise MovedError("12182 10.0.0.7:6379")

    with pytest.raises(StreamUnavailable, match="is a cluster"):
        require_writes(Node(), Keys())


@pytest.mark.usefixtures("read_only")
def test_status_and_explain_name_what_refuses_writes(commands: Commands, redis: Redis) -> None:
    job_id = commands.database.queued()  # through a connection that may still write
    redis.replicaof("127.0.0.1", "1")

    result = commands.run("status")

    assert "Pools" in result.stdout
    assert "PostgreSQL" in result.stderr
    assert "is a replica" in result.stderr
    assert "PostgreSQL" in commands.json("explain", str(job_id))[0]["why"][0]
    assert len(commands.json("status")) == len(Pool)
