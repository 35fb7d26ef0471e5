"""What the page of a list with rivals needs above its table: sentences, charts and links."""

from collections.abc import Mapping, Sequence
from functools import partial

from babel.dates import format_date, format_interval
from flask import request, url_for

from ppcfetch.catalogue.titles import read_brand_names
from ppcfetch.catalogue.wordings import changes
from ppcfetch.days import archive_today
from ppcfetch.errors import InvalidFilter
from ppcfetch.reporting.reports.facts import read_facts_page
from ppcfetch.reporting.reports.offers import Offer, OfferState
from ppcfetch.reporting.reports.overview import Overview, read_overview
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.lists.lists import KeptList
from ppcfetch.tracking.news.reading.history import describe_wording_limit
from ppcfetch.tracking.news.words.move_words import tell_move
from ppcfetch.tracking.news.words.sentences import describe_row
from ppcfetch.words import LOCALE, _, with_one_full_stop
from web.http.visitor import require_user, services, site
from web.lists.offers import describe_left_out, offer_links
from web.lists.periods import describe_early_end, is_over, named_periods, period_of, readers_date
from web.rendering.charts import offer_bars
from web.rendering.facts import show_side_by_side, tell_standout
from web.rendering.uncharted import read_uncharted

STATES = {
    OfferState.NEW: _("New"),
    OfferState.CHANGED: _("Changed"),
    OfferState.RUNNING: _("Running"),
    OfferState.ENDED: _("Ended"),
}
_FIRST, _ALL = 10, 200
"""Offers that the page shows at first, and when asked for more. The file has all."""


def overview_of(kept: KeptList) -> Mapping[str, object]:
    """Return the values of `lists/overview.html`. A wrong period is explained, and not used."""
    user, args, problem = require_user(), request.args, None
    try:
        period = period_of(args.get("from"), args.get("to"))
    except InvalidFilter as invalid:
        period, problem = period_of(None, None), str(invalid)
    page = args.get("changes", 1, type=int)
    shown = _ALL if args.get("offers") == "all" else _FIRST
    found = services().catalogue.read(
        read_overview, kept.id, period, user.id, page=page, offers=shown, is_over=is_over(period)
    )
    secret = offer_links().secret_of(kept.id, user.id) if kept.can_edit else None
    most = max((trend.active for trend in found.trends.values() if trend), default=0)
    return {
        "overview": found,
        "periods": named_periods(readers_date()),
        "period_problem": problem,
        "early_end": "" if problem else describe_early_end(args.get("to"), period),
        "period_name": name_period(period),
        "charted_name": name_period(period.charted),
        "within": partial(_within, kept.id),
        "offers": _by_state(found.listed.offers),
        "steps": found.listed.steps,
        "more_offers": found.listed.more,
        "has_all_offers": shown == _ALL,
        "states": STATES,
        "offers_left_out": describe_left_out(found.listed),
        "offers_address": secret and f"{site().address}/reports/{secret}/offers.csv",
        "wording_limit": describe_wording_limit(site().previews, most),
        **_facts(found),
        "offer_bars": partial(offer_bars, period=period),
        "describe": describe_row,
        "changes": changes,
        "short_day": partial(format_date, format="d MMM", locale=LOCALE),
    }


def name_period(period: Period) -> str:
    """Return a period as people say it: December 2026, or 3 – 17 Dec 2026."""
    if period == Period.month_before(period.after):
        return str(format_date(period.first, "MMMM y", locale=LOCALE))
    return str(format_interval(period.first, period.last, "yMMMd", locale=LOCALE))


def _facts(found: Overview) -> Mapping[str, object]:
    """Return the values of `lists/facts.html`, and the page's first sentences."""
    roles, period, page = found.listed.roles, found.period, request.args.get("facts", 1, type=int)
    some = services().catalogue.read(
        read_facts_page, roles, period, require_user().id, page=page, is_over=is_over(period)
    )
    stopped = {
        one.domain for one in found.events if one.kind is Kind.ADS_STOPPED and not one.resumed_on
    }
    shown = show_side_by_side(some.facts, period.last, archive_today(), told_stops=stopped)
    names = services().catalogue.read(read_brand_names, some.domains)
    rivals = {domain: facts for domain, facts in shown.items() if domain in roles.rivals}
    changed = {domain: facts for domain, facts in shown.items() if facts.difference}
    among = {domain: rivals[domain] for domain in changed if domain in rivals} or changed or rivals
    is_told = not found.opening and (some.page == 1 or changed)
    standout = tell_standout(among, names) if is_told else None
    return {
        "opening": _tell_opening(found),
        "in_figures": standout[1] if standout else "",
        "facts_of": some,
        "idle": {domain for domain, one in some.facts.items() if one.running_ads == 0},
        "facts": {one: shown.get(one) for one in some.domains},
        "uncharted": read_uncharted([domain for domain in some.domains if domain not in shown]),
        "names": names,
        "notes": {one.name: _("Your client") for one in roles.clients},
    }


def _within(list_id: int, period: Period, endpoint: str = "lists.show", **more: str | int) -> str:
    query = {"list_id": list_id, "from": period.first, "to": period.last, **more}
    return url_for(endpoint, **query)  # type: ignore[arg-type]


def _by_state(offers: Sequence[Offer]) -> Mapping[OfferState, Sequence[Offer]]:
    return {state: [one for one in offers if one.state is state] for state in OfferState}


def _tell_opening(found: Overview) -> str:
    """Return the biggest row as a sentence, if the period has a row."""
    if row := found.opening:
        return tell_move(row) or with_one_full_stop(f"{describe_row(row)}.")
    return ""
