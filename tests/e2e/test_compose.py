"""What Docker Compose would run, on real servers but without a container engine."""

import gzip
import os
import re
import signal
import subprocess
import sys
from contextlib import closing

import psycopg
import pytest
import yaml
from redis import Redis
from sqlalchemy import make_url

from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.redis.keys import Keys
from ppcfetch.pool import Pool
from ppcfetch.settings import by_setting, load_settings
from ppcfetch.wiring.worker import open_worker
from tests.support.servers.chosen import (
    postgres_program,
)
from tests.support.servers.daemons import daemons, program
from tests.support.source import ROOT
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

SERVICES = yaml.safe_load((ROOT / "docker-compose.yml").read_text("utf-8"))["services"]
DOCKER = """#!/bin/sh
cd "$(dirname "$0")"
# Like the real client, this one copies the container's output to the host, whose disk may be full.
if [ -e full-disk ] && [ "${7:-} ${8:-}" = "backup -" ]; then
    ppcfetch backup - >piped && echo "write /dev/stdout: no space left on device" >&2
    exit 1
fi
case $* in
"compose exec -T postgres psql "*) shift 5 && exec "$PSQL" "$@" -d "$SERVER/postgres?$QUERY" ;;
"compose run --rm -T --no-deps --entrypoint sh web "*) shift 8 && exec sh "$@" ;;
"compose run --rm -T --no-deps web "*) shift 6 && exec ppcfetch "$@" ;;
"compose up -d --wait postgres") ;;
"compose up -d" | "compose stop "*) echo "$2" >>restarts ;;
*) exit 99 ;;
esac
"""
PPCFETCH = f"""#!/bin/sh
PPCFETCH_DATABASE_URL="$PPCFETCH_DATABASE_URL?$QUERY" exec {sys.executable} -m ppcfetch "$@"
"""


class Installation:
    """Runs `deploy/compose` with a `docker` that passes commands on to this machine."""

    def __init__(self, folder, server):
        self.folder = folder
        for name, script in (("docker", DOCKER), ("ppcfetch", PPCFETCH)):
            (folder / name).write_text(script)
            (folder / name).chmod(0o755)
        address = make_url(server.url).set(drivername="postgresql")
        self.start, self.query = address.render_as_string(hide_password=False).split("/postgres?")

    def url(self, database="ppcfetch"):
        return f"{self.start}/{database}?{self.query}"

    def sql(self, statement, database="ppcfetch"):
        with psycopg.connect(self.url(database), autocommit=True) as connection:
            cursor = connection.execute(statement)
            return cursor.description and [row[0] for row in cursor]

    def domains(self):
        return self.sql("SELECT domain FROM domains")

    def environment(self):
        return {
            "PATH": f"{self.folder}:{os.defpath}",
            "PSQL": postgres_program("psql"),
            "SERVER": self.start,
            "QUERY": self.query,
            "PPCFETCH_DATABASE_URL": f"{self.start}/ppcfetch",
            "PPCFETCH_REDIS_URL": "redis://127.0.0.1:1",  # No command here connects to it.
        }

    def run(self, *arguments, code=0):
        environment = self.environment()
        command = [ROOT / "deploy/compose", *arguments]
        ran = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        assert ran.returncode == code, ran.stderr
        return ran.stdout + ran.stderr


@pytest.fixture
def compose(tmp_path, postgres_server):
    site = Installation(tmp_path, postgres_server)
    site.sql("CREATE DATABASE ppcfetch", "postgres")
    yield site
    ours = "SELECT datname FROM pg_database WHERE datname ~ '^ppcfetch($|_before|_next)'"
    for name in site.sql(ours, "postgres"):
        site.sql(f"DROP DATABASE {name} WITH (FORCE)", "postgres")


@pytest.mark.soak
def test_a_restore_checks_first_can_be_repeated_and_has_a_way_back(compose, tmp_path):
    good, bad = tmp_path / "my backup", tmp_path / "bad"
    migrate.upgrade(compose.url())
    compose.sql("INSERT INTO domains (domain) VALUES ('saved.example')")
    compose.run("backup", good)
    compose.sql("UPDATE domains SET domain = 'later.example'")
    # The second has a right checksum, and fails only when it is loaded.
    extra_column = gzip.decompress(good.read_bytes()).replace(b"saved.example", b"a\tb")
    for content in (good.read_bytes()[:-200], gzip.compress(extra_column)):
        bad.write_bytes(content)
        assert "Nothing was changed" in compose.run("restore", bad, code=1)
    assert (compose.domains(), (tmp_path / "restarts").exists()) == (["later.example"], False)

    way_back = re.search(r"deploy/compose (switch \w+)", compose.run("restore", good))[1]
    compose.run("restore", good)
    assert compose.domains() == ["saved.example"]
    given_out = compose.sql("SELECT next_position()")
    compose.run(*way_back.split())
    assert compose.sql("SELECT next_position()") > given_out
    assert '"closes_site":true' in compose.sql("SELECT value FROM facts WHERE name ~ 'notice'")[0]

    assert compose.domains() == ["later.example"]
    assert (tmp_path / "restarts").read_text().split() == ["stop", "up"] * 3
    assert good.stat().st_mode & 0o077 == 0


def test_a_new_database_keeps_the_old_one_until_that_is_dropped(compose):
    compose.sql("CREATE TABLE demo AS SELECT 1")

    compose.run("new")

    kept = compose.run("list").split()[0]
    assert (compose.sql("SELECT to_regclass('demo')"), compose.sql("TABLE demo", kept)) == (
        [None],
        [1],
    )
    assert "No database was kept" in compose.run("drop", "ppcfetch", code=1)
    compose.run("drop", kept)
    assert compose.run("list") == ""


def test_a_switch_makes_a_breaking_upgrade_on_a_copy(compose):
    kept = "ppcfetch_before_1"
    compose.sql(f"CREATE DATABASE {kept}", "postgres")
    migrate.upgrade(compose.url(kept), to="0083")
    compose.sql("INSERT INTO domains (domain) VALUES ('kept.example')", kept)

    assert f"{kept} stays as it is" in compose.run("switch", kept)

    assert compose.domains() == ["kept.example"]
    assert migrate.revision(compose.url()) == migrate.head()
    assert migrate.revision(compose.url(kept)) == "0083"


def test_the_backup_that_a_refused_upgrade_asks_for_lets_it_go_ahead(compose, tmp_path):
    migrate.upgrade(compose.url(), to="0083")

    def run_migrate():
        command = [tmp_path / "ppcfetch", *SERVICES["migrate"]["command"]]
        environment = compose.environment()
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)

    refused = run_migrate()
    assert (refused.returncode, "`deploy/compose backup FILE`" in refused.stderr) == (1, True)
    compose.run("backup", tmp_path / "way back")

    assert run_migrate().returncode == 0
    assert migrate.revision(compose.url()) == migrate.head()


@pytest.mark.soak
def test_a_database_that_cannot_be_closed_is_not_switched_to(compose, tmp_path):
    compose.sql("CREATE DATABASE ppcfetch_before_1", "postgres")
    compose.sql("ALTER DATABASE ppcfetch_before_1 SET default_transaction_read_only = on")

    assert "keeps its present data" in compose.run("switch", "ppcfetch_before_1", code=1)

    assert not (tmp_path / "restarts").exists()


def test_no_backup_is_written_into_the_checkout(compose):
    assert "choose a place outside" in compose.run("backup", ROOT / "docs/copy", code=1)


@pytest.mark.parametrize("damaged", [None, "*.incr.aof", "*.base.rdb", "*.manifest"])
def test_redis_starts_after_a_power_cut_and_keeps_sound_data(damaged):
    shell, option, script = SERVICES["redis"]["command"]
    script = script.replace("$$", "$").strip()
    script = script.replace("docker-entrypoint.sh redis-server", str(program("redis-server")))
    with daemons() as prepare:
        server = prepare("redis")
        script += f" --bind 127.0.0.1 --port {server.port} --appendfsync always"
        server.start(program(shell), option, script, REDIS_PASSWORD="any")
        with closing(Redis(port=server.port, host="127.0.0.1", password="any")) as client:
            client.set("kept", 1)
            server.kill()
            if damaged:
                [file] = server.folder.glob(f"appendonlydir/{damaged}")
                file.write_bytes((file.read_bytes() if "incr" in damaged else b"") + bytes(600))

            server.start_again()

            assert client.exists("kept") == (damaged is None)


def test_both_pools_start_on_a_restored_database_and_another_installation_does_not(
    deployment, databases
):
    settings = load_settings(**by_setting(deployment.environment()))
    with closing(Redis.from_url(deployment.redis)) as client:
        client.set(Keys().epoch, "of the database before")
        with open_worker(settings, pool=Pool.INTERACTIVE, threads=1):  # It has not swept yet.
            deployment.start_worker("bulk")
        wait_until(lambda: client.get(Keys().epoch), describe="a worker has swept")
    deployment.database = databases.migrated()
    deployment.query("UPDATE facts SET value = 'its own' WHERE name = 'epoch' RETURNING value")

    code, said = deployment.run("worker", "--pool", "bulk")

    assert (code != 0, "another installation" in said) == (True, True)


def test_a_database_without_ads_becomes_real_once_the_emulators_workers_are_gone(deployment):
    demo = deployment.start_worker()
    deployment.start_worker(PPCFETCH_SOURCE="google", PPCFETCH_SOURCE_URL=deployment.archive)
    demo.signal(signal.SIGTERM)
    demo.wait()

    deployment.ask("ads-30.example")

    deployment.wait_for_end("ads-30.example")
    assert deployment.one("SELECT value FROM facts WHERE name = 'kind of ads'") == "real"


def test_a_transcriber_that_is_off_waits_until_it_is_stopped(deployment):
    process = deployment.command(*SERVICES["transcriber"]["command"], PPCFETCH_TRANSCRIBE="false")
    wait_until(lambda: "is false" in process.log.read_text(), describe="it says why it waits")
    assert process.popen.poll() is None

    process.signal(signal.SIGTERM)

    assert process.wait() == 0
