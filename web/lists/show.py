"""The pages of lists: all that a person may see, and one of them with its table."""

from http import HTTPStatus

from flask import make_response, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.archive.pace import read_pace
from ppcfetch.catalogue.export import FileFormat
from ppcfetch.reporting.reports.overview import is_list_unfinished
from ppcfetch.tracking.lists.choice import RowChoice, Tab
from ppcfetch.tracking.lists.headlines import read_headlines, read_taken_down
from ppcfetch.tracking.lists.lists import KeptList
from ppcfetch.tracking.lists.rows import backlog_of_list, read_list_rows
from ppcfetch.tracking.lists.strangers import has_flagged
from ppcfetch.tracking.lists.table import PAGE, Table, Totals, read_table
from ppcfetch.tracking.watches.finishing import read_last_forecast, read_waiting
from ppcfetch.words import _
from web.domain_page.payers import VERDICTS
from web.domain_page.views import FILLS
from web.http.visitor import require_user, services, site
from web.lists import blueprint
from web.lists.bar import ListBar, bar_of
from web.lists.download import file_of
from web.lists.overview import overview_of
from web.lists.periods import is_over, period_of
from web.lists.saved_ads import saved_ads_of
from web.lists.table import (
    COLUMNS,
    TABS,
    choice_from,
    chosen,
    sentence_of,
)
from web.rendering.costs import cost_of_watching_list
from web.rendering.uncharted import read_uncharted

EVERY_SECONDS = 4
SLOW_FROM = 1_000
"""Domains from which on an open page asks less often."""


@blueprint.get("/lists")
def index() -> str:
    """Show a person's own lists, and those that others share."""
    user = require_user()
    kept = services().lists.visible_to(user.id)
    return render_template(
        "lists/index.html",
        own=[one for one in kept if one.user_id == user.id],
        shared=[one for one in kept if one.user_id != user.id],
    )


@blueprint.get("/lists/<int:list_id>")
def show(list_id: int) -> str:
    """Show a list."""
    kept = services().lists.get(list_id, require_user().id)
    return _render(kept)


@blueprint.get("/lists/<int:list_id>/progress")
def progress(list_id: int) -> Answer:
    """Return the bar of an open page, or nothing if it is still right.

    A page without numbers is replaced as a whole, since nothing on it could move unexpectedly.
    An overview that is still unfinished asks with `part=overview`, and is told when that has ended.
    """
    kept = services().lists.get(list_id, require_user().id)
    if request.args.get("part") == "overview":
        if services().catalogue.read(is_list_unfinished, list_id):
            return make_response("", HTTPStatus.NO_CONTENT)
        return make_response(render_template("lists/reading_ended.html", kept=kept))
    bar = _bar(kept, _table(RowChoice(list_id), count=0).totals)
    shown = request.args.get("shown", 0, type=int)
    if not shown and bar.read:
        return make_response(_render(kept), HTTPStatus.OK, FILLS)
    if request.args.get("version") == bar.version:
        return make_response("", HTTPStatus.NO_CONTENT)
    return make_response(render_template("lists/bar.html", **_live(kept, bar, shown=shown)))


@blueprint.get("/lists/<int:list_id>/domains.<any(csv, jsonl):file_format>")
def download(list_id: int, file_format: str) -> Answer:
    """Return the chosen rows of a list as a file."""
    kept = services().lists.get(list_id, require_user().id)
    found = services().catalogue.read(read_list_rows, list_id, require_user().id)
    rows = chosen(found.rows, choice_from(list_id, request.args))
    period = period_of(request.args.get("from"), request.args.get("to"))
    return file_of(rows, kept.name, FileFormat(file_format), period, is_over=is_over(period))


def _table(choice: RowChoice, count: int = PAGE) -> Table:
    viewer, window = require_user().id, site().stale_window
    return services().catalogue.read(read_table, choice, viewer, window, count=count)


def _bar(kept: KeptList, totals: Totals) -> ListBar:
    list_id, waiting = kept.id, ""
    backlog = services().catalogue.read(backlog_of_list, list_id)
    pace = services().catalogue.read(read_pace) if totals.running else None
    is_paced = pace is not None and pace.per_second
    last = services().catalogue.read(read_last_forecast, list_id) if is_paced else None
    forecast, requests = (last.end, last.requests) if last else (None, 0)
    if site().source.is_billed:
        is_told = kept.watched or kept.refresh_every  # in the sentence about the next check
        waiting = services().catalogue.read(read_waiting, list_id, with_stopped=not is_told)
    window = site().stale_window
    return bar_of(
        totals, window, backlog, pace, forecast=forecast, requests=requests, waiting=waiting
    )


def _render(kept: KeptList) -> str:
    choice = choice_from(kept.id, request.args)
    table, read = _table(choice), services().catalogue.read
    counts, bar = table.totals.tabs, _bar(kept, table.totals)
    tabs = {**TABS, Tab.UNREAD: _("No complete check")} if table.totals.partly_read else TABS
    return render_template(
        "lists/show.html",
        watch_cost="" if kept.watched or kept.refresh_every else cost_of_watching_list(kept.id),
        choice=choice,
        rows=table.rows,
        unread_rows=read_uncharted([row.domain for row in table.rows if row.is_partly_read]),
        count=table.count,
        totals=table.totals,
        pages=-(-table.count // PAGE),
        tabs=[(tab, words, counts[tab]) for tab, words in tabs.items()],
        columns=COLUMNS,
        verdicts=VERDICTS,
        has_flagged=not table.totals.unreviewed and read(has_flagged, kept.id, require_user().id),
        headlines=read(read_headlines, table.rows, require_user().id),
        taken_down=read(read_taken_down, kept.id),
        sentence=sentence_of(table.totals, counts),
        **_live(kept, bar, shown=bar.read),
        **saved_ads_of(kept),
        **(overview_of(kept) if kept.rivals and bar.read else {"overview": None}),
    )


def _live(kept: KeptList, bar: ListBar, *, shown: int) -> dict[str, object]:
    """Return what the bar needs; `shown` are the domains whose numbers the page has."""
    address = url_for("lists.progress", list_id=kept.id, shown=shown, version=bar.version)
    return {
        "kept": kept,
        "bar": bar,
        "update": address if bar.is_live or bar.unread_ads else None,
        "every": EVERY_SECONDS * (1 if bar.is_live and bar.total < SLOW_FROM else SLOW_FROM // 200),
        "more": max(0, bar.read - shown),
    }
