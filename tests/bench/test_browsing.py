"""Pages per CPU second while 20 signed-in people browse a used site without pauses.

This checkout and the earlier release serve the same pages of one database, under gunicorn with its
default processes and threads. The CPU time is that of the site, PostgreSQL and Redis together. A
shared machine changes its speed within seconds, so the releases take short turns. Each turn opens
other pages. The first turns fill the caches and are not counted.
"""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import count, islice

import httpx
import psutil
import pytest

from tests.bench.baseline import GUARDED_RELEASE, session_cookies
from tests.bench.request_cost import series_lengths
from tests.bench.used_site.visits import PEOPLE, choose_pages, read_ads
from tests.e2e.deployment import Deployment
from tests.support.servers.embedded import flush
from tests.support.source import ROOT

MIN_SPEED = 1.0
"""As a multiple of the earlier release's pages per CPU second."""
TURNS, WARM_UP_TURNS, PAGES_PER_TURN = 10, 3, 2


@pytest.fixture
def deployments(guarded_source, used_site, redis_url, tmp_path):
    """Return the earlier release's site and this checkout's."""
    made = []
    for number, source in enumerate((guarded_source, ROOT), 1):
        (folder := tmp_path / str(number)).mkdir()
        settings = {
            "PYTHONPATH": str(source),
            "PPCFETCH_PROXY_HOPS": "1",
            "PPCFETCH_PREVIEWS": "",
            # At the tests' pace, the idle site's alarms would be charged to the other release.
            "PPCFETCH_SWEEP_SECONDS": "",
        }
        own_redis = redis_url.replace("db=0", f"db={number}")
        made.append(Deployment(folder, used_site, own_redis, settings))
    try:
        for deployment in made:
            deployment.start_site(processes=None)
        yield made
    finally:
        for deployment in made:
            deployment.stop()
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
    cookies = session_cookies(f"session-{person}", httpx.URL(site).port)
    return httpx.Client(base_url=site, cookies=cookies, **options)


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


def measure_turns(deployments, browsers, shared_pids, turns):
    """Return each release's CPU seconds by server. A turn's number chooses its pages."""
    ads, spent, order = read_ads(deployments[0].database), (Counter(), Counter()), [0, 1]
    for turn in turns:
        addresses = [list(choose_pages(person, ads, PAGES_PER_TURN, turn)) for person in PEOPLE]
        for release in order:
            pids = {"site": deployments[release].processes[-1].popen.pid, **shared_pids}
            spent[release].update(measure_turn(browsers[release], addresses, pids))
        order.reverse()
    return spent


def test_pages_per_cpu_second(deployments, postgres_server, valkey_server):
    shared_pids, turns = {"PostgreSQL": postgres_server.pid, "Redis": valkey_server.pid}, count()
    with ExitStack() as stack:
        browsers = [
            [stack.enter_context(open_browser(deployment.site, person)) for person in PEOPLE]
            for deployment in deployments
        ]
        measure_turns(deployments, browsers, shared_pids, islice(turns, WARM_UP_TURNS))
        for length in series_lengths(TURNS):
            spent = measure_turns(deployments, browsers, shared_pids, islice(turns, length))
            ratio = spent[0].total() / spent[1].total()
            if ratio >= MIN_SPEED:
                break
    pages = length * len(PEOPLE) * PAGES_PER_TURN
    for name, seconds in zip((GUARDED_RELEASE, "this checkout"), spent, strict=True):
        each = ", ".join(f"{part} {some / pages * 1000:.1f}" for part, some in seconds.items())
        print(f"\n{name}: {pages / seconds.total():.1f} pages per CPU second; ms a page: {each}")
    print(f"{ratio:.2f} times as many")
    assert ratio >= MIN_SPEED
