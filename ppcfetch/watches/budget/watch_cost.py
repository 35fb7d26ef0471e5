"""Describe the cost of watching a domain: before the watch begins, and again if the cost grows.

A watched domain has its ads checked at the interval `every`. A provider bills each request (a
*search*), and each user's watches are limited to a *share* of the provider's monthly plan. Pages
and notifications show the sentences that are built here.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta
from math import inf

from sqlalchemy import Connection

from ppcfetch.archive.ad import PAGE_SIZE
from ppcfetch.archive.pace import read_default_ceiling
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.checks.billing.domain_size import DomainSize, read_sizes
from ppcfetch.checks.billing.price import price_check
from ppcfetch.checks.billing.schedule_price import estimate_regular_check
from ppcfetch.checks.lifecycle.check import CheckDepth
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import WANTED_DOMAINS_SQL
from ppcfetch.formatting import _, duration, number
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.watches.budget.demands import read_demands, read_domain_demands
from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.share import DAY, MEAN_JITTER_FACTOR, divide_fairly

_MONTH = timedelta(days=30)
_MAX_NAMES = 10
_LIMIT_TEMPLATE = _("The limit is your share of the plan, now {} a month.")
_FULL_CHECK = CheckDepth(full=True)


def describe_watch_cost(
    connection: Connection,
    user_id: int,
    domains: Collection[DomainName],
    *,
    every: timedelta,
    depth: CheckDepth,
) -> str:
    """Describe the monthly cost of watching domains; empty unless one of them is large."""
    sizes_by_name = read_sizes(connection, list(map(str, domains)))
    quota = read_quota(connection)
    sizes = sizes_by_name.values()
    if quota is None or not any(price_check(size, _FULL_CHECK).needs_agreement for size in sizes):
        return ""
    cost = sum(_searches_a_month(size, every, depth) for size in sizes)
    share = _read_share(connection, user_id, every, quota)
    # If a first check has not yet counted the running ads, the estimate assumes that all run.
    if any(
        size.expected_ads and size.checked_at is None and size.partly_read_running_ads is None
        for size in sizes
    ):
        template = _("Watching costs up to {} searches a month today, unless checks are slowed.")
    elif any(size.is_unknown for size in sizes):
        template = _("Watching costs at least {} searches a month today, unless checks are slowed.")
    else:
        template = _("Watching costs about {} searches a month today, unless checks are slowed.")
    limit = _LIMIT_TEMPLATE.format(number(int(share)))
    price = f"{template.format(number(round(cost)))} {limit}"
    if any(size.partly_read_ads for size in sizes):  # Their agreement form describes the effect.
        return price
    watched = read_domain_demands(connection, every, quota, user_id).get(user_id, {})
    others = {name: demand for name, demand in watched.items() if name not in sizes_by_name}
    new = {name: _demand_of(size, every, depth) for name, size in sizes_by_name.items()}
    ordinary = read_default_ceiling(connection)
    effect = _describe_effect(new, others, share, every=every, ordinary=ordinary)
    return f"{price} {effect}".strip()


def describe_share(connection: Connection, user_id: int, every: timedelta | None) -> str:
    """Return the limit of a user's watches as a sentence; empty without a known plan."""
    quota = read_quota(connection)
    if quota is None or quota.ends_at is None:
        return ""
    return _LIMIT_TEMPLATE.format(number(int(_read_share(connection, user_id, every, quota))))


def _read_share(
    connection: Connection, user_id: int, every: timedelta | None, quota: Quota
) -> float:
    """Return the searches a month that a user's watches may use."""
    demands = read_demands(connection, every, quota)
    needs = {watcher: daily * (_MONTH / DAY) for watcher, daily in demands.items()}
    return divide_fairly(needs | {user_id: inf}, quota.automatic_per_month)[user_id]


def _searches_a_month(size: DomainSize, every: timedelta, depth: CheckDepth) -> float:
    """Estimate a month of short checks (recent ads only), plus the occasional full check."""
    checks = _MONTH / every / MEAN_JITTER_FACTOR
    full_checks = min(_MONTH / depth.full_every, checks)
    short_cost = estimate_regular_check(size, depth)
    extra_cost_of_full = max(price_check(size, _FULL_CHECK).estimate - short_cost, 0)
    return short_cost * checks + extra_cost_of_full * full_checks


def _demand_of(size: DomainSize, every: timedelta, depth: CheckDepth) -> Demand:
    cost = estimate_regular_check(size, depth)
    return Demand(DAY / every / MEAN_JITTER_FACTOR, cost, every / DAY)


def _describe_effect(
    new: Mapping[str, Demand],
    others: Mapping[str, Demand],
    share: float,
    *,
    every: timedelta,
    ordinary: int,
) -> str:
    """Describe how often the new watches would be checked, and whether they slow the others."""
    days = _MONTH / DAY
    with_new = DomainShares({**others, **new}, share, days, ordinary)
    too_large = with_new.too_large()
    if too_large & new.keys():
        return _("A domain whose check does not fit into that gets only its newest 100 ads read.")
    without_new = DomainShares(others, share, days, ordinary)
    # Compare the factors that lengthen each interval. A domain that is too large costs one page.
    before = without_new.with_costs(dict.fromkeys(without_new.too_large(), 1)).stretch_by_domain()
    after = with_new.with_costs(dict.fromkeys(too_large, 1)).stretch_by_domain()
    stretch = max(after[name] for name in new)
    sentences = []
    if stretch > 1:
        template = _("So checks would come only about every {}.")
        sentences.append(template.format(duration(every * stretch)))
    if too_large - without_new.too_large():
        sentences.append(_("Your largest watch would get only its newest 100 ads read."))
    elif any(after[name] > before[name] for name in others):
        sentences.append(_("Some of your other watches would be checked less often."))
    elif others:
        sentences.append(_("Your other watches keep their rhythm."))
    return " ".join(sentences)


def record_watch_costs(connection: Connection) -> None:
    """Record the size of new watches, and flag large watches that have since grown by a third."""
    _record_baselines(connection)
    ordinary_ads = (read_default_ceiling(connection) - 1) * PAGE_SIZE
    # Flags a watch whose running ads exceed both its baseline by a third and `ordinary_ads`, the
    # most that a check reads without agreement. The latest check must be complete. Setting
    # `position` makes the notice reportable. Ads are compared, because searches also rise after an
    # outage or a retry.
    flag_grown_watches = t"""
        UPDATE watch_notices noted SET since = now(), position = next_position()
        FROM domains
        WHERE kind = 'cost' AND position IS NULL AND domains.domain = noted.domain
            AND ads > {ordinary_ads} AND attempted_at = checked_at
            AND NOT EXISTS (SELECT FROM fetches WHERE domain = noted.domain AND state = 'active')
            AND (SELECT running_ads FROM check_sizes WHERE domain = noted.domain)
                > greatest({ordinary_ads}, noted.running_ads * 4 / 3)
    """
    run_sql(connection, flag_grown_watches)


def _record_baselines(connection: Connection) -> None:
    # Stores each new watch's running ads as a baseline, once a complete check has read them all,
    # and deletes the baselines of ended watches. Ads that only a stopped check has found are
    # excluded: they are growth that nobody has agreed to pay for.
    statement = t"""
        WITH wanted AS MATERIALIZED (
            SELECT DISTINCT user_id, domain FROM ({WANTED_DOMAINS_SQL}) reasons
        ), ended AS (
            DELETE FROM watch_notices noted WHERE kind = 'cost' AND NOT EXISTS (
                SELECT FROM wanted WHERE (user_id, domain) = (noted.user_id, noted.domain)
            )
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, running_ads)
        SELECT user_id, domain, 'cost', user_id, coalesce((
            SELECT least(running_ads, agreed_ads) FROM check_sizes WHERE domain = wanted.domain
        ), 0)
        FROM wanted JOIN domains USING (domain)
        WHERE checked_at IS NOT NULL AND gap_after IS NULL AND NOT EXISTS (
            SELECT FROM watch_notices
            WHERE (user_id, domain, kind) = (wanted.user_id, wanted.domain, 'cost')
        )
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, statement)


def read_growth(connection: Connection, user_id: int) -> str:
    """Describe a user's watches that were flagged as grown in the last week; empty if none."""
    query = t"""
        SELECT domain FROM watch_notices
        WHERE user_id = {user_id} AND kind = 'cost' AND position IS NOT NULL
            AND since > now() - interval '7 days'
        ORDER BY position
    """
    grown = run_sql(connection, query).scalars()
    return describe_growth(connection, list(map(DomainName, grown)))


def describe_growth(connection: Connection, domains: Sequence[DomainName]) -> str:
    """Return the warning that these domains cost more per check now; empty without domains."""
    if not domains:
        return ""
    listed = domains[:_MAX_NAMES]
    titles = read_titles(connection, listed)
    sizes = read_sizes(connection, list(map(str, listed)))
    entry = _("{} now takes about {} searches a check")
    parts = [
        entry.format(titles[domain], number(sizes[domain.name].short_check_pages))
        for domain in listed
    ]
    if len(domains) > _MAX_NAMES:
        parts.append(_("and {} more").format(number(len(domains) - _MAX_NAMES)))
    template = _(
        "Watching has become dearer: {}. A watch keeps up with its domain, within your share of"
        " the plan. If the share runs short, checks come less often, above all the dear ones."
    )
    return template.format("; ".join(parts))
