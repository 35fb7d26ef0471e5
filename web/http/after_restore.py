"""Admit only operators while the site is closed after a restore.

A restore brings back accounts, API keys and secret links that were revoked after the backup. So an
operator first repeats those changes, and then opens the site by dismissing the restore's notice.
Even an operator's API keys and secret links are refused meanwhile, since they too may have leaked.
"""

from flask import Flask, request

from ppcfetch.accounts.users import User
from ppcfetch.errors import ClosedAfterRestore
from ppcfetch.formatting import _
from web.http.visitor import current_user, is_api, site

_REFUSAL = _(
    "This site was restored from a backup, and is closed until an operator has reviewed it. An"
    " operator opens it with Dismiss on the Operations page, or with: ppcfetch db dismiss-restore"
)
_OPEN_ENDPOINTS = frozenset(
    {
        "accounts.send_sign_in",
        "accounts.send_sign_out",
        "accounts.show_sign_in",
        "health.livez",
        "health.metrics",
        "health.readyz",
        "messages.ask_stop",
        "messages.stop",
        "pages.favicon",
        "passwords.send",
        "passwords.set_new",
        "passwords.show_forgotten",
        "passwords.show_new",
        "second_factor.ask_code",
        "second_factor.send_code",
        "second_factor.show",
        "second_factor.turn_on",
    }
)
"""What monitoring, unsubscribing and an operator's sign-in need.

The views that accept a password or a password link call `require_admission`."""


def install(app: Flask) -> None:
    """Refuse requests while `web.http.origin` sets `is_closed`. Install this after permissions."""

    @app.before_request
    def refuse_if_closed() -> None:
        if site().is_closed and request.endpoint not in _OPEN_ENDPOINTS:
            require_admission(None if is_api() else current_user())


def require_admission(user: User | None) -> None:
    """Raise ClosedAfterRestore if the site is closed and `user` is no operator."""
    if site().is_closed and not (user and user.operator):
        raise ClosedAfterRestore(_REFUSAL)
