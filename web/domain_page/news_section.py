"""Build the part of a domain page that shows what has happened: the chart and the latest news.

If shop.example launched 25 ads on 15 May, the chart of its running ads has a marker on that day,
and a card beside the chart describes the launch. A reader can also look back at a `past_day`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import Any

from flask import get_template_attribute, request, url_for

from ppcfetch.ad_volume.thresholds import HORIZON
from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.views import DomainPage
from ppcfetch.days import archive_day
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.reports.facts import Facts
from ppcfetch.reports.period import ReportPeriod
from web.domain_page.cache import data_version, page_cache
from web.domain_page.latest import LatestNews, NewsCard
from web.http.visitor import site
from web.rendering.facts import show_facts


@dataclass(frozen=True, slots=True)
class NewsSection:
    """The chart and the news cards, for the page's template."""

    chart: str
    """The HTML of the count of running ads and its chart."""
    chart_notes: str
    """The HTML of the chart's explanations, which stand at the foot of the page."""
    warnings: Sequence[NewsCard]
    """The cards that stand at the top of the page."""
    latest: Sequence[NewsCard]
    """All other cards."""
    history_url: str
    wording_limit: str
    """A note on how far changes in the ads' texts are followed; may be empty."""


def build_news_section(page: DomainPage, past_day: date | None, news: LatestNews) -> NewsSection:
    """Draw the chart, and divide the cards between the top of the page and "Latest"."""
    chart, chart_notes = _render_chart(page, past_day, news.chart_events)
    active_ads = sum(figures.active for figures in page.figures.values())
    return NewsSection(
        chart=chart,
        chart_notes=chart_notes,
        warnings=[card for card in news.cards if card.line.is_warning],
        latest=[card for card in news.cards if not card.line.is_warning],
        history_url=_history_url(page, past_day),
        wording_limit=describe_wording_limit(site().previews, active_ads),
    )


def _render_chart(
    page: DomainPage, past_day: date | None, chart_events: Sequence[DetailedRow]
) -> tuple[str, str]:
    """Return the cached HTML of the running-ad count with its chart, and of their explanations."""
    if not page.ads:
        return "", ""
    cache = page_cache().charts
    key = (request.script_root, page.domain)
    version = (data_version(page), page.title, past_day, chart_events)
    cached_html = cache.get(key, version)
    if cached_html is not None:
        return cached_html

    year = None
    if page.activity and page.as_of:
        today = archive_day(page.now)
        period = ReportPeriod.until(past_day or today)
        is_taken_down = bool(page.as_of.taken_down_on)
        facts = Facts(page.activity, period, chart_events, is_taken_down, extent=page.extent)
        year = show_facts(facts, today)
        year = replace(year, chart=replace(year.chart, averages=()))
    section_macro = get_template_attribute("domain_page/chart.html", "section")
    notes_macro = get_template_attribute("domain_page/chart.html", "notes")
    section = section_macro(page, year, past_day, _awaits_count(page), request.script_root)
    notes = notes_macro(page, year, request.script_root)
    cache.put(key, version, (section, notes), weight=len(section) + len(notes))
    return section, notes


def _awaits_count(page: DomainPage) -> bool:
    """Return whether a check may have changed the ads since they were counted."""
    if not (page.as_of and page.as_of.running and page.as_of.running.fetch_id):
        return False
    counted_check_id = page.as_of.running.fetch_id
    return any(check.id > counted_check_id and check.found for check in page.checks)


def _history_url(page: DomainPage, past_day: date | None) -> str:
    """Return the URL of the history of the chart's year, which includes every mark on the chart."""
    last_day = as_of_page(page, past_day).day
    if page.activity:
        last_day = min(last_day, page.activity.checked_on)
    period: dict[str, Any] = {"from": last_day - timedelta(days=HORIZON), "to": past_day}
    return url_for("domains.show_history", domain=page.domain.name, **period)
