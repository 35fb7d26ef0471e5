"""Estimate the size, start and end of a check (`Fetch`), one download of a domain's ads.

The domain page's status bar uses these estimates when the rate limiter has no forecast.
"""

from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.views import WaitStatus
from ppcfetch.checks.lifecycle.fetch import Fetch
from ppcfetch.formatting import _, duration

ADS_PER_PAGE = 100
STEPS = (24 * 3600, 3600, 60)
"""An estimate is rounded up to the largest of these steps (in seconds) that fits at least twice."""
SMALLEST_STEP = 5
MARGIN = 1.8
"""A typical duration is multiplied by this safety factor."""
MAX_SHARING_CHECKS, SLOWEST_PAGE = 10, 60
"""A page is assumed to take at most 10 rate-limit intervals, or 60 seconds if that is longer."""
PICKUP_TIME = timedelta(seconds=3)
"""An idle worker picks up a job within this time."""


def expected_page_range(fetch: Fetch) -> tuple[int, int]:
    """Return the minimum and maximum number of pages that a check will read; zeros if unknown.

    A short check (`is_refresh`) reads only recently shown ads, so the archive's total does not
    apply.
    """
    if fetch.total is None or fetch.is_refresh:
        return 0, 0
    return ceil(fetch.total.lower / ADS_PER_PAGE), ceil(fetch.total.upper / ADS_PER_PAGE)


def describe_queue_wait(waiting: WaitStatus, now: datetime) -> str:
    """Return a sentence on when a queued check will start; empty if that is unknown.

    In the first seconds it is not yet known whether a worker is idle. The estimate is never shorter
    than the time already waited, since a shorter one has proved too optimistic.
    """
    if waiting.ahead is None or waiting.since is None:
        return ""
    if not waiting.workers:
        return _("No worker is available, so this check has to wait.")
    if waiting.is_blocked:
        return _("Checks cannot start at the moment. This one will start as soon as possible.")
    waited = now - waiting.since
    # If no worker has picked the check up promptly, a running job is also ahead of it.
    jobs_ahead = waiting.ahead + (waited > PICKUP_TIME)
    if not jobs_ahead:
        return ""
    if waiting.typical is None:
        return _("All workers are busy.")
    seconds = jobs_ahead / waiting.workers * waiting.typical.total_seconds()
    estimate = format_rough_duration(max(seconds * MARGIN, waited.total_seconds()))
    return _("All workers are busy. This check should start within {}.").format(estimate)


def describe_time_left(fetch: Fetch, now: datetime, pace: Pace | None = None) -> str:
    """Return a sentence on when a running check will end; empty if that is unknown."""
    min_pages, max_pages = expected_page_range(fetch)
    if not max_pages or fetch.started_at is None or fetch.pages == 0:
        return ""
    if fetch.pages >= max_pages:
        return _("Almost done.")
    per_page = (now - fetch.started_at).total_seconds() / fetch.pages
    if pace and pace.per_second:
        # Clamp the average: an initial burst or a cooldown does not predict the remaining pages.
        interval = 1 / pace.per_second
        per_page = max(interval, min(per_page, max(interval * MAX_SHARING_CHECKS, SLOWEST_PAGE)))
    seconds = (max_pages - fetch.pages) * per_page * (MARGIN if min_pages == max_pages else 1)
    return _("Done within {}.").format(format_rough_duration(seconds))


def format_rough_duration(seconds: float) -> str:
    """Return a length of time in words, rounded up so that it does not look exact."""
    step = next((step for step in STEPS if seconds >= 2 * step), SMALLEST_STEP)
    return duration(timedelta(seconds=max(ceil(seconds / step), 1) * step))
