"""The time that `ppcfetch forget` takes for two million ads, and what the site does meanwhile."""

from statistics import median
from time import perf_counter

from tests.bench.huge import ADS, FEW, HUGE, SMALL
from tests.e2e.deployment import Deployment
from tests.support.waiting import wait_until

_IS_DELETING_ADS = """
SELECT 1 FROM pg_stat_activity
WHERE datname = current_database() AND state = 'active' AND query LIKE 'DELETE FROM ads %%'
"""


def test_forgetting_two_million_ads_beside_a_running_site(databases, address, redis_url, tmp_path):
    url = databases.copy(address)
    deployment = Deployment(tmp_path, url, redis_url)
    try:
        deployment.start_archive()
        visitor = deployment.visitor()

        killed = deployment.command("forget", HUGE, "--yes")
        wait_until(lambda: deployment.query(_IS_DELETING_ADS), describe="the deletion to begin")
        killed.kill()
        assert deployment.one("SELECT count(*) FROM ads") == ADS + FEW

        began, page_times = perf_counter(), []
        command = deployment.command("forget", HUGE, "--yes")
        while command.popen.poll() is None:
            for domain in (SMALL, HUGE):
                requested = perf_counter()
                response = visitor.client.get(f"/domains/{domain}")
                page_times.append(1000 * (perf_counter() - requested))
                is_gone = domain == HUGE and response.status_code == 404
                assert response.status_code == 200 or is_gone
        seconds = perf_counter() - began

        assert command.wait() == 0, command.log.read_text()
        assert deployment.one("SELECT count(*) FROM ads") == FEW
    finally:
        deployment.stop()
        databases.drop(url)
    print(
        f"\nforget: {ADS:,} ads in {seconds:.0f} s; {len(page_times):,} pages meanwhile,"
        f" median {median(page_times):.0f} ms, slowest {max(page_times):.0f} ms"
    )
