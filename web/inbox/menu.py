"""Supply the menu's count of companies that await the user's review.

A cookie caches the count for a minute, and any form submission invalidates it. So most pages need
no query, and all of the site's processes show the same count.
"""

import re
from datetime import timedelta

from flask import Flask, Response, g, request

from ppcfetch.errors import Unavailable
from ppcfetch.inbox.waiting import PendingDecisions, read_pending_decisions
from web.http.forms import SAFE_METHODS
from web.http.visitor import cookie, require_user, services, set_cookie

COOKIE = "waiting"
MENU_COOKIE_TTL = timedelta(minutes=1)
_COOKIE_PATTERN = re.compile(r"([0-9]{1,9})\.([0-9]{1,9})")


def count_pending_reviews(rows: int = 0) -> PendingDecisions:
    """Query the pending reviews, with up to `rows` rows, and cache the counts for the menu."""
    pending = services().catalogue.read(read_pending_decisions, require_user().id, rows)
    cache_for_menu(pending)
    return pending


def cache_for_menu(pending: PendingDecisions) -> None:
    """Make this page's menu, and the cookie, show counts that were just read."""
    g.waiting = pending


def menu_counts() -> PendingDecisions:
    """Return the counts, from the cache if possible; zeros if the database is unavailable."""
    if "waiting" in g:
        pending: PendingDecisions = g.waiting
        return pending
    if request.method in SAFE_METHODS and (match := _COOKIE_PATTERN.fullmatch(cookie(COOKIE))):
        return PendingDecisions(int(match[1]), int(match[2]))
    if g.get("is_rate_limited"):  # A refusal must be cheap, and counting for long lists is not.
        return PendingDecisions(0, 0)
    try:
        return count_pending_reviews()
    except Unavailable:
        return PendingDecisions(0, 0)


def install(app: Flask) -> None:
    """Make `menu_counts` available to templates, and keep the cookie up to date."""
    app.add_template_global(menu_counts)

    @app.after_request
    def update_cookie(response: Response) -> Response:
        if "waiting" in g:
            set_cookie(response, COOKIE, f"{g.waiting.count}.{g.waiting.suspects}", MENU_COOKIE_TTL)
        elif request.method not in SAFE_METHODS and cookie(COOKIE):
            set_cookie(response, COOKIE, "", timedelta(0))
        return response
