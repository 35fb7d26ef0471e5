"""Estimate how long a check is and when it starts or ends, where no rate limit decides that."""

from datetime import datetime, timedelta
from math import ceil

from ppcfetch.archive.pace import Pace
from ppcfetch.catalogue.views import Waiting
from ppcfetch.fetching.refresh.fetch import Fetch
from ppcfetch.words import _, duration

ADS_PER_PAGE = 100
STEPS = (24 * 3600, 3600, 60)
"""Seconds. An estimate is rounded up to the largest of these that fits at least twice."""
SMALLEST_STEP = 5
MARGIN = 1.8
"""How much longer than a typical run an estimate is."""
SHARED_BY, SLOWEST_PAGE = 10, 60
"""Among how many checks the rate may be shared, and the seconds a page may take otherwise."""
PROMPT = timedelta(seconds=3)
"""A free worker has taken a job by then."""


def pages_of(fetch: Fetch) -> tuple[int, int]:
    """Return the fewest and the most pages that a fetch may read, or zeros if that is unknown.

    A refresh reads only what was shown recently, so the archive's total says nothing about it.
    """
    if fetch.total is None or fetch.is_refresh:
        return 0, 0
    return ceil(fetch.total.lower / ADS_PER_PAGE), ceil(fetch.total.upper / ADS_PER_PAGE)


def wait_of(waiting: Waiting, now: datetime) -> str:
    """Return when a queued fetch starts, as a sentence; empty if that is unknown.

    Nobody knows at first whether a worker is free. An estimate that has passed already was too
    short, so it is never shorter than the time that was waited.
    """
    if waiting.ahead is None or waiting.since is None:
        return ""
    if not waiting.workers:
        return _("No worker is available, so this check has to wait.")
    if waiting.is_blocked:
        return _("Checks cannot start at the moment. This one will start as soon as possible.")
    waited = now - waiting.since
    turns = waiting.ahead + (waited > PROMPT)
    if not turns:
        return ""
    if waiting.typical is None:
        return _("All workers are busy.")
    seconds = turns / waiting.workers * waiting.typical.total_seconds()
    estimate = round_up(max(seconds * MARGIN, waited.total_seconds()))
    return _("All workers are busy. This check should start within {}.").format(estimate)


def left_of(fetch: Fetch, now: datetime, pace: Pace | None = None) -> str:
    """Return when a running fetch ends, as a sentence; empty if that is unknown."""
    least, most = pages_of(fetch)
    if not most or fetch.started_at is None or fetch.pages == 0:
        return ""
    if fetch.pages >= most:
        return _("Almost done.")
    per_page = (now - fetch.started_at).total_seconds() / fetch.pages
    if pace and pace.per_second:
        # Neither the burst at its start nor a rest says how fast the other pages come.
        each = 1 / pace.per_second
        per_page = max(each, min(per_page, max(each * SHARED_BY, SLOWEST_PAGE)))
    seconds = (most - fetch.pages) * per_page * (MARGIN if least == most else 1)
    return _("Done within {}.").format(round_up(seconds))


def round_up(seconds: float) -> str:
    """Return a length of time in words, rounded up so that it does not look exact."""
    step = next((step for step in STEPS if seconds >= 2 * step), SMALLEST_STEP)
    return duration(timedelta(seconds=max(ceil(seconds / step), 1) * step))
