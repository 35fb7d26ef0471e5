"""Read how many paid searches each user's watches, lists and brand alerts need.

A daily watch of a domain whose check reads three pages has a *demand* of about three searches a
day. `plan_share` divides a provider's plan by these demands. Throughout, `every` is the check
interval of watches; lists and alerts have their own.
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
"""Brand alerts also search the archive for advertisers' names. Those searches belong to no domain,
so their demand is filed under this key."""

# Whether the archive listed a domain's ads out of order during its last complete check.
_WAS_OUT_OF_ORDER = t"(SELECT {IS_OUT_OF_ORDER} FROM fetches WHERE id = domains.complete_fetch_id)"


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
    # A check was continued in this billing period, and none had completed before that.
    had_first_check = t"""
        (continued_at >= {quota.began_at} AND used > 0) IS true
        AND NOT EXISTS (
            SELECT FROM fetches
            WHERE domain = domains.domain AND state = 'done' AND finished_at < continued_at
        )
    """
    # A check of only the recent ads needs a `mark`, the time before which all ads are stored.
    is_out_of_order = t"mark IS NULL AND {_WAS_OUT_OF_ORDER} IS true"
    spending_in_period = t"""
        SELECT user_id, domain,
            sum(searches) AS used,
            sum(searches) FILTER (WHERE sent_at > now() - interval '1 day') AS used_today
        FROM spending
        WHERE purpose = 'automatic' AND sent_at BETWEEN {quota.began_at} AND {quota.now}
        GROUP BY user_id, domain
    """
    # One row per user and domain. `Demand` explains the columns.
    query = t"""
        SELECT user_id, domain, cost,
            CAST(checks AS float8) AS checks_a_day,
            CAST(interval_days AS float8) AS interval_days,
            CAST(coalesce(
                extract(epoch FROM now() - coalesce(checked_at, partly_read_at)) / 86400, 0
            ) AS float8) AS days_since_check,
            coalesce(used, 0) AS used,
            coalesce(used_today, 0) AS used_today,
            (domain = {NAME_SEARCHES:literal} OR own.user_id IS NOT NULL) AS is_own,
            partly_read_at IS NOT NULL AS is_partly_read,
            ({had_first_check}) AS had_first_check,
            ({is_out_of_order}) AS is_out_of_order
        FROM ({_demands_sql(every, quota)}) demands
        LEFT JOIN domains USING (domain)
        LEFT JOIN ({OWN_DOMAINS_SQL}) own USING (user_id, domain)
        LEFT JOIN ({spending_in_period}) spent USING (user_id, domain)
        WHERE user_id = coalesce(CAST({user_id} AS bigint), user_id)
    """
    demands = defaultdict[int, dict[str, Demand]](dict)
    for row in run_sql(connection, query):
        demands[row.user_id][row.domain] = Demand(
            checks_a_day=row.checks_a_day,
            cost=row.cost,
            interval_days=row.interval_days,
            days_since_check=row.days_since_check,
            used=row.used,
            used_today=row.used_today,
            is_own=row.is_own,
            is_partly_read=row.is_partly_read,
            had_first_check=row.had_first_check,
            is_out_of_order=row.is_out_of_order,
        )
    return dict(demands)


def _demands_sql(every: timedelta | None, quota: Quota) -> Template:
    """Return a query with one row per user and domain.

    `checks` is the number of checks a day that the user pays for, and `cost` the searches of each.
    """
    source = SOURCES.get(quota.source)
    has_name_search = source is not None and source.offers(Feature.NAME_SEARCH)

    # The checks a day that each user wants of each domain.
    rates = t"""
        SELECT user_id, domain,
            86400 / extract(epoch FROM min(coalesce(every, CAST({every} AS interval)))) AS checks
        FROM ({WANTED_DOMAINS_SQL}) wanted
        GROUP BY user_id, domain
    """
    # A check normally reads only the recent ads, but all of them after a listing out of order.
    usual_cost = t"""
        SELECT CASE WHEN {_WAS_OUT_OF_ORDER} THEN previous_requests ELSE short_requests END
        FROM check_sizes
        JOIN domains USING (domain)
        WHERE domain = rates.domain
            -- While checks stop at their spending limit and cannot finish, each costs one page.
            AND NOT EXISTS (
                SELECT FROM fetches
                WHERE domain = rates.domain AND needs_consent
                    AND id > coalesce(complete_fetch_id, 0)
                    -- Even a check of recent ads has stopped, or no such check is possible.
                    AND (until IS NOT NULL OR check_sizes.mark IS NULL)
            )
    """
    # A domain is checked at the highest rate, and its users split that cost in proportion, so each
    # has searches for it. If Ada wants 1 check a day and Bob 3, then 3 checks serve both, and each
    # pays for 3/4 of the checks that they want. Jitter makes the checks a little rarer still.
    costs = t"""
        SELECT domain,
            max(checks) / sum(checks) / {MEAN_JITTER_FACTOR:literal} AS paid_part,
            coalesce(({usual_cost}), 1) AS cost
        FROM rates
        GROUP BY domain
    """
    return t"""
        WITH rates AS ({rates}), costs AS MATERIALIZED ({costs})
        SELECT user_id, domain, checks * paid_part AS checks, cost, 1 / checks AS interval_days
        FROM rates
        JOIN costs USING (domain)
        WHERE checks IS NOT NULL
        UNION ALL
        -- Each name that an alert searches for costs one search a day.
        SELECT user_id, {NAME_SEARCHES:literal}, sum(cardinality(searches)), 1, 1
        FROM ({ACTIVE_ALERTS_SQL}) alert
        JOIN users ON users.id = user_id
        WHERE {has_name_search} AND users.disabled_at IS NULL
        GROUP BY user_id
    """
