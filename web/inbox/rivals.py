"""The inbox's rows of the followed domains with the most running ads."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.facts import read_facts_of_busiest
from ppcfetch.reporting.reports.period import Period
from web.http.visitor import services
from web.rendering.facts import ShownFacts, show_side_by_side

_ROWS = 6


@dataclass(frozen=True, slots=True)
class _Busiest:
    facts: Mapping[DomainName, ShownFacts]
    names: Mapping[str, str]
    more: int
    """How many of the domains have no row."""


def read_busiest_rows(domains: Sequence[str], viewer: int, today: date) -> _Busiest | None:
    """Return the rows for the last 30 days, or None if no domain has been counted."""
    read = services().catalogue.read
    facts = read(read_facts_of_busiest, domains, Period.until(today), viewer, most=_ROWS)
    if not facts:
        return None
    shown = show_side_by_side(facts, today, today)
    return _Busiest(shown, read(read_brand_names, [*facts]), len(domains) - len(facts))
