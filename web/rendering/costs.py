"""What pages say about the searches that an action will cost. Empty without a provider."""

from collections.abc import Collection

from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.sources.source import Feature
from ppcfetch.brands.suspects import MAX_CHECKED
from ppcfetch.domain_name import DomainName
from ppcfetch.following.cost import read_cost
from ppcfetch.words import _, number, plural
from web.http.visitor import services, site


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


def cost_of_list(domains: Collection[DomainName]) -> str:
    """Return what it costs to check the outdated ones of these domains."""
    if not site().source.is_billed:
        return ""
    read = services().catalogue.read
    cost = read(read_cost, domains, site().stale_window)
    if not cost.searches:
        return ""
    words = _("This costs at least {}.") if cost.unknown else _("This costs about {}.")
    parts = [words.format(count_searches(cost.searches))]
    if cost.unknown and (pages := site().ask_above_pages):
        most = _(
            "A new domain takes one for every 100 ads, and stops at {} until somebody chooses"
            " “Read all”, so it can be up to about {}."
        )
        parts.append(most.format(number(pages), number(cost.searches + cost.unknown * (pages - 1))))
    return " ".join([*parts, describe_left(read(read_quota), cost.searches)]).strip()


def cost_of_alert(domain: DomainName) -> str:
    """Return what a brand alert for the domain costs a day."""
    source, read = site().source, services().catalogue.read
    if not source.is_billed:
        return ""
    own = _(
        "Each day this costs {} for your domain, and at least one for each of up to {} suspects."
    )
    searches = count_searches(read(read_cost, [domain]).searches)
    parts = [own.format(searches, number(MAX_CHECKED))]
    if source.offers(Feature.NAME_SEARCH):
        parts.append(_("Searching for look-alikes takes one to four more for each word."))
    if (quota := read(read_quota)) and quota.ends_at:
        share = _(
            "All watches, lists and alerts together get about {} a day; if they need more, they"
            " are checked less often."
        )
        parts.append(share.format(count_searches(round(quota.automatic_per_day))))
    return " ".join(parts)
