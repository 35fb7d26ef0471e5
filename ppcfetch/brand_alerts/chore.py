"""The background work for brand alerts, run in each sweep (a worker's periodic maintenance)."""

import time
from collections.abc import Callable
from datetime import timedelta
from functools import partial

from sqlalchemy import Connection, Engine

from ppcfetch.brand_alerts.ads import match_queued, match_stored
from ppcfetch.brand_alerts.mention_search import scan_for_mentions
from ppcfetch.brand_alerts.suspects import cancel_oversized_checks, update_suspects
from ppcfetch.infrastructure.database.engine import translate_db_errors


def update_alerts(
    engine: Engine,
    length: timedelta,
    pages_per_day: int | None = None,
    *,
    searches_names: bool = True,
) -> int:
    """Search ads and names for brand words in batches, and return the number of batches run.

    Stops after the time `length`, but gives each kind of work at least one batch. `pages_per_day`
    is each user's allowance of requests. Without `searches_names`, no name searches are requested.
    Raises: DatabaseUnavailable.
    """

    def run_batch(step: Callable[[Connection], int]) -> bool:
        with translate_db_errors(), engine.begin() as connection:
            return step(connection) > 0

    cancel_oversized_checks(engine)
    deadline, batches = time.monotonic() + length.total_seconds(), 0
    steps: list[Callable[[Connection], int]] = [
        scan_for_mentions,
        match_queued,
        match_stored,
        partial(update_suspects, pages_per_day=pages_per_day, searches_names=searches_names),
    ]
    # A step drops out once it finds nothing to do.
    while steps := list(filter(run_batch, steps)):
        batches += len(steps)
        if time.monotonic() >= deadline:
            break
    return batches
