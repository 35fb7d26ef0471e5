"""The migrations and a look-up work on builds of the servers that the other tests may not use."""

import pytest

from ppcfetch.infrastructure.local_servers.installed import postgres_servers, stream_servers
from ppcfetch.infrastructure.local_servers.postgres import EmbeddedPostgres
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.e2e.deployment import Deployment, assert_truth
from tests.support.programs import require
from tests.support.servers.embedded import Databases, short_folder

pytestmark = pytest.mark.proof

DOMAIN = "ads-250.example"


@pytest.mark.ci_cases("wheels")
@pytest.mark.parametrize("source", ["installed", "wheels"])
def test_a_domain_is_looked_up(source, tmp_path, fork_server):
    databases, streams = [], []
    if source == "installed":
        databases, streams = postgres_servers(), stream_servers()
        require("postgresql", found=databases)
        require("redis-server", found=streams)
    with (
        short_folder() as folder,
        EmbeddedPostgres(folder / "postgres", durable=False, installed=databases) as postgres,
        EmbeddedValkey(folder / "valkey", installed=streams) as valkey,
    ):
        url = Databases(postgres).migrated()
        deployment = Deployment(tmp_path, url, valkey.url, fork_server=fork_server)
        try:
            deployment.start_archive()
            deployment.start_worker()
            deployment.ask(DOMAIN)
            deployment.wait_for_end(DOMAIN)

            assert_truth(deployment, DOMAIN)
        finally:
            deployment.stop()
