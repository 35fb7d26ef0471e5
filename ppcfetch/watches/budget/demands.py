"""Read how many paid searches each user's watches, lists and brand alerts need.

A daily watch of a domain whose check reads three pages has a *demand* of about three searches a
day. `plan_share` divides a provider's plan by these demands. The `watch_interval` applies to
watches, while lists and alerts have their own intervals.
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
    connection: Connection, watch_interval: timedelta | None, quota: Quota
) -> Mapping[int, float]:
    """Return the searches a day that each user's short checks and alerts need."""
    query = t"""
        SELECT user_id, CAST(sum(paid_checks * cost) AS float8)
        FROM ({_demands_sql(watch_interval, quota)}) demands GROUP BY user_id
    """
    return {row[0]: row[1] for row in run_sql(connection, query)}


def read_domain_demands(
    connection: Connection,
    watch_interval: timedelta | None,
    quota: Quota,
    user_id: int | None = None,
) -> dict[int, dict[str, Demand]]:
    """Return the demands by user ID and domain: everybody's, or only those of `user_id`."""
    had_first_check = t"""
        -- The scheduler has resumed a stopped check in this billing period, and this user has paid.
        (domains.continued_at >= {quota.began_at} AND spent.used > 0) IS true
        -- It was the domain's first check, since none had completed before.
        AND NOT EXISTS (
            SELECT FROM fetches
            WHERE domain = domains.domain AND state = 'done' AND finished_at < domains.continued_at
        )
    """
    # A check of only the recent ads needs a `mark`, the time before which all ads are stored.
    is_out_of_order = t"domains.mark IS NULL AND {_WAS_OUT_OF_ORDER} IS true"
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
            CAST(paid_checks AS float8) AS checks_a_day,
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
        FROM ({_demands_sql(watch_interval, quota)}) demands
        LEFT JOIN domains USING (domain)
        LEFT JOIN ({OWN_DOMAINS_SQL}) own USING (user_id, domain)
        LEFT JOIN ({spending_in_period}) spent USING (user_id, domain)
        WHERE user_id = coalesce(CAST({user_id} AS bigint), user_id)
    """
    demands = defaultdict[int, dict[str, Demand]](dict)
    for row in run_sql(connection, query):
        columns = row._asdict()
        del columns["user_id"], columns["domain"]
        demands[row.user_id][row.domain] = Demand(**columns)
    return dict(demands)


def _demands_sql(watch_interval: timedelta | None, quota: Quota) -> Template:
    """Return a query with one row per user and domain.

    `paid_checks` is the daily number of checks that the user pays for, at `cost` searches each.
    """
    source = SOURCES.get(quota.source)
    has_name_search = source is not None and source.offers(Feature.NAME_SEARCH)

    # `wanted.every` is the interval of a list or an alert, and null for a watch.
    shortest_interval = t"min(coalesce(wanted.every, CAST({watch_interval} AS interval)))"
    rates = t"""
        SELECT user_id, domain, 86400 / extract(epoch FROM {shortest_interval}) AS wanted_checks
        FROM ({WANTED_DOMAINS_SQL}) wanted
        GROUP BY user_id, domain
    """
    # A domain is checked at the highest rate, and its users split that cost in proportion, so each
    # has searches for it. If Ada wants 1 check a day and Bob 3, then 3 checks serve the 4 that are
    # wanted, and each pays for 3/4 of theirs. Random delays (jitter) make checks a little rarer.
    costs = t"""
        SELECT domain,
            max(wanted_checks) / sum(wanted_checks) / {MEAN_JITTER_FACTOR:literal} AS paid_fraction,
            coalesce(({_usual_cost_sql(t"rates.domain")}), 1) AS cost
        FROM rates
        GROUP BY domain
    """
    return t"""
        WITH rates AS ({rates}), costs AS MATERIALIZED ({costs})
        SELECT user_id, domain,
            wanted_checks * paid_fraction AS paid_checks,
            cost,
            1 / wanted_checks AS interval_days
        FROM rates
        JOIN costs USING (domain)
        WHERE wanted_checks IS NOT NULL
        UNION ALL
        -- Each name that an alert searches for costs one search a day.
        SELECT user_id, {NAME_SEARCHES:literal} AS domain,
            sum(cardinality(alert.searches)) AS paid_checks,
            1 AS cost,
            1 AS interval_days
        FROM ({ACTIVE_ALERTS_SQL}) alert
        JOIN users ON users.id = user_id
        WHERE {has_name_search} AND users.disabled_at IS NULL
        GROUP BY user_id
    """


def _usual_cost_sql(domain: Template) -> Template:
    """Return a query for the searches of one check of a domain.

    It has no row while the domain's checks cannot finish within their spending limit, because only
    the newest page is read then.
    """
    checks_that_cannot_finish = t"""
        SELECT FROM fetches
        WHERE fetches.domain = {domain}
            AND fetches.needs_consent  -- The check has stopped at its limit.
            AND fetches.id > coalesce(domains.complete_fetch_id, 0)
            -- It was to read only the recent ads, or no such cheaper check is possible.
            AND (fetches.until IS NOT NULL OR check_sizes.mark IS NULL)
    """
    return t"""
        SELECT CASE
            WHEN {_WAS_OUT_OF_ORDER} THEN check_sizes.previous_requests  -- As many as last time.
            ELSE check_sizes.short_requests  -- Only the recent ads are read.
        END
        FROM check_sizes
        JOIN domains USING (domain)
        WHERE domain = {domain} AND NOT EXISTS ({checks_that_cannot_finish})
    """
