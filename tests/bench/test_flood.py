"""What thirty simultaneous requests for a list of 10,000 domains do to everybody else.

The site runs under gunicorn, with its default processes and threads. During each flood another user
loads the page of a short list again and again, ten of his sheets load that list at once, and a
monitor asks `/readyz`.
"""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import timedelta
from functools import partial
from itertools import count
from time import perf_counter, sleep

import httpx
import pytest

from ppcfetch.days import archive_today
from ppcfetch.events.activity import COUNTING_RULES
from ppcfetch.reports.offer_links import ListFile
from tests.bench.test_api import _COUNT
from tests.e2e.deployment import Deployment
from tests.support.long_lists import store_long_list
from tests.support.site import ADA, BOB, open_test_site

LONG, SHORT, REQUESTS, SHEETS = 10_000, 20, 30, 10
MAX_PAGE_SECONDS = 2
PAUSE_SECONDS = 0.5


def secret_path(site, list_id, user):
    site.services.offer_links.replace(list_id, user.id)
    secret = site.services.offer_links.secrets_of(list_id, user.id).of_files[ListFile.DOMAINS]
    return f"/reports/{secret}/domains.csv?to={archive_today()}"


def session_of(site, user, port):
    return {"Cookie": f"session-{port}={site.services.sessions.begin(user.id, timedelta(days=1))}"}


@pytest.fixture
def site(database_url, redis_url):
    with open_test_site(database_url, redis_url) as site:
        site.clear()
        store_long_list(site, 1, LONG, ADA)
        store_long_list(site, 2, SHORT, BOB)
        site.run(_COUNT, rules=COUNTING_RULES, today=archive_today())
        site.run("ANALYZE")
        yield site


@pytest.fixture
def open_client(site, database_url, redis_url, tmp_path):
    """Yield a function that opens a client. Each has its own IP address, and so its rate limits."""
    deployment = Deployment(tmp_path, database_url, redis_url, {"PPCFETCH_SWEEP_SECONDS": ""})
    numbers = count(1)
    with ExitStack() as stack:
        stack.callback(deployment.stop)
        deployment.start_site(processes=None)

        def open_client():
            transport = httpx.HTTPTransport(local_address=f"127.0.0.{next(numbers)}")
            client = httpx.Client(base_url=deployment.site, transport=transport, timeout=120)
            return stack.enter_context(client)

        yield open_client


def test_thirty_requests_for_a_long_list_leave_the_site_to_others(site, open_client):
    bob = open_client()
    port = bob.base_url.port
    key = site.services.keys.create(ADA.id, "bench", may_request=False)
    by_secret = (secret_path(site, 1, ADA), {})
    by_key = (f"/api/v1/lists/1?to={archive_today()}", {"Authorization": f"Bearer {key}"})
    by_session = (f"/lists/1/domains.csv?to={archive_today()}", session_of(site, ADA, port))
    # A user's secret URLs count apart from her keys and sessions, so the second flood fills all
    # slots.
    floods = {
        "a secret address": [by_secret] * REQUESTS,
        "a secret address, a key and a session": [by_secret, by_key, by_session] * (REQUESTS // 3),
    }
    load_page = partial(bob.get, "/lists/2", headers=session_of(site, BOB, port))
    sheet_path = secret_path(site, 2, BOB)

    slowest = {}
    with ThreadPoolExecutor(REQUESTS + SHEETS) as threads:
        for warm_up in [threads.submit(load_page) for _ in range(8)]:
            assert warm_up.result().status_code == 200
        for name, requests in floods.items():
            ada = open_client()
            flood = [threads.submit(ada.get, path, headers=headers) for path, headers in requests]
            seconds, sheets = [], []
            while not all(request.done() for request in flood):
                started = perf_counter()
                assert load_page().status_code == 200
                seconds.append(perf_counter() - started)
                assert bob.get("/readyz").status_code == 200
                if not sheets:
                    sheets = list(threads.map(bob.get, [sheet_path] * SHEETS))
                sleep(PAUSE_SECONDS)

            responses = [request.result() for request in flood]
            statuses = Counter(response.status_code for response in responses)
            slowest[name] = max(seconds)
            print(
                f"\nflood, {name}: the slowest of {len(seconds)} pages took {max(seconds):.2f} s;"
                f" {statuses[200]} requests were served and {statuses[429]} refused"
            )
            assert set(statuses) == {200, 429}
            refusals = [response for response in responses if response.status_code == 429]
            assert all(refusal.headers["Retry-After"] for refusal in refusals)
            assert [sheet.status_code for sheet in sheets] == [200] * SHEETS
    assert max(slowest.values()) < MAX_PAGE_SECONDS
