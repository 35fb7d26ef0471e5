"""Read the inputs from which `due_rule` decides whether a subscription's notification is due.

The package's docstring explains the columns `rhythm`, `told_position` and `told_until`.
"""

from collections.abc import Mapping, Sequence

from sqlalchemy import Connection

from ppcfetch.followed import (
    followed_domains_sql,
    list_entry_sql,
    listed_domains_sql,
    user_alerts_sql,
)
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.due_rule import QUIET_AFTER, Candidate, SubscriptionFacts


def read_candidates(connection: Connection) -> Sequence[Candidate]:
    """Return the subscriptions that may be due. They are not locked."""
    # One row per subscription that has reached `next_at` and has no notification job in progress.
    query = t"""
        SELECT sub.id, sub.id || '/' || sub.xmin AS version, now, (SELECT last_position()), rhythm,
            next_at, told_until, sent_at, waiting_since, disabled_at IS NOT NULL AS is_disabled,
            -- A status report about a watch, such as that its checks have stopped, waits to be
            -- sent.
            rhythm = 'at once' AND EXISTS (
                SELECT FROM watch_notices
                WHERE user_id = sub.user_id AND position > told_notice
                    AND (kind <> 'cost' OR since > sub.created_at)
                    AND (ended_at < sub.created_at) IS NOT true
                    AND (sub.list_id IS NULL OR domain IN (
                        SELECT domain FROM ({listed_domains_sql(t"sub.user_id")}) listed
                        WHERE list_id = sub.list_id
                    ))
            ) AS has_notices
        FROM subscriptions sub JOIN users ON users.id = user_id, clock_timestamp() AS now
        WHERE next_at <= now
            -- Disabled users are sent nothing. They are included only to skip their days without
            -- news.
            AND (disabled_at IS NULL
                OR rhythm = 'at once' AND told_until < now - CAST({QUIET_AFTER} AS interval))
            AND NOT EXISTS (
                SELECT FROM jobs WHERE kind = 'message' AND subject = 'message ' || sub.id
                    AND state IN ('queued', 'running')
            )
            -- Nobody is due while ad texts that were queued before an upgrade are still being
            -- stored, because their events get earlier positions.
            AND NOT EXISTS (SELECT FROM wording_queue WHERE retry_at IS NULL AND is_inherited)
    """
    return [Candidate(*row) for row in run_sql(connection, query)]


def read_due_facts(connection: Connection, ids: Sequence[int]) -> Mapping[int, SubscriptionFacts]:
    """Return the facts by subscription ID. Those that its frequency ignores are false or None."""
    if not ids:
        return {}
    # One row per subscription: its ID, and the fields of `SubscriptionFacts`. They are aggregated
    # from three flags per domain, `is_unreported`, `is_being_read` and `is_busy`, which the joins
    # compute.
    query = t"""
        SELECT sub.id, count(domain) > 0 AS has_domains,
            count(*) FILTER (WHERE is_unreported) > 0 AS has_unreported,
            count(*) FILTER (WHERE is_unreported AND is_being_read) > 0 AS is_being_read,
            min(attempt_ended_at) FILTER (WHERE is_unreported) AS first_check_at,
            max(attempt_ended_at) FILTER (WHERE is_unreported) AS last_check_at,
            rhythm = 'at once' AND EXISTS (
                SELECT FROM brand_alerts alert
                LEFT JOIN LATERAL ({list_entry_sql(t"sub.list_id", t"alert.domain")}) listed
                    ON true,
                LATERAL (
                    -- An alert that is new to the subscription is reported from the beginning.
                    SELECT CASE WHEN greatest(chosen_at, added_at) >= told_until THEN 0
                        ELSE told_position END AS after
                ) reported
                WHERE alert.id = ANY(ARRAY({user_alerts_sql(t"sub.user_id")}))
                    AND (sub.list_id IS NULL OR list_id IS NOT NULL AND count(followed.domain) > 0)
                    AND (EXISTS (
                        SELECT FROM brand_ads WHERE alert_id = alert.id AND position > after
                    )
                    OR EXISTS (
                        SELECT FROM brand_findings WHERE alert_id = alert.id AND position > after
                    ))
            ) AS has_findings,
            count(*) FILTER (WHERE is_busy) > 0 AS has_checks,
            count(*) FILTER (WHERE (checked_at > told_until) IS NOT true AND is_busy) > 0
                AS has_missed_checks,
            -- An upgrade is re-evaluating an unreported copy change. If it fails, the wait ends in
            -- a day.
            count(*) FILTER (WHERE domain IN (
                SELECT domain FROM phrase_rules JOIN event_queue USING (domain)
                WHERE is_upgrading AND task = 'endings' AND queued_at > now() - interval '1 day'
            ) AND EXISTS (
                SELECT FROM events
                WHERE domain = followed.domain AND position > told_position AND move IS NOT NULL
                UNION ALL SELECT FROM events
                WHERE id = ANY(held_events) AND domain = followed.domain
            )) > 0 AS awaits_new_rules
        FROM subscriptions sub
        LEFT JOIN LATERAL ({followed_domains_sql(t"sub.user_id", t"sub.list_id")}) followed ON true
        LEFT JOIN LATERAL (
            SELECT checked_at, check_ended_at, attempt_ended_at, rhythm = 'at once' AND (
                -- The domain has a new event, or the ad of a rival mentions it.
                EXISTS (
                    SELECT FROM events WHERE domain = domains.domain AND position > told_position
                )
                OR EXISTS (
                    SELECT FROM mentions WHERE client = domains.domain AND position > told_position
                )
                -- It joined the subscription after the last notification.
                OR checked_at IS NOT NULL AND greatest(since, chosen_at) >= told_until
                -- It has a new check, and every check is to be reported, or this one was incomplete
                -- or lost nearly all ads.
                OR attempt_ended_at > told_until AND (
                    even_if_nothing OR attempted_at IS DISTINCT FROM checked_at
                    OR complete_fetch_id IN (SELECT id FROM fetches WHERE shrunk)
                )
                -- A new check may have confirmed a deferred event.
                OR held_events <> '{{}}' AND EXISTS (
                    SELECT FROM events WHERE id = ANY(held_events) AND domain = domains.domain
                ) AND check_ended_at > told_until
            ) AS is_unreported
            FROM (
                -- The domain's times are those of its result, which a delayed check dates before
                -- its end.
                SELECT domain, checked_at, attempted_at, complete_fetch_id,
                    greatest(checked_at, ended.finished_at) AS check_ended_at,
                    greatest(attempted_at, ended.finished_at) AS attempt_ended_at
                FROM domains LEFT JOIN LATERAL (
                    SELECT finished_at FROM fetches
                    WHERE id = complete_fetch_id AND as_of IS NOT NULL
                ) ended ON true
                -- OFFSET 0 stops the planner from scanning all domains for each subscription.
                WHERE domain = followed.domain OFFSET 0
            ) domains
        ) stored ON true
        CROSS JOIN LATERAL (
            -- The ads of the domain are still being downloaded or analysed.
            SELECT EXISTS (
                    SELECT FROM jobs WHERE kind = 'previews' AND subject = followed.domain
                        AND state IN ('queued', 'running')
                ) OR EXISTS (SELECT FROM preview_backlog WHERE domain = followed.domain AND ads > 0)
                OR EXISTS (
                    SELECT FROM event_queue
                    WHERE domain = followed.domain AND task IN ('activity', 'summary')
                )
                OR EXISTS (SELECT FROM wording_queue WHERE domain = followed.domain)
                    AS is_being_read
        ) reading
        CROSS JOIN LATERAL (
            -- A check is in progress, for which a digest may wait.
            SELECT rhythm <> 'at once' AND (
                EXISTS (SELECT FROM fetches WHERE domain = followed.domain AND state = 'active')
                OR check_ended_at > next_at AND is_being_read
            ) AS is_busy
        ) checking
        WHERE sub.id = ANY({ids}) GROUP BY sub.id
    """
    rows = run_sql(connection, query).all()
    # As for `Candidate`, the columns must be in the order of the fields.
    return {row.id: SubscriptionFacts(*row[1:]) for row in rows}
