"""What a sweep does for brand alerts."""

import time
from collections.abc import Callable
from datetime import timedelta
from functools import partial

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.tracking.brands.ads import match_queued, match_stored
from ppcfetch.tracking.brands.mention_search import search_stored
from ppcfetch.tracking.brands.suspects import stop_giants, update_suspects


def update_alerts(
    engine: Engine,
    length: timedelta,
    pages_per_day: int | None = None,
    *,
    searches_names: bool = True,
) -> int:
    """Work in batches for this long, at least one of each kind; return how many there were.

    Without `searches_names`, the source is not asked for look-alikes.
    Raises: DatabaseUnavailable.
    """

    def has_worked(step: Callable[[Connection], int]) -> bool:
        with translated(), engine.begin() as connection:
            return step(connection) > 0

    stop_giants(engine)
    end, batches = time.monotonic() + length.total_seconds(), 0
    steps: list[Callable[[Connection], int]] = [
        search_stored,
        match_queued,
        match_stored,
        partial(update_suspects, pages_per_day=pages_per_day, searches_names=searches_names),
    ]
    while steps := list(filter(has_worked, steps)):
        batches += len(steps)
        if time.monotonic() >= end:
            break
    return batches
