"""The pages of lists: all that a person may see, and one of them with its table."""

from http import HTTPStatus

from flask import make_response, render_template, request, url_for
from werkzeug.wrappers import Response as Answer

from ppcfetch.catalogue.export import FileFormat
from ppcfetch.following.lists import KeptList
from ppcfetch.following.rows import ListRows, read_list_rows
from web.domain_page.payers import VERDICTS
from web.domain_page.views import FILLS
from web.http.visitor import require_user, services, site
from web.lists.bar import ListBar, bar_of
from web.lists.download import file_of
from web.lists.table import (
    COLUMNS,
    PAGE,
    TABS,
    choice_from,
    chosen,
    page_of,
    sentence_of,
    tabs_of,
)

EVERY_SECONDS = 4
SLOW_FROM = 1_000
"""Domains from which on an open page asks less often."""


def index() -> str:
    """Show a person's own lists, and those that others share."""
    user = require_user()
    kept = services().lists.visible_to(user.id)
    return render_template(
        "lists.html",
        own=[one for one in kept if one.user_id == user.id],
        shared=[one for one in kept if one.user_id != user.id],
    )


def show(list_id: int) -> str:
    """Show a list."""
    kept = services().lists.get(list_id, require_user().id)
    return _render(kept, services().catalogue.read(read_list_rows, list_id))


def progress(list_id: int) -> Answer:
    """Return the bar of an open page, or nothing if it is still right.

    A page without numbers is replaced as a whole, since nothing on it could move unexpectedly.
    """
    kept = services().lists.get(list_id, require_user().id)
    found = services().catalogue.read(read_list_rows, list_id)
    bar = bar_of(found, site().stale_window)
    shown = request.args.get("shown", 0, type=int)
    if not shown and bar.read:
        return make_response(_render(kept, found), HTTPStatus.OK, FILLS)
    if request.args.get("version") == bar.version:
        return make_response("", HTTPStatus.NO_CONTENT)
    return make_response(render_template("parts/list_bar.html", **_live(kept, bar, shown=shown)))


def download(list_id: int, file_format: str) -> Answer:
    """Return the chosen rows of a list as a file."""
    kept = services().lists.get(list_id, require_user().id)
    found = services().catalogue.read(read_list_rows, list_id)
    rows = chosen(found.rows, choice_from(list_id, request.args))
    return file_of(rows, kept.name, FileFormat(file_format))


def _render(kept: KeptList, found: ListRows) -> str:
    choice = choice_from(kept.id, request.args)
    rows, counts = chosen(found.rows, choice), tabs_of(found.rows)
    bar = bar_of(found, site().stale_window)
    return render_template(
        "list.html",
        choice=choice,
        rows=page_of(rows, choice),
        count=len(rows),
        pages=-(-len(rows) // PAGE),
        tabs=[(tab, words, counts[tab]) for tab, words in TABS.items()],
        columns=COLUMNS,
        verdicts=VERDICTS,
        sentence=sentence_of(found, counts),
        **_live(kept, bar, shown=bar.read),
    )


def _live(kept: KeptList, bar: ListBar, *, shown: int) -> dict[str, object]:
    """Return what the bar needs; `shown` are the domains whose numbers the page has."""
    address = url_for("lists.progress", list_id=kept.id, shown=shown, version=bar.version)
    return {
        "kept": kept,
        "bar": bar,
        "is_own": kept.user_id == require_user().id,
        "update": address if bar.is_live else None,
        "every": EVERY_SECONDS * (1 if bar.total < SLOW_FROM else SLOW_FROM // 200),
        "more": max(0, bar.read - shown),
    }
