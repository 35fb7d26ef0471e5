"""Store notices about late watches, so that notifications report each problem only once.

When Ada's watch stops, a "stopped" row in `watch_notices` gets a `position`, its serial number in
the news. Once the domain has been checked again, a "resumed" row takes its place. `lateness` says
when a watch counts as stopped or slowed.
"""

from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.lateness.lateness import watch_status_sql


def record_late_watches(connection: Connection, watch_interval: timedelta | None) -> None:
    """Add a notice when its cause begins, and delete it when the cause ends.

    Commit soon: once a notice is stored, this transaction blocks checks from finishing.
    """
    # A resumed notice is kept for 8 days, so that weekly notifications see it too.
    delete_old_resumed = t"""
        DELETE FROM watch_notices
        WHERE position IS NOT NULL AND ended_at < now() - interval '8 days'
    """
    run_sql(connection, delete_old_resumed)

    # This is one statement, so that all its steps see the same `statuses`.
    sync_notices = t"""
        WITH statuses AS MATERIALIZED ({watch_status_sql(watch_interval)}),
        causes AS MATERIALIZED ({_causes_sql()}),
        ended AS ({_delete_ended_sql()}),
        resumed AS ({_add_resumed_sql()}),
        unreported AS (
            SELECT causes.*,
                bool_or(must_report) OVER (PARTITION BY user_id, kind) AS is_kind_reported
            FROM causes
            LEFT JOIN watch_notices notice USING (user_id, domain, kind)
            -- The cause has no notice yet, or the watch has stopped anew since its notice.
            WHERE notice.position IS NULL OR (kind = 'stopped' AND notice.since < waiting_since)
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, chosen_interval)
        SELECT user_id, domain, kind, payer, waiting_since, next_position(), chosen_interval
        FROM unreported
        -- Watches that stop together become late one by one. So that the user gets one message,
        -- those that are nearly late are reported along with the first.
        WHERE must_report OR (may_report_early AND is_kind_reported)
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET payer = excluded.payer, since = excluded.since, position = excluded.position,
            reason = NULL
    """
    run_sql(connection, sync_notices)


def _causes_sql() -> Template:
    """Return a query on `statuses` with one row per watch and kind of notice that applies to it.

    An existing notice stays as long as its row does. A new one is added if `must_report` is true.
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
        SELECT user_id, domain, kind, payer, waiting_since, chosen_interval,
            must_report, may_report_early
        FROM statuses, LATERAL (VALUES
            -- kind       applies         must_report                 may_report_early
            ('stopped',   is_behind,      is_stopped,                 is_behind_stretched),
            ('slowed',    is_stretched,   is_late AND NOT is_stopped, true),
            ('postponed', {is_postponed}, true,                       true)
        ) cause (kind, applies, must_report, may_report_early)
        WHERE applies
    """


def _delete_ended_sql() -> Template:
    return t"""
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


def _add_resumed_sql() -> Template:
    """Return a statement that adds a resumed notice for each stopped watch that is back on time."""
    return t"""
        INSERT INTO watch_notices (user_id, domain, kind, payer, since, position, reason, ended_at)
        SELECT user_id, domain, 'resumed', notice.payer, since, position, reason, last_success_at
        FROM watch_notices notice
        JOIN statuses USING (user_id, domain)
        WHERE kind = 'stopped'
            AND NOT is_behind
            AND last_success_at > since + 2 * statuses.chosen_interval
        ON CONFLICT (user_id, domain, kind) DO UPDATE
        SET since = excluded.since, position = excluded.position, reason = excluded.reason,
            ended_at = excluded.ended_at
    """
