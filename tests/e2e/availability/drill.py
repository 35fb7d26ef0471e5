"""Break a server during a check and page views, and see what survives and when it continues."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from threading import Event

import httpx

from tests.e2e.deployment import assert_truth
from tests.e2e.loopback import ask
from tests.support.waiting import wait_until

LATER = "ads-120.example"
VIEW_EVERY_SECONDS = 0.5
PATIENCE = 180
_FIRST_PAGE_AFTER = """
SELECT extract(epoch FROM min(written_at))::float FROM page_log
WHERE written_at > to_timestamp(%s) AND (job_id = (SELECT min(job_id) FROM page_log)) = %s
"""
"""Of the first check, or of any other."""
_DOUBLED = """
SELECT (SELECT sum(new) FROM page_log) - (SELECT count(*) FROM ads)
    + (SELECT count(cursor_in) - count(DISTINCT job_id || cursor_in) FROM page_log)
"""
"""Ads counted twice and pages stored twice, but for the first page, which a check reads again."""


@dataclass(frozen=True)
class Figures:
    """Seconds from the fault to the promotion, and from there to the rest."""

    promoted: float
    readable: float
    moving: float
    new_work: float
    views: int
    failed_views: int
    lost: int
    doubled: int


class Drill:
    """A check that is under way. Site and workers are never started again."""

    def __init__(self, deployment, *, ads, page_ms):
        self.deployment, self.domain = deployment, f"ads-{ads}.example"
        self._visitor = deployment.visitor()
        self._running = list(deployment.processes)
        deployment.behave(latency_ms=page_ms)
        self._visitor.refresh(self.domain)
        deployment.wait_for_pages(self.domain, 2)

    def run(self, fault, is_promoted, *, then=lambda: None, new_primary=None):
        """Return the figures, after checking every stored ad against the archive."""
        deployment = self.deployment
        with self._viewing() as views, ThreadPoolExecutor(1) as watcher:
            began = time.time()
            promotion = watcher.submit(_time_of, is_promoted)
            fault()
            promoted = promotion.result()
            then()
            deployment.database = (
                new_primary or deployment.database
            )  # only for the test's own queries
            wait_until(lambda: _readable_at(views, promoted), describe="pages can be read")
            self._visitor.refresh(LATER).raise_for_status()
            moving = wait_until(
                lambda: deployment.one(_FIRST_PAGE_AFTER, promoted, "yes"),
                describe="the fetch continues",
                timeout=PATIENCE,
            )
            deployment.behave()
            deployment.wait_for_end(self.domain)
            deployment.wait_for_end(LATER)
        wait_until(
            lambda: ask(f"{deployment.site}/readyz").json()["status"] == "ok",
            describe="the site is ready",
        )
        figures = Figures(
            promoted=promoted - began,
            readable=_readable_at(views, promoted) - promoted,
            moving=moving - promoted,
            new_work=deployment.one(_FIRST_PAGE_AFTER, promoted, "no") - promoted,
            views=len(views),
            failed_views=sum(status != 200 for _, _, status in views),
            lost=len(deployment.truth(self.domain).keys() - deployment.stored(self.domain).keys()),
            doubled=deployment.one(_DOUBLED),
        )
        assert (figures.lost, figures.doubled) == (0, 0), figures
        assert_truth(deployment, self.domain)
        assert {status for _, _, status in views} <= {200, 503}, views
        assert [one.name for one in self._running if one.popen.poll() is not None] == []
        return figures

    @contextmanager
    def _viewing(self):
        """Open the page at a steady pace, however long earlier visitors wait."""
        views, ending = [], Event()

        def view():
            began, status = time.time(), None
            with suppress(httpx.HTTPError):
                status = ask(f"{self.deployment.site}/domains/{self.domain}").status_code
            views.append((began, time.time(), status))

        def arrive():
            while not ending.wait(VIEW_EVERY_SECONDS):
                visitors.submit(view)

        with ThreadPoolExecutor(100) as visitors:
            visitors.submit(arrive)
            try:
                yield views
            finally:
                ending.set()


def _time_of(is_promoted):
    wait_until(is_promoted, describe="another server is promoted")
    return time.time()


def _readable_at(views, promoted):
    """Return when a page first arrived that was requested after promotion and last failure."""
    since = max([promoted, *(began for began, _, status in views if status != 200)])
    return min((ended for began, ended, _ in views if began > since), default=None)
