"""Where people come back to: the page that they were on, with its query string."""

from urllib.parse import quote, urlsplit

from flask import request
from werkzeug.exceptions import RequestEntityTooLarge

from web.http.forms import SAFE_METHODS
from web.http.responses import SECRET_PATH
from web.rendering.formatting import safe_path

SIGNING_IN = frozenset(
    {
        "accounts.send_register",
        "accounts.send_sign_in",
        "accounts.show_register",
        "accounts.show_sign_in",
        "passwords.send",
        "passwords.set_new",
        "passwords.show_forgotten",
        "passwords.show_new",
        "second_factor.ask_code",
        "second_factor.send_code",
    }
)
"""Pages on the way. They pass on where the person came from."""

MAX_QUOTED_LENGTH = 2_000
"""Longer addresses lose their query string, since servers refuse long request lines."""
PATH_SAFE = "/:@!$&'()*+,;=~"
QUERY_SAFE = PATH_SAFE + "%?[]"


def here() -> str | None:
    """Return the address of the page that the person sees; None if it is not known.

    A form and a part of a page were requested by a page, which the browser names.
    """
    if request.path.startswith(SECRET_PATH):
        return None  # an error page would put the secret in its link to sign in
    if request.endpoint in SIGNING_IN:
        return safe_path(_passed_on(), "") or None
    if request.method not in SAFE_METHODS or "HX-Request" in request.headers:
        return _sender()
    return _short(with_query(quote(request.root_path + request.path, safe=PATH_SAFE)))


def with_query(path: str) -> str:
    """Return a path with the query string of the request, which is not interpreted."""
    query = quote(request.query_string, safe=QUERY_SAFE)
    return f"{path}?{query}" if query else path


def _passed_on() -> str | None:
    try:
        return request.values.get("next")
    except RequestEntityTooLarge:  # the form was never read
        return request.args.get("next")


def _sender() -> str | None:
    try:
        sender = urlsplit(request.referrer or "")
    except ValueError:
        return None
    if sender.netloc != request.host:
        return None
    return _short(sender._replace(scheme="", netloc="", fragment="").geturl())


def _short(address: str) -> str | None:
    if len(quote(address)) > MAX_QUOTED_LENGTH:
        address = address.partition("?")[0]
    return safe_path(address, "") or None
