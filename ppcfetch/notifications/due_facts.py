"""Read the facts from which `due_rule` decides whether a subscription's notification is due.

For example, a user wants news "at once", and a check has just found new ads for one of the user's
domains. The facts say that there is something to report, but that the ads' text is still being
read. `due_rule` then waits a little, so that the e-mail can quote the ads.

These columns of `subscriptions` say what the user has had so far:

- `rhythm` is the chosen frequency, such as "at once". `next_at` is when a notification may be due.
- `told_position` is the serial number of the last event reported, and `told_notice` that of the
  last notice about a watch. `told_until` is the time up to which news has been reported.
- `chosen_at` is when the user last chose another domain list for the subscription.
- `held_events` has the IDs of the events that were deferred to a later notification.
"""

from collections.abc import Mapping, Sequence
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.followed import (
    followed_domains_sql,
    list_entry_sql,
    user_alerts_sql,
    visible_list_entries_sql,
)
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.notifications.due_rule import QUIET_AFTER, Candidate, SubscriptionFacts
from ppcfetch.notifications.paused_alerts import UNREPORTED_PAUSES_SQL


def read_candidates(connection: Connection) -> Sequence[Candidate]:
    """Return the subscriptions that have reached `next_at` and have no job. They are not locked."""
    candidates = t"""
        SELECT subscriptions.id,
            -- PostgreSQL changes `xmin` with every update, so `due` can see if the row has changed.
            subscriptions.id || '/' || subscriptions.xmin AS version,
            clock.now,
            (SELECT last_position()) AS last_position,
            rhythm AS frequency,
            told_until AS notified_until,
            next_at, sent_at, waiting_since,
            users.disabled_at IS NOT NULL AS is_disabled,
            rhythm = 'at once' AND EXISTS (
                -- A report about a watch, such as that its checks have stopped, waits to be sent.
                SELECT FROM watch_notices
                WHERE watch_notices.user_id = subscriptions.user_id
                    AND watch_notices.position > subscriptions.told_notice
                    -- Skip cost increases and resolved problems that predate the subscription.
                    AND (kind <> 'cost' OR watch_notices.since > subscriptions.created_at)
                    AND (
                        watch_notices.ended_at IS NULL
                        OR watch_notices.ended_at >= subscriptions.created_at
                    )
                    AND (subscriptions.list_id IS NULL OR watch_notices.domain IN (
                        SELECT domain
                        FROM ({visible_list_entries_sql(t"subscriptions.user_id")}) listed
                        WHERE listed.list_id = subscriptions.list_id
                    ))
            ) AS has_watch_notices,
            rhythm = 'at once' AND EXISTS ({UNREPORTED_PAUSES_SQL}) AS has_paused_alerts
        FROM subscriptions
        JOIN users ON users.id = subscriptions.user_id,
        clock_timestamp() AS clock (now)
        WHERE next_at <= clock.now
            -- A disabled user is sent nothing, but `due` still advances `told_until` after a day
            -- without news; see `due_rule.is_quiet`.
            AND (
                users.disabled_at IS NULL
                OR (rhythm = 'at once' AND told_until < clock.now - CAST({QUIET_AFTER} AS interval))
            )
            AND NOT EXISTS (
                SELECT FROM jobs
                WHERE kind = 'message' AND subject = 'message ' || subscriptions.id
                    AND state IN ('queued', 'running')
            )
            -- Nobody is due while ad texts that an earlier release queued (`is_inherited`) are
            -- still being stored, because their events get earlier positions.
            AND NOT EXISTS (SELECT FROM wording_queue WHERE retry_at IS NULL AND is_inherited)
    """
    return [Candidate(**row) for row in run_sql(connection, candidates).mappings()]


def read_due_facts(connection: Connection, ids: Sequence[int]) -> Mapping[int, SubscriptionFacts]:
    """Return the facts by subscription ID. Facts that a frequency ignores are false or None."""
    if not ids:
        return {}
    followed_domains = followed_domains_sql(t"subscriptions.user_id", t"subscriptions.list_id")
    last_check = _last_check_sql(t"followed.domain", t"followed.since")
    # The joins give one row per subscription and domain, which are summed up per subscription.
    facts_per_subscription = t"""
        SELECT subscriptions.id,
            count(followed.domain) > 0 AS has_domains,
            count(*) FILTER (WHERE last_check.is_unreported) > 0 AS has_unreported_changes,
            count(*) FILTER (WHERE last_check.is_unreported AND ad_texts.is_being_read) > 0
                AS is_being_read,
            min(last_check.attempt_ended_at) FILTER (WHERE last_check.is_unreported)
                AS first_check_at,
            max(last_check.attempt_ended_at) FILTER (WHERE last_check.is_unreported)
                AS last_check_at,
            subscriptions.rhythm = 'at once'
                -- A list that is no longer shared has no domains, and reports no alerts either.
                AND (subscriptions.list_id IS NULL OR count(followed.domain) > 0)
                AND {_has_unreported_findings()} AS has_findings,
            count(*) FILTER (WHERE digest.may_wait) > 0 AS has_running_checks,
            count(*) FILTER (
                -- The domain has had no complete check since the last notification, or none at all.
                WHERE (last_check.checked_at > subscriptions.told_until) IS NOT true
                    AND digest.may_wait
            ) > 0 AS would_miss_checks,
            count(*) FILTER (WHERE {_awaits_new_rules(t"followed.domain")}) > 0 AS awaits_new_rules
        FROM subscriptions
        LEFT JOIN LATERAL ({followed_domains}) followed ON true
        LEFT JOIN LATERAL ({last_check}) last_check ON true
        CROSS JOIN LATERAL (SELECT {_is_being_read(t"followed.domain")} AS is_being_read) ad_texts
        CROSS JOIN LATERAL (
            -- A daily or weekly notification may wait for an active check. It may also wait while
            -- the ads are read after a check that ended when the notification was already due.
            SELECT subscriptions.rhythm <> 'at once' AND (
                EXISTS (SELECT FROM fetches WHERE domain = followed.domain AND state = 'active')
                OR (last_check.check_ended_at > subscriptions.next_at AND ad_texts.is_being_read)
            ) AS may_wait
        ) digest
        WHERE subscriptions.id = ANY({ids})
        GROUP BY subscriptions.id
    """
    facts = {}
    for row in run_sql(connection, facts_per_subscription).mappings():
        columns = dict(row)
        subscription_id = columns.pop("id")
        facts[subscription_id] = SubscriptionFacts(**columns)
    return facts


# The functions below return parts of that statement, and may refer to its row of `subscriptions`.


def _last_check_sql(domain: Template, followed_since: Template) -> Template:
    """Return a query of one row: when a domain's checks ended, and whether it has news to report.

    Suppose that Monday's complete check was delayed and ended on Tuesday, and Wednesday's failed.
    Then `checked_at` is Monday, `check_ended_at` is Tuesday, and `attempt_ended_at` is Wednesday.
    """
    return t"""
        SELECT checked_at, check_ended_at, attempt_ended_at,
            subscriptions.rhythm = 'at once' AND (
                -- The domain has a new event.
                EXISTS (
                    SELECT FROM events
                    WHERE events.domain = latest.domain AND position > subscriptions.told_position
                )
                -- A rival's ad has begun to mention the domain.
                OR EXISTS (
                    SELECT FROM mentions
                    WHERE client = latest.domain AND position > subscriptions.told_position
                )
                -- The domain joined the subscription after the last notification.
                OR (
                    checked_at IS NOT NULL
                    AND greatest({followed_since}, subscriptions.chosen_at)
                        >= subscriptions.told_until
                )
                -- There is a new check, and one of three reasons to report the check itself.
                OR (attempt_ended_at > subscriptions.told_until AND (
                    -- The user wants to hear of every check.
                    subscriptions.even_if_nothing
                    -- The check was incomplete.
                    OR attempted_at IS DISTINCT FROM checked_at
                    -- The check found hardly any of the ads that it expected.
                    OR complete_fetch_id IN (SELECT id FROM fetches WHERE shrunk)
                ))
                -- A new check may have confirmed a deferred event.
                OR (
                    subscriptions.held_events <> '{{}}'
                    AND EXISTS (
                        SELECT FROM events
                        WHERE id = ANY(subscriptions.held_events) AND events.domain = latest.domain
                    )
                    AND check_ended_at > subscriptions.told_until
                )
            ) AS is_unreported
        FROM (
            SELECT domain, checked_at, attempted_at, complete_fetch_id,
                greatest(checked_at, delayed_check.finished_at) AS check_ended_at,
                greatest(attempted_at, delayed_check.finished_at) AS attempt_ended_at
            FROM domains
            LEFT JOIN LATERAL (
                SELECT finished_at FROM fetches
                WHERE fetches.id = domains.complete_fetch_id
                    AND as_of IS NOT NULL  -- Only a delayed check has this earlier time.
            ) delayed_check ON true
            WHERE domains.domain = {domain}
            OFFSET 0  -- Stops the planner from scanning all domains for each subscription.
        ) latest
    """


def _is_being_read(domain: Template) -> Template:
    """Return the condition that a domain's ads are still being downloaded or analysed."""
    return t"""(
        EXISTS (
            SELECT FROM jobs
            WHERE kind = 'previews' AND subject = {domain} AND state IN ('queued', 'running')
        )
        OR EXISTS (SELECT FROM preview_backlog WHERE domain = {domain} AND ads > 0)
        OR EXISTS (
            SELECT FROM event_queue WHERE domain = {domain} AND task IN ('activity', 'summary')
        )
        OR EXISTS (SELECT FROM wording_queue WHERE domain = {domain})
    )"""


def _has_unreported_findings() -> Template:
    """Return the condition that one of the subscription's brand alerts has found something new."""
    list_entry = list_entry_sql(t"subscriptions.list_id", t"brand_alerts.domain")
    return t"""EXISTS (
        SELECT FROM brand_alerts
        LEFT JOIN LATERAL ({list_entry}) list_entry ON true,
        LATERAL (
            -- An alert that is new to the subscription is reported from the beginning.
            SELECT CASE
                WHEN greatest(subscriptions.chosen_at, list_entry.added_at)
                    >= subscriptions.told_until THEN 0
                ELSE subscriptions.told_position
            END AS position
        ) reported
        WHERE brand_alerts.id = ANY(ARRAY({user_alerts_sql(t"subscriptions.user_id")}))
            -- A subscription to a list covers only the alerts for that list's domains.
            AND (subscriptions.list_id IS NULL OR list_entry.list_id IS NOT NULL)
            AND (
                EXISTS (
                    SELECT FROM brand_ads
                    WHERE alert_id = brand_alerts.id AND brand_ads.position > reported.position
                )
                OR EXISTS (
                    SELECT FROM brand_findings
                    WHERE alert_id = brand_alerts.id AND brand_findings.position > reported.position
                )
            )
    )"""


def _awaits_new_rules(domain: Template) -> Template:
    """Return the condition that an upgrade is re-evaluating a domain's unreported copy changes."""
    return t"""(
        {domain} IN (
            SELECT domain FROM phrase_rules JOIN event_queue USING (domain)
            WHERE is_upgrading AND task = 'endings'
                AND queued_at > now() - interval '1 day'  -- If the upgrade fails, stop waiting.
        )
        AND EXISTS (
            -- Only a copy change, such as a price cut, has a `move`.
            SELECT FROM events
            WHERE domain = {domain} AND position > subscriptions.told_position AND move IS NOT NULL
            UNION ALL
            SELECT FROM events
            WHERE id = ANY(subscriptions.held_events) AND domain = {domain}
        )
    )"""
