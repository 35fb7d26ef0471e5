"""Detect watched domains that were not checked on time, so that their watchers can be notified.

A watch is *late* after two intervals without a check: a daily watch that was last checked on Monday
is late on Wednesday. The rule ignores causes, so it also catches unforeseen ones. A late watch is
*stopped*, or only *slowed* if the scheduler has stretched (lengthened) its interval on purpose,
because the user's share of requests is too small.

Pages and alarms compute this on demand, so they need no worker; `watch_notices` only stores what
notifications must report once. `every` is the site's check interval for watches.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import StrEnum
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import EXPECTED_CHECKS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.share import stretch_factor_sql

# Conditions on one watch in `_watch_status_sql`, which defines their columns.
# A first attempt that is running, as after a restart, gets an hour of grace.
_HAS_NO_GRACE = t"""(
    attempted_at IS DISTINCT FROM read_at OR NOT EXISTS (
        SELECT FROM fetches WHERE fetches.domain = expected.domain AND state = 'active'
            AND asked_at > now() - interval '1 hour'
    )
)"""
# Intervals shrink when a provider's plan renews, so a slowed watch gets one interval to catch up.
_IS_CATCHING_UP = t"""(
    stretch > 1 AND EXISTS (SELECT FROM quota WHERE began_at + chosen * stretch > now())
    AND NOT EXISTS (
        SELECT FROM watch_notices notice WHERE kind = 'stopped'
            AND (notice.user_id, notice.domain) = (expected.user_id, expected.domain)
    )
)"""
# The latest attempt has ended early, and no other is running.
_IS_FAILING = t"""attempted_at IS DISTINCT FROM read_at AND NOT EXISTS (
    SELECT FROM fetches WHERE fetches.domain = expected.domain AND state = 'active'
)"""


# The domain's first check is unfinished and has been put off. With a provider, this counts only
# after the payer has agreed to the check.
_IS_FIRST_CHECK_POSTPONED = t"""partly_read_at IS NOT NULL AND (
    NOT EXISTS (SELECT FROM quota) OR partly_read_at > (
        SELECT agreed_at FROM watch_agreements WHERE user_id = payer AND domain = statuses.domain
    )
) AND EXISTS (
    SELECT FROM fetches WHERE domain = statuses.domain AND postpones_full
    UNION ALL  -- The scheduler has counted the stopped attempt, and has not continued it.
    SELECT FROM stopped_checks stopped JOIN jobs ON jobs.id = job_id
    JOIN watch_agreements agreed ON agreed.fetch_id = stopped.id
    WHERE stopped.domain = statuses.domain AND counted_searches = jobs.searches
)"""


class WatchConcern(StrEnum):
    """The kinds of notice about a watch itself, as opposed to news about the domain's ads."""

    STOPPED = "stopped"
    SLOWED = "slowed"
    POSTPONED = "postponed"
    """The rest of a first check does not fit into the share."""
    COST = "cost"
    """The domain has grown, so its checks cost more."""
    ASKING = "asking"
    """The first check waits for the watcher's agreement; see `agreements`."""
    RESUMED = "resumed"
    """The watch had stopped, and has been checked since."""


@dataclass(frozen=True, slots=True)
class WatchNotice:
    """A notice to a user about the state of one watch."""

    domain: DomainName
    kind: WatchConcern
    payer: int
    """The ID of the user whose share the checks use."""
    since: datetime
    """For a late watch, the time of its last check or of its start, whichever is later."""
    reason: str = ""
    """For a watch that has resumed, why it had stopped."""
    chosen_interval: timedelta | None = None
    """The configured check interval, before any stretching."""


def read_late_watches(
    connection: Connection, user_id: int, every: timedelta | None
) -> list[WatchNotice]:
    """Return a user's late watches, the longest unchecked first."""
    query = t"""
        SELECT domain, payer, last_at AS since, chosen,
            CASE WHEN is_overdue THEN 'stopped' ELSE 'slowed' END AS kind
        FROM ({_watch_status_sql(every)}) statuses
        WHERE user_id = {user_id} AND is_late ORDER BY last_at, domain
    """
    rows = run_sql(connection, query, plan_once=True)
    return [
        WatchNotice(
            DomainName(row.domain), WatchConcern(row.kind), row.payer, row.since, "", row.chosen
        )
        for row in rows
    ]


def read_slowed_intervals(
    connection: Connection, user_id: int, every: timedelta | None, domains: Collection[str]
) -> dict[str, timedelta]:
    """Return the stretched check interval by domain, omitting domains that are not stretched."""
    query = t"""
        SELECT domain, chosen * stretch AS every FROM ({_watch_status_sql(every)}) statuses
        WHERE user_id = {user_id} AND domain = ANY(CAST({list(domains)} AS text[])) AND is_stretched
            AND EXISTS (SELECT FROM facts WHERE name = 'stretch' AND value <> '{{}}')
    """
    rows = run_sql(connection, query, plan_once=True)
    return {row.domain: row.every for row in rows}


def count_stopped(
    connection: Connection, every: timedelta | None, *, is_for_alarm: bool = False
) -> tuple[int, str | None]:
    """Return the number of domains with a stopped watch, and the longest unchecked domain.

    For an alarm, a check that stopped at its spending ceiling counts for only a day. It may never
    fit its share, and a permanent alarm would hide the next problem.
    """
    query = t"""
        SELECT count(DISTINCT domain) AS domains, (array_agg(domain ORDER BY last_at))[1] AS oldest
        FROM ({_watch_status_sql(every)}) statuses
        WHERE is_late AND is_overdue AND NOT (
            {is_for_alarm} AND late_at < now() - interval '1 day'
            AND domain IN (SELECT domain FROM stopped_checks)
        )
    """
    row = run_sql(connection, query).one()
    return row.domains, row.oldest


def record_late_watches(connection: Connection, every: timedelta | None) -> None:
    """Store the notices that notifications must report, and delete obsolete notices.

    Commit soon: once a notice is stored, this transaction blocks checks from finishing.
    """
    delete_old_resumed = t"""
        DELETE FROM watch_notices
        WHERE position IS NOT NULL AND ended_at < now() - interval '8 days'
    """
    run_sql(connection, delete_old_resumed)
    _sync_notices(connection, every)


def _watch_status_sql(every: timedelta | None) -> Template:
    """Return a query with one row per user and watched domain, with its worst status.

    `chosen` is the configured interval, and `stretch` the factor by which the scheduler lengthens
    it.
    """
    return t"""
        SELECT DISTINCT ON (user_id, domain) user_id, domain, payer, last_at,
            stretch > 1 AS is_stretched,
            is_late, is_overdue, partly_read_at, read_at, chosen, stretch,
            last_at + 2 * chosen AS late_at,
            -- A punctual watch is never half an interval behind schedule.
            last_at + 1.5 * chosen < now() AS is_behind,
            last_at + 1.5 * chosen * stretch < now() AS is_behind_stretched
        FROM ({EXPECTED_CHECKS_SQL}) expected
        JOIN users ON users.id = user_id AND disabled_at IS NULL
        LEFT JOIN domains USING (domain)
        CROSS JOIN LATERAL (
            -- Intervals count from the last check or the start of the watch, whichever is later.
            SELECT greatest(checked_at, partly_read_at, since) AS last_at,
                -- The last complete check or, until there is one, the last check of the newest ads.
                -- If `attempted_at` differs from it, the latest attempt ended early.
                coalesce(checked_at, partly_read_at) AS read_at,
                coalesce(every, CAST({every} AS interval)) AS chosen,
                {stretch_factor_sql(t"payer", t"every", t"expected.domain")} AS stretch
        ) timing
        CROSS JOIN LATERAL (
            SELECT last_at + 2 * chosen < now() AND {_HAS_NO_GRACE} AS is_late,
                -- A late watch that is also overdue is stopped. Otherwise it is only slowed.
                last_at + 2 * chosen * stretch < now() AND NOT {_IS_CATCHING_UP}
                    OR {_IS_FAILING} AS is_overdue
        ) lateness
        WHERE chosen IS NOT NULL
        ORDER BY user_id, domain, is_late AND is_overdue DESC, is_late DESC, is_behind DESC,
            last_at, payer
    """


def _sync_notices(connection: Connection, every: timedelta | None) -> None:
    """Add a notice when its cause begins, and delete it when the cause ends."""
    # A notice's `position` is its serial number in the news.
    statement = t"""
        WITH statuses AS MATERIALIZED ({_watch_status_sql(every)}), causes AS MATERIALIZED (
            -- One row per watch and kind of notice. Each kind has three conditions:
            --   `lasts`       an existing notice stays
            --   `begins`      a new notice is added
            --   `goes_along`  a new notice is added if one of this kind begins for the same user
            SELECT user_id, domain, kind, payer, last_at, chosen, begins, goes_along
            FROM statuses, LATERAL (VALUES
                ('stopped', is_behind, is_late AND is_overdue, is_behind_stretched),
                ('slowed', is_stretched, is_late AND NOT is_overdue, true),
                ('postponed', {_IS_FIRST_CHECK_POSTPONED}, true, true)
            ) cause (kind, lasts, begins, goes_along)
            WHERE lasts
        ), ended AS (
            DELETE FROM watch_notices notice
            WHERE kind IN ('stopped', 'slowed', 'postponed') AND NOT EXISTS (
                SELECT FROM causes
                WHERE (user_id, domain, kind) = (notice.user_id, notice.domain, notice.kind)
            ) AND NOT (
                -- A slowed notice survives the 10 days before a renewal, when leftover searches
                -- speed watches up, and the hour after it.
                kind = 'slowed' AND (user_id, domain) IN (SELECT user_id, domain FROM statuses)
                AND EXISTS (
                    SELECT FROM quota
                    WHERE ends_at < now() + interval '10 days'
                        OR began_at > now() - interval '1 hour'
                )
            )
        ), resumed AS (
            -- Once the domain has been checked again, a stopped notice becomes a resumed one. That
            -- keeps its position for 8 days, for weekly notifications.
            INSERT INTO watch_notices
                (user_id, domain, kind, payer, since, position, reason, ended_at)
            SELECT user_id, domain, 'resumed', notice.payer, since, position, reason, read_at
            FROM watch_notices notice JOIN statuses USING (user_id, domain)
            WHERE kind = 'stopped' AND NOT is_behind AND read_at > since + 2 * chosen
            ON CONFLICT (user_id, domain, kind) DO UPDATE SET since = excluded.since,
                position = excluded.position, reason = excluded.reason, ended_at = excluded.ended_at
        ), unreported AS (
            -- Watches that stop together become late one by one, so the others go along with the
            -- first.
            SELECT causes.*, bool_or(begins) OVER (PARTITION BY user_id, kind) AS any_begins
            FROM causes LEFT JOIN watch_notices notice USING (user_id, domain, kind)
            WHERE notice.position IS NULL OR kind = 'stopped' AND notice.since < last_at
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, chosen_interval)
        SELECT user_id, domain, kind, payer, last_at, next_position(), chosen
        FROM unreported WHERE begins OR goes_along AND any_begins
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET payer = excluded.payer, since = excluded.since, position = excluded.position,
            reason = NULL
    """
    run_sql(connection, statement)
