"""The inbox's rows of the followed domains with the most running ads.

A process keeps the finished rows until the data of one of their domains, the viewer's verdicts on
those domains or the day has changed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from flask import get_template_attribute, request

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.reporting.inbox.busiest import read_busiest_with_version
from ppcfetch.reporting.reports.facts import read_facts_of_busiest
from ppcfetch.reporting.reports.period import Period
from web.domain_page.cache import page_cache
from web.http.visitor import services
from web.rendering.facts import show_side_by_side

_ROWS = 6


@dataclass(frozen=True, slots=True)
class _Busiest:
    rows: str
    """Finished HTML."""
    count: int
    more: int
    """How many of the domains have no row."""


def read_busiest_rows(domains: Sequence[str], viewer: int, today: date) -> _Busiest | None:
    """Return the rows for the last 30 days, or None if no domain has been counted."""
    read = services().catalogue.read
    busiest, version = read(read_busiest_with_version, domains, viewer, today, most=_ROWS)
    if not busiest:
        return None
    cache, key = page_cache().inbox_rows, (request.script_root, viewer, *busiest)
    rows = cache.get(key, version)
    if rows is None:
        rows = _render(busiest, viewer, today)
        cache.put(key, version, rows, len(rows))
    return _Busiest(rows, len(busiest), len(domains) - len(busiest))


def _render(busiest: Sequence[str], viewer: int, today: date) -> str:
    read = services().catalogue.read
    facts = read(read_facts_of_busiest, busiest, Period.until(today), viewer, most=_ROWS)
    side_by_side = get_template_attribute("parts/rivals.html", "side_by_side")
    shown, names = show_side_by_side(facts, today, today), read(read_brand_names, [*facts])
    rows: str = side_by_side(shown, names, root=request.script_root)
    return rows
