"""Read how many paid searches each user's watches, lists and brand alerts need.

`plan_share` divides a provider's plan by these demands. `every` is the check interval of watches.
"""

from collections import defaultdict
from collections.abc import Mapping
from datetime import timedelta
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Feature
from ppcfetch.checks.lifecycle.check import IS_OUT_OF_ORDER
from ppcfetch.followed import ACTIVE_ALERTS_SQL, OWN_DOMAINS_SQL, WANTED_DOMAINS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.domain_shares import Demand
from ppcfetch.watches.budget.share import MEAN_JITTER_FACTOR

NAME_SEARCHES = ""
"""The pseudo-domain for the searches by name that a user's brand alerts send."""


def read_demands(
    connection: Connection, every: timedelta | None, quota: Quota
) -> Mapping[int, float]:
    """Return the searches a day that each user's short checks and alerts need."""
    query = t"""
        SELECT user_id, CAST(sum(checks * cost) AS float8)
        FROM ({_demands_sql(every, quota)}) demands GROUP BY user_id
    """
    return {row[0]: row[1] for row in run_sql(connection, query)}


def read_domain_demands(
    connection: Connection, every: timedelta | None, quota: Quota, user_id: int | None = None
) -> dict[int, dict[str, Demand]]:
    """Return the demands by user ID and domain: everybody's, or only those of `user_id`."""
    # One row per user and domain, followed by the fields of `Demand` in order. `quota.began_at` is
    # the start of the billing period.
    query = t"""
        SELECT user_id, domain, CAST(checks AS float8) AS checks_a_day, cost,
            CAST(interval_days AS float8),
            CAST(coalesce(
                extract(epoch FROM now() - coalesce(checked_at, partly_read_at)) / 86400, 0
            ) AS float8) AS days_since_check,
            coalesce(used, 0) AS used, coalesce(used_today, 0) AS used_today,
            domain = {NAME_SEARCHES:literal} OR own.user_id IS NOT NULL AS is_own,
            partly_read_at IS NOT NULL AS is_partly_read,
            -- A check was continued in this period, and none had completed before that.
            (continued_at >= {quota.began_at} AND used > 0) IS true AND NOT EXISTS (
                SELECT FROM fetches
                WHERE domain = domains.domain AND state = 'done' AND finished_at < continued_at
            ) AS had_first_check,
            -- Without a `mark`, the time before which all ads are stored, no short check is
            -- possible.
            mark IS NULL
                AND (SELECT {IS_OUT_OF_ORDER} FROM fetches WHERE id = complete_fetch_id) IS true
                AS is_out_of_order
        FROM ({_demands_sql(every, quota)}) demands
        LEFT JOIN domains USING (domain)
        LEFT JOIN ({OWN_DOMAINS_SQL}) own USING (user_id, domain)
        LEFT JOIN (
            SELECT user_id, domain, sum(searches) AS used,
                sum(searches) FILTER (WHERE sent_at > now() - interval '1 day') AS used_today
            FROM spending
            WHERE purpose = 'automatic' AND sent_at BETWEEN {quota.began_at} AND {quota.now}
            GROUP BY user_id, domain
        ) spent USING (user_id, domain)
        WHERE user_id = coalesce(CAST({user_id} AS bigint), user_id)
    """
    demands = defaultdict[int, dict[str, Demand]](dict)
    for watcher_id, domain, *fields in run_sql(connection, query):
        demands[watcher_id][domain] = Demand(*fields)
    return dict(demands)


def _demands_sql(every: timedelta | None, quota: Quota) -> Template:
    source = SOURCES.get(quota.source)
    has_name_search = source is not None and source.offers(Feature.NAME_SEARCH)
    # One row per user and domain: the daily `checks` that the user pays for, and their `cost` each.
    return t"""
        WITH rates AS (
            -- The checks a day that each user wants of each domain.
            SELECT user_id, domain,
                86400 / extract(epoch FROM min(coalesce(every, CAST({every} AS interval))))
                    AS checks
            FROM ({WANTED_DOMAINS_SQL}) wanted GROUP BY user_id, domain
        ), costs AS MATERIALIZED (
            -- A domain is checked at the highest rate, and its users split that cost in proportion,
            -- so each has searches for it. With rates of 1 and 3, each pays for 3/4 of their own,
            -- before jitter.
            SELECT domain, max(checks) / sum(checks) / {MEAN_JITTER_FACTOR:literal}
                AS paid_part, coalesce((
                -- A check is normally short, but reads all pages after a listing that was out of
                -- order.
                SELECT CASE
                    WHEN (SELECT {IS_OUT_OF_ORDER} FROM fetches WHERE id = complete_fetch_id)
                    THEN previous_requests ELSE short_requests END
                FROM check_sizes sizes JOIN domains USING (domain)
                -- While checks stop at their spending limit and cannot finish, each costs one page.
                WHERE domain = rates.domain AND NOT EXISTS (
                    SELECT FROM fetches
                    WHERE domain = rates.domain AND needs_consent
                        AND id > coalesce(complete_fetch_id, 0)
                        AND (until IS NOT NULL OR sizes.mark IS NULL)
                )
            ), 1) AS cost
            FROM rates GROUP BY domain
        )
        SELECT user_id, domain, checks * paid_part AS checks, cost, 1 / checks AS interval_days
        FROM rates JOIN costs USING (domain) WHERE checks IS NOT NULL
        UNION ALL
        SELECT user_id, {NAME_SEARCHES:literal}, sum(cardinality(searches)), 1, 1
        FROM ({ACTIVE_ALERTS_SQL}) alert JOIN users ON users.id = user_id
        WHERE {has_name_search} AND disabled_at IS NULL GROUP BY user_id
    """
