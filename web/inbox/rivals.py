"""The inbox's rows of the followed domains with the most running ads."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection

from ppcfetch.activity.busiest import read_busiest
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.facts import read_facts, with_newest_ads
from ppcfetch.reporting.reports.period import Period
from web.rendering.facts import ShownFacts, show_side_by_side

_ROWS = 6


@dataclass(frozen=True, slots=True)
class _Busiest:
    facts: Mapping[DomainName, ShownFacts]
    names: Mapping[str, str]
    more: int
    """How many of the domains have no row."""


def read_busiest_rows(
    connection: Connection, domains: Sequence[str], viewer: int, today: date
) -> _Busiest | None:
    """Return the rows for the last 30 days, or None if no domain has been counted."""
    busiest = read_busiest(connection, domains, today, _ROWS)
    if not busiest:
        return None
    facts = read_facts(connection, busiest, Period.until(today), viewer)
    shown = show_side_by_side(with_newest_ads(connection, facts, busiest, viewer), today, today)
    return _Busiest(shown, read_brand_names(connection, busiest), len(domains) - len(shown))
