"""CSRF protection and size limits for the site's forms.

A form is accepted only from a page of this site that the same browser has opened. Its CSRF token is
an HMAC of the session cookie or, without a session, of a separate random cookie. The HMAC is XORed
with a fresh random mask in every response, so that the length of a compressed page cannot reveal
it, even if the page echoes an attacker's text (the BREACH attack).
"""

import hmac
import secrets
from base64 import urlsafe_b64decode, urlsafe_b64encode
from urllib.parse import urlsplit

import structlog
from flask import Flask, Request, Response, g, request
from werkzeug.exceptions import BadRequest, Forbidden

from ppcfetch.formatting import _
from ppcfetch.reports.logos import MAX_LOGO_BYTES
from web.http.visitor import (
    cookie,
    current_user,
    is_api,
    keep_private,
    session_token,
    set_cookie,
    site,
)

CSRF_COOKIE = "form"
TOKEN_FIELD = "csrf_token"  # noqa: S105 - the name of a field
AUTHOR_FIELD = "author"
"""A hidden field in forms with much text: the ID of the user to whom the form was shown."""
MASK_BYTES = 32
_MAX_REPORT_FIELDS = 3_000
"""The field limit for a logo upload, which submits the whole report form with it."""
LARGE_FORMS = {
    **dict.fromkeys(
        ("lists.add", "lists.create", "lists.preview", "lists.remove", "lists.set_role"),
        2 * 1024 * 1024,
    ),
    **dict.fromkeys(("reports.preview", "reports.share"), 512 * 1024),
    # Above the logo limit, so that an oversized logo is rejected without losing the typed text.
    "reports.change_logo": 2 * MAX_LOGO_BYTES,
}
"""The maximum body size in bytes, for endpoints that accept more than the default."""
SAFE_METHODS = frozenset({"GET", "HEAD", "OPTIONS"})
CSRF_EXEMPT = frozenset({"messages.stop"})
"""Endpoints authorised by a secret in the URL. Mail clients post to them without a token."""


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
    """Return the CSRF token for this page's forms, and mark the page as not cacheable."""
    if "form_token" not in g:
        keep_private()
        mask = secrets.token_bytes(MASK_BYTES)
        masked = _xor(_unmasked_token(site().secret_key), mask)
        g.form_token = urlsafe_b64encode(mask + masked).decode()
    token: str = g.form_token
    return token


def is_cross_site(submission: Request) -> bool:
    """Return whether the request came from a page of another site.

    Current browsers send Sec-Fetch-Site over https; without it, the host in Origin must be ours. A
    request with neither header passes, and is validated by its CSRF token alone.
    """
    fetch_site = submission.headers.get("Sec-Fetch-Site")
    if fetch_site is not None:
        # "none" means that the user started the request, for example from a bookmark.
        return fetch_site not in {"same-origin", "none"}
    origin = submission.headers.get("Origin")
    return origin is not None and _host(origin) != submission.host


def is_of_another_account() -> bool:
    """Return whether the form's `AUTHOR_FIELD` names somebody other than the signed-in user."""
    author = request.form.get(AUTHOR_FIELD)
    user = None if author is None else current_user()
    return user is not None and author != str(user.id)


def limit_form_size() -> None:
    """Raise the size limits for an endpoint in `LARGE_FORMS`. Call this before reading the form."""
    if request.endpoint in LARGE_FORMS:
        request.max_content_length = LARGE_FORMS[request.endpoint]
        request.max_form_memory_size = LARGE_FORMS[request.endpoint]
    if request.endpoint == "reports.change_logo":
        request.max_form_parts = _MAX_REPORT_FIELDS


def install(app: Flask) -> None:
    """Validate submitted forms, and set the CSRF cookie for browsers without a session."""

    @app.before_request
    def validate_form() -> None:
        if request.method in SAFE_METHODS or is_api():
            return
        keep_private()
        limit_form_size()
        if request.endpoint in CSRF_EXEMPT:
            return
        if is_cross_site(request):
            _log_foreign()
            raise ForeignForm
        if is_of_another_account():
            raise OtherAccount
        if not _is_valid_token(request.form.get(TOKEN_FIELD, "")):
            if site().https and _is_plain_http(request):
                structlog.get_logger().warning("form.not_over_https", because="PPCFETCH_HTTPS=true")
                raise NotOverHttps
            raise FormExpired

    @app.after_request
    def set_csrf_cookie(response: Response) -> Response:
        if "form_cookie" in g:
            set_cookie(response, CSRF_COOKIE, g.form_cookie)
        return response


def _is_plain_http(submission: Request) -> bool:
    """Return whether the form came from an http page, without our cookies.

    The browser's headers take precedence: behind an unconfigured proxy, https looks like http.
    """
    page_url = submission.origin or submission.referrer or submission.url
    return page_url.startswith("http:") and not (session_token() or cookie(CSRF_COOKIE))


def _is_valid_token(token: str) -> bool:
    try:
        decoded = urlsafe_b64decode(token)
    except ValueError:
        return False
    mask, masked = decoded[:MASK_BYTES], decoded[MASK_BYTES:]
    # The previous secret key is accepted too, so that open forms survive a key rotation.
    return len(masked) == MASK_BYTES and any(
        hmac.compare_digest(_xor(masked, mask), _unmasked_token(key))
        for key in site().accepted_keys
    )


def _unmasked_token(key: str) -> bytes:
    """Return the HMAC of the browser's cookie, generating a CSRF cookie if it has none."""
    browser_token = session_token() or cookie(CSRF_COOKIE)
    if not browser_token:
        if "form_cookie" not in g:
            g.form_cookie = secrets.token_urlsafe(MASK_BYTES)
        browser_token = g.form_cookie
    return hmac.digest(key.encode(), browser_token.encode(), "sha256")


def _xor(data: bytes, mask: bytes) -> bytes:
    return bytes(byte ^ mask_byte for byte, mask_byte in zip(data, mask, strict=True))


def _host(origin: str) -> str | None:
    try:
        return urlsplit(origin).netloc
    except ValueError:
        return None


def _log_foreign() -> None:
    """Log the expected host too: if a proxy rewrites it, every form appears to be cross-site."""
    structlog.get_logger().warning(
        "form.foreign",
        expected_host=request.host,
        origin=request.headers.get("Origin"),
        sec_fetch_site=request.headers.get("Sec-Fetch-Site"),
    )
