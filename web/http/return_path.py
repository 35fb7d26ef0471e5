"""Find the URL to send a visitor back to after signing in or submitting a form."""

from urllib.parse import quote, unquote, urlsplit

from flask import current_app, request
from werkzeug.exceptions import RequestEntityTooLarge

from web.http.forms import SAFE_METHODS
from web.http.responses import SECRET_PATH
from web.rendering.formatting import safe_path

SIGN_IN_ENDPOINTS = frozenset(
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
"""The sign-in flow. It is open to everybody, and passes the return URL along in `next`."""

MAX_QUOTED_LENGTH = 2_000
"""Longer URLs lose their query string, since servers refuse long request lines."""
# The characters that `quote` leaves unescaped in a path, and in an already encoded query.
PATH_SAFE = "/:@!$&'()*+,;=~"
QUERY_SAFE = PATH_SAFE + "%?[]"


def return_url() -> str | None:
    """Return the path and query string of the page to return to, or None if unknown or secret.

    This is normally the requested URL. It is `next` during sign-in, and the referrer for a form
    submission or an htmx request.
    """
    if request.path.startswith(SECRET_PATH):
        return None  # an error page would put the secret in its link to sign in
    if request.endpoint in SIGN_IN_ENDPOINTS:
        return safe_path(_next_parameter(), "") or None
    if request.method not in SAFE_METHODS or "HX-Request" in request.headers:
        return _local_referrer()
    return _short_safe_url(with_query(quote(request.root_path + request.path, safe=PATH_SAFE)))


def with_query(path: str) -> str:
    """Append the request's query string to `path`, without parsing it."""
    query = quote(request.query_string, safe=QUERY_SAFE)
    return f"{path}?{query}" if query else path


def _next_parameter() -> str | None:
    try:
        return request.values.get("next")
    except RequestEntityTooLarge:  # the form was never read
        return request.args.get("next")


def _local_referrer() -> str | None:
    try:
        referrer = urlsplit(request.referrer or "")
    except ValueError:
        return None
    if referrer.netloc != request.host or _takes_only_forms(referrer.path):
        return None
    return _short_safe_url(referrer._replace(scheme="", netloc="", fragment="").geturl())


def _takes_only_forms(path: str) -> bool:
    """Return whether a path refuses GET. A rejected form is shown again under such a path."""
    routes = current_app.url_map.bind(request.host)
    methods = routes.allowed_methods(unquote(path).removeprefix(request.root_path))
    return bool(methods) and "GET" not in methods


def _short_safe_url(url: str) -> str | None:
    """Drop the query of an overlong URL. Return None unless the URL is a path on this site."""
    if len(quote(url)) > MAX_QUOTED_LENGTH:
        url = url.partition("?")[0]
    return safe_path(url, "") or None
