"""Build the overview that `web.lists.show` puts above the table of a domain list with rivals.

The overview compares the user's clients with their rivals over a period. It has an opening
sentence, each domain's "facts" (figures and a chart of its running ads), the changes in their ads,
and their offers (promises such as "20% off").
"""

from collections.abc import Mapping, Sequence
from functools import partial

from babel.dates import format_date, format_interval
from flask import request, url_for

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.days import archive_today
from ppcfetch.errors import InvalidFilter
from ppcfetch.formatting import LOCALE, _, with_one_full_stop
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.news.queries.history import describe_wording_limit
from ppcfetch.news.sentences.copy_changes import change_sentence
from ppcfetch.news.sentences.sentences import describe_row
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.facts import read_facts_page
from ppcfetch.reports.offers import Offer, OfferState
from ppcfetch.reports.overview import ListOverview, read_overview
from ppcfetch.reports.period import ReportPeriod
from web.http.visitor import require_user, services, site
from web.lists.offers import describe_left_out
from web.lists.periods import (
    describe_early_end,
    is_over,
    named_periods,
    parse_list_period,
    parse_period_in_url,
    user_local_date,
)
from web.rendering.charts import offer_bars
from web.rendering.facts import describe_top_rival, show_side_by_side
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


def overview_context(domain_list: UserDomainList) -> Mapping[str, object]:
    """Return the template context of `lists/overview.html` for a domain list.

    An invalid period in the URL falls back to the default period, with an error message.
    """
    list_id, user, args = domain_list.id, require_user(), request.args
    problem = None
    try:
        period = parse_period_in_url()
    except InvalidFilter as error:
        period, problem = parse_list_period(None, None), str(error)
    page = args.get("changes", 1, type=int)
    limit = _MAX_OFFERS if args.get("offers") == "all" else _INITIAL_OFFERS
    overview = services().catalogue.read(
        read_overview, list_id, period, user.id, page=page, offers=limit, is_over=is_over(period)
    )
    return {
        "overview": overview,
        "periods": named_periods(user_local_date()),
        "period_problem": problem,
        "early_end": "" if problem else describe_early_end(args.get("to"), period),
        "period_name": name_period(period),
        "charted_name": name_period(period.charted),
        "within": partial(_period_url, list_id),
        "offers": _group_by_state(overview.listed.offers),
        "steps": overview.listed.steps,
        "more_offers": overview.listed.more,
        "has_all_offers": limit == _MAX_OFFERS,
        "states": STATES,
        "offers_left_out": describe_left_out(overview.listed),
        # The largest domain decides whether to warn that only some ads have had their text read.
        "wording_limit": describe_wording_limit(site().previews, overview.max_active_ads),
        **_facts_context(overview),
        "offer_bars": partial(offer_bars, period=period),
        "describe": describe_row,
        "changes": diff_words,
        "short_day": partial(day_near, known=archive_today()),
    }


def name_period(period: ReportPeriod) -> str:
    """Format a period as "December 2026" if it is a whole month, or else as "3 – 17 Dec 2026"."""
    if period == ReportPeriod.month_before(period.after):
        return str(format_date(period.first, "MMMM y", locale=LOCALE))
    return str(format_interval(period.first, period.last, "yMMMd", locale=LOCALE))


def _facts_context(overview: ListOverview) -> Mapping[str, object]:
    """Return the template context of `lists/facts.html`, and the page's opening sentences."""
    roles, period = overview.listed.roles, overview.period
    page = request.args.get("facts", 1, type=int)
    facts_page = services().catalogue.read(
        read_facts_page, roles, period, require_user().id, page=page, is_over=is_over(period)
    )
    # The page already reports these stops as events, so the domains' panels need not repeat them.
    stopped = {
        event.domain
        for event in overview.events
        if event.kind is Kind.ADS_STOPPED and not event.resumed_on
    }
    panels = show_side_by_side(
        facts_page.facts, period.last, archive_today(), reported_stops=stopped
    )
    names = services().catalogue.read(read_brand_names, facts_page.domains)
    rivals = {domain: facts for domain, facts in panels.items() if domain in roles.rivals}
    changed = {domain: facts for domain, facts in panels.items() if facts.difference}
    # Without an opening event, describe the domain whose figures stand out. Prefer rivals that have
    # changed, then any domain that has changed, then any rival.
    changed_rivals = {domain: facts for domain, facts in changed.items() if domain in rivals}
    candidates = changed_rivals or changed or rivals
    needs_standout = not overview.opening and (facts_page.page == 1 or changed)
    standout = describe_top_rival(candidates, names) if needs_standout else None
    return {
        "opening": _opening_sentence(overview),
        "in_figures": standout[1] if standout else "",
        "facts_of": facts_page,
        "idle": {domain for domain, facts in facts_page.facts.items() if facts.is_idle},
        "facts": {domain: panels.get(domain) for domain in facts_page.domains},
        "uncharted": read_uncharted(
            [domain for domain in facts_page.domains if domain not in panels]
        ),
        "names": names,
        "notes": {client.name: _("Your client") for client in roles.clients},
    }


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
