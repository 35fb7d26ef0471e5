"""The Flask view for `/domains`, the paginated index of domains by running ads or by name."""

import re
from http import HTTPStatus

from flask import make_response, redirect, render_template, request, url_for
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.catalogue.domain_index import (
    read_by_name,
    read_by_running_ads,
    read_index_rows,
)
from ppcfetch.days import archive_day
from ppcfetch.watches.domain_status import read_now
from web.http.return_path import return_url
from web.http.visitor import may_browse, services
from web.pages import blueprint

_PAGE_SIZE = 50
_CURSOR_PATTERN = re.compile(r"(?:(?P<running>[0-9]{1,18}):)?(?P<domain>[\w.-]{0,253})", re.ASCII)
"""Matches the previous page's last row: `12:oak.example` by running ads, `oak.example` by name."""


@blueprint.get("/domains", endpoint="domain_index")
def _show() -> Response:
    """Show a page of the index."""
    if not may_browse():
        return redirect(url_for("accounts.show_sign_in", next=return_url()), HTTPStatus.SEE_OTHER)
    read = services().catalogue.read
    is_by_name = request.args.get("by") == "name"
    cursor = _CURSOR_PATTERN.fullmatch(request.args.get("after", ""))
    # In the default order, by running ads, a cursor must include the count.
    if cursor is None or (cursor["domain"] and not (is_by_name or cursor["running"])):
        raise BadRequest("`after` names no place in the index")
    if is_by_name:
        domains = list(read(read_by_name, _PAGE_SIZE + 1, cursor["domain"]))
    else:
        after = (int(cursor["running"]), cursor["domain"]) if cursor["running"] else None
        domains = list(read(read_by_running_ads, _PAGE_SIZE + 1, after))
    now = read(read_now)
    rows = read(read_index_rows, domains[:_PAGE_SIZE], archive_day(now))
    next_cursor = None
    if len(domains) > _PAGE_SIZE:
        name, count = rows[-1].domain.name, rows[-1].running
        next_cursor = f"{count.ads}:{name}" if count and not is_by_name else name
    html = render_template(
        "pages/domain_index.html",
        rows=rows,
        order="name" if is_by_name else None,
        is_first=not cursor[0],
        next_key=next_cursor,
        now=now,
    )
    return make_response(html)
