"""What lists, the inbox and reports show for a domain that has no chart of running ads.

That is the reason, with any remedy, and the early count: the running ads known before the first
complete check.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from ppcfetch.checks.lifecycle.early_count import EarlyCount
from ppcfetch.checks.lifecycle.postgres.early_counts import read_early_counts
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.lists.uncharted import read_missing_chart_reasons
from ppcfetch.watches.budget.outlook import read_waiting_reasons
from web.http.visitor import require_user, services, site


@dataclass(frozen=True, slots=True)
class Uncharted:
    """The row of a domain without a chart."""

    count: EarlyCount | None
    reason: str = ""
    """Why there is no chart. Empty in reports, whose readers must not see the author's quota."""


def read_uncharted(domains: Collection[DomainName]) -> Mapping[DomainName, Uncharted]:
    """Return the row for each of these chartless domains, as the signed-in user sees it."""
    if not domains:
        return {}
    read = services().catalogue.read
    counts = read(read_early_counts, domains)
    reasons = dict(read(read_missing_chart_reasons, domains))
    if counts and site().source.is_billed:
        waiting = read(read_waiting_reasons, require_user().id, domains, site().schedule_every)
        for name, reason in waiting.items():
            reasons[name] = _("No chart yet. {}").format(reason)
    return {domain: Uncharted(counts.get(domain), reasons[domain.name]) for domain in domains}
