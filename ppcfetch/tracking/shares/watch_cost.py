"""What a watch costs at a provider: said before it begins, and once more when it has grown."""

from collections.abc import Collection, Mapping, Sequence
from datetime import timedelta
from math import inf

from sqlalchemy import Connection, text

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.wire.page import PAGE_SIZE
from ppcfetch.catalogue.titles import read_titles
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import WalkScope
from ppcfetch.fetching.refresh.postgres.spending import read_sizes
from ppcfetch.fetching.refresh.price import Size, estimate_regular_check, price_check
from ppcfetch.tracking.scope import WANTED
from ppcfetch.tracking.shares.demands import read_demands, read_domain_demands
from ppcfetch.tracking.shares.domain_shares import Demand, DomainShares
from ppcfetch.tracking.shares.share import DAY, MEAN_SPREAD, divide
from ppcfetch.words import _, duration, number

_MONTH = timedelta(days=30)
_NAMED = 10
_LIMIT = _("The limit is your share of the plan, now {} a month.")
_FULL = WalkScope(full=True)

# What a stopped check has found is growth that nobody has agreed to yet. Until a check is
# complete, the size is unknown.
_NOTE_FIRST_COSTS = text(f"""
WITH wanted AS MATERIALIZED (SELECT DISTINCT user_id, domain FROM ({WANTED}) wishes), ended AS (
    DELETE FROM watch_notices noted WHERE kind = 'cost'
        AND NOT EXISTS (SELECT FROM wanted WHERE (user_id, domain) = (noted.user_id, noted.domain))
)
INSERT INTO watch_notices (user_id, domain, kind, payer, running_ads)
SELECT user_id, domain, 'cost', user_id, coalesce((
    SELECT least(running_ads, agreed_ads) FROM check_sizes WHERE domain = wanted.domain
), 0)
FROM wanted JOIN domains USING (domain) WHERE checked_at IS NOT NULL AND NOT EXISTS (
    SELECT FROM watch_notices
    WHERE (user_id, domain, kind) = (wanted.user_id, wanted.domain, 'cost')
)
ON CONFLICT DO NOTHING
""")

# Running ads are compared, because a check's searches also rise after an outage or a retry.
_NOTE_GROWTH = text("""
UPDATE watch_notices noted SET since = now(), position = next_position()
FROM domains
WHERE kind = 'cost' AND position IS NULL AND domains.domain = noted.domain
    AND ads > :ordinary_ads AND attempted_at = checked_at
    AND NOT EXISTS (SELECT FROM fetches WHERE domain = noted.domain AND state = 'active')
    AND (SELECT running_ads FROM check_sizes WHERE domain = noted.domain)
        > greatest(:ordinary_ads, noted.running_ads * 4 / 3)
""")

_GROWN = text("""
SELECT domain FROM watch_notices
WHERE user_id = :user AND kind = 'cost' AND position IS NOT NULL
    AND since > now() - interval '7 days'
ORDER BY position
""")


def describe_watch_cost(
    connection: Connection,
    user_id: int,
    domains: Collection[DomainName],
    *,
    every: timedelta,
    reach: WalkScope,
) -> str:
    """Return what watching some domains would cost a person; empty unless one of them is large."""
    by_name, quota = read_sizes(connection, list(map(str, domains))), read_quota(connection)
    sizes = by_name.values()
    if quota is None or not any(price_check(one, _FULL).needs_agreement for one in sizes):
        return ""
    cost = sum(_searches_a_month(one, every, reach) for one in sizes)
    share = _read_share(connection, user_id, every, quota)
    words = _("Watching costs about {} searches a month today, unless checks are slowed.")
    if any(size.ads and size.checked_at is None and size.early_count is None for size in sizes):
        words = _("Watching costs up to {} searches a month today, unless checks are slowed.")
    elif any(size.is_unknown for size in sizes):
        words = _("Watching costs at least {} searches a month today, unless checks are slowed.")
    limit = _LIMIT.format(number(int(share)))
    price = f"{words.format(number(round(cost)))} {limit}"
    if any(size.partly_read_ads for size in sizes):  # The form that agrees to those has an outlook.
        return price
    watched = read_domain_demands(connection, every, quota, user_id).get(user_id, {})
    others = {name: one for name, one in watched.items() if name not in by_name}
    new = {name: _demand_of(size, every, reach) for name, size in by_name.items()}
    ordinary = read_ordinary_searches(connection)
    effect = _describe_effect(new, others, share, every=every, ordinary=ordinary)
    return f"{price} {effect}".strip()


def describe_share(connection: Connection, user_id: int, every: timedelta | None) -> str:
    """Return the limit of a person's watches as a sentence; empty without a known plan."""
    if (quota := read_quota(connection)) is None or quota.ends_at is None:
        return ""
    return _LIMIT.format(number(int(_read_share(connection, user_id, every, quota))))


def _read_share(
    connection: Connection, user_id: int, every: timedelta | None, quota: Quota
) -> float:
    """Return the searches a month that a person's watches may use."""
    demands = read_demands(connection, every, quota)
    needs = {person: daily * (_MONTH / DAY) for person, daily in demands.items()}
    return divide(needs | {user_id: inf}, quota.automatic_per_month)[user_id]


def _searches_a_month(size: Size, every: timedelta, reach: WalkScope) -> float:
    short = estimate_regular_check(size, reach)
    checks, beyond_short = _MONTH / every / MEAN_SPREAD, price_check(size, _FULL).estimate - short
    return short * checks + max(beyond_short, 0) * min(_MONTH / reach.full_every, checks)


def _demand_of(size: Size, every: timedelta, reach: WalkScope) -> Demand:
    cost = estimate_regular_check(size, reach)
    return Demand(DAY / every / MEAN_SPREAD, cost, every / DAY)


def _describe_effect(
    new: Mapping[str, Demand],
    others: Mapping[str, Demand],
    share: float,
    *,
    every: timedelta,
    ordinary: int,
) -> str:
    """Return how often new watches would be checked, and whether they slow the person's others."""
    days = _MONTH / DAY
    together = DomainShares({**others, **new}, share, days, ordinary)
    if (too_large := together.too_large()) & new.keys():
        return _("A domain whose check does not fit into that gets only its newest 100 ads read.")
    alone = DomainShares(others, share, days, ordinary)
    before = alone.with_costs(dict.fromkeys(alone.too_large(), 1)).stretch_by_domain()
    after, sentences = together.with_costs(dict.fromkeys(too_large, 1)).stretch_by_domain(), []
    if (stretch := max(after[name] for name in new)) > 1:
        words = _("So checks would come only about every {}.")
        sentences.append(words.format(duration(every * stretch)))
    if too_large - alone.too_large():
        sentences.append(_("Your largest watch would get only its newest 100 ads read."))
    elif any(after[name] > before[name] for name in others):
        sentences.append(_("Some of your other watches would be checked less often."))
    elif others:
        sentences.append(_("Your other watches keep their rhythm."))
    return " ".join(sentences)


def note_costs(connection: Connection) -> None:
    """Store what each new watch costs, and which have become large and a third dearer since."""
    connection.execute(_NOTE_FIRST_COSTS)
    ordinary_ads = (read_ordinary_searches(connection) - 1) * PAGE_SIZE
    connection.execute(_NOTE_GROWTH, {"ordinary_ads": ordinary_ads})


def read_growth(connection: Connection, user_id: int) -> str:
    """Return `describe_growth` of a person's watches that have grown within the last week."""
    grown = connection.scalars(_GROWN, {"user": user_id})
    return describe_growth(connection, list(map(DomainName, grown)))


def describe_growth(connection: Connection, domains: Sequence[DomainName]) -> str:
    """Return what a check of each of these watched domains costs now; empty without any."""
    if not domains:
        return ""
    named = domains[:_NAMED]
    titles, sizes = read_titles(connection, named), read_sizes(connection, list(map(str, named)))
    each = _("{} now takes about {} searches a check")
    parts = [each.format(titles[one], number(sizes[one.name].short_requests)) for one in named]
    if more := len(domains[_NAMED:]):
        parts.append(_("and {} more").format(number(more)))
    words = _(
        "Watching has become dearer: {}. A watch keeps up with its domain, within your share of"
        " the plan. If the share runs short, checks come less often, above all the dear ones."
    )
    return words.format("; ".join(parts))
