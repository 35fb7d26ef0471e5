"""A check that release 0.15.0 abandons, before or during the deploy, becomes a cancelled check."""

import pytest

from ppcfetch.infrastructure.database.releases import Release
from tests.e2e.deployment import SLOW_PAGE_MS
from tests.e2e.fork_server import open_fork_server
from tests.e2e.rolling_deploy.sources import check_out

BEFORE, DURING = "ads-9000.example", "ads-9001.example"
SELECT_CHECKS = """
SELECT fetches.state, fetches.needs_consent OR jobs.needs_consent AS asks,
    task ? 'abandoned' AS has_key,
    found = (SELECT count(*) FROM ads WHERE domain = fetches.domain) AS has_its_ads
FROM fetches JOIN jobs ON jobs.id = job_id
"""


@pytest.mark.proof
def test_an_abandoned_check_is_cancelled_and_keeps_its_ads(
    empty_database_url, deployment, fork_server, tmp_path_factory
):
    source = tmp_path_factory.mktemp("0.15.0")
    check_out(Release("0.15.0", "0082"), source)
    deployment.database = deployment.settings["PPCFETCH_DATABASE_URL"] = empty_database_url
    deployment.behave(latency_ms=SLOW_PAGE_MS)

    def abandon(domain):
        address = ada.create_list(domain, domain)
        deployment.wait_for_pages(domain, 1)
        ben.watch(domain)
        ada.press(address, "cancel")

    with open_fork_server(source) as old_release:
        deployment.fork_server = old_release
        assert deployment.run("db", "upgrade")[0] == 0
        ada, ben = deployment.visitor(), deployment.visitor("ben@mail.example")
        deployment.start_worker("bulk", PPCFETCH_SWEEP_SECONDS="3600")  # It schedules nothing.
        abandon(BEFORE)
        assert deployment.one("SELECT domain FROM stopped_checks") == BEFORE

        deployment.fork_server = fork_server
        assert deployment.run("db", "upgrade")[0] == 0
        abandon(DURING)

        cancelled = {"state": "cancelled", "asks": False, "has_key": False, "has_its_ads": True}
        assert deployment.query(SELECT_CHECKS) == [cancelled, cancelled]
        deployment.stop()
