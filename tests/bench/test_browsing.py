"""Pages per CPU second while 20 signed-in people browse a used site without pauses.

This checkout and an earlier one serve the same pages of the same data in turn, under gunicorn with
its default processes and threads. The CPU time is that of the site, PostgreSQL and Redis together.
The first round fills the caches and is not counted; each round opens other pages. A shared machine
changes its speed within a round, so the releases take several turns in each.
"""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import httpx
import psutil
import pytest

from tests.bench.baseline import GUARDED_RELEASE, MIN_SPEED
from tests.bench.used_site.visits import PEOPLE, choose_pages, read_ads
from tests.e2e.deployment import Deployment
from tests.support.servers.embedded import flush
from tests.support.source import ROOT

ROUNDS, PAGES_EACH, PAGES_PER_TURN = 3, 15, 5


@pytest.fixture
def deployments(guarded_site, used_site, databases, redis_url, tmp_path):  # noqa: PLR0917 - fixtures
    """Return the earlier release's site and this checkout's."""
    made = []
    for number, (source, site) in enumerate((guarded_site, (ROOT, used_site)), 1):
        url = databases.copy(site)
        (folder := tmp_path / str(number)).mkdir()
        settings = {
            "PYTHONPATH": str(source),
            "PPCFETCH_DATABASE_URL": url,
            "PPCFETCH_PROXY_HOPS": "1",
            "PPCFETCH_PREVIEWS": "",
            # At the tests' pace, the idle site's alarms would be charged to the other release.
            "PPCFETCH_SWEEP_SECONDS": "",
        }
        made.append(Deployment(folder, url, redis_url.replace("db=0", f"db={number}"), settings))
    try:
        for deployment in made:
            assert deployment.run("db", "upgrade")[0] == 0  # each gives the rights that it needs
            deployment.start_site(processes=None)
        yield made
    finally:
        for deployment in made:
            deployment.stop()
            databases.drop(deployment.database)
        flush(redis_url)


def cpu_seconds(pid):
    """Return the CPU time of a process and of its children, also of those that have ended."""
    parent, seconds = psutil.Process(pid), 0
    for process in (parent, *parent.children(recursive=True)):
        with suppress(psutil.NoSuchProcess):
            seconds += sum(process.cpu_times()[:4])
    return seconds


def open_browser(site, person):
    headers = {"X-Forwarded-For": f"192.0.2.{person}"}
    options = {"headers": headers, "timeout": 120, "trust_env": False, "verify": False}
    return httpx.Client(base_url=site, cookies={"session": f"session-{person}"}, **options)


def browse(browser, addresses):
    for address in addresses:
        page = browser.get(address)
        assert page.status_code == 200, address
        assert "Sign out" in page.text, address


def measure_turn(browsers, addresses, pids):
    """Let all people open their addresses at once, and return each server's CPU seconds."""
    before = {part: cpu_seconds(pid) for part, pid in pids.items()}
    with ThreadPoolExecutor(len(browsers)) as people:
        list(people.map(browse, browsers, addresses))
    return {part: cpu_seconds(pid) - before[part] for part, pid in pids.items()}


def test_pages_per_cpu_second(deployments, postgres_server, valkey_server):
    ads, spent = read_ads(deployments[0].database), (Counter(), Counter())
    shared, order = {"PostgreSQL": postgres_server.pid, "Redis": valkey_server.pid}, [0, 1]
    for seed in range(1 + ROUNDS):
        visits = [list(choose_pages(person, ads, PAGES_EACH, seed)) for person in PEOPLE]
        with ExitStack() as stack:
            browsers = [
                [stack.enter_context(open_browser(deployment.site, person)) for person in PEOPLE]
                for deployment in deployments
            ]
            for first in range(0, PAGES_EACH, PAGES_PER_TURN):
                turn = [[path for _, path in visit[first:][:PAGES_PER_TURN]] for visit in visits]
                for release in order:
                    pids = {"site": deployments[release].processes[-1].popen.pid, **shared}
                    seconds = measure_turn(browsers[release], turn, pids)
                    if seed:
                        spent[release].update(seconds)
                order.reverse()
    pages = ROUNDS * len(PEOPLE) * PAGES_EACH
    for name, seconds in zip((GUARDED_RELEASE, "this checkout"), spent, strict=True):
        each = ", ".join(f"{part} {some / pages * 1000:.1f}" for part, some in seconds.items())
        print(f"\n{name}: {pages / seconds.total():.1f} pages per CPU second; ms a page: {each}")
    ratio = spent[0].total() / spent[1].total()
    print(f"{ratio:.2f} times as many")
    assert ratio >= MIN_SPEED
