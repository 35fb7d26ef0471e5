"""PostgreSQL as people run it: with a standby, under Patroni, behind HAProxy or PgBouncer."""

import os
import shutil
import signal
from contextlib import suppress

import psycopg
import yaml
from sqlalchemy import make_url

from ppcfetch.infrastructure.local_servers import system_user
from ppcfetch.infrastructure.local_servers.installed import postgres_servers
from ppcfetch.wiring.local_stack import free_port
from tests.e2e.loopback import ask
from tests.support.pythons import python_for
from tests.support.servers.chosen import (
    postgres_program,
)
from tests.support.servers.daemons import find, haproxy, program
from tests.support.source import ROOT
from tests.support.waiting import wait_until

PASSWORD = "only-for-tests"
PATRONI = ROOT / ".venv/patroni"
SETTINGS = {"unix_socket_directories": "", "fsync": "off", "dynamic_shared_memory_type": "mmap"}


def address(*ports, login="owner", name="ads"):
    hosts = ",".join(f"127.0.0.1:{port}" for port in ports)
    return f"postgresql://{login}:{PASSWORD}@{hosts}/{name}"


def as_superuser(port, statement):
    """Return the first value of a statement, if it has one."""
    url = address(port, login="postgres", name="postgres")
    with psycopg.connect(url, autocommit=True, connect_timeout=10) as server:
        cursor = server.execute(statement)
        row = cursor.fetchone() if cursor.description else None
        return row and row[0]


def says(port, statement):
    with suppress(psycopg.OperationalError):
        return as_superuser(port, statement)
    return None


def is_primary(port):
    return says(port, "SELECT NOT pg_is_in_recovery()")


def create_database(port):
    """Create what a hosted database offers: an owner without superuser or CREATEROLE."""
    wait_until(lambda: is_primary(port), describe="PostgreSQL takes writes")
    as_superuser(port, f"CREATE ROLE owner LOGIN PASSWORD '{PASSWORD}'")
    as_superuser(port, "CREATE DATABASE ads OWNER owner STRATEGY file_copy")


def start_postgres(primary, standby=None):
    """Start the tests' PostgreSQL, with an asynchronous standby if one is given."""
    folder = postgres_program("postgres").parent
    primary.write("password", PASSWORD)
    options = "-D data -U postgres -A scram-sha-256 --pwfile password -E UTF8 --locale C --no-sync"
    primary.run(folder / "initdb", *options.split(), "-c", "scram_iterations=1")
    if standby:
        standby.run(find("cp"), "-a", primary.folder / "data", "data")
        standby.write("data/standby.signal", "")
    settings = SETTINGS | {
        "listen_addresses": "127.0.0.1",
        "primary_conninfo": address(primary.port, login="postgres"),
        "wal_keep_size": "1GB",
        "wal_retrieve_retry_interval": "100ms",
    }
    words = [f"--{name}={value}" for name, value in settings.items()]
    for node in filter(None, (primary, standby)):
        node.start(folder / "postgres", "-D", node.folder / "data", "-p", node.port, *words)
    create_database(primary.port)


def make_synchronous(primary):
    as_superuser(primary.port, "ALTER SYSTEM SET synchronous_standby_names = '*'")
    as_superuser(primary.port, "SELECT pg_reload_conf()")
    statement = "SELECT sync_state = 'sync' FROM pg_stat_replication"
    wait_until(lambda: says(primary.port, statement), describe="the standby is synchronous")


def stop_replication(primary):
    os.kill(as_superuser(primary.port, "SELECT pid FROM pg_stat_replication"), signal.SIGSTOP)


def pgbouncer(prepare, url, *settings):
    """Start PgBouncer with its defaults but for transaction mode; return it and its address."""
    bouncer, server = prepare("pgbouncer"), make_url(url)
    bouncer.write("users", f'"{server.username}" "{server.password}"\n')
    lines = [
        "[databases]",
        f"* = host={server.host or server.query['host']} port={server.port or 5432}",
        "[pgbouncer]",
        "listen_addr = 127.0.0.1",
        f"listen_port = {bouncer.port}",
        "unix_socket_dir =",
        "auth_file = users",
        "pool_mode = transaction",
        *settings,
    ]
    bouncer.start(program("pgbouncer"), bouncer.write("conf", "\n".join(lines)))
    pooled = server.set(drivername="postgresql", host="127.0.0.1", port=bouncer.port, query={})
    return bouncer, pooled.render_as_string(hide_password=False)


class Patroni:
    """Two nodes with synchronous replication, and their etcd. Node ports are Patroni's own."""

    def __init__(self, prepare):
        self._prepare = prepare
        self._etcd = _etcd(prepare("etcd"))
        self._packages = PATRONI
        if not system_user.reachable(PATRONI, system_user.new_account()):
            self._packages = shutil.copytree(PATRONI, prepare("patroni").folder / "packages")
        self.ports = free_port(), free_port()
        self.primary = self._node("a", self.ports[0])
        wait_until(lambda: self._is(self.primary, "primary"), describe="Patroni has a leader")
        create_database(self.ports[0])
        self.standby = self._node("b", self.ports[1])
        wait_until(lambda: self._is(self.standby, "sync"), describe="the standby is synchronous")

    def is_promoted(self):
        return is_primary(self.ports[1])

    def switch_over(self):
        url = f"http://127.0.0.1:{self.primary.port}/switchover"
        ask(url, method="POST", json={"leader": "a", "candidate": "b"}).raise_for_status()

    def behind_haproxy(self):
        servers = [
            f"server {node.folder.name} 127.0.0.1:{port} check port {node.port}"
            for node, port in zip((self.primary, self.standby), self.ports, strict=True)
        ]
        proxy = haproxy(self._prepare, "option httpchk GET /primary", *servers)
        wait_until(lambda: "is DOWN" in proxy.log.read_text(), describe="HAProxy knows the standby")
        return address(proxy.port)

    def _is(self, node, role):
        has_settled = "no action. I am" in node.log.read_text()  # Asking sooner slows it down.
        return has_settled and ask(f"http://127.0.0.1:{node.port}/{role}").is_success

    def _node(self, name, port):
        node = self._prepare(name)
        configuration = {
            "scope": "ha",
            "name": name,
            "etcd3": {"host": f"127.0.0.1:{self._etcd.port}"},
            "restapi": dict.fromkeys(("listen", "connect_address"), f"127.0.0.1:{node.port}"),
            "watchdog": {"mode": "off"},
            "bootstrap": {
                "dcs": {"ttl": 20, "loop_wait": 2, "retry_timeout": 5, "synchronous_mode": True},
                "initdb": [{"encoding": "UTF8"}, "no-sync"],
            },
            "postgresql": {
                **dict.fromkeys(("listen", "connect_address"), f"127.0.0.1:{port}"),
                "data_dir": str(node.folder / "data"),
                "pgpass": str(node.folder / "pgpass"),
                "bin_dir": str(postgres_servers()[0].program.resolve().parent),
                "parameters": SETTINGS,
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "pg_hba": [f"host {to} all 127.0.0.1/32 md5" for to in ("all", "replication")],
                "authentication": {
                    "superuser": {"username": "postgres", "password": PASSWORD},
                    "replication": {"username": "replicator", "password": PASSWORD},
                },
            },
        }
        python = python_for(system_user.new_account())
        file = node.write("patroni.yml", yaml.safe_dump(configuration))
        return node.start(python, "-m", "patroni", file, PYTHONPATH=str(self._packages))


def _etcd(etcd):
    clients, peers = (f"http://127.0.0.1:{port}" for port in (etcd.port, free_port()))
    return etcd.start(
        program("etcd"),
        f"--listen-client-urls={clients}",
        f"--advertise-client-urls={clients}",
        f"--listen-peer-urls={peers}",
        f"--initial-advertise-peer-urls={peers}",
        f"--initial-cluster=default={peers}",
    )
