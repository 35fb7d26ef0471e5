"""How soon a browser shows the first ads, and what a hundred people who watch cost the others."""

import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median, quantiles
from time import perf_counter

import httpx
import pytest
from playwright.sync_api import Browser, sync_playwright

from tests.browser.conftest import CHROMIUM, FLAGS
from tests.e2e.deployment import Deployment
from tests.e2e.visitor import PASSWORD

LATENCY_MS = 100
DOMAINS = 20
WATCHERS = 100
LOOKS = 100
STORED = """
SELECT extract(epoch FROM min(written_at))::float8 AS at
FROM page_log JOIN fetches USING (job_id) WHERE domain = %s
"""
PAINTED = """() => new Promise((done) => {
  const look = () => document.querySelector("ul.ads > li")
    ? requestAnimationFrame(() => setTimeout(() => done(Date.now() / 1000)))
    : requestAnimationFrame(look);
  look();
})"""
"""Returns when the first ad has been on the screen for a frame."""


@pytest.fixture
def deployment(database_url: str, redis_url: str, tmp_path: Path) -> Iterator[Deployment]:
    """Return the whole product with an archive that takes its time."""
    made = Deployment(tmp_path, database_url, redis_url)
    made.settings["PPCFETCH_LEASE_SECONDS"] = "60"
    try:
        made.start_archive()
        made.behave(latency_ms=LATENCY_MS)
        made.start_site()
        made.start_worker(threads=4)
        yield made
    finally:
        made.stop()


@pytest.fixture
def browser() -> Iterator[Browser]:
    """Return a browser."""
    with sync_playwright() as playwright:
        started = playwright.chromium.launch(executable_path=CHROMIUM, args=list(FLAGS))
        yield started
        started.close()


def test_the_first_ads_are_painted_soon_after_they_were_stored(
    deployment: Deployment, browser: Browser
) -> None:
    page = browser.new_page(base_url=deployment.site)
    page.goto("/register")
    page.get_by_label("E-mail address").fill("ann@mail.example")
    page.get_by_label("Password").fill(PASSWORD)
    page.get_by_role("button", name="Register").click()
    page.get_by_role("button", name="Sign out").wait_for()
    waits = []
    for number in range(DOMAINS):
        domain = f"ads-{1000 + number}.example"
        page.goto(f"/domains/{domain}")
        painted = page.evaluate(PAINTED)
        [row] = deployment.query(STORED, domain)
        waits.append((painted - row["at"]) * 1000)
    print(
        f"\nwatching, first ads painted after they were stored: median {median(waits):.0f} ms,"
        f" p95 {quantiles(waits, n=20)[-1]:.0f} ms"
    )


def test_people_who_watch_do_not_slow_the_pages_of_others(deployment: Deployment) -> None:
    deployment.ask("ads-900000.example", "ads-1200.example")
    alone = looks(deployment.site)
    with watching(deployment.site, "ads-900000.example") as answers:
        beside = looks(deployment.site)
    before, after = median(alone), median(beside)
    print(
        f"\nwatching, a page beside {WATCHERS} watchers: median {after / before:.2f} times"
        f" ({before:.0f} to {after:.0f} ms), {answers[0]} updates meanwhile"
    )


def looks(site: str) -> list[float]:
    """Return how many milliseconds each look at a finished domain takes."""
    spans = []
    with httpx.Client(base_url=site, timeout=30) as client:
        for _ in range(LOOKS):
            begun = perf_counter()
            assert client.get("/domains/ads-1200.example").is_success
            spans.append((perf_counter() - begun) * 1000)
    return spans


@contextmanager
def watching(site: str, domain: str) -> Iterator[list[int]]:
    """Let many pages of a running check ask as often as they do in browsers; count the answers."""
    ended, answers = threading.Event(), [0]

    def watch() -> None:
        with httpx.Client(base_url=site, timeout=30) as client:
            while not ended.wait(2):
                client.get(f"/domains/{domain}/progress?shown=100")
                answers[0] += 1

    with ExitStack() as stack:
        stack.callback(ended.set)
        for _ in range(WATCHERS):
            thread = threading.Thread(target=watch, daemon=True)
            thread.start()
            stack.callback(thread.join)
        stack.callback(ended.set)
        yield answers
