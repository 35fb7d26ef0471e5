"""How long a check takes, against a bare loop that requests the same pages.

The figures are medians of three rounds. The difference is parsing and committing each page before
the next is requested.
"""

import json
from collections.abc import Iterator
from datetime import timedelta
from itertools import count
from pathlib import Path
from statistics import median
from time import perf_counter

import pytest

from ppcfetch.archive.ad import Query
from ppcfetch.archive.rate_limit.shared import RateRules, burst_of
from ppcfetch.archive.transport import ArchiveRequest, Transport
from ppcfetch.archive.wire.page import PATH, request_body
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.domains.domain_name import DomainName
from tests.e2e.deployment import Deployment
from tests.support.waiting import wait_until

PAGES = 100
LATENCY_MS = 100
ROUNDS = 3
TOOK = """
SELECT extract(epoch FROM finished_at - started_at)::float8 AS seconds, pages
FROM fetches WHERE id = %s AND state = 'done'
"""


@pytest.fixture
def deployment(database_url: str, redis_url: str, tmp_path: Path) -> Iterator[Deployment]:
    """Return an emulated archive and a bulk worker with one thread."""
    made = Deployment(tmp_path, database_url, redis_url)
    made.settings |= {"PPCFETCH_LEASE_SECONDS": "60", "PPCFETCH_SWEEP_SECONDS": "15"}
    try:
        made.start_archive()
        made.behave(latency_ms=LATENCY_MS)
        yield made
    finally:
        made.stop()


@pytest.mark.parametrize("requests_per_second", [10_000, 5])
def test_a_check_of_a_hundred_pages(deployment: Deployment, requests_per_second: int) -> None:
    deployment.settings["PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"] = str(requests_per_second)
    deployment.start_worker("bulk", threads=1)
    pairs = []
    for number in range(ROUNDS):
        domain = f"ads-{PAGES * 100 - number}.example"
        bare = bare_loop(deployment.archive, domain, requests_per_second)
        pairs.append((fetch(deployment, domain), bare))

    ours, bare = (median(pair[place] for pair in pairs) for place in (0, 1))
    print(f"\n{PAGES} pages, at most {requests_per_second:,} a second: {ours / bare:.3f} times the")
    print(f"bare loop ({ours:.2f} s against {bare:.2f} s)")
    assert ours / bare < 1.5


def fetch(deployment: Deployment, domain: str) -> float:
    """Check a domain; return the seconds from its lease to its end, as the database knows them."""
    [number] = deployment.ask(domain, reason=CheckReason.IMPORT)
    wait_until(lambda: deployment.query(TOOK, number), describe=f"{domain} is fetched", timeout=120)
    [row] = deployment.query(TOOK, number)
    assert row["pages"] >= PAGES
    seconds: float = row["seconds"] * PAGES / row["pages"]
    return seconds


def bare_loop(address: str, domain: str, requests_per_second: int) -> float:
    """Request a domain's pages one after another, and return the seconds it took.

    As many requests are free of the limit as a bulk job finds in a full bucket.
    """
    burst = burst_of(requests_per_second)
    free = burst - max(1.0, burst * RateRules().reserve) - 1
    transport, query = Transport(), Query(DomainName(domain))
    cursor = None
    begun = perf_counter()
    for number in count():
        while perf_counter() < begun + (number - free) / requests_per_second:
            pass
        request = ArchiveRequest(address + PATH, request_body(query, cursor))
        with transport.exchange(request, within=timedelta(minutes=1)) as reply:
            cursor = json.loads(reply.body).get("2")
        if cursor is None:
            break
    transport.close()
    took: float = perf_counter() - begun
    return took
