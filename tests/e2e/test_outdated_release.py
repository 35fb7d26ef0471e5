"""Processes that are too old for the schema stand aside, and say why."""

import pytest

from ppcfetch.infrastructure.database.releases import Release
from tests.contract.operations.test_releases import NEEDS_0_17, NEEDS_A_LATER_RELEASE
from tests.e2e.deployment import SLOW_PAGE_MS, assert_truth
from tests.e2e.fork_server import open_fork_server
from tests.e2e.loopback import ask
from tests.e2e.rolling_deploy.sources import check_out
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

DOMAIN, WHY = "ads-4350.example", "needs release 99.0.0"


def test_a_worker_hands_its_job_back_and_waits_and_a_site_answers_503(deployment):
    deployment.behave(latency_ms=2 * SLOW_PAGE_MS)
    deployment.start_site()
    running = deployment.start_worker()
    deployment.ask(DOMAIN)
    deployment.wait_for_pages(DOMAIN, 1)

    deployment.query("UPDATE alembic_version SET version_num = '9999' RETURNING 1")
    deployment.query(f"{NEEDS_A_LATER_RELEASE} RETURNING 1")
    wait_until(lambda: running.events("job.handed_back"), describe="the job is handed back")
    deployment.behave()
    restarted = deployment.start_worker()
    wait_until(lambda: restarted.events("pool.paused"), describe="a restarted worker waits too")
    wait_until(lambda: ask(deployment.site).is_server_error, describe="the site knows", rest=0.2)

    for worker in (running, restarted):
        assert WHY in str(worker.events("pool.paused"))
    for path in ("/", f"/api/v1/domains/{DOMAIN}", "/readyz"):
        response = ask(deployment.site + path)
        assert (response.status_code, WHY in response.text) == (503, True), response.text
    assert ask(f"{deployment.site}/livez").is_success
    for command in ("status", "doctor"):
        assert "99.0.0" in deployment.run(command)[1]
    assert deployment.query("SELECT state, starts FROM jobs") == [{"state": "queued", "starts": 0}]

    deployment.query(f"{NEEDS_0_17} RETURNING 1")
    deployment.wait_for_end(DOMAIN)
    assert_truth(deployment, DOMAIN)


def test_release_0_16_3_refuses_this_schema_and_says_why(deployment, tmp_path_factory):
    source, why = tmp_path_factory.mktemp("0.16.3"), "needs release 0.17.0"
    check_out(Release("0.16.3", "0083"), source)
    deployment.ask(DOMAIN)
    with open_fork_server(source) as deployment.fork_server:
        worker = deployment.start_worker()
        deployment.start_site()
        wait_until(lambda: worker.events("pool.paused"), describe="the old worker waits")
        wait_until(lambda: why in ask(deployment.site).text, describe="the site knows", rest=0.2)

        assert why in str(worker.events("pool.paused"))
        assert ask(deployment.site).status_code == 503
        for command in (("fetch", "oak.example"), ("status",), ("doctor",)):
            assert "0.17.0" in deployment.run(*command)[1], command
        assert deployment.query("SELECT state, fence FROM jobs") == [
            {"state": "queued", "fence": 0}
        ]
        deployment.stop()
