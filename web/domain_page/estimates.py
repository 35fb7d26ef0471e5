"""Estimate the start and end of a check.

The domain page's status bar uses these estimates when the rate limiter has no forecast. They
ignore a provider's limits, because a check that those hold up always has a forecast.
"""

from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.views import WaitStatus
from ppcfetch.checks.billing.page_count import expected_page_range
from ppcfetch.checks.lifecycle.check import Check
from ppcfetch.formatting import _, duration

ROUNDING_STEPS = (24 * 3600, 3600, 60)
"""An estimate is rounded up to the largest of these steps (in seconds) that fits at least twice."""
SMALLEST_STEP = 5
SAFETY_FACTOR = 1.8
"""A typical duration is multiplied by this."""
MAX_INTERVALS_PER_PAGE = 10
SLOW_PAGE_SECONDS = 60
"""A page is assumed to take at most 10 rate-limit intervals, or 60 seconds if that is longer."""
PICKUP_TIME = timedelta(seconds=3)
"""An idle worker picks up a job within this time."""


def describe_queue_wait(waiting: WaitStatus, now: datetime) -> str:
    """Return a sentence on when a queued check will start; empty if that is unknown.

    In the first seconds it is not yet known whether a worker is idle. The estimate is never shorter
    than the time already waited, since a shorter one has proved too optimistic.
    """
    if waiting.ahead is None or waiting.due_since is None:
        return ""
    if not waiting.workers:
        return _("No worker is available, so this check has to wait.")
    if waiting.is_blocked:
        return _("Checks cannot start at the moment. This one will start as soon as possible.")
    waited = now - waiting.due_since
    # If no worker has picked the check up promptly, a running job is also ahead of it.
    jobs_ahead = waiting.ahead + (1 if waited > PICKUP_TIME else 0)
    if not jobs_ahead:
        return ""
    if waiting.typical_duration is None:
        return _("All workers are busy.")
    seconds = jobs_ahead / waiting.workers * waiting.typical_duration.total_seconds()
    estimate = format_rough_duration(max(seconds * SAFETY_FACTOR, waited.total_seconds()))
    return _("All workers are busy. This check should start within {}.").format(estimate)


def describe_time_left(check: Check, now: datetime, pace: Pace | None = None) -> str:
    """Return a sentence on when a running check will end; empty if that is unknown."""
    min_pages, max_pages = expected_page_range(check)
    if not max_pages or check.started_at is None or check.pages == 0:
        return ""
    if check.pages >= max_pages:
        return _("Almost done.")
    seconds_per_page = (now - check.started_at).total_seconds() / check.pages
    if pace and pace.per_second:
        # Clamp the average: an initial burst or a cooldown does not predict the remaining pages.
        interval = 1 / pace.per_second
        max_per_page = max(interval * MAX_INTERVALS_PER_PAGE, SLOW_PAGE_SECONDS)
        seconds_per_page = max(interval, min(seconds_per_page, max_per_page))
    seconds = (max_pages - check.pages) * seconds_per_page
    if min_pages == max_pages:  # Otherwise the upper end of the range serves as the margin.
        seconds *= SAFETY_FACTOR
    return _("Done within {}.").format(format_rough_duration(seconds))


def format_rough_duration(seconds: float) -> str:
    """Return a length of time in words, rounded up so that it does not look exact."""
    step = next((step for step in ROUNDING_STEPS if seconds >= 2 * step), SMALLEST_STEP)
    return duration(timedelta(seconds=max(ceil(seconds / step), 1) * step))
