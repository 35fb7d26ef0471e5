"""Sentences that tell a user what an action will cost, for templates and the domain page.

A provider such as SerpApi bills each request of a check as a "search": 250 ads take three. Four
limits can stop a check or make it wait:

- The plan (`Quota`) is the searches that the site has bought.
- The provider's hourly limit caps how fast they can be used.
- An allowance is what one user may spend.
- The "default ceiling" is where a check stops, unless the user has agreed to a higher cost.

`read(f, x)` runs the database query `f(connection, x)`. An empty result means nothing to say.
"""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import timedelta

from ppcfetch.archive.pace import read_default_ceiling, read_pace_limits
from ppcfetch.archive.postgres.quota import Quota, read_quota
from ppcfetch.archive.sources.source import Feature
from ppcfetch.brand_alerts.suspects import MAX_CHECKED_SUSPECTS
from ppcfetch.checks.billing.allowance import read_allowance
from ppcfetch.checks.billing.total_cost import read_cost
from ppcfetch.checks.billing.user_limits import describe_next_check, describe_used_allowance
from ppcfetch.checks.permits.room import read_room
from ppcfetch.checks.permits.rule import Urgency
from ppcfetch.checks.permits.shortage import Shortage, describe_earliest_search
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, number, plural
from ppcfetch.lists.list_domains import domains_of_list
from ppcfetch.lists.rows import read_list_rows
from ppcfetch.watches.budget.watch_cost import describe_watch_cost
from web.http.visitor import current_user, services, site
from web.rendering.agreements import watch_limit


def count_searches(count: int) -> str:
    """Return "1 search", "2 searches" and so on."""
    return plural(count, "{} search", "{} searches")


def describe_plan_balance(
    quota: Quota | None, needed: int = 0, allowance: int | None = None
) -> str:
    """Say how many searches the plan has left, with a warning if more are `needed`.

    A user whose `allowance` ends before the plan does gets no such warning.
    """
    # `ends_at` is None until the provider has reported the plan's balance.
    if quota is None or quota.ends_at is None:
        return ""
    balance = _("The plan has {} left.").format(count_searches(quota.searches_left))
    if needed <= quota.searches_left or (allowance is not None and allowance < quota.searches_left):
        return balance
    warning = _(
        "That is not enough: if you go ahead, they will run out, and then every check waits until"
        " there are more."
    )
    return f"{balance} {warning}"


def describe_shortfall(quota: Quota | None, needed: int) -> str:
    """Warn if the plan has fewer searches left than running checks still need."""
    if quota is None or quota.ends_at is None or needed <= quota.searches_left:
        return ""
    text = _("The plan has {} left, not enough to finish: the rest waits until there are more.")
    return text.format(count_searches(quota.searches_left))


def describe_hourly_limit(shortage: Shortage) -> str:
    """Name the provider's hourly limit, unless it is the plan that lacks searches."""
    if shortage.hourly_limit is None:
        return ""
    template = _("This site may use {} an hour, and look-ups come first.")
    return template.format(count_searches(shortage.hourly_limit))


def describe_coming_wait(searches: int, urgency: Urgency, pages_read: int = 0) -> str:
    """Warn, beside the button that starts them, if checks need more searches than are free.

    `urgency` is the priority at which a check begins. It falls as the check reads more pages.
    """
    read = services().catalogue.read
    if not site().source.is_billed:
        return ""
    quota, limits = read(read_quota), read(read_pace_limits)
    if quota is None or quota.ends_at is None or limits is None:
        return ""
    room = read(read_room, quota)  # What is left of the plan, and of the hourly limit.
    if searches > room.plan_left:
        return _("Checking will have to wait until the plan has more searches.")

    free = room.hour.room_for(Urgency.BACKGROUND)
    if urgency is not Urgency.BACKGROUND:
        urgent_pages = limits.interactive_pages - pages_read
        free = max(free, min(room.hour.room_for(Urgency.LOOK_UP), urgent_pages))
    if urgency is Urgency.FIRST and not pages_read and room.hour.room_for(Urgency.FIRST):
        free = max(free, 1)
    if searches <= free:
        return ""
    if free:
        return plural(
            free,
            "{} search is free this hour; the rest follows later.",
            "{} searches are free this hour; the rest follows later.",
        )
    earliest = describe_earliest_search(room.earliest_search(Urgency.FIRST))
    return f"{_('Checking will have to wait until the hour has room.')} {earliest}".rstrip()


def describe_request_wait() -> str:
    """Say why a search by name, or for an ad's details, has to wait; empty if it need not."""
    read = services().catalogue.read
    quota = read(read_quota) if site().source.is_billed else None
    if quota is None:
        return ""
    if pause := quota.hold():
        return quota.explain(pause)
    earliest = read(read_room, quota).earliest_search(Urgency.LOOK_UP)
    if earliest is None:
        return ""
    return f"{_('This hour’s searches are used up.')} {describe_earliest_search(earliest)}"


def allowance_left(ordinary: int) -> int | None:
    """Return how many searches the current user may still spend; None if no limit applies.

    `ordinary` is the number of searches that stay within the default ceiling.
    """
    read, user = services().catalogue.read, current_user()
    if user is None:
        return None
    quota = read(read_quota)
    if quota is None:
        return None
    return read(read_allowance, quota, user.id, site().pages_per_day).left(ordinary)


def allowance_refusal(list_owner: int | None = None) -> str:
    """Return the text that replaces a button once the daily allowance is used up.

    The checks of a domain list are charged to `list_owner`, and others to the current user.
    """
    read, user, per_day = services().catalogue.read, current_user(), site().pages_per_day
    if user is None or per_day is None:
        return ""
    billed_user_id = list_owner or user.id
    refusal = read(describe_used_allowance, billed_user_id, per_day)
    if billed_user_id == user.id or not refusal:
        return refusal
    next_check = read(describe_next_check, billed_user_id, per_day)
    return _("The list’s owner has used up their daily allowance. {}").format(next_check)


def describe_allowance(left: int | None, needed: int) -> str:
    """Say who else can agree to a cost if the user has fewer searches `left` than `needed`."""
    if left is None or left >= needed:
        return ""
    if not left:
        return _("Your allowance is used up. An operator or somebody with searches left can agree.")
    template = _(
        "Your allowance has {} left. The rest needs more searches, or the agreement of an operator"
        " or somebody with searches left."
    )
    return template.format(count_searches(left))


@dataclass(frozen=True, slots=True)
class CostEstimate:
    """The estimated cost of checking domains, for the form that starts the checks."""

    sentence: str
    ceiling: int
    """The most searches that the checks may use once the user has agreed."""
    needs_agreement: bool
    wait: str
    """A warning that the checks will have to wait, which is also part of `sentence`."""


def estimate_check_cost(
    domains: Collection[DomainName | str],
    window: timedelta | None = None,
    *,
    are_look_ups: bool = False,
) -> CostEstimate | None:
    """Estimate the cost of checking the outdated `domains`; None if that is free.

    `window` overrides the age at which a domain counts as outdated. The checks run in the
    background, unless they `are_look_ups`.
    """
    if not site().source.is_billed:
        return None
    read = services().catalogue.read
    targets = [DomainName(domain) if isinstance(domain, str) else domain for domain in domains]
    max_age = site().stale_window if window is None else window
    # `depth` holds the settings for how far back in time a check reads.
    cost = read(read_cost, targets, max_age, site().depth)
    if not cost.searches:
        return None
    default_ceiling = read(read_default_ceiling)
    parts = [_("This costs {}.").format(cost.describe())]
    if cost.unknown:
        # A domain of unknown size counts as one search, but may use up to the default ceiling.
        caveat = _(
            "A new domain counts as one. It takes one for every 100 ads, and stops at {} to ask."
        )
        parts.append(caveat.format(number(default_ceiling)))
    allowance = allowance_left(cost.ordinary)
    parts.append(describe_plan_balance(read(read_quota), cost.searches, allowance))
    urgency = Urgency.FIRST if are_look_ups else Urgency.BACKGROUND
    wait = describe_coming_wait(cost.searches, urgency)
    parts.append(wait)
    parts.append(describe_allowance(allowance, cost.searches))
    sentence = " ".join(filter(None, parts))
    return CostEstimate(
        sentence, cost.ceiling, needs_agreement=cost.searches > default_ceiling, wait=wait
    )


def estimate_retry_cost(domain: DomainName) -> CostEstimate | None:
    """Estimate the cost of repeating a failed check, however fresh the domain is."""
    return estimate_check_cost([domain], timedelta(0), are_look_ups=True)


def estimate_list_cost(list_id: int, *, failed: bool = False) -> CostEstimate | None:
    """Estimate the cost of checking a list's outdated domains, or of retrying the `failed`."""
    if not site().source.is_billed:
        return None
    rows = services().catalogue.read(read_list_rows, list_id).rows
    if failed:
        failed_domains = [row.domain for row in rows if row.needs_retry]
        return estimate_check_cost(failed_domains, timedelta(0))  # A retry ignores freshness.
    return estimate_check_cost([row.domain for row in rows if not row.needs_retry])


def cost_of_watch(domains: Collection[DomainName]) -> str:
    """Say what watching the domains would cost the user, if any of them is large."""
    user, interval = current_user(), site().schedule_every
    if user is None or interval is None or not site().source.is_billed:
        return ""
    read = services().catalogue.read
    return read(describe_watch_cost, user.id, domains, every=interval, depth=site().depth)


def cost_of_watching_list(list_id: int) -> str:
    """Say what watching a list would cost the user, if any of its domains is large."""
    if not site().source.is_billed:
        return ""
    names = services().catalogue.read(domains_of_list, list_id)
    return cost_of_watch([DomainName(str(name)) for name in names])


def cost_of_alert(domain: DomainName) -> str:
    """Give the daily cost of a brand alert, which looks for others using the domain's brand."""
    source, read = site().source, services().catalogue.read
    if not source.is_billed:
        return ""
    daily_cost = _(
        "Each day this costs {} for your domain, and at least one for each of up to {} suspects."
    )
    # Estimate a routine day, on which the check reads only the recently shown ads.
    cost = read(read_cost, [domain], None, site().depth.without_full_checks)
    searches = count_searches(cost.searches)
    if cost.unknown:
        searches = _("at least {}").format(searches)
    parts = [daily_cost.format(searches, number(MAX_CHECKED_SUSPECTS))]
    if source.offers(Feature.NAME_SEARCH):
        parts.append(_("Searching for look-alikes takes one to four more for each word."))
    quota = read(read_quota)
    if quota and quota.ends_at:
        shared_limit = _(
            "All watches, lists and alerts together get about {} a day; if they need more, they"
            " are checked less often."
        )
        parts.append(shared_limit.format(count_searches(round(quota.automatic_per_day))))
    return " ".join([*parts, watch_limit()])
