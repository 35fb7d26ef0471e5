"""Views that show domain lists: the index, and one list with its table.

A user has just created a list of 200 domains, and watches the results come in. While checks are
running or ads are still being read, the page polls `progress` to update its progress bar. A list
with rivals also gets an overview above its table. Templates know the list as `kept`.
"""

from collections.abc import Mapping, Sequence
from http import HTTPStatus
from math import ceil
from urllib.parse import urlencode

from flask import make_response, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.archive.pace import read_pace
from ppcfetch.checks.lifecycle.postgres.auto_pause import read_any_pause
from ppcfetch.days import archive_today
from ppcfetch.formatting import _
from ppcfetch.lists.choice import RowChoice, Tab
from ppcfetch.lists.headlines import read_headlines, read_taken_down
from ppcfetch.lists.list_domains import backlog_of_list
from ppcfetch.lists.lists import UserDomainList
from ppcfetch.lists.table import LIST_PAGE_SIZE, ListTable, Totals, read_table
from ppcfetch.lists.team import read_stopped_webhook_authors
from ppcfetch.lists.third_parties import has_disputed_account
from ppcfetch.pool import Pool
from ppcfetch.reports.overview import is_list_unfinished
from ppcfetch.verdicts.words import VERDICT_LABELS
from ppcfetch.watches.finishing import describe_waiting_checks, read_last_forecast
from ppcfetch.watches.known_days import NewsLimits, read_news_limits
from web.domain_page.views import FULL_UPDATE_HEADERS
from web.http.long_lists import open_list
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.bar import ListBar, build_list_bar
from web.lists.overview import read_overview_section
from web.lists.saved_ads import saved_ads_context
from web.lists.spreadsheet import read_spreadsheet_section
from web.lists.table import (
    COLUMNS,
    TABS,
    describe_list_totals,
    parse_row_choice,
)
from web.rendering.costs import cost_of_watching_list
from web.rendering.uncharted import read_uncharted

LIST_POLL_SECONDS = 4
SLOW_POLL_SECONDS = 20
"""The polling interval if a list is long, or if only the reading of ads remains."""
SLOW_POLL_DOMAINS = 1_000
"""A list with at least this many domains counts as long."""


@blueprint.get("/lists")
def index() -> str:
    """Show the user's own lists, and those that others share."""
    user = require_user()
    lists = services().lists.visible_to(user.id)
    return render_template(
        "lists/index.html",
        own=[entry for entry in lists if entry.user_id == user.id],
        shared=[entry for entry in lists if entry.user_id != user.id],
    )


@blueprint.get("/lists/<int:list_id>")
def show(list_id: int) -> str:
    """Show a list."""
    domain_list = open_list(list_id, require_user().id)
    return _render_list(domain_list)


@blueprint.get("/lists/<int:list_id>/progress")
def progress(list_id: int) -> Response:
    """Answer a poll with the new progress bar, or with 204 if it has not changed.

    The whole page is replaced only after the first result, after the last check, and when a pause
    begins or ends (which also changes the line under the title). In between, the rows stay in place
    for the reader. An unfinished overview polls with `part=overview`, and gets the whole page once
    its ads are read.
    """
    domain_list = open_list(list_id, require_user().id)
    if request.args.get("part") == "overview":
        if services().catalogue.read(is_list_unfinished, list_id):
            return make_response("", HTTPStatus.NO_CONTENT)
        return _full_update(domain_list)
    totals = _read_table_page(RowChoice(list_id), count=0).totals  # The bar needs no rows.
    bar = _progress_bar(domain_list, totals)

    # The poll's URL describes what the open page shows; see `_bar_context`.
    shown_count = request.args.get("shown", 0, type=int)  # The number of checked domains.
    was_live = request.args.get("live") == "1"
    was_paused = request.args.get("paused") == "1"
    has_first_result = shown_count == 0 and bar.checked > 0
    has_ended = not bar.is_live and (was_live or bar.checked > shown_count)
    has_pause_changed = bar.is_paused != was_paused
    if has_first_result or has_ended or has_pause_changed:
        return _full_update(domain_list)
    if request.args.get("version") == bar.version:
        return make_response("", HTTPStatus.NO_CONTENT)
    return make_response(
        render_template("lists/bar.html", **_bar_context(domain_list, bar, shown_count=shown_count))
    )


def _read_stopped_webhook_authors(domain_list: UserDomainList) -> Sequence[str]:
    if not domain_list.for_team:
        return ()
    read = services().catalogue.read
    return read(read_stopped_webhook_authors, domain_list.id, require_user().id)


def _read_table_page(choice: RowChoice, count: int = LIST_PAGE_SIZE) -> ListTable:
    viewer, max_age = require_user().id, site().stale_window
    return services().catalogue.read(read_table, choice, viewer, max_age, count=count)


def _progress_bar(domain_list: UserDomainList, totals: Totals) -> ListBar:
    list_id, read = domain_list.id, services().catalogue.read
    backlog = read(backlog_of_list, list_id)
    # If a rate limit (the pace) applies, it predicts when the list's last check will end.
    pace = forecast = None
    if totals.running:
        pace = read(read_pace)
    if pace is not None and pace.per_second:
        forecast = read(read_last_forecast, list_id)
    waiting = ""
    if site().source.is_billed:
        # A scheduled list already mentions stopped checks in the sentence about its next check.
        is_scheduled = domain_list.watched or domain_list.refresh_every
        waiting = read(describe_waiting_checks, list_id, with_stopped=not is_scheduled)
    return build_list_bar(
        totals,
        backlog,
        pace,
        forecast=forecast,
        waiting=waiting,
        is_paused=read(read_any_pause, Pool.BULK) is not None,
    )


def _full_update(domain_list: UserDomainList) -> Response:
    page = _render_list(domain_list, is_update=True)
    return make_response(page, HTTPStatus.OK, FULL_UPDATE_HEADERS)


def _render_list(domain_list: UserDomainList, *, is_update: bool = False) -> str:
    list_id, user_id = domain_list.id, require_user().id
    read = services().catalogue.read
    choice = parse_row_choice(list_id, request.args)
    table = _read_table_page(choice)
    totals = table.totals
    bar = _progress_bar(domain_list, totals)

    overview_variables: Mapping[str, object] = {"overview": None}
    news_limits = NewsLimits()
    if domain_list.rivals and bar.checked:
        overview, overview_variables = read_overview_section(domain_list, table.rows)
        news_limits, headlines = overview.news_limits, overview.headlines
    else:
        headlines = read(read_headlines, table.rows, user_id)
        if bar.checked:
            names, today = [row.domain.name for row in table.rows], archive_today()
            news_limits = read(read_news_limits, names, today, today)

    watch_cost = ""  # The cost is named only while the list has no regular checks.
    if not (domain_list.watched or domain_list.refresh_every):
        watch_cost = cost_of_watching_list(list_id)
    tab_labels = dict(TABS)
    if totals.partly_read or totals.lower_bounds:
        tab_labels[Tab.UNREAD] = _("No complete check")
    has_flagged = not totals.unreviewed and read(has_disputed_account, list_id, user_id)
    partly_checked = [row.domain for row in table.rows if row.is_partly_read]

    return render_template(
        "lists/show.html",
        is_update=is_update,
        # The lines above the table.
        sentence=describe_list_totals(totals),
        watch_cost=watch_cost,
        news_limits=news_limits,
        has_flagged=has_flagged,
        taken_down=read(read_taken_down, list_id),
        stopped_webhook_authors=_read_stopped_webhook_authors(domain_list),
        overview_update=_poll_url(domain_list, part="overview"),
        # The table.
        choice=choice,
        tabs=[(tab, label, totals.tabs[tab]) for tab, label in tab_labels.items()],
        columns=COLUMNS,
        rows=table.rows,
        unread_rows=read_uncharted(partly_checked),
        headlines=headlines,
        verdicts=VERDICT_LABELS,
        totals=totals,
        count=table.count,
        pages=ceil(table.count / LIST_PAGE_SIZE),
        # The other sections.
        spreadsheet=read_spreadsheet_section(domain_list),
        **_bar_context(domain_list, bar, shown_count=bar.checked),
        **saved_ads_context(domain_list),
        **overview_variables,
    )


def _poll_url(domain_list: UserDomainList, part: str = "bar", **state: object) -> str:
    """Return the URL of `progress` with the page's period and filters, which an update keeps."""
    query = urlencode({**request.args, "part": part, **state})
    return f"{url_for('lists.progress', list_id=domain_list.id)}?{query}"


def _bar_context(
    domain_list: UserDomainList, bar: ListBar, *, shown_count: int
) -> dict[str, object]:
    """Return the bar's template context. The page has numbers for `shown_count` domains so far."""
    poll_url = None
    if bar.is_live or bar.unread_ads:
        poll_url = _poll_url(
            domain_list,
            "bar",
            shown=shown_count,
            version=bar.version,
            live=int(bar.is_live),
            paused=int(bar.is_paused),
        )
    poll_seconds = SLOW_POLL_SECONDS
    if bar.is_live and bar.total < SLOW_POLL_DOMAINS:
        poll_seconds = LIST_POLL_SECONDS
    return {
        "kept": domain_list,
        "bar": bar,
        "poll_url": poll_url,
        "poll_seconds": poll_seconds,
        "newly_checked": max(0, bar.checked - shown_count),
    }
