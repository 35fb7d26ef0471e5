"""Two installations of 0.16.3 share one PostgreSQL server, and only one of them is upgraded."""

import signal
from contextlib import ExitStack

import psycopg
import pytest

from ppcfetch.infrastructure.database.releases import Release
from tests.e2e.deployment import Deployment, assert_truth
from tests.e2e.fork_server import open_fork_server
from tests.e2e.rolling_deploy.sources import check_out
from tests.support.servers import postgres_setups as setups
from tests.support.servers.daemons import daemons

pytestmark = pytest.mark.proof

BEFORE, AFTER = "ads-30.example", "ads-40.example"
SECRETS = ("SELECT email FROM users", "SELECT feed FROM visits")


class Tenant:
    """An installation with its own database and logins, set up as 0.16.3's installer does."""

    def __init__(self, name, port, deployment):
        self.name, self.port, self.deployment = name, port, deployment
        self.running = []
        for login in (name, f"{name}_site", f"{name}_workers"):
            setups.as_superuser(port, f"CREATE ROLE {login} LOGIN PASSWORD '{setups.PASSWORD}'")
        setups.as_superuser(port, f"GRANT ppcfetch_reader TO {name} WITH ADMIN OPTION")
        setups.as_superuser(port, f"CREATE DATABASE {name} OWNER {name}")
        deployment.start_archive()
        self.run("db", "upgrade")
        for part in ("site", "workers"):
            self.run("db", "grant", f"{name}_{part}", "--for", part)

    def run(self, *arguments):
        code, output = self.deployment.run(*arguments)
        assert code == 0, output
        return output

    def address(self, part, database=None):
        return setups.address(self.port, login=f"{self.name}_{part}", name=database or self.name)

    def start(self):
        self.running = [
            self.deployment.start_site(PPCFETCH_DATABASE_URL=self.address("site")),
            self.deployment.start_worker(PPCFETCH_DATABASE_URL=self.address("workers")),
        ]

    def stop(self):
        for process in self.running:
            process.signal(signal.SIGTERM)
            process.wait()

    def look_up(self, domain):
        visitor = self.deployment.visitor(f"ann@{domain}")
        visitor.refresh(domain)
        self.deployment.wait_for_end(domain)
        assert_truth(self.deployment, domain)
        assert visitor.client.get(f"/domains/{domain}").status_code == 200

    def tables_open_to_its_site(self, other):
        """Return the other installation's tables and views that this one's site may read."""
        with psycopg.connect(self.address("site", other.name)) as connection:
            rows = connection.execute("""
                SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace
                    AND has_any_column_privilege(oid, 'SELECT')
            """)
            return {name for (name,) in rows}


@pytest.fixture
def tenants(tmp_path, redis_url):
    """Install 0.16.3 twice on a new PostgreSQL server."""
    check_out(Release("0.16.3", "0083"), tmp_path)
    with ExitStack() as stack:
        old_release = stack.enter_context(open_fork_server(tmp_path))
        server = stack.enter_context(daemons())("postgres")
        setups.start_postgres(server)
        setups.as_superuser(server.port, "CREATE ROLE ppcfetch_reader")
        installed = []
        for number, name in enumerate(("oak", "elm")):
            (tmp_path / name).mkdir()
            database = setups.address(server.port, login=name, name=name)
            redis = f"{redis_url.partition('?')[0]}?db={number}"
            deployment = Deployment(tmp_path / name, database, redis, fork_server=old_release)
            stack.callback(deployment.stop)
            installed.append(Tenant(name, server.port, deployment))
        yield installed


def test_both_work_and_the_old_site_cannot_read_the_upgraded_tables(tenants, fork_server):
    upgraded, old = tenants
    for tenant in tenants:
        tenant.start()
        tenant.look_up(BEFORE)
    assert {"users", "visits"} < old.tables_open_to_its_site(upgraded)

    upgraded.stop()
    upgraded.deployment.fork_server = fork_server
    upgraded.run("backup", "before-upgrade.backup")
    upgraded.run("db", "upgrade")
    upgraded.start()
    old.run("db", "upgrade")  # Renews the shared role's rights, but only in its own database.

    for tenant in tenants:
        tenant.look_up(AFTER)
        assert "ppcfetch_reader" not in tenant.run("doctor", "--json")
        events = [event for process in tenant.running for event in process.events()]
        assert [event for event in events if event.get("level") == "error"] == []
    assert old.tables_open_to_its_site(upgraded) == set()
    with psycopg.connect(old.address("site", upgraded.name), autocommit=True) as old_site:
        old_site.execute("SET ROLE ppcfetch_reader")
        for statement in SECRETS:
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                old_site.execute(statement)
