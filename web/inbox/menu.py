"""How many companies wait for a person, for the menu of every page.

The browser remembers the count for a minute, and forgets it with every form that it sends. So
most pages count nothing, and all processes of the site agree.
"""

import re
from datetime import timedelta

from flask import Flask, Response, g, request

from ppcfetch.errors import Unavailable
from ppcfetch.reporting.inbox.waiting import Waiting, read_waiting
from web.http.forms import SAFE_METHODS
from web.http.visitor import cookie, require_user, services, set_cookie

COOKIE = "waiting"
LIFE = timedelta(minutes=1)
_COUNTS = re.compile(r"([0-9]{1,9})\.([0-9]{1,9})")


def count_waiting(rows: int = 0) -> Waiting:
    """Count anew, also for the menu, and return at most this many rows."""
    found = services().catalogue.read(read_waiting, require_user().id, rows)
    g.waiting = found
    return found


def menu_counts() -> Waiting:
    """Return what the menu says. Without the database it says nothing."""
    if "waiting" in g:
        counted: Waiting = g.waiting
        return counted
    if request.method in SAFE_METHODS and (known := _COUNTS.fullmatch(cookie(COOKIE))):
        return Waiting(int(known[1]), int(known[2]))
    try:
        return count_waiting()
    except Unavailable:
        return Waiting(0, 0)


def install(app: Flask) -> None:
    """Offer the counts to templates, and keep the browser's copy up to date."""
    app.add_template_global(menu_counts)

    @app.after_request
    def remember(response: Response) -> Response:
        if "waiting" in g:
            set_cookie(response, COOKIE, f"{g.waiting.count}.{g.waiting.suspects}", LIFE)
        elif request.method not in SAFE_METHODS and cookie(COOKIE):
            set_cookie(response, COOKIE, "", timedelta(0))
        return response
