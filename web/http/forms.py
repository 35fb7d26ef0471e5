"""Which forms are accepted: those of a page of this site that the same browser has opened.

A form contains a token that only such a page can know. It is derived from a cookie, and masked with
random bytes that are new in every answer. So nothing of it appears twice, and the length of a
compressed page does not reveal it, whatever text a request makes the page repeat.
"""

import hmac
import secrets
from base64 import urlsafe_b64decode, urlsafe_b64encode
from urllib.parse import urlsplit

import structlog
from flask import Flask, Request, Response, g, request
from werkzeug.exceptions import BadRequest, Forbidden

from ppcfetch.reporting.reports.logos import MAX_LOGO_BYTES
from ppcfetch.words import _
from web.http.visitor import (
    cookie,
    current_user,
    is_api,
    keep_private,
    session_token,
    set_cookie,
    site,
)

COOKIE = "form"
TOKEN_FIELD = "csrf_token"  # noqa: S105 - the name of a field
AUTHOR_FIELD = "author"
"""The ID of the account that a long form was shown to."""
MASK_BYTES = 32
_REPORT_FIELDS = 3_000
"""A logo comes with all boxes of the report's form."""
LARGE_FORMS = {
    **dict.fromkeys(
        ("lists.add", "lists.create", "lists.preview", "lists.remove", "lists.set_role"),
        2 * 1024 * 1024,
    ),
    **dict.fromkeys(("reports.preview", "reports.share"), 512 * 1024),
    # More than a logo may have, so that a refusal can give back what was typed.
    "reports.change_logo": 2 * MAX_LOGO_BYTES,
}
"""The most bytes of the forms that may be larger than others, by route."""
SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS"})
BY_LINK = frozenset({"messages.stop"})
"""Routes with a secret in their address, which mail programs use without opening a page."""


class FormExpired(BadRequest):
    """The token is missing, or it belongs to another session or browser."""

    description = _(
        "The form was open for too long, or your browser does not accept cookies."
        " Please send it again."
    )


class NotOverHttps(FormExpired):
    """The browser has dropped our cookies, which are for https only."""

    description = _(
        "This site only accepts forms over https, but was opened over http. Use its https address."
        " If it has none, its operator must turn off PPCFETCH_HTTPS."
    )


class ForeignForm(Forbidden):
    """A page of another site has sent the form."""

    description = _("Your browser says that another site sent this form. Nothing was changed.")


class OtherAccount(Forbidden):
    """Somebody else has signed in since the form was shown."""

    description = _("This form was filled in under another account, and only that one can send it.")


def form_token() -> str:
    """Return the token for the forms of this page, and keep the page out of every cache."""
    if "form_token" not in g:
        keep_private()
        mask = secrets.token_bytes(MASK_BYTES)
        masked = _masked(_expected(site().secret_key), mask)
        g.form_token = urlsafe_b64encode(mask + masked).decode()
    token: str = g.form_token
    return token


def is_foreign(sent: Request) -> bool:
    """Return whether a form was sent by a page of another site.

    Current browsers say it themselves over https; otherwise the name in Origin must be ours. For
    clients that send neither, only the token counts.
    """
    from_site = sent.headers.get("Sec-Fetch-Site")
    if from_site is not None:
        return from_site not in {"same-origin", "none"}
    origin = sent.headers.get("Origin")
    return origin is not None and _host(origin) != sent.host


def is_of_another_account() -> bool:
    """Return whether the form names an author, and somebody else is signed in."""
    author = request.form.get(AUTHOR_FIELD)
    user = None if author is None else current_user()
    return user is not None and author != str(user.id)


def limit_form_size() -> None:
    """Give a route with a large form its own limit. Call this before the form is read."""
    if request.endpoint in LARGE_FORMS:
        request.max_content_length = LARGE_FORMS[request.endpoint]
        request.max_form_memory_size = LARGE_FORMS[request.endpoint]
    if request.endpoint == "reports.change_logo":
        request.max_form_parts = _REPORT_FIELDS


def install(app: Flask) -> None:
    """Check every form, and give browsers without a session a cookie for theirs."""

    @app.before_request
    def check() -> None:
        if request.method in SAFE_METHODS or is_api():
            return
        keep_private()
        limit_form_size()
        if request.endpoint in BY_LINK:
            return
        if is_foreign(request):
            _log_foreign()
            raise ForeignForm
        if is_of_another_account():
            raise OtherAccount
        if not _is_right(request.form.get(TOKEN_FIELD, "")):
            if site().https and _is_plain_http(request):
                structlog.get_logger().warning("form.not_over_https", because="PPCFETCH_HTTPS=true")
                raise NotOverHttps
            raise FormExpired

    @app.after_request
    def remember(response: Response) -> Response:
        if "form_cookie" in g:
            set_cookie(response, COOKIE, g.form_cookie)
        return response


def _is_plain_http(sent: Request) -> bool:
    """Ask the browser first: a proxy that the settings do not mention hides its https from us."""
    page = sent.origin or sent.referrer or sent.url
    return page.startswith("http:") and not (session_token() or cookie(COOKIE))


def _is_right(token: str) -> bool:
    try:
        sent = urlsafe_b64decode(token)
    except ValueError:
        return False
    mask, masked = sent[:MASK_BYTES], sent[MASK_BYTES:]
    return len(masked) == MASK_BYTES and any(
        hmac.compare_digest(_masked(masked, mask), _expected(key)) for key in site().accepted_keys
    )


def _expected(key: str) -> bytes:
    """Return what all tokens of this browser contain."""
    known = session_token() or cookie(COOKIE)
    if not known:
        if "form_cookie" not in g:
            g.form_cookie = secrets.token_urlsafe(MASK_BYTES)
        known = g.form_cookie
    return hmac.digest(key.encode(), known.encode(), "sha256")


def _masked(text: bytes, mask: bytes) -> bytes:
    return bytes(one ^ other for one, other in zip(text, mask, strict=True))


def _host(origin: str) -> str | None:
    try:
        return urlsplit(origin).netloc
    except ValueError:
        return None


def _log_foreign() -> None:
    """Say what was expected: behind a proxy that changes the host name, all forms look foreign."""
    structlog.get_logger().warning(
        "form.foreign",
        expected_host=request.host,
        origin=request.headers.get("Origin"),
        sec_fetch_site=request.headers.get("Sec-Fetch-Site"),
    )
