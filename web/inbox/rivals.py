"""Render the inbox's table of the followed domains with the most running ads.

Each process caches the HTML until a shown domain's data, the viewer's verdicts on its advertisers
or the date changes.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date

from flask import get_template_attribute, request

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, duration
from ppcfetch.inbox.busiest import read_busiest_with_version
from ppcfetch.reports.facts import read_facts_of_busiest
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.watches.lateness.lateness import read_slowed_intervals
from web.domain_page.cache import page_cache
from web.http.visitor import services, site
from web.rendering.facts import show_side_by_side
from web.rendering.uncharted import Uncharted, read_uncharted

_MAX_ROWS = 6
"""The table has up to this many domains with a chart, plus as many partly checked domains."""
_REASON_IS_ABOVE = _("No chart yet: see the note at the top of this page.")


@dataclass(frozen=True, slots=True)
class _BusiestTable:
    rows: str
    """The rendered HTML."""
    count: int
    more: int
    """How many of the domains have no row."""


def read_busiest_rows(
    domains: Sequence[str],
    viewer: int | None,
    today: date,
    *,
    partly_read: Sequence[str] = (),
    explained: Collection[DomainName] = (),
) -> _BusiestTable | None:
    """Return the table for the last 30 days, or None if no domain has an ad count.

    `partly_read` domains have no chart, because their first check is incomplete. Their rows give
    the reason, unless a note on the page has `explained` it already.
    """
    read = services().catalogue.read
    busiest, data_version = read(read_busiest_with_version, domains, viewer, today, most=_MAX_ROWS)
    incomplete = set(partly_read).intersection(domains)
    top_incomplete = [DomainName(name) for name in partly_read if name in incomplete][:_MAX_ROWS]
    uncharted = dict(read_uncharted(top_incomplete))
    for domain, row in uncharted.items():
        if domain in explained:
            uncharted[domain] = replace(row, reason=_REASON_IS_ABOVE)
    count = len(busiest) + len(uncharted)
    if not count:
        return None
    shown, schedule = [*busiest, *map(str, top_incomplete)], site().schedule_every
    slowed = read(read_slowed_intervals, viewer, schedule, shown) if viewer else {}
    intervals = {name: duration(interval) for name, interval in slowed.items()}
    version = (data_version, uncharted, intervals)
    cache, key = page_cache().inbox_rows, (request.script_root, viewer, *busiest)
    html = cache.get(key, version)
    if html is None:
        html = _render(busiest, uncharted, intervals, viewer=viewer, today=today)
        cache.put(key, version, html, len(html))
    return _BusiestTable(html, count, len(domains) - count)


def _render(
    busiest: Sequence[str],
    uncharted: Mapping[DomainName, Uncharted],
    intervals: Mapping[str, str],
    *,
    viewer: int | None,
    today: date,
) -> str:
    read = services().catalogue.read
    facts = read(read_facts_of_busiest, busiest, ReportPeriod.until(today), viewer, most=_MAX_ROWS)
    side_by_side = get_template_attribute("parts/rivals.html", "side_by_side")
    shown = {**show_side_by_side(facts, today, today), **dict.fromkeys(uncharted)}
    names = read(read_brand_names, [*shown])
    html: str = side_by_side(
        shown, names, root=request.script_root, uncharted=uncharted, intervals=intervals
    )
    return html
