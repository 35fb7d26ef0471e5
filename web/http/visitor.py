"""Who sent the request: a session token in a cookie, and what this site was made with.

Public pages look up the session only if there is a cookie, and set none but that of a note.
"""

from datetime import timedelta
from http import HTTPStatus
from urllib.parse import urlsplit

import structlog
from flask import Flask, Response, current_app, g, request
from werkzeug.datastructures import WWWAuthenticate
from werkzeug.exceptions import Forbidden, Unauthorized
from werkzeug.wrappers import Response as Answer

from ppcfetch.accounts.keys import KeyOwner
from ppcfetch.accounts.sessions import Session
from ppcfetch.accounts.users import User
from ppcfetch.infrastructure.counts import FORWARDED, count
from ppcfetch.wiring.site import Services
from web.config import SiteConfig

SESSION = "session"
"""The cookie with the session token."""
API = "/api/v1/"
"""Below this path, only API keys say who somebody is, and errors are written for programs."""
_TIME_FOR_CODE = timedelta(minutes=10)
_USUAL_PORTS = {"", "80", "443", "8000"}


def services() -> Services:
    """Return the services of this site."""
    found: Services = current_app.extensions["ppcfetch.services"]
    return found


def site() -> SiteConfig:
    """Return the settings of this site."""
    found: SiteConfig = current_app.extensions["ppcfetch.site"]
    return found


def cookie_name(name: str = SESSION, *, https: bool, under_prefix: bool = False) -> str:
    """Return the full name of a cookie. Its beginning makes browsers refuse a planted one.

    The stricter `__Host-` is only allowed for cookies that all programs on the host receive.
    """
    if not https:
        return name
    return f"__Secure-{name}" if under_prefix else f"__Host-{name}"


def cookie(name: str) -> str:
    """Return the value of one of our cookies; empty without it."""
    return request.cookies.get(_full_name(name), "")


def set_cookie(response: Answer, name: str, value: str, length: timedelta | None = None) -> None:
    """Set a cookie that scripts cannot read; without a length, until the browser is closed."""
    response.set_cookie(
        _full_name(name),
        value,
        max_age=length,
        secure=site().https,
        httponly=True,
        samesite="Lax",
        path=site().prefix or "/",
    )


def session_token() -> str:
    """Return the token in the browser's cookie, or the one that it is getting; else empty."""
    if "new_token" in g:
        return str(g.new_token)
    # Sessions of earlier releases have no port in their name. Another site's token is just unknown.
    return cookie(SESSION) or request.cookies.get(_name_on_any_port(SESSION), "")


def is_api() -> bool:
    """Return whether a program is asking, and not a browser."""
    return request.path.startswith(API)


def key_owner() -> KeyOwner | None:
    """Return whose API key was sent, None without one. Raises: Unauthorized if it is not valid."""
    if "key_owner" not in g:
        sent = request.authorization
        if "Authorization" not in request.headers:
            g.key_owner = None
        elif sent is None or sent.type != "bearer" or not sent.token:
            raise unauthorized("Send the key as “Authorization: Bearer KEY”.")
        else:
            g.key_owner = services().keys.owner(sent.token)
            if g.key_owner is None:
                raise unauthorized("This API key is not valid. It may have been deleted.")
    found: KeyOwner | None = g.key_owner
    return found


def unauthorized(why: str) -> Unauthorized:
    """Return the error for a program that has to send another key."""
    return Unauthorized(why, www_authenticate=WWWAuthenticate("bearer"))


def require_requests() -> User:
    """Return who is responsible for a program. Raises: Forbidden if its key may only read."""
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
    found: Session | None = g.session
    return found


def current_user() -> User | None:
    """Return who is signed in."""
    if is_api():
        owner = key_owner()
        return None if owner is None else owner.user
    if "user" not in g:
        session = current_session()
        g.user = session.user if session and session.is_signed_in else None
    found: User | None = g.user
    return found


def require_user() -> User:
    """Return who is signed in. Raises: Forbidden if nobody is."""
    user = current_user()
    if user is None:
        raise Forbidden("sign in first")
    return user


def may_browse() -> bool:
    """Return whether the visitor may see which domains were looked up here.

    Everybody can open the page of a domain whose name they know.
    """
    return site().public or current_user() is not None


def keep_private() -> None:
    """Keep the answer out of every cache, because it is for one browser only."""
    g.is_private = True


def sign_in(
    response: Answer, user: User, *, with_code: bool = False, method: str | None = None
) -> None:
    """Begin a new session, and end the one that the browser had. `method` is for the audit log."""
    _end_session()
    length = site().session_length
    token = services().sessions.begin(user.id, length, with_code=with_code, method=method)
    set_cookie(response, SESSION, token, length)
    g.new_token, g.user = token, user  # for a page that is rendered after this


def await_code(response: Answer, user: User) -> None:
    """Begin a short session, which can do nothing but send the code of the second factor."""
    _end_session()
    token = services().sessions.begin(user.id, _TIME_FOR_CODE)
    set_cookie(response, SESSION, token, _TIME_FOR_CODE)
    g.new_token = token


def sign_out(response: Answer) -> None:
    """End the session, and delete the browser's cookie."""
    _end_session()
    g.new_token, g.user = "", None
    set_cookie(response, SESSION, "", timedelta(0))


def install(app: Flask) -> None:
    """Pass the user to templates, and say which answers may be stored in a cache."""
    app.context_processor(lambda: {"user": current_user()})

    @app.before_request
    def note_unknown_proxy() -> None:
        if "X-Forwarded-For" in request.headers and not site().proxy_hops:
            if not app.extensions.get(FORWARDED):
                structlog.get_logger().warning("proxy.unknown", set="PPCFETCH_PROXY_HOPS=1")
            app.extensions[FORWARDED] = True
            count(FORWARDED)

    @app.after_request
    def limit_caches(response: Response) -> Response:
        """Leave answers alone that say themselves how long they last, such as pictures."""
        if is_api():
            _limit_api_caches(response)
            return response
        if g.get("is_private") or "Set-Cookie" in response.headers:
            response.headers["Cache-Control"] = "private, no-store"
        elif "Cache-Control" in response.headers:
            return response
        else:
            response.headers["Cache-Control"] = "public, max-age=0, must-revalidate"
            if not response.is_streamed:  # a checksum would need all of it in memory
                response.add_etag(weak=True)
                response.make_conditional(request)
        response.vary.add("Cookie")
        return response


def _limit_api_caches(response: Response) -> None:
    """Let programs keep what they read, and ask whether it has changed."""
    if request.method not in {"GET", "HEAD"} or response.status_code != HTTPStatus.OK:
        response.headers["Cache-Control"] = "no-store"
        return
    readers = "private" if "Authorization" in request.headers else "public"
    response.headers["Cache-Control"] = f"{readers}, no-cache"
    response.vary.add("Authorization")
    response.add_etag(weak=True)
    response.make_conditional(request)


def _full_name(name: str) -> str:
    """Browsers send a cookie to all ports of a host, so on an unusual one it has another name."""
    ports = (host.rpartition(":")[2] for host in (request.host, urlsplit(site().address).netloc))
    port = next(filter(str.isdecimal, ports), "")
    return _name_on_any_port(name if port in _USUAL_PORTS else f"{name}-{port}")


def _name_on_any_port(name: str) -> str:
    return cookie_name(name, https=site().https, under_prefix=bool(site().prefix))


def _end_session() -> None:
    token = session_token()
    if token:
        services().sessions.end(token)
