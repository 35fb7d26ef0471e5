"""Explain to a watcher when first checks can start, and how much they will slow other watches.

If a first check (see `first_checks`) takes many of a provider's paid searches, the domain stays
*partly read* until the watcher agrees to the cost. The searches come from the watcher's *share* of
the provider's plan, so fewer remain for regular checks until the plan renews.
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
from ppcfetch.watches.budget.agreements import FirstCheck, read_first_checks, read_unagreed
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
    """A user's share, unfinished first checks and daily allowance of searches (`per_day`)."""

    shares: DomainShares
    agreed: Sequence[FirstCheck]
    unagreed: Sequence[FirstCheck]
    quota: Quota
    per_day: int | None

    def describe(self, checks: Sequence[FirstCheck], *, is_brief: bool = False) -> str:
        """Describe when the checks would start and, unless `is_brief`, the effect on watches."""
        starts, shares_after = self._forecast(checks)
        domains_by_start = {
            start: [check.domain for check in checks if starts[check.domain.name] is start]
            for start in Start
        }
        sentences = [
            self._describe_delay(start, _format_domains(domains_by_start[start]))
            for start in _DELAY_TEMPLATES
            if domains_by_start[start]
        ]
        starting = domains_by_start[Start.NOW]
        if starting and sentences:
            sentences.insert(0, _("Reading {} can start now.").format(_format_domains(starting)))
        elif starting:
            sentences.append(_("Reading can start now."))
        if starting and not is_brief:
            sentences += self._describe_intervals(shares_after)
        if Start.AFTER_RENEWAL in starts.values() and not is_brief:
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
        return reasons | {
            check.domain.name: self._explain_unagreed(check) for check in self.unagreed
        }

    def _explain_unagreed(self, check: FirstCheck) -> str:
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
        return day(self.quota.ends_at) if self.quota.per_month else _("searches are added")

    def _forecast(self, checks: Sequence[FirstCheck]) -> tuple[dict[str, Start], DomainShares]:
        """Return each domain's start and the remaining shares, were `checks` agreed to as well."""
        costs = {check.domain.name: check.remaining for check in (*self.agreed, *checks)}
        return forecast_first_checks(self.shares, costs, self.per_day)

    def _describe_delay(self, start: Start, names: str) -> str:
        return _DELAY_TEMPLATES[start].format(names=names, renewal=self._renewal_text)

    def _describe_intervals(self, shares: DomainShares) -> list[str]:
        """Describe how often the watches can be checked with what remains of the share."""
        too_large = sorted(shares.too_large() - {NAME_SEARCHES})
        # A domain that is too large for the share gets only its newest page, at one search.
        shares = shares.with_costs(dict.fromkeys(too_large, 1))
        intervals, factors = _interval_days(shares), shares.stretch_by_domain()
        served_intervals = [
            days for name, days in intervals.items() if days < shares.days or factors[name] == 1
        ]
        frequency = describe_intervals(served_intervals) if served_intervals else ""
        if not served_intervals:
            template = _("Your watches must then wait until {renewal}.")
        elif len(served_intervals) < len(intervals):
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
    user_demands = demands.setdefault(user_id, {})
    partly_read = [name for name, demand in user_demands.items() if demand.is_partly_read]
    # Add the expected demand of each given domain that the user does not watch yet.
    client_names = set(map(str, clients))
    unwatched = {*map(str, rivals), *client_names} - user_demands.keys()
    days = (every or DAY) / DAY
    for name, size in read_sizes(connection, unwatched).items():
        user_demands[name] = Demand(
            1 / days / MEAN_JITTER_FACTOR, size.short_check_pages, days, is_own=name in client_names
        )
    if not user_demands:
        return None
    shares = read_shares(connection, demands, pace, quota).for_first_check(user_id, quota.days_left)
    checks = read_first_checks(connection, partly_read)
    unagreed = read_unagreed(connection, partly_read)
    return Outlook(
        shares,
        [check for check in checks if (user_id, check.domain.name) not in unagreed],
        [check for check in checks if (user_id, check.domain.name) in unagreed],
        quota,
        read_daily_allowance(connection),
    )


def read_waiting_reasons(
    connection: Connection,
    user_id: int,
    domains: Collection[DomainName | str],
    every: timedelta | None,
) -> Mapping[str, str]:
    """Return `Outlook.explain_waiting` for the given domains, as far as the user watches them."""
    names = set(map(str, domains))
    outlook = read_outlook(connection, user_id, every) if names else None
    if outlook is None:
        return {}
    unagreed = [check for check in outlook.unagreed if check.domain.name in names]
    reasons = replace(outlook, unagreed=unagreed).explain_waiting()
    return {name: reasons[name] for name in names & reasons.keys()}


def _interval_days(shares: DomainShares) -> dict[str, float]:
    """Return each domain's days between checks, once intervals are lengthened to fit the share."""
    factors = shares.stretch_by_domain()
    intervals = {}
    for name, demand in shares.demands.items():
        factor = factors[name] * MEAN_JITTER_FACTOR if factors[name] > 1 else 1
        intervals[name] = demand.interval_days * factor
    return intervals


def describe_intervals(intervals: Collection[float]) -> str:
    """Return intervals in days as words, such as "about every 2 to 10 days"."""
    if max(intervals) < 1:
        return _("about every {}").format(duration(max(intervals) * DAY))
    shortest, longest = max(round(min(intervals)), 1), round(max(intervals))
    if shortest != longest:
        return _("about every {} to {} days").format(shortest, longest)
    return _("about every {} days").format(longest) if longest > 1 else _("about once a day")


def _format_domains(domains: Sequence[DomainName]) -> str:
    names = ", ".join(domain.unicode for domain in domains[:_MAX_NAMES])
    more = len(domains[_MAX_NAMES:])
    return names + _(" and {} more").format(number(more)) if more else names
