"""Tell a watcher when a costly first check can start, and how much it will slow other watches.

Before Ada agrees to pay for reading all ads of a large domain (see `agreements`), her form says:
"Reading can start now. Your watches are then checked about every 3 days until …". The first check
and her regular checks both come out of her *share*, her part of the provider's plan of searches.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.archive.pace import read_pace
from ppcfetch.archive.postgres.quota import Quota
from ppcfetch.checks.billing.domain_size import read_sizes
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, day, duration, number
from ppcfetch.watches.budget.agreements import (
    FirstCheck,
    read_first_checks,
    read_watches_without_agreement,
)
from ppcfetch.watches.budget.demands import NAME_SEARCHES, read_domain_demands
from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.first_checks import Start, forecast_first_checks
from ppcfetch.watches.budget.plan_share import read_shares
from ppcfetch.watches.budget.share import DAY, MEAN_JITTER_FACTOR, read_daily_allowance

_MAX_NAMES = 3

_DELAY_TEMPLATES = {
    Start.AFTER_RENEWAL: _(
        "The rest of {names} does not fit what is left of your share, and waits at least until"
        " {renewal}."
    ),
    Start.ABOVE_SHARE: _(
        "Not even a whole month’s share is enough for the rest of {names}. That takes a larger"
        " plan, or fewer watches."
    ),
    Start.ABOVE_ALLOWANCE: _(
        "The rest of {names} costs more than your allowance for 24 hours, which the operator sets."
    ),
}


@dataclass(frozen=True, slots=True)
class Outlook:
    """What a user's unfinished first checks cost, and what the user can spend on them."""

    shares: DomainShares
    agreed: Sequence[FirstCheck]
    awaiting_agreement: Sequence[FirstCheck]
    quota: Quota
    per_day: int | None
    """The operator's limit on a user's searches in 24 hours; None if there is none."""

    def describe(self, checks: Sequence[FirstCheck], *, is_brief: bool = False) -> str:
        """Describe when the checks would start and, unless `is_brief`, the effect on watches."""
        starts, shares_after = self._forecast(checks)
        domains_by_start: dict[Start, list[DomainName]] = {start: [] for start in Start}
        for check in checks:
            domains_by_start[starts[check.domain.name]].append(check.domain)

        delays = []
        for start in _DELAY_TEMPLATES:
            if domains_by_start[start]:
                delays.append(self._describe_delay(start, _format_domains(domains_by_start[start])))

        sentences = []
        starting = domains_by_start[Start.NOW]
        if starting and delays:
            sentences.append(_("Reading {} can start now.").format(_format_domains(starting)))
        elif starting:
            sentences.append(_("Reading can start now."))
        sentences += delays
        if is_brief:
            return " ".join(sentences)

        if starting:
            sentences += self._describe_intervals(shares_after)
        if Start.AFTER_RENEWAL in starts.values():
            sentences.append(_("A check that waits will slow your watches in the next period."))
        return " ".join(sentences)

    def explain_waiting(self) -> dict[str, str]:
        """Map each partly read domain to a sentence on why it is waiting and what would help."""
        reasons = {}
        agreed_starts, _shares = self._forecast(())
        for name, start in agreed_starts.items():
            if start is Start.NOW:
                reasons[name] = _("The rest of its ads is read next.")
            else:
                reasons[name] = self._describe_delay(start, _("its ads"))
        for check in self.awaiting_agreement:
            reasons[check.domain.name] = self._explain_missing_agreement(check)
        return reasons

    def _explain_missing_agreement(self, check: FirstCheck) -> str:
        starts, _shares = self._forecast([check])
        start = starts[check.domain.name]
        if start is Start.NOW:
            return _("The rest of its ads is read once you agree in your inbox.")
        if start is Start.AFTER_RENEWAL:
            template = _("Agree in your inbox, and the rest of its ads can be read after {}.")
            return template.format(self._renewal_text)
        return self._describe_delay(start, _("its ads"))

    @property
    def _renewal_text(self) -> str:
        """The words that follow "until" or "after", such as "searches are added"."""
        if self.quota.renews_on:
            return _("the plan renews on {}").format(day(self.quota.renews_on))
        if self.quota.per_month:
            return day(self.quota.ends_at)
        return _("searches are added")

    def _forecast(self, checks: Sequence[FirstCheck]) -> tuple[dict[str, Start], DomainShares]:
        """Return each domain's start and the remaining shares, were `checks` agreed to as well."""
        costs = {check.domain.name: check.remaining for check in (*self.agreed, *checks)}
        return forecast_first_checks(self.shares, costs, self.per_day)

    def _describe_delay(self, start: Start, names: str) -> str:
        return _DELAY_TEMPLATES[start].format(names=names, renewal=self._renewal_text)

    def _describe_intervals(self, shares: DomainShares) -> list[str]:
        # A domain that is too large for the share gets only its newest page, at one search. The
        # entry for brand alerts' searches by name is no domain, and has no pages.
        too_large = sorted(shares.too_large() - {NAME_SEARCHES})
        shares = shares.with_costs(dict.fromkeys(too_large, 1))

        # Collect the intervals of the watches that need not wait for the renewal.
        served_intervals = []
        for name, factor in shares.stretch_by_domain().items():
            days = shares.demands[name].interval_days
            is_slowed = factor > 1
            if is_slowed:
                days *= factor * MEAN_JITTER_FACTOR
            if not is_slowed or days < shares.days:
                served_intervals.append(days)

        frequency = describe_intervals(served_intervals) if served_intervals else ""
        if not served_intervals:
            template = _("Your watches must then wait until {renewal}.")
        elif len(served_intervals) < len(shares.demands):
            template = _(
                "Some of your watches are then checked {now}, and the others must wait until"
                " {renewal}."
            )
        else:
            template = _("Your watches are then checked {now} until {renewal}.")
        sentences = [template.format(now=frequency, renewal=self._renewal_text)]
        if too_large:
            template = _(
                "Those checks read only the newest 100 ads of {}: your share allows no more."
            )
            sentences.append(template.format(_format_domains(list(map(DomainName, too_large)))))
        return sentences


def read_outlook(
    connection: Connection,
    user_id: int,
    every: timedelta | None,
    rivals: Collection[DomainName | str] = (),
    *,
    clients: Collection[DomainName] = (),
) -> Outlook | None:
    """Return a user's outlook, as if the user also watched `rivals` and `clients`.

    Return None without a known plan, or without any watch. `every` is the interval of watches.
    """
    pace = read_pace(connection, is_automatic=True)
    quota = pace.quota
    if quota is None or quota.ends_at is None:
        return None
    demands = read_domain_demands(connection, every, quota)
    user_demands = demands.get(user_id, {})
    partly_read = [name for name, demand in user_demands.items() if demand.is_partly_read]

    # Add the expected demand of each given domain that the user does not watch yet.
    client_names = {str(domain) for domain in clients}
    rival_names = {str(domain) for domain in rivals}
    unwatched = (rival_names | client_names) - user_demands.keys()
    interval_days = (every or DAY) / DAY
    for name, size in read_sizes(connection, unwatched).items():
        user_demands[name] = Demand(
            checks_a_day=1 / interval_days / MEAN_JITTER_FACTOR,
            cost=size.short_check_pages,
            interval_days=interval_days,
            is_own=name in client_names,
        )
    if not user_demands:
        return None
    demands[user_id] = user_demands
    shares = read_shares(connection, demands, pace, quota).for_first_check(user_id, quota.days_left)

    checks = read_first_checks(connection, partly_read)
    without_agreement = read_watches_without_agreement(connection, partly_read)
    agreed = []
    awaiting_agreement = []
    for check in checks:
        if (user_id, check.domain.name) in without_agreement:
            awaiting_agreement.append(check)
        else:
            agreed.append(check)
    return Outlook(
        shares, agreed, awaiting_agreement, quota, per_day=read_daily_allowance(connection)
    )


def read_waiting_reasons(
    connection: Connection,
    user_id: int,
    domains: Collection[DomainName | str],
    every: timedelta | None,
) -> Mapping[str, str]:
    """Return `Outlook.explain_waiting` for the given domains, as far as the user watches them."""
    names = set(map(str, domains))
    if not names:
        return {}
    outlook = read_outlook(connection, user_id, every)
    if outlook is None:
        return {}
    awaiting_agreement = [
        check for check in outlook.awaiting_agreement if check.domain.name in names
    ]
    reasons = replace(outlook, awaiting_agreement=awaiting_agreement).explain_waiting()
    return {name: reasons[name] for name in names & reasons.keys()}


def describe_intervals(intervals: Collection[float]) -> str:
    """Return intervals in days as words, such as "about every 2 to 10 days"."""
    if max(intervals) < 1:
        return _("about every {}").format(duration(max(intervals) * DAY))
    shortest = max(round(min(intervals)), 1)
    longest = round(max(intervals))
    if shortest != longest:
        return _("about every {} to {} days").format(shortest, longest)
    if longest > 1:
        return _("about every {} days").format(longest)
    return _("about once a day")


def _format_domains(domains: Sequence[DomainName]) -> str:
    names = ", ".join(domain.unicode for domain in domains[:_MAX_NAMES])
    more = len(domains[_MAX_NAMES:])
    if more:
        names += _(" and {} more").format(number(more))
    return names
