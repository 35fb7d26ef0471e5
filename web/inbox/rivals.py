"""The inbox's rows of the followed domains with the most running ads.

A process keeps the finished rows until the data of one of their domains, the viewer's verdicts on
those domains or the day has changed.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from flask import get_template_attribute, request
from sqlalchemy import Connection

from ppcfetch.activity.busiest import read_busiest
from ppcfetch.catalogue.progress import read_revisions
from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.reporting.reports.facts import read_facts_of_busiest
from ppcfetch.reporting.reports.period import Period
from ppcfetch.verdicts.store import read_said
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
    busiest, version = services().catalogue.read(_read_version, domains, viewer, today)
    if not busiest:
        return None
    cache, key = page_cache().charts, (request.script_root, viewer, *busiest)
    rows = cache.get(key, version)
    if rows is None:
        rows = _render(busiest, viewer, today)
        cache.put(key, version, rows, len(rows))
    return _Busiest(rows, len(busiest), len(domains) - len(busiest))


def _read_version(
    connection: Connection, domains: Sequence[str], viewer: int, today: date
) -> tuple[Sequence[str], object]:
    """Return the domains that get a row, and a value that stays equal as long as those rows do."""
    busiest = [one.name for one in read_busiest(connection, domains, today, _ROWS)]
    if not busiest:
        return (), None
    verdicts = hash(frozenset(read_said(connection, busiest, viewer).items()))  # may be thousands
    return busiest, (today, read_revisions(connection, busiest), verdicts)


def _render(busiest: Sequence[str], viewer: int, today: date) -> str:
    read = services().catalogue.read
    facts = read(read_facts_of_busiest, busiest, Period.until(today), viewer, most=_ROWS)
    side_by_side = get_template_attribute("parts/rivals.html", "side_by_side")
    shown, names = show_side_by_side(facts, today, today), read(read_brand_names, [*facts])
    rows: str = side_by_side(shown, names, root=request.script_root)
    return rows
