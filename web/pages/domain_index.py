"""The Flask view for `/domains`, the paginated index of domains by running ads or by name."""

import re

from flask import make_response, render_template, request
from werkzeug.exceptions import BadRequest
from werkzeug.wrappers import Response

from ppcfetch.catalogue.domain_index import read_by_name, read_by_running_ads, read_index_rows
from ppcfetch.watches.domain_status import read_now
from web.http.visitor import services
from web.pages import blueprint

_PAGE_SIZE = 50
_INVALID_CURSOR = "`after` names no place in the index"
_CURSOR_PATTERN = re.compile(r"(?:(?P<running>[0-9]{1,18}):)?(?P<domain>[\w.-]{0,253})", re.ASCII)
"""Matches the previous page's last row: `12:oak.example` by running ads, `oak.example` by name."""


@blueprint.get("/domains", endpoint="domain_index")
def _show() -> Response:
    catalogue = services().catalogue
    is_by_name = request.args.get("by") == "name"
    cursor = request.args.get("after", "")
    domains = _read_domains_after(cursor, is_by_name=is_by_name)
    now = catalogue.read(read_now)
    rows = catalogue.read(read_index_rows, domains[:_PAGE_SIZE])
    next_cursor = None
    if len(domains) > _PAGE_SIZE:
        last_row = rows[-1]
        next_cursor = last_row.domain.name
        if last_row.running and not is_by_name:
            next_cursor = f"{last_row.running.ads}:{last_row.domain.name}"
    html = render_template(
        "pages/domain_index.html",
        rows=rows,
        order="name" if is_by_name else None,
        is_first=not cursor,
        next_key=next_cursor,
        now=now,
    )
    return make_response(html)


def _read_domains_after(cursor: str, *, is_by_name: bool) -> list[str]:
    """Return a page of domains, plus one more if there is a next page. Raises: BadRequest."""
    match = _CURSOR_PATTERN.fullmatch(cursor)
    if match is None:
        raise BadRequest(_INVALID_CURSOR)
    running_ads, domain = match["running"], match["domain"]
    if is_by_name:
        return list(services().catalogue.read(read_by_name, _PAGE_SIZE + 1, domain))
    if domain and not running_ads:
        raise BadRequest(_INVALID_CURSOR)
    after = None
    if running_ads:
        after = (int(running_ads), domain)
    return list(services().catalogue.read(read_by_running_ads, _PAGE_SIZE + 1, after))
