"""Describe the cost of watching a domain: before the watch begins, and again if the cost grows.

If a provider bills each search, the form for watching a large domain says, for example, "Watching
costs about 120 searches a month today". It also names the user's *share* of the provider's plan,
and says whether their other watches would be slowed. If the domain's running ads later grow by a
third, the user is warned once. Throughout, `every` is the check interval of watches.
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
    if quota is None:
        return ""
    if not any(price_check(size, _FULL_CHECK).needs_agreement for size in sizes):
        return ""

    cost = sum(_searches_a_month(size, every, depth) for size in sizes)
    share = _read_share(connection, user_id, every, quota)
    if any(_assumes_all_ads_run(size) for size in sizes):
        template = _("Watching costs up to {} searches a month today, unless checks are slowed.")
    elif any(size.is_unknown for size in sizes):
        template = _("Watching costs at least {} searches a month today, unless checks are slowed.")
    else:
        template = _("Watching costs about {} searches a month today, unless checks are slowed.")
    limit = _LIMIT_TEMPLATE.format(number(int(share)))
    price = f"{template.format(number(round(cost)))} {limit}"

    # A first check has stopped half-way. The form that offers to finish it describes the effect.
    if any(size.partly_read_ads for size in sizes):
        return price

    watched = read_domain_demands(connection, every, quota, user_id).get(user_id, {})
    others = {name: demand for name, demand in watched.items() if name not in sizes_by_name}
    new = {}
    for name, size in sizes_by_name.items():
        new[name] = Demand(
            checks_a_day=DAY / every / MEAN_JITTER_FACTOR,
            cost=estimate_regular_check(size, depth),
            interval_days=every / DAY,
        )
    default_ceiling = read_default_ceiling(connection)
    effect = _describe_effect(new, others, share, every=every, default_ceiling=default_ceiling)
    return f"{price} {effect}".strip()


def _assumes_all_ads_run(size: DomainSize) -> bool:
    """Return whether a domain has ads, but no check has counted how many of them are running."""
    is_counted = size.checked_at is not None or size.partly_read_running_ads is not None
    return bool(size.expected_ads) and not is_counted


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
    needs[user_id] = inf  # Find out how much the user would get if they asked for everything.
    return divide_fairly(needs, quota.automatic_per_month)[user_id]


def _searches_a_month(size: DomainSize, every: timedelta, depth: CheckDepth) -> float:
    """Estimate a month of short checks (recent ads only), plus the occasional full check."""
    checks = _MONTH / every / MEAN_JITTER_FACTOR  # Random delays make checks a little rarer.
    full_checks = min(_MONTH / depth.full_every, checks)
    short_cost = estimate_regular_check(size, depth)
    extra_cost_of_full = max(price_check(size, _FULL_CHECK).estimate - short_cost, 0)
    return short_cost * checks + extra_cost_of_full * full_checks


def _describe_effect(
    new: Mapping[str, Demand],
    others: Mapping[str, Demand],
    share: float,
    *,
    every: timedelta,
    default_ceiling: int,
) -> str:
    days = _MONTH / DAY
    with_new = DomainShares({**others, **new}, share, days, default_ceiling)
    too_large = with_new.too_large()
    if too_large & new.keys():
        return _("A domain whose check does not fit into that gets only its newest 100 ads read.")

    without_new = DomainShares(others, share, days, default_ceiling)
    too_large_before = without_new.too_large()
    old_factors = _stretch_factors(without_new, too_large_before)
    new_factors = _stretch_factors(with_new, too_large)
    stretch = max(new_factors[name] for name in new)
    sentences = []
    if stretch > 1:
        template = _("So checks would come only about every {}.")
        sentences.append(template.format(duration(every * stretch)))
    if too_large - too_large_before:
        sentences.append(_("Your largest watch would get only its newest 100 ads read."))
    elif any(new_factors[name] > old_factors[name] for name in others):
        sentences.append(_("Some of your other watches would be checked less often."))
    elif others:
        sentences.append(_("Your other watches keep their rhythm."))
    return " ".join(sentences)


def _stretch_factors(shares: DomainShares, too_large: Collection[str]) -> dict[str, float]:
    one_page_each = dict.fromkeys(too_large, 1)
    return shares.with_costs(one_page_each).stretch_by_domain()


def record_watch_costs(connection: Connection) -> None:
    """Record the size of new watches, and flag large watches that have since grown by a third.

    A watch's original size, its *baseline*, is stored as a notice of the kind 'cost'. That notice
    stays hidden until it gets a `position`, a serial number in the news.
    """
    _record_baselines(connection)
    # A domain is large if its ads fill more than all but one of the pages that a check may read
    # without agreement.
    large_above = (read_default_ceiling(connection) - 1) * PAGE_SIZE
    flag_grown_watches = t"""
        UPDATE watch_notices baseline
        SET since = now(), position = next_position()
        FROM domains
        WHERE baseline.kind = 'cost' AND baseline.position IS NULL
            AND domains.domain = baseline.domain
            AND domains.ads > {large_above}
            -- The latest check is complete, and no other has begun.
            AND domains.attempted_at = domains.checked_at
            AND NOT EXISTS (SELECT FROM fetches WHERE domain = baseline.domain AND state = 'active')
            -- Measure growth in ads. A check's searches also rise after an outage or a retry.
            AND (SELECT running_ads FROM check_sizes WHERE domain = baseline.domain)
                > greatest({large_above}, baseline.running_ads * 4 / 3)
    """
    run_sql(connection, flag_grown_watches)


def _record_baselines(connection: Connection) -> None:
    # Leave out ads that only a stopped check has found: nobody has agreed to pay for that growth.
    running_ads = t"""
        SELECT least(running_ads, agreed_ads) FROM check_sizes WHERE domain = wanted.domain
    """
    sync_baselines = t"""
        WITH wanted AS MATERIALIZED (
            SELECT DISTINCT user_id, domain FROM ({WANTED_DOMAINS_SQL}) reasons
        ), ended AS (
            DELETE FROM watch_notices baseline
            WHERE kind = 'cost' AND NOT EXISTS (
                SELECT FROM wanted WHERE (user_id, domain) = (baseline.user_id, baseline.domain)
            )
        )
        INSERT INTO watch_notices (user_id, domain, kind, payer, running_ads)
        SELECT user_id, domain, 'cost', user_id, coalesce(({running_ads}), 0)
        FROM wanted
        JOIN domains USING (domain)
        -- Wait until a complete check has read all running ads, without a gap.
        WHERE domains.checked_at IS NOT NULL AND domains.gap_after IS NULL
            AND NOT EXISTS (
                SELECT FROM watch_notices
                WHERE (user_id, domain, kind) = (wanted.user_id, wanted.domain, 'cost')
            )
        ON CONFLICT DO NOTHING
    """
    run_sql(connection, sync_baselines)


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
