"""The maintenance task for brand alerts, which a worker runs in each of its periodic sweeps."""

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
    deadline = time.monotonic() + length.total_seconds()
    batches = 0
    steps: list[Callable[[Connection], int]] = [
        scan_for_mentions,
        match_queued,
        match_stored,
        partial(update_suspects, pages_per_day=pages_per_day, searches_names=searches_names),
    ]
    while steps:
        # Run one batch of each step. A step drops out once it finds nothing to do.
        steps = [step for step in steps if run_batch(step)]
        batches += len(steps)
        if time.monotonic() >= deadline:
            break
    return batches
