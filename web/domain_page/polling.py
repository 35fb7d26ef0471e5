"""Support polling by open domain pages while a check downloads the domain's ads.

Pages send hashes of what they show, which keeps responses small, and poll less often as the check
gets older. Simultaneous polls for the same domain share one database read.
"""

import threading
import time
from collections.abc import Callable
from datetime import timedelta
from hashlib import blake2s

from ppcfetch.catalogue.backlog import describe_ad_backlog
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.pool import Pool
from web.domain_page.cache import data_version

PROGRESS_TTL_SECONDS = 0.1
"""How many seconds a database read is reused for."""
MAX_CACHED_DOMAINS = 1_000
LOCK_COUNT = 64
"""Domains are hashed onto this many locks, so that they rarely wait for each other."""

POLLS_WITHOUT_ADS = ((3, 0.15), (10, 0.5), (60, 1), (600, 2))
"""Pairs of (maximum age of the check, poll interval) in seconds, for a page without ads yet."""
POLLS_WITH_ADS = ((10, 1), (60, 2), (600, 5))
"""The same pairs for a page with ads. Beyond the last age, the interval is `MAX_POLL_SECONDS`."""
MAX_POLL_SECONDS = 15
PREVIEW_POLL_SECONDS = 2
"""The longest poll interval, in seconds, while a user waits for ad texts and pictures."""


def update_interval(age: timedelta, *, has_ads: bool) -> float:
    """Return the poll interval in seconds, which grows with the check's `age`."""
    steps = POLLS_WITH_ADS if has_ads else POLLS_WITHOUT_ADS
    for max_age, interval in steps:
        if age.total_seconds() < max_age:
            return interval
    return MAX_POLL_SECONDS


def progress_hash(page: DomainPage) -> str:
    """Return a hash of the progress that the page's status bar shows."""
    latest, waiting = page.latest, page.waiting
    shown_values = (
        page.ads,
        page.previews.pool,
        page.previews.is_looking_up,
        describe_ad_backlog(page.backlog),
        waiting.pace.sentence,
        waiting.forecast and waiting.forecast.shortage,
        latest and (latest.id, latest.state, latest.pages, latest.found, latest.started_at),
        (waiting.ahead, waiting.workers, waiting.is_blocked, waiting.resumes_at, waiting.pause),
    )
    return digest(shown_values)


def page_content_hash(page: DomainPage) -> str:
    """Return a hash that changes when more than the status bar needs updating."""
    preview_state = page.previews.pool, page.previews.is_looking_up
    return digest((data_version(page), *preview_state, describe_ad_backlog(page.backlog)))


def page_poll_interval(page: DomainPage, *, awaits_previews: bool = False) -> float:
    """Return the seconds until the next poll, which comes sooner while a user awaits previews."""
    if page.promoted_at:
        started_at = page.promoted_at
    elif page.latest:
        started_at = page.latest.asked_at
    else:
        started_at = page.now
    interval = update_interval(page.now - started_at, has_ads=page.ads > 0)
    if awaits_previews or page.previews.pool is Pool.INTERACTIVE:
        return min(interval, PREVIEW_POLL_SECONDS)
    return interval


def digest(value: object) -> str:
    """Return a short hash of a value's `repr`, which is the same in every process."""
    return blake2s(repr(value).encode(), digest_size=6).hexdigest()


class SharedProgress:
    """A very short-lived cache of each domain's progress, shared by concurrent polls."""

    def __init__(
        self,
        read: Callable[[DomainName], DomainPage],
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        self._read = read
        self._now = now
        self._locks = [threading.Lock() for _ in range(LOCK_COUNT)]
        self._pages: dict[DomainName, tuple[float, DomainPage]] = {}

    def __call__(self, domain: DomainName) -> DomainPage:
        """Return the domain's progress, cached briefly. Raises: NotFound, DatabaseUnavailable."""
        with self._locks[hash(domain) % LOCK_COUNT]:
            expires_at, page = self._pages.get(domain, (0.0, None))
            if page is None or self._now() >= expires_at:
                page = self._read(domain)
                if len(self._pages) >= MAX_CACHED_DOMAINS:
                    self._pages.clear()
                self._pages[domain] = (self._now() + PROGRESS_TTL_SECONDS, page)
        return page
