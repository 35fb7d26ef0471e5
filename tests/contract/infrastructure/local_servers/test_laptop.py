"""The embedded PostgreSQL after a log-out or a crash, also on a system without /proc."""

import os
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

from ppcfetch.errors import ConfigurationError
from tests.contract.infrastructure.local_servers.servers_rig import (
    Postgres,
    playground,
    processes_in,
)
from tests.support.servers.chosen import (
    ChosenPostgres,
)
from tests.support.waiting import wait_until


def without_proc(folder):
    return ChosenPostgres(folder, durable=False, process_table=folder / "no proc")


@pytest.fixture
def server(copy_cluster):
    with playground() as parent:
        copy_cluster(parent / "database")
        with without_proc(parent / "database") as made:
            Postgres().put(made.url, "kept")
            yield made


def pid_file(server):
    return server.folder / "data" / "postmaster.pid"


def log_out(server):
    """Delete the shared memory of this server alone, as systemd does with all of a user's."""
    postmaster = psutil.Process(server.pid)
    for process in (postmaster, *postmaster.children()):
        with suppress(psutil.NoSuchProcess):
            for mapped in (Path(one.path) for one in process.memory_maps()):
                if mapped.match("shm/PostgreSQL.*"):
                    mapped.unlink(missing_ok=True)
    segment = pid_file(server).read_text().splitlines()[6].split()[1]
    subprocess.run([str(shutil.which("ipcrm")), "-m", segment], check=True)


@pytest.fixture
def stranger(server):
    """Crash the server, and put another program's process ID into both of its lock files."""
    os.kill(server.pid, signal.SIGKILL)
    wait_until(lambda: not (server.alive() or processes_in(server.folder)), describe="the crash")
    sockets = Path((server.folder / "socket").read_text())
    user = pid_file(server).stat().st_uid if os.geteuid() == 0 else None
    with subprocess.Popen([str(shutil.which("sleep", path=os.defpath)), "600"], user=user) as other:
        for file in (pid_file(server), sockets / ".s.PGSQL.5432.lock"):
            file.write_text(file.read_text().replace(str(server.pid), str(other.pid), 1))
        yield other
        other.kill()


def test_it_takes_new_connections_after_a_log_out(server):
    log_out(server)

    assert Postgres().get(server.url) == "kept"


@pytest.mark.soak
def test_it_starts_although_its_process_id_is_now_another_programs(server, stranger):
    server.start()

    assert Postgres().get(server.url) == "kept"
    assert stranger.poll() is None


@pytest.mark.proof
def test_the_lock_of_a_server_that_we_did_not_start_is_left_to_a_person(server, stranger):
    (server.folder / "started").unlink()

    with pytest.raises(ConfigurationError, match=f"process {stranger.pid} may be a PostgreSQL"):
        server.start()
    pid_file(server).unlink()
    server.start()

    assert stranger.poll() is None


@pytest.mark.parametrize("lost", [[], ["server.lock", "started"]], ids=["ours", "older release"])
@pytest.mark.proof
def test_no_second_server_starts_beside_a_survivor(server, lost):
    log_out(server)
    for name in ("lock", *lost):  # as if the process that started it had been killed
        (server.folder / name).unlink()

    with pytest.raises(ConfigurationError, match=f"stop process {server.pid}"):
        without_proc(server.folder).start()

    assert server.answers()
    assert Postgres().get(server.url) == "kept"


@pytest.mark.soak
def test_no_second_server_starts_beside_one_process_of_a_killed_one(server):
    log_out(server)
    children = psutil.Process(server.pid).children()
    writer = min(children, key=psutil.Process.create_time)
    writer.suspend()
    os.kill(server.pid, signal.SIGKILL)
    wait_until(lambda: not server.alive(), describe="the killed server is gone")

    try:
        with pytest.raises(ConfigurationError, match="still uses"):
            server.start()
    finally:
        writer.kill()
    server.start()

    assert Postgres().get(server.url) == "kept"
