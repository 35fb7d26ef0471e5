"""The context of the current request: who sent it, and the site's services and configuration.

Browsers are identified by a session cookie, and API clients by an API key. Views also use this
module to sign users in and out, and its hooks set Cache-Control according to who made the request.

Public pages look up the session only if there is a cookie. They set no cookies, except for flash
messages and for the CSRF token of a form.

Flask's `g` remembers what is known of the request: `session`, `user` and `key_owner` once they are
looked up, `new_token` after signing in or out, and `is_private` after `keep_private`.
"""

from datetime import timedelta
from http import HTTPStatus
from urllib.parse import urlsplit

import structlog
from flask import Flask, Response, current_app, g, request
from werkzeug.datastructures import WWWAuthenticate
from werkzeug.exceptions import Forbidden, Unauthorized
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.accounts.keys import API_KEY_PREFIX, KeyOwner
from ppcfetch.accounts.sessions import Session
from ppcfetch.accounts.users import User
from ppcfetch.formatting import _
from ppcfetch.infrastructure.counts import UNKNOWN_PROXY_METRIC, count_metric
from ppcfetch.wiring.site import Services
from web.config import SiteConfig

SESSION_COOKIE = "session"
API_PREFIX = "/api/v1/"
"""Under this path, only API keys authenticate, and errors are returned as JSON."""
MCP_PATH = "/mcp"
"""The address for AI assistants. It is a part of the API, and may be followed by a key."""
FILES_FOR_KEYS = frozenset(
    {
        "domains.download",
        "domains.download_chart",
        "lists.download",
        "lists.download_offers",
        "watch_list.download",
    }
)
"""The endpoints outside the API that accept an API key in place of a session."""
_CODE_ENTRY_TIMEOUT = timedelta(minutes=10)
_USUAL_PORTS = {"", "80", "443", "8000"}
"""These ports do not appear in cookie names. 8000 is the site's default port."""


class RefusedToGuest(Forbidden):
    """A guest has asked for something that would show what other people have looked up."""

    description = _(
        "Only the team can use this, because it shows what other people have looked up. To get"
        " access, ask an operator to make you a colleague."
    )


def services() -> Services:
    """Return the app's services, through which views reach the database and Redis."""
    site_services: Services = current_app.extensions["ppcfetch.services"]
    return site_services


def site() -> SiteConfig:
    """Return the site's configuration."""
    config: SiteConfig = current_app.extensions["ppcfetch.site"]
    return config


def cookie_name(name: str = SESSION_COOKIE, *, https: bool, under_prefix: bool = False) -> str:
    """Prefix a cookie's name on an https site, so that browsers reject an injected cookie.

    The stricter `__Host-` requires the cookie path `/`, so a site that is served under a path
    (`under_prefix`) uses `__Secure-`.
    """
    if not https:
        return name
    if under_prefix:
        return f"__Secure-{name}"
    return f"__Host-{name}"


def cookie(name: str) -> str:
    """Return the value of one of the site's cookies, or "" if it was not sent."""
    return request.cookies.get(_full_cookie_name(name), "")


def set_cookie(
    response: BaseResponse, name: str, value: str, length: timedelta | None = None
) -> None:
    """Set an HttpOnly cookie that lasts for `length`, or by default until the browser is closed."""
    response.set_cookie(
        _full_cookie_name(name),
        value,
        max_age=length,
        secure=site().https,
        httponly=True,
        samesite="Lax",
        path=site().prefix or "/",
    )


def session_token() -> str:
    """Return the token issued during this request, or else the cookie's. Empty if there is none."""
    if "new_token" in g:
        return str(g.new_token)
    return cookie(SESSION_COOKIE)


def is_api() -> bool:
    """Return whether the request is for the JSON API or the server for assistants."""
    return request.path.startswith(API_PREFIX) or is_from_assistant()


def is_from_assistant() -> bool:
    """Return whether the request is for the MCP server."""
    return request.path == MCP_PATH or request.path.startswith(f"{MCP_PATH}/")


def sends_key() -> bool:
    """Return whether the Authorization header is meant as an API key, valid or not.

    A proxy that guards the site may use the same header for a password or a token of its own.
    """
    header = request.headers.get("Authorization")
    if header is None:
        return False
    if API_KEY_PREFIX in header:
        return True
    is_password = header.lower().startswith("basic ")
    is_browser = bool(session_token()) or "text/html" in request.headers.get("Accept", "")
    return not is_password and not is_browser


def is_identified_by_key() -> bool:
    """Return whether an API key, and not a session, says who sent the request."""
    return is_api() or (request.endpoint in FILES_FOR_KEYS and sends_key())


def key_owner() -> KeyOwner | None:
    """Return the API key's owner, or None if no key was sent. Raises: Unauthorized if invalid."""
    if "key_owner" not in g:
        g.key_owner = _authenticate_key()
    owner: KeyOwner | None = g.key_owner
    return owner


def _authenticate_key() -> KeyOwner | None:
    path = request.path.removesuffix("/")
    if path.startswith(f"{MCP_PATH}/"):
        owner = _require_valid_key(path.removeprefix(f"{MCP_PATH}/"))
        # An address ends up in settings and logs that we do not control, so it must spend nothing.
        if owner.may_request:
            raise Forbidden(
                "Only a key that may only read can be part of an address. Send this key as"
                " “Authorization: Bearer KEY”, or create one that may only read."
            )
        return owner
    if "Authorization" not in request.headers:
        return None
    credentials = request.authorization
    if credentials is None or credentials.type != "bearer" or not credentials.token:
        raise unauthorized("Send the key as “Authorization: Bearer KEY”.")
    return _require_valid_key(credentials.token)


def _require_valid_key(key: str) -> KeyOwner:
    owner = services().keys.owner(key)
    if owner is None:
        raise unauthorized("This API key is not valid. It may have been deleted.")
    return owner


def unauthorized(why: str) -> Unauthorized:
    """Return a 401 error that asks for a bearer token."""
    return Unauthorized(why, www_authenticate=WWWAuthenticate("bearer"))


def require_write_key() -> User:
    """Return the API key's user. Raises: Unauthorized without a key, Forbidden if read-only."""
    owner = key_owner()
    if owner is None:
        raise unauthorized("This needs an API key. Create one on your account page.")
    if not owner.may_request:
        raise Forbidden("This API key may only read. Create one that may also request checks.")
    return owner.user


def current_session() -> Session | None:
    """Return the browser's session, which may still lack its second factor.

    This is looked up once per request, and only if there is a token.
    """
    if "session" not in g:
        token = session_token()
        g.session = services().sessions.find(token) if token else None
        if g.session is not None:
            keep_private()
    session: Session | None = g.session
    return session


def current_user() -> User | None:
    """Return the signed-in user or the API key's user; None for an anonymous visitor."""
    if is_identified_by_key():
        owner = key_owner()
        return None if owner is None else owner.user
    if "user" not in g:
        session = current_session()
        g.user = None
        if session and session.is_signed_in:
            g.user = session.user
    user: User | None = g.user
    return user


def require_user() -> User:
    """Return the current user. Raises: Forbidden for an anonymous visitor."""
    user = current_user()
    if user is None:
        raise Forbidden("sign in first")
    return user


def may_browse() -> bool:
    """Return whether the visitor may see which domains were looked up here.

    This does not restrict opening the page of a domain whose name the visitor already knows.
    `ppcfetch.guests` has the same rule for work that is done outside a request.
    """
    if site().public:
        return True
    user = current_user()
    return user is not None and (user.operator or user.colleague)


def is_guest() -> bool:
    """Return whether the visitor is a user who may not browse; see `ppcfetch.guests`."""
    return not may_browse() and current_user() is not None


def keep_private() -> None:
    """Mark the response as not cacheable, because it is meant for this browser only."""
    g.is_private = True


def sign_in(
    response: BaseResponse, user: User, *, with_code: bool = False, method: str | None = None
) -> None:
    """Replace the browser's session with a new one for `user`.

    `with_code` means that the second factor was verified. `method` is for the audit log.
    """
    _end_session()
    length = site().session_length
    token = services().sessions.begin(user.id, length, with_code=with_code, method=method)
    set_cookie(response, SESSION_COOKIE, token, length)
    g.new_token, g.user = token, user  # for a page that is rendered after this


def await_code(response: BaseResponse, user: User) -> None:
    """Begin a short session that only allows submitting the second-factor code."""
    _end_session()
    token = services().sessions.begin(user.id, _CODE_ENTRY_TIMEOUT)
    set_cookie(response, SESSION_COOKIE, token, _CODE_ENTRY_TIMEOUT)
    g.new_token = token


def sign_out(response: BaseResponse) -> None:
    """End the session, and delete the browser's cookie."""
    _end_session()
    g.new_token, g.user = "", None
    set_cookie(response, SESSION_COOKIE, "", timedelta(0))


def install(app: Flask) -> None:
    """Pass the user to templates, warn of an unconfigured proxy, and set caching headers."""
    app.context_processor(lambda: {"user": current_user()})

    @app.before_request
    def warn_of_unknown_proxy() -> None:
        if "X-Forwarded-For" in request.headers and not site().proxy_hops:
            # Log the warning once per process, but count every such request.
            if not app.extensions.get(UNKNOWN_PROXY_METRIC):
                structlog.get_logger().warning("proxy.unknown", set="PPCFETCH_PROXY_HOPS=1")
            app.extensions[UNKNOWN_PROXY_METRIC] = True
            count_metric(UNKNOWN_PROXY_METRIC)

    @app.after_request
    def set_cache_headers(response: Response) -> Response:
        if is_api():
            _set_api_cache_headers(response)
        else:
            _set_page_cache_headers(response)
        return response


def _set_page_cache_headers(response: Response) -> None:
    """Forbid caching of private responses, and let caches revalidate public ones by ETag."""
    if g.get("is_private") or is_identified_by_key() or "Set-Cookie" in response.headers:
        response.headers["Cache-Control"] = "private, no-store"
        response.vary.add("Cookie")
    elif "Cache-Control" not in response.headers:  # A picture, for example, brings its own.
        response.headers["Cache-Control"] = "public, max-age=0, must-revalidate"
        if not response.is_streamed:  # An ETag would need the whole body in memory.
            response.add_etag(weak=True)
            response.make_conditional(request)
        response.vary.add("Cookie")


def _set_api_cache_headers(response: Response) -> None:
    """Let API clients cache successful reads, and revalidate them by ETag."""
    if request.method not in {"GET", "HEAD"} or response.status_code != HTTPStatus.OK:
        response.headers["Cache-Control"] = "no-store"
        return
    scope = "private" if "Authorization" in request.headers else "public"
    response.headers["Cache-Control"] = f"{scope}, no-cache"
    response.vary.add("Authorization")
    response.add_etag(weak=True)
    response.make_conditional(request)


def _full_cookie_name(name: str) -> str:
    """Return a cookie's name with its security prefix and any unusual port: `session-8001`.

    Browsers share cookies between a host's ports, so two sites would overwrite each other's. The
    port comes from the Host header, or else from the configured URL.
    """
    port = ""
    for host in (request.host, urlsplit(site().address).netloc):
        after_colon = host.rpartition(":")[2]
        if after_colon.isdecimal():
            port = after_colon
            break
    if port not in _USUAL_PORTS:
        name = f"{name}-{port}"
    return cookie_name(name, https=site().https, under_prefix=bool(site().prefix))


def _end_session() -> None:
    token = session_token()
    if token:
        services().sessions.end(token)
