"""What pages say about the searches that an action will cost, and about allowances."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta

from ppcfetch.archive.pace import read_ordinary_searches
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.sources.source import Feature
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.postgres.budget import describe_next_check, describe_used_allowance
from ppcfetch.fetching.refresh.postgres.spending import read_allowance
from ppcfetch.tracking.brands.suspects import MAX_CHECKED
from ppcfetch.tracking.lists.rows import Standing, domains_of_list, read_list_rows
from ppcfetch.tracking.shares.cost import read_cost
from ppcfetch.tracking.shares.watch_cost import describe_watch_cost
from ppcfetch.words import _, number, plural
from web.http.visitor import current_user, services, site
from web.rendering.agreements import watch_limit


def count_searches(count: int) -> str:
    """Return a number of searches in words."""
    return plural(count, "{} search", "{} searches")


def describe_left(quota: Quota | None, needed: int = 0) -> str:
    """Return how many searches the plan has left, and what happens if more are needed."""
    if quota is None or quota.ends_at is None:
        return ""
    left = _("The plan has {} left.").format(count_searches(quota.searches_left))
    if needed <= quota.searches_left:
        return left
    warning = _(
        "That is not enough: if you go ahead, they will run out, and then every check waits until"
        " there are more."
    )
    return f"{left} {warning}"


def describe_shortfall(quota: Quota | None, needed: int) -> str:
    """Return that the plan cannot pay for checks that are under way; empty if it can."""
    if quota is None or quota.ends_at is None or needed <= quota.searches_left:
        return ""
    words = _("The plan has {} left, not enough to finish: the rest waits until there are more.")
    return words.format(count_searches(quota.searches_left))


def describe_hourly_limit(quota: Quota | None) -> str:
    """Return why checks that stand in line for a provider's permits are slow."""
    if quota is None or not quota.per_hour or quota.hold():
        return ""
    return _("The provider’s hourly limit of {} sets the pace.").format(
        count_searches(quota.per_hour)
    )


def allowance_left(ordinary: int) -> int | None:
    """Return how many searches the visitor can pay for, if `ordinary` ones need no agreement."""
    read, user = services().catalogue.read, current_user()
    if user is None or (quota := read(read_quota)) is None:
        return None
    return read(read_allowance, quota, user.id, site().pages_per_day).left(ordinary)


def allowance_refusal(list_owner: int | None = None) -> str:
    """Return what a page says in place of a button once the daily allowance is used up.

    That is the user's own allowance, or for the checks of a list, its owner's.
    """
    read, user, per_day = services().catalogue.read, current_user(), site().pages_per_day
    if user is None or per_day is None:
        return ""
    payer = list_owner or user.id
    refusal = read(describe_used_allowance, payer, per_day)
    if payer == user.id or not refusal:
        return refusal
    next_check = read(describe_next_check, payer, per_day)
    return _("The list’s owner has used up their daily allowance. {}").format(next_check)


def describe_allowance(left: int | None, needed: int) -> str:
    """Return who may agree to a price, if the person's own allowance does not cover it."""
    if left is None or left >= needed:
        return ""
    if not left:
        return _("Your allowance is used up. An operator or somebody with searches left can agree.")
    words = _(
        "Your allowance has {} left. Then it waits for more, or until an operator or somebody with"
        " searches left agrees."
    )
    return words.format(count_searches(left))


@dataclass(frozen=True, slots=True)
class Quote:
    """The price of checking some domains, for a form that starts those checks."""

    sentence: str
    ceiling: int
    needs_agreement: bool


def quote_for(
    domains: Collection[DomainName | str], window: timedelta | None = None
) -> Quote | None:
    """Return the price of checking the outdated ones of these domains; None if that is free."""
    if not site().source.is_billed:
        return None
    read, names = (
        services().catalogue.read,
        [DomainName(one) if isinstance(one, str) else one for one in domains],
    )
    cost = read(read_cost, names, site().stale_window if window is None else window, site().reach)
    if not cost.searches:
        return None
    ordinary = read(read_ordinary_searches)
    parts = [_("This costs {}.").format(cost.describe())]
    if cost.unknown:
        new = _(
            "A new domain counts as one. It takes one for every 100 ads, and stops at {} to ask."
        )
        parts.append(new.format(number(ordinary)))
    parts.append(describe_left(read(read_quota), cost.searches))
    parts.append(describe_allowance(allowance_left(cost.ordinary), cost.searches))
    return Quote(" ".join(filter(None, parts)), cost.ceiling, cost.searches > ordinary)


def quote_for_list(list_id: int, *, failed: bool = False) -> Quote | None:
    """Return the price of checking a list's outdated domains, or its failed ones again."""
    if not site().source.is_billed:
        return None
    rows = services().catalogue.read(read_list_rows, list_id).rows
    chosen = [row.domain for row in rows if (row.standing is Standing.FAILED) is failed]
    return quote_for(chosen, timedelta(0) if failed else None)


def cost_of_watch(domains: Collection[DomainName]) -> str:
    """Return what watching some domains would cost the visitor, if one of them is large."""
    user, every = current_user(), site().schedule_every
    if user is None or every is None or not site().source.is_billed:
        return ""
    read = services().catalogue.read
    return read(describe_watch_cost, user.id, domains, every=every, reach=site().reach)


def cost_of_watching_list(list_id: int) -> str:
    """Return the same for the domains of a list."""
    if not site().source.is_billed:
        return ""
    names = services().catalogue.read(domains_of_list, list_id)
    return cost_of_watch([DomainName(str(name)) for name in names])


def cost_of_alert(domain: DomainName) -> str:
    """Return what a brand alert for the domain costs a day."""
    source, read = site().source, services().catalogue.read
    if not source.is_billed:
        return ""
    own = _(
        "Each day this costs {} for your domain, and at least one for each of up to {} suspects."
    )
    cost = read(read_cost, [domain], None, site().reach.without_full_checks)
    searches = count_searches(cost.searches)
    if cost.unknown:
        searches = _("at least {}").format(searches)
    parts = [own.format(searches, number(MAX_CHECKED))]
    if source.offers(Feature.NAME_SEARCH):
        parts.append(_("Searching for look-alikes takes one to four more for each word."))
    if (quota := read(read_quota)) and quota.ends_at:
        share = _(
            "All watches, lists and alerts together get about {} a day; if they need more, they"
            " are checked less often."
        )
        parts.append(share.format(count_searches(round(quota.automatic_per_day))))
    return " ".join([*parts, watch_limit()])
