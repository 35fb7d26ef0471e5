"""Queue the messages that are due.

A subscription that is due gets a job in the same transaction that moves its next time on. While
that job is tried again, no other is queued: what is new in the meantime follows afterwards.
"""

from sqlalchemy import Connection, Engine, text

from ppcfetch.database.engine import translated
from ppcfetch.following.scope import followed_by
from ppcfetch.following.wording_queue import IS_UPGRADING
from ppcfetch.messages.rhythm import PAUSE, Rhythm, next_time
from ppcfetch.pool import Pool
from ppcfetch.queue.job import NewJob
from ppcfetch.queue.postgres.kinds import put

MESSAGE = "message"
"""The kind of job that sends a message."""
MAX_PER_ROUND = 200

DOMAINS = followed_by("subscriptions.user_id", "subscriptions.list_id")
"""The domains of a subscription; a list that is no longer shared has none."""

IS_ACTIVE = f"""
EXISTS (
    SELECT FROM jobs WHERE kind = '{MESSAGE}' AND subject = 'message ' || subscriptions.id
        AND state IN ('queued', 'running') AND kind <> 'walk'
)
"""

IS_UNTOLD = "greatest(wanted.since, subscriptions.chosen_at) >= subscriptions.told_until"
"""Whether a domain has come into a subscription since its last message."""

_PENDING = f"""
FROM ({DOMAINS}) AS wanted JOIN domains ON domains.domain = wanted.domain
WHERE domains.attempted_at > subscriptions.told_until
    OR domains.checked_at IS NOT NULL AND {IS_UNTOLD} OR EXISTS (
        SELECT FROM new_wordings
        WHERE new_wordings.domain = domains.domain AND known_at > subscriptions.told_until
    )
"""


def covers_brand(domain: str) -> str:
    """Return the condition that a subscription includes its owner's alert for a domain."""
    return f"(subscriptions.list_id IS NULL OR {domain} IN (SELECT domain FROM ({DOMAINS}) listed))"  # noqa: S608 -- our own text


ALERTS = f"""
SELECT id, news_at, CASE WHEN (greatest(subscriptions.chosen_at, (
    SELECT since FROM ({DOMAINS}) listed
    WHERE subscriptions.list_id IS NOT NULL AND listed.domain = brand_alerts.domain
)) >= subscriptions.told_until) IS NOT true THEN subscriptions.told_until END AS told
FROM brand_alerts
WHERE brand_alerts.user_id = subscriptions.user_id AND {covers_brand("brand_alerts.domain")}
"""  # noqa: S608 -- our own text
"""The brand alerts of a subscription, and until when each was `told`; null if it is new to it."""

_HAS_FINDINGS = f"EXISTS (SELECT FROM ({ALERTS}) own WHERE news_at > coalesce(told, '-infinity'))"
IS_PENDING = f"""
(rhythm = 'at once' AND next_at IS NOT NULL AND (EXISTS (SELECT {_PENDING}) OR {_HAS_FINDINGS}))
"""

_IS_READ = """
NOT EXISTS (
    SELECT FROM jobs WHERE kind = 'previews' AND subject = domains.domain
        AND state IN ('queued', 'running') AND kind <> 'walk'
) AND NOT EXISTS (
    SELECT FROM preview_backlog WHERE preview_backlog.domain = domains.domain AND ads > 0
)
"""
_LONG_AGO = "clock_timestamp() - CAST(:pause AS interval)"

# At once is after a check, and best when the new ads can be quoted. People do not wait long for
# that: wordings that are read later are told later.
_HAS_NEWS = f"""
(
    SELECT count(*) = 0 AND {_HAS_FINDINGS}
        OR count(*) > 0 AND (bool_and({_IS_READ}) OR min(domains.attempted_at) < {_LONG_AGO})
    {_PENDING}
)
"""

_DUE = text(f"""
SELECT subscriptions.id, user_id, rhythm, weekday, hour, time_zone, clock_timestamp() AS now
FROM subscriptions JOIN users ON users.id = user_id
WHERE next_at <= clock_timestamp() AND disabled_at IS NULL
    AND NOT {IS_ACTIVE} AND NOT {IS_UPGRADING} AND (rhythm <> 'at once' OR {_HAS_NEWS})
ORDER BY next_at, subscriptions.id LIMIT :count
FOR UPDATE OF subscriptions SKIP LOCKED
""")  # noqa: S608 -- our own text

_MOVE_ON = text("UPDATE subscriptions SET next_at = :next WHERE id = :id")


def queue_due(engine: Engine) -> int:
    """Queue a job for each subscription that is due; return how many. The next sweep admits them.

    Raises: DatabaseUnavailable.
    """
    with translated(), engine.begin() as connection:
        due = connection.execute(_DUE, {"count": MAX_PER_ROUND, "pause": PAUSE}).all()
        for row in due:
            following = next_time(
                Rhythm(row.rhythm),
                row.now,
                weekday=row.weekday,
                hour=row.hour,
                time_zone=row.time_zone,
            )
            connection.execute(_MOVE_ON, {"id": row.id, "next": following})
            put_message(connection, row.id, row.user_id)
    return len(due)


def put_message(
    connection: Connection, subscription: int, user: int, *, is_test: bool = False
) -> int:
    """Queue one message; return its job. A test is sent before what nobody waits for."""
    job = NewJob(
        MESSAGE,
        {"subscription": subscription, "test": is_test},
        subject=f"message {subscription}",
        requester=f"{MESSAGE}:{user}",
        pool=Pool.INTERACTIVE if is_test else Pool.BULK,
    )
    return put(connection, [job])[0]
