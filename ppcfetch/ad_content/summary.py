"""Follow-up work after a worker has finished a check of a domain."""

from collections.abc import Sequence
from datetime import date, timedelta

from sqlalchemy import Connection, Engine

from ppcfetch.ad_content.request import queue_content
from ppcfetch.events.activity import MAX_INLINE_ADS, count_if_awaited
from ppcfetch.events.day_queue import MERGE_DAYS_SQL, QueuedDays, process_day_queue
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.summary import store_summaries


def finish_check(
    connection: Connection,
    domain: str,
    *,
    previews: int,
    with_countries: bool,
    placements: Sequence[str] = (),
) -> None:
    """Store the domain's summary for users' lists, and queue the download of its newest ads.

    Both take longer the more ads a domain has. So after a short (incremental) check of a large
    domain they are deferred to `finish_queued`, which workers call periodically.
    """
    # Queues the work if the domain has over `MAX_INLINE_ADS` ads and its check was a short one
    # ('refresh').
    defer_if_large = t"""
        INSERT INTO event_queue (domain, task, first_day, last_day)
        SELECT {domain}, 'summary', CAST(checked_at AS date), CAST(checked_at AS date)
        FROM domains JOIN fetches ON fetches.id = complete_fetch_id
        WHERE domains.domain = {domain} AND ads > {MAX_INLINE_ADS} AND kind = 'refresh'
        {MERGE_DAYS_SQL}
    """
    if run_sql(connection, defer_if_large).rowcount:
        return
    count_if_awaited(connection, domain)
    store_summary(connection, domain)
    queue_content(
        connection, domain, previews=previews, with_countries=with_countries, placements=placements
    )


def finish_queued(
    engine: Engine, length: timedelta, *, previews: int, placements: Sequence[str] = ()
) -> int:
    """Spend up to `length` on work that `finish_check` deferred; return the number of domains.

    Raises: DatabaseUnavailable.
    """

    def finish(connection: Connection, queued: QueuedDays) -> date:
        domain = queued.domain
        store_summary(connection, domain)
        queue_content(
            connection, domain, previews=previews, with_countries=False, placements=placements
        )
        return queued.first_day

    return process_day_queue(engine, "summary", length, finish)


def store_summary(connection: Connection, domain: str) -> None:
    """Store the summary of a domain as of its last complete check."""
    store_summaries(connection, [domain])
