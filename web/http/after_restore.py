"""Refuse everybody while the site is closed after a restore, and tell users of it afterwards.

A restore brings back accounts, roles, passwords, API keys and secret links that were revoked after
the backup. So nobody is trusted until an operator has opened the site from a shell.

The refusal does not mention the restore, which would tell intruders that old passwords work again.
"""

from flask import Flask, g, request

from ppcfetch.accounts.restore_notices import UserRestoreNotice
from ppcfetch.errors import ClosedAfterRestore
from ppcfetch.formatting import _
from web.http.visitor import current_user, site

_REFUSAL = _("This site is closed for maintenance. Please try again later.")
_REPORT_REFUSAL = _(
    "This report cannot be shown at the moment, because the site is closed for maintenance. Please"
    " open your link again later, or ask the person who sent it to you."
)
_OPEN_ENDPOINTS = frozenset(
    {
        "health.livez",
        "health.metrics",
        "health.readyz",
        "messages.ask_stop",
        "messages.stop",
        "pages.favicon",
    }
)
"""What monitoring and unsubscribing need."""


def install(app: Flask) -> None:
    """Refuse requests while `web.http.origin` sets `is_closed`. Install this before permissions."""
    app.context_processor(lambda: {"restore_notice": _current_notice()})

    @app.before_request
    def refuse_if_closed() -> None:
        if site().is_closed and request.endpoint not in _OPEN_ENDPOINTS:
            is_report = request.endpoint == "reports.show"
            raise ClosedAfterRestore(_REPORT_REFUSAL if is_report else _REFUSAL)


def _current_notice() -> UserRestoreNotice | None:
    """Return the signed-in user's notice. An error page must not look the session up for it."""
    if not current_user():
        return None
    session = g.get("session")
    return session.restore_notice if session else None
