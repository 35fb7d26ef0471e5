"""Detect watched domains that were not checked on time, so that their watchers can be notified.

Ada's daily watch was last checked on Monday. The rules below ignore causes, so that they also catch
unforeseen ones:

- After one and a half intervals the watch is *behind*, which a punctual watch never is.
- After two intervals, on Wednesday, it is *late*, and Ada is told.
- A late watch is only *slowed* if the scheduler has *stretched* (lengthened) its interval on
  purpose, because Ada's share of requests is too small. It has *stopped* once two stretched
  intervals have passed too, or if its last attempt has failed.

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
    late_watches = t"""
        SELECT domain, payer, last_at, chosen_interval,
            CASE WHEN is_stopped THEN 'stopped' ELSE 'slowed' END AS kind
        FROM ({_watch_status_sql(every)}) statuses
        WHERE user_id = {user_id} AND is_late
        ORDER BY last_at, domain
    """
    return [
        WatchNotice(
            domain=DomainName(row.domain),
            kind=WatchConcern(row.kind),
            payer=row.payer,
            since=row.last_at,
            chosen_interval=row.chosen_interval,
        )
        for row in run_sql(connection, late_watches, plan_once=True)
    ]


def read_slowed_intervals(
    connection: Connection, user_id: int, every: timedelta | None, domains: Collection[str]
) -> dict[str, timedelta]:
    """Return the stretched check interval by domain, omitting domains that are not stretched."""
    query = t"""
        SELECT domain, chosen_interval * stretch AS every
        FROM ({_watch_status_sql(every)}) statuses
        WHERE user_id = {user_id}
            AND domain = ANY(CAST({list(domains)} AS text[]))
            AND is_stretched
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
        WHERE is_stopped AND NOT (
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
    """Return a query with one row per user and watched domain, and the state of that watch."""
    timing = t"""
        SELECT
            -- Intervals count from the last check or the start of the watch, whichever is later.
            greatest(checked_at, partly_read_at, since) AS last_at,
            -- The last complete check or, until there is one, the last check of the newest ads.
            coalesce(checked_at, partly_read_at) AS read_at,
            coalesce(every, CAST({every} AS interval)) AS chosen_interval,
            {stretch_factor_sql(t"payer", t"every", t"expected.domain")} AS stretch
    """
    last_attempt_failed = t"(attempted_at IS DISTINCT FROM read_at)"
    active_check = (
        t"SELECT FROM fetches WHERE fetches.domain = expected.domain AND state = 'active'"
    )

    # A first attempt that is running, as after a restart, gets an hour of grace.
    has_grace = t"""
        NOT {last_attempt_failed}
        AND EXISTS ({active_check} AND asked_at > now() - interval '1 hour')
    """
    is_late = t"last_at + 2 * chosen_interval < now() AND NOT ({has_grace})"

    # Intervals shrink when a provider's plan renews (`quota.began_at`). A slowed watch then gets
    # one interval to catch up, unless it has already been reported as stopped.
    is_catching_up = t"""
        stretch > 1
        AND EXISTS (SELECT FROM quota WHERE began_at + chosen_interval * stretch > now())
        AND NOT EXISTS (
            SELECT FROM watch_notices notice
            WHERE kind = 'stopped'
                AND (notice.user_id, notice.domain) = (expected.user_id, expected.domain)
        )
    """
    is_more_than_slowed = t"""
        (last_at + 2 * chosen_interval * stretch < now() AND NOT ({is_catching_up}))
        OR ({last_attempt_failed} AND NOT EXISTS ({active_check}))
    """

    return t"""
        SELECT DISTINCT ON (user_id, domain)
            user_id, domain, payer, last_at, read_at, partly_read_at, chosen_interval, stretch,
            stretch > 1 AS is_stretched,
            last_at + 1.5 * chosen_interval < now() AS is_behind,
            last_at + 1.5 * chosen_interval * stretch < now() AS is_behind_stretched,
            last_at + 2 * chosen_interval AS late_at,
            is_late,
            (is_late AND is_more_than_slowed) AS is_stopped
        FROM ({EXPECTED_CHECKS_SQL}) expected
        JOIN users ON users.id = user_id AND users.disabled_at IS NULL
        LEFT JOIN domains USING (domain)
        CROSS JOIN LATERAL ({timing}) timing
        CROSS JOIN LATERAL (
            SELECT ({is_late}) AS is_late, ({is_more_than_slowed}) AS is_more_than_slowed
        ) lateness
        WHERE chosen_interval IS NOT NULL
        -- A user may follow one domain through several lists. Keep the worst state.
        ORDER BY user_id, domain, is_stopped DESC, is_late DESC, is_behind DESC, last_at, payer
    """


def _sync_notices(connection: Connection, every: timedelta | None) -> None:
    """Add a notice when its cause begins, and delete it when the cause ends.

    This is one statement, so that all its steps see the same `statuses`.
    """
    delete_ended = t"""
        DELETE FROM watch_notices notice
        WHERE kind IN ('stopped', 'slowed', 'postponed')
            AND NOT EXISTS (
                SELECT FROM causes
                WHERE (user_id, domain, kind) = (notice.user_id, notice.domain, notice.kind)
            )
            -- A slowed notice survives the 10 days before a renewal, when leftover searches speed
            -- watches up, and the hour after it.
            AND NOT (
                kind = 'slowed'
                AND (user_id, domain) IN (SELECT user_id, domain FROM statuses)
                AND EXISTS (
                    SELECT FROM quota
                    WHERE ends_at < now() + interval '10 days'
                        OR began_at > now() - interval '1 hour'
                )
            )
    """
    # Once the domain has been checked again, a stopped notice becomes a resumed one. It keeps its
    # `position`, a serial number in the news, for 8 days, for weekly notifications.
    add_resumed = t"""
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, reason, ended_at)
        SELECT user_id, domain, 'resumed', notice.payer, since, position, reason, read_at
        FROM watch_notices notice
        JOIN statuses USING (user_id, domain)
        WHERE kind = 'stopped' AND NOT is_behind AND read_at > since + 2 * statuses.chosen_interval
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET since = excluded.since, position = excluded.position, reason = excluded.reason,
            ended_at = excluded.ended_at
    """
    # The causes without a notice, and the watches that have stopped anew since their notice.
    unreported = t"""
        SELECT causes.*, bool_or(is_due) OVER (PARTITION BY user_id, kind) AS is_any_due
        FROM causes
        LEFT JOIN watch_notices notice USING (user_id, domain, kind)
        WHERE notice.position IS NULL OR (kind = 'stopped' AND notice.since < last_at)
    """
    sync_notices = t"""
        WITH statuses AS MATERIALIZED ({_watch_status_sql(every)}),
            causes AS MATERIALIZED ({_causes_sql()}),
            ended AS ({delete_ended}),
            resumed AS ({add_resumed}),
            unreported AS ({unreported})
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, chosen_interval)
        SELECT user_id, domain, kind, payer, last_at, next_position(), chosen_interval
        FROM unreported
        WHERE is_due OR (may_join AND is_any_due)
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET payer = excluded.payer, since = excluded.since, position = excluded.position,
            reason = NULL
    """
    run_sql(connection, sync_notices)


def _causes_sql() -> Template:
    """Return a query on `statuses` with one row per watch and kind of notice that applies to it.

    An existing notice stays as long as its row does. A new notice is added if the row `is_due`.
    Watches that stop together become late one by one, so a row that `may_join` is reported early,
    along with the user's first due notice of that kind.
    """
    # With a provider, a first check counts as postponed only after its payer has agreed to it.
    is_agreed_or_free = t"""
        NOT EXISTS (SELECT FROM quota) OR partly_read_at > (
            SELECT agreed_at FROM watch_agreements
            WHERE user_id = payer AND domain = statuses.domain
        )
    """
    postponed_checks = t"""
        SELECT FROM fetches WHERE domain = statuses.domain AND postpones_full
        UNION ALL
        -- The scheduler has counted the stopped attempt's searches, and has not continued it.
        SELECT FROM stopped_checks stopped
        JOIN jobs ON jobs.id = stopped.job_id
        JOIN watch_agreements agreed ON agreed.fetch_id = stopped.id
        WHERE stopped.domain = statuses.domain AND agreed.counted_searches = jobs.searches
    """
    is_postponed = t"""
        partly_read_at IS NOT NULL AND ({is_agreed_or_free}) AND EXISTS ({postponed_checks})
    """
    return t"""
        SELECT user_id, domain, kind, payer, last_at, chosen_interval, is_due, may_join
        FROM statuses, LATERAL (VALUES
            -- kind       applies         is_due                      may_join
            ('stopped',   is_behind,      is_stopped,                 is_behind_stretched),
            ('slowed',    is_stretched,   is_late AND NOT is_stopped, true),
            ('postponed', {is_postponed}, true,                       true)
        ) cause (kind, applies, is_due, may_join)
        WHERE applies
    """
