"""Build the overview that `web.lists.show` puts above the table of a domain list with rivals.

An agency's list has its client oak.example and five rivals, and the agency asks what happened in
May. The overview opens with the biggest change in one sentence. Then it shows a panel for each
domain, the changes in their ads, and their offers (promises such as "20% off").

A panel shows a domain's *facts*: the figures and the chart of its running ads.
"""

from collections.abc import Mapping, Sequence
from functools import partial

from flask import request, url_for

from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.days import archive_today, zone_named
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import _, name_days, with_one_full_stop
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.lists.rows import ListedDomain
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.news.sentences.copy_changes import change_sentence
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.offers import Offer, OfferState
from ppcfetch.reports.overview import ListOverview, OverviewExtent, read_overview
from ppcfetch.reports.period import ReportPeriod
from web.http.visitor import require_user, services, site
from web.lists.offers import describe_left_out
from web.lists.periods import (
    describe_early_end,
    is_over,
    named_periods,
    parse_period_in_url,
    user_local_date,
)
from web.rendering.charts import offer_bars
from web.rendering.facts import ShownFacts, describe_top_rival, show_side_by_side
from web.rendering.formatting import day_near
from web.rendering.uncharted import read_uncharted

STATES = {
    OfferState.NEW: _("New"),
    OfferState.CHANGED: _("Changed"),
    OfferState.RUNNING: _("Running"),
    OfferState.ENDED: _("Ended"),
}
_INITIAL_OFFERS, _MAX_OFFERS = 10, 200
"""How many offers the page shows at first, and when expanded. The CSV download has them all."""


def read_overview_section(
    domain_list: UserDomainList, rows: Sequence[ListedDomain]
) -> tuple[ListOverview, Mapping[str, object]]:
    """Return a list's overview, and the template context with which `lists/overview.html` shows it.

    An invalid period in the URL falls back to the default period, with an error message.
    """
    list_id, user = domain_list.id, require_user()
    today = user_local_date()
    period_problem = None
    early_end = ""
    try:
        period = parse_period_in_url(today)
    except InvalidFilter as error:
        period = ReportPeriod.until(today)
        period_problem = str(error)
    if not period_problem:
        early_end = describe_early_end(request.args.get("to"), period)
    has_all_offers = request.args.get("offers") == "all"
    extent = OverviewExtent(
        news_page=request.args.get("changes", 1, type=int),
        panel_page=request.args.get("facts", 1, type=int),
        offers=_MAX_OFFERS if has_all_offers else _INITIAL_OFFERS,
    )
    overview = services().catalogue.read(
        read_overview, list_id, period, user.id, rows=rows, extent=extent, is_over=is_over(period)
    )
    list_offers = overview.list_offers
    context = {
        "overview": overview,
        "opening": _opening_sentence(overview),
        # The period, and the links to other periods.
        "period_name": name_days(period.first, period.last),
        "charted_name": name_days(period.charted.first, period.last),
        "period_problem": period_problem,
        "early_end": early_end,
        "periods": named_periods(today),
        "time_zone": zone_named(user.time_zone).key,
        "period_url": partial(_period_url, list_id),
        # The offers. The reader's today may not have begun in the archive.
        "offers_day": min(period.last, archive_today()),
        "offers": _group_by_state(list_offers.offers),
        "steps_by_offer": list_offers.steps,
        "more_offers": list_offers.more_offers,
        "has_all_offers": has_all_offers,
        "states": STATES,
        "offers_left_out": describe_left_out(list_offers),
        "offer_bars": partial(offer_bars, period=period),
        # A warning if any domain has more active ads than the site downloads texts for.
        "wording_limit": describe_wording_limit(site().previews, overview.max_active_ads),
        # Functions that describe the changes.
        "describe": describe_row,
        "changes": diff_words,  # The words that differ between two texts.
        "short_day": partial(day_near, known=archive_today()),
        **_panels_context(overview),
    }
    return overview, context


def _panels_context(overview: ListOverview) -> Mapping[str, object]:
    """Return the template context of `lists/facts.html`, which shows one page of panels."""
    roles, period = overview.list_offers.roles, overview.period
    facts_page, names = overview.panels, overview.brand_names
    # The page already reports these stops as events, so the domains' panels need not repeat them.
    stopped = {
        event.domain
        for event in overview.events
        if event.kind is Kind.ADS_STOPPED and not event.resumed_on
    }
    panels = show_side_by_side(
        facts_page.facts, period.last, archive_today(), reported_stops=stopped
    )
    without_panel = [domain for domain in facts_page.domains if domain not in panels]

    # Without an opening event, the overview opens with the domain whose figures stand out. On
    # later pages of panels, only a change counts as standing out.
    standout_sentence = ""
    has_changed_panel = any(panel.difference for panel in panels.values())
    if not overview.opening and (facts_page.page == 1 or has_changed_panel):
        standout = describe_top_rival(_standout_candidates(panels, roles.rivals), names)
        if standout:
            _domain, standout_sentence = standout
    return {
        "standout_sentence": standout_sentence,
        "panel_page": facts_page,
        "idle": {domain for domain, facts in facts_page.facts.items() if facts.is_idle},
        "facts": {domain: panels.get(domain) for domain in facts_page.domains},
        "uncharted": read_uncharted(without_panel),
        "names": names,
        "client_notes": {client.name: _("Your client") for client in roles.clients},
    }


def _standout_candidates(
    panels: Mapping[DomainName, ShownFacts], rivals: Sequence[DomainName]
) -> Mapping[DomainName, ShownFacts]:
    """Prefer the rivals whose figures have changed, then any changed domain, then any rival."""
    rival_panels = {domain: panel for domain, panel in panels.items() if domain in rivals}
    if any(panel.difference for panel in rival_panels.values()):
        return {domain: panel for domain, panel in rival_panels.items() if panel.difference}
    changed_panels = {domain: panel for domain, panel in panels.items() if panel.difference}
    return changed_panels or rival_panels


def _period_url(
    list_id: int, period: ReportPeriod, endpoint: str = "lists.show", **more: str | int
) -> str:
    query = {"list_id": list_id, "from": period.first, "to": period.last, **more}
    return url_for(endpoint, **query)  # type: ignore[arg-type]


def _group_by_state(offers: Sequence[Offer]) -> Mapping[OfferState, Sequence[Offer]]:
    return {state: [offer for offer in offers if offer.state is state] for state in OfferState}


def _opening_sentence(overview: ListOverview) -> str:
    """Describe the period's most important change, or return "" if there is none."""
    if row := overview.opening:
        return change_sentence(row) or with_one_full_stop(f"{describe_row(row)}.")
    return ""
