"""After a complete check, store a domain's levels and write the events of its acts.

The end of a check only queues this, so that it costs the same for any number of ads. A sweep then
counts the year again, since late and vanished ads change the past too.
"""

from datetime import date, timedelta

from sqlalchemy import Connection, Engine, text

from ppcfetch.activity.counting import count_by_day
from ppcfetch.activity.store import store_activity
from ppcfetch.activity.thresholds import WHOLE_SHARE
from ppcfetch.days import archive_day
from ppcfetch.tracking.events.act_store import CountedCheck, write_acts
from ppcfetch.tracking.events.day_queue import QueuedDays, take_step, work_through
from ppcfetch.tracking.events.kinds import Kind

_TASK = "activity"
SMALL = 10_000
"""So many ads are counted in a moment."""

# A new list fills before its author's eyes, and its rows have no earlier count to show.
_IS_AWAITED = text("""
SELECT ads <= :small AND reason <> 'schedule'
    AND (reason <> 'import' OR NOT EXISTS (SELECT FROM domain_activity WHERE domain = :domain))
FROM domains JOIN fetches ON fetches.id = complete_fetch_id WHERE domains.domain = :domain
""")

_CHECK = text(f"""
SELECT id, finished_at, (
    SELECT min(day) FROM events
    WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
) AS tracked_from, (SELECT checked_on FROM domain_activity WHERE domain = :domain) AS counted_on, (
    SELECT ads < :whole_share * total_lower FROM domains WHERE domain = :domain
) AS is_cut
FROM complete_checks WHERE domain = :domain AND NOT is_doubted ORDER BY id DESC LIMIT 1
""")


def count_queued(engine: Engine, length: timedelta) -> int:
    """Record the activity of queued domains for this long; return of how many.

    Raises: DatabaseUnavailable.
    """
    return work_through(engine, _TASK, length, _record_queued)


def count_if_awaited(connection: Connection, domain: str) -> None:
    """Record a small domain's activity at once, if a person is waiting for its check to end."""
    if connection.scalar(_IS_AWAITED, {"domain": domain, "small": SMALL}):
        take_step(connection, {"task": _TASK, "domain": domain}, _record_queued)


def record_activity(connection: Connection, domain: str, news_from: date | None = None) -> None:
    """Store a domain's levels and acts as of its last complete check that is not in doubt.

    `news_from` is the first day that no earlier check has covered. Without it, no act is news.
    """
    row = connection.execute(_CHECK, {"domain": domain, "whole_share": WHOLE_SHARE}).one_or_none()
    if row is None or (row.is_cut and row.counted_on is None):
        return
    today = archive_day(row.finished_at)
    gap = max((today - (row.counted_on or today)).days, 0)
    counts, tracked_from = count_by_day(connection, domain, today, gap), row.tracked_from or today
    store_activity(
        connection, domain, counts, fetch_id=row.id, checked_on=today, tracked_from=tracked_from
    )
    check = CountedCheck(domain, row.id, today, tracked_from, row.counted_on, news_from)
    write_acts(connection, check, counts)


def _record_queued(connection: Connection, queued: QueuedDays) -> date:
    record_activity(connection, queued.domain, queued.news_from)
    return queued.first_day
