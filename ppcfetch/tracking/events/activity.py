"""Count a domain's ads by day after a complete check, and store its acts (launches, stops etc.).

The end of a check (an update of the domain's ads) only queues this work, so that ending costs the
same for any number of ads. A sweep, a worker's periodic maintenance round, calls `count_queued`.
The whole year is counted again, since late-listed and removed ads change the past too.

Each count records the version of its rules. Sweeps recount domains with an earlier version, and
notify nobody.
"""

import time
from dataclasses import replace
from datetime import date, timedelta
from typing import Any

from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.activity.counting import count_by_day
from ppcfetch.activity.store import store_activity
from ppcfetch.days import archive_day
from ppcfetch.fetching.refresh.postgres.list_end import read_cut_lists
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.news_kinds import Kind
from ppcfetch.tracking.events.act_store import CountedCheck, write_acts
from ppcfetch.tracking.events.day_queue import QueuedDays, process_day_queue, take_step

COUNTING_RULES = 1
"""The version of the rules. Increment it to have stored counts and acts recomputed."""

_TASK = "activity"
MAX_INLINE_ADS = 10_000
"""A domain with at most this many ads can be counted while a user waits."""

# Whether the domain is small and a user is waiting for its check (a row of `fetches`). Nobody waits
# for a scheduled check or an import, unless it was promoted to run sooner. A first import is the
# exception: the user watches the new domain list fill up, with no earlier count to show.
_SELECT_IS_AWAITED = text("""
SELECT ads <= :small AND (
    (promoted_at >= asked_at) IS true OR reason NOT IN ('schedule', 'import')
    OR reason = 'import' AND NOT EXISTS (SELECT FROM domain_activity WHERE domain = :domain)
)
FROM domains JOIN fetches ON fetches.id = complete_fetch_id WHERE domains.domain = :domain
""")

# Queues only a few domains, so that checks which end meanwhile come first. Skips domains that are
# being checked: a silent recount could find a launch in the ads saved so far and never report it.
_QUEUE_OUTDATED = text(f"""
INSERT INTO event_queue (domain, task, first_day, last_day)
SELECT domain, '{_TASK}', checked_on, checked_on FROM domain_activity counted
WHERE rules < {COUNTING_RULES}
    AND NOT EXISTS (SELECT FROM event_queue WHERE domain = counted.domain AND task = '{_TASK}')
    AND NOT EXISTS (SELECT FROM fetches WHERE domain = counted.domain AND state = 'active')
LIMIT 5
ON CONFLICT (domain, task) DO NOTHING
""")

_RECORD_RULES_VERSION = text(
    f"UPDATE domain_activity SET rules = {COUNTING_RULES} WHERE domain = :domain"
)

_SELECT_LAST_CHECK = text(f"""
SELECT id, finished_at, (
    SELECT min(day) FROM events
    WHERE domain = :domain AND kind = '{Kind.TRACKING_BEGAN}' AND advertiser_id IS NULL
) AS tracked_from, (SELECT checked_on FROM domain_activity WHERE domain = :domain) AS counted_on,
EXISTS (
    SELECT FROM domain_activity WHERE domain = :domain AND rules < {COUNTING_RULES}
) AS has_earlier_rules
FROM complete_checks WHERE domain = :domain AND NOT is_doubted ORDER BY id DESC LIMIT 1
""")


def count_queued(engine: Engine, length: timedelta) -> int:
    """Count queued domains, then those with outdated rules, for `length`; return how many.

    Raises: DatabaseUnavailable.
    """
    deadline = time.monotonic() + length.total_seconds()
    counted = process_day_queue(engine, _TASK, length, _record_queued)
    # If nothing was counted yet, try the outdated domains even after the deadline.
    while (remaining := deadline - time.monotonic()) > 0 or not counted:
        with translate_db_errors(), engine.begin() as connection:
            if not connection.execute(_QUEUE_OUTDATED).rowcount:
                break
        counted += process_day_queue(engine, _TASK, timedelta(seconds=remaining), _record_queued)
    return counted


def count_if_awaited(connection: Connection, domain: str) -> None:
    """Record a small domain's activity immediately if a user is waiting for its check."""
    if connection.scalar(_SELECT_IS_AWAITED, {"domain": domain, "small": MAX_INLINE_ADS}):
        take_step(connection, {"task": _TASK, "domain": domain}, _record_queued)


def record_activity(connection: Connection, domain: str, news_from: date | None = None) -> None:
    """Store a domain's daily counts and acts as of its last complete, trusted check.

    `news_from` is the first day that no earlier check has covered; if None, nobody is notified. A
    domain whose listing in the archive has always been truncated is not counted, because its
    missing past would look like a launch.
    """
    row = connection.execute(_SELECT_LAST_CHECK, {"domain": domain}).one_or_none()
    if row is not None and (row.counted_on or not read_cut_lists(connection, [domain])):
        _count_and_store(connection, domain, row, news_from)
    connection.execute(_RECORD_RULES_VERSION, {"domain": domain})


def _count_and_store(
    connection: Connection, domain: str, row: Row[Any], news_from: date | None
) -> None:
    today = archive_day(row.finished_at)
    gap_days = max((today - (row.counted_on or today)).days, 0)
    counts, tracked_from = (
        count_by_day(connection, domain, today, gap_days),
        row.tracked_from or today,
    )
    store_activity(
        connection, domain, counts, fetch_id=row.id, checked_on=today, tracked_from=tracked_from
    )
    check = CountedCheck(domain, row.id, today, tracked_from, row.counted_on, news_from)
    write_acts(connection, replace(check, has_earlier_rules=row.has_earlier_rules), counts)


def _record_queued(connection: Connection, queued: QueuedDays) -> date:
    """Process a queue entry. Returning its first day tells `process_day_queue` that it is done."""
    record_activity(connection, queued.domain, queued.news_from)
    return queued.first_day
