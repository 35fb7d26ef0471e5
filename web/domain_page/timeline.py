"""Render `/domains/<domain>/history`: events such as launches, and the latest checks."""

from datetime import date, timedelta
from http import HTTPStatus

from flask import Response, make_response, render_template, request, url_for

from ppcfetch.catalogue.domain_page import as_of_page
from ppcfetch.catalogue.pages.check import read_first_complete_id
from ppcfetch.catalogue.period import Period
from ppcfetch.days import ACTIVE_PERIOD
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidFilter, NotFound
from ppcfetch.news.queries.history import describe_wording_limit, start_of_30_days
from ppcfetch.news.queries.timeline import read_check_events, read_timeline
from ppcfetch.watches.known_days import read_news_limits
from web.domain_page.history import check_rows
from web.domain_page.latest import is_rival_of
from web.http.visitor import current_user, services, site


def render_history(domain: DomainName) -> Response:
    """Render the events of the URL's date range, by default 30 days. Raises: NotFound."""
    state = services().catalogue.state(domain)
    if not state.is_looked_up:
        raise NotFound(f"nobody has looked up {domain} yet")
    problem = None
    try:
        requested = Period.parse(request.args.get("from"), request.args.get("to"))
    except InvalidFilter as error:
        requested, problem = Period(), str(error)
    first_day = requested.first or start_of_30_days(requested.last or as_of_page(state).day)
    period = Period(first_day, requested.last)
    user = current_user()
    viewer = user.id if user else None
    page = request.args.get("page", 1, type=int)
    with services().catalogue.snapshot() as read:
        is_rival = is_rival_of(read, viewer, domain)
        timeline = read(read_timeline, domain, period, viewer, page=page, is_rival=is_rival)
        news_limits = read(read_news_limits, [domain.name], first_day, period.last or date.max)
        check_events = read(read_check_events, state)
        first_complete_id = read(read_first_complete_id, domain)

    def history_url(first: date | None, last: date | None, page: int | None = None) -> str:
        days = {"from": first, "to": last}
        return url_for("domains.show_history", domain=domain.name, page=page, **days)  # type: ignore[arg-type]

    earlier_url = later_url = None
    if timeline.earlier:
        earlier_url = history_url(None, timeline.earlier)
    if timeline.later:
        later_url = history_url(timeline.later, timeline.later + ACTIVE_PERIOD - timedelta(days=1))
    html = render_template(
        "domain_page/timeline.html",
        state=state,
        domain=domain.name,
        searched=domain.unicode,
        period=period,
        problem=problem,
        timeline=timeline,
        news_limits=news_limits,
        wording_limit=describe_wording_limit(site().previews, timeline.active),
        page_link=lambda page: history_url(period.first, period.last, page),
        earlier=earlier_url,
        later=later_url,
        checks=check_rows(state, viewer, check_events, first_complete_id),
    )
    if problem:
        return make_response(html, HTTPStatus.BAD_REQUEST)
    return make_response(html)
