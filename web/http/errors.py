"""What people read after an error: what happened, in plain words, and what to do next.

A refused form never takes people away from what they see: it is shown again with what was typed,
or leads back to the page with its button, which says why.
"""

from collections.abc import Callable, Mapping
from http import HTTPStatus

import structlog
from flask import Flask, Response, g, make_response, redirect, render_template, request, url_for
from werkzeug.exceptions import (
    Forbidden,
    HTTPException,
    RequestEntityTooLarge,
    SecurityError,
    TooManyRequests,
    Unauthorized,
)
from werkzeug.wrappers import Response as Answer

from ppcfetch.errors import (
    InvalidAdvertiser,
    InvalidDomain,
    InvalidFilter,
    NotAllowedNow,
    NotFound,
    ReleaseOutdated,
    Unavailable,
)
from ppcfetch.fetching.refresh.request import TooManyActive
from ppcfetch.reporting.reports.logos import LOGO_RULE
from ppcfetch.words import _
from web.http.forms import SAFE_METHODS, ForeignForm, FormExpired, NotOverHttps, OtherAccount
from web.http.notes import Note, leave_note
from web.http.pasted_links import address_without_stray_ending
from web.http.problems import InvalidQuestion, problem
from web.http.responses import request_id
from web.http.return_path import here
from web.http.unsent import is_long_form, show_unsent
from web.http.visitor import current_user, is_api, keep_private

EXPLANATIONS = {
    400: (
        _("Invalid request"),
        _("The address or the form is not valid. Please go back and try again."),
    ),
    403: (_("Not allowed"), _("You may need to sign in, or this belongs to another person.")),
    404: (_("Page not found"), _("There is no page at this address.")),
    405: (_("Not supported"), _("This address does not support that kind of request.")),
    409: (_("Not possible right now"), _("Please try again later.")),
    413: (_("Too large"), _("That submission is too large.")),
    429: (_("Too many attempts"), _("Please try again later.")),
    500: (_("Something went wrong"), _("This is an error on our side, and it has been logged.")),
    503: (
        _("Back in a moment"),
        _("Our database is not responding. Nothing was changed. Please try again shortly."),
    ),
}
"""Title and text of the page for each status."""
HEADERS = frozenset({"Allow", "Retry-After", "WWW-Authenticate"})
"""Of errors: what to do instead."""
RETRY_SECONDS = 10
WRONG_HOST = _("This site is not available under this name.") + "\n"
STATUSES = {
    InvalidAdvertiser: 404,  # as for any ID that leads to nothing
    InvalidDomain: 400,
    InvalidFilter: 400,
    InvalidQuestion: 422,
    NotAllowedNow: 409,
    NotFound: 404,
    Unavailable: 503,
}

Form = Callable[[int, str], Answer]
"""Shows a form again, with a status and the reason."""


def install(app: Flask, forms: Mapping[str, Form]) -> None:
    """Answer every error. `forms` have pages of their own, by the route that they are sent to."""

    def answer(error: Exception) -> Answer:
        if isinstance(error, SecurityError):
            # Without a trusted host name there are no addresses for the links of a page.
            return Response(WRONG_HOST, HTTPStatus.BAD_REQUEST, mimetype="text/plain")
        status = _status_of(error)
        if is_api():
            return _for_program(status, error)
        if _is_broken_link(status) and (address := address_without_stray_ending()):
            keep_private()  # It may be a secret link.
            return redirect(address, HTTPStatus.MOVED_PERMANENTLY)
        text = _reason(error) or _usual(status)[1]
        _log(status, error)
        _settle_user(status)
        response = None
        if request.method not in SAFE_METHODS and status != HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
            form = forms.get(request.endpoint or "")
            if form:
                response = form(status, text)
            elif is_long_form():
                response = show_unsent(status, _with_reference(status, text))
            else:
                response = _back(status, text, error)
        response = response or _page(status, text)
        response.headers.extend(_headers_of(error))
        return response

    app.register_error_handler(Exception, answer)


def _is_broken_link(status: int) -> bool:
    is_wrong_address = status in {HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND}
    return is_wrong_address and request.method in SAFE_METHODS


def _for_program(status: int, error: Exception) -> Answer:
    """Return the error as the API writes it."""
    _log(status, error)
    said = str(error) if isinstance(error, NotFound | InvalidQuestion) else _reason(error)
    if isinstance(error, Unauthorized | Forbidden):
        said = error.description
    errors = error.errors if isinstance(error, InvalidQuestion) else None
    reference = request_id() if status >= HTTPStatus.INTERNAL_SERVER_ERROR else None
    response = problem(status, said or _usual(status)[1], errors, reference)
    response.headers.extend(_headers_of(error))
    return response


def _status_of(error: Exception) -> int:
    if isinstance(error, HTTPException):
        return error.code or 500
    return next((status for kind, status in STATUSES.items() if isinstance(error, kind)), 500)


def _reason(error: Exception) -> str | None:
    """Return what people read about this error in particular."""
    if isinstance(error, InvalidDomain | InvalidFilter | NotAllowedNow | ReleaseOutdated):
        return str(error)
    if isinstance(error, FormExpired | ForeignForm | OtherAccount | TooManyRequests):
        return error.description
    if isinstance(error, RequestEntityTooLarge):
        return _limit_passed()
    return None


def _limit_passed() -> str:
    most = request.max_content_length or 0
    if 0 < (request.content_length or 0) <= most:
        return _("A form may have at most {} fields.").format(request.max_form_parts)
    size = f"{most / 2**20:g} MiB" if most >= 2**20 else f"{most / 2**10:g} KiB"
    if request.endpoint == "reports.change_logo":
        return f"{_('That is too large.')} {LOGO_RULE} {_('Go back to find what you typed.')}"
    if request.endpoint == "lists.preview":
        return _(
            "That is too large: the limit is {}. Keep only the column with the domains, or copy"
            " that column and paste it."
        ).format(size)
    return _("That is too large: the limit is {}. Please send less at a time.").format(size)


def _usual(status: int) -> tuple[str, str]:
    return EXPLANATIONS.get(status) or EXPLANATIONS[400 if status < 500 else 500]  # noqa: PLR2004


def _headers_of(error: Exception) -> Mapping[str, str]:
    """Return the headers that say what to do instead."""
    if isinstance(error, Unavailable):
        return {"Retry-After": str(RETRY_SECONDS)}
    headers = error.get_headers() if isinstance(error, HTTPException) else ()
    return {name: value for name, value in headers if name in HEADERS}


def _log(status: int, error: Exception) -> None:
    if status == HTTPStatus.SERVICE_UNAVAILABLE:
        structlog.get_logger().warning("http.unavailable", error=str(error))
    elif status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        structlog.get_logger().error("http.failed", exc_info=error)


def _settle_user(status: int) -> None:
    """Show the page to a visitor if we cannot find out who is signed in."""
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        g.setdefault("user", None)
        return
    try:
        current_user()
    except Unavailable:
        g.user = None


def _back(status: int, text: str, error: Exception) -> Answer | None:
    """Return to the page that the form was sent from, if it is one of ours."""
    page = here()
    if page is None or isinstance(error, NotOverHttps):  # the note would need a cookie
        return None
    response = redirect(page, HTTPStatus.SEE_OTHER)
    checks = url_for("accounts.show", _anchor="checks")
    more = checks if isinstance(error, TooManyActive) else None
    leave_note(response, Note(_with_reference(status, text), more, is_refusal=True))
    return response


def _with_reference(status: int, text: str) -> str:
    if status < HTTPStatus.INTERNAL_SERVER_ERROR:
        return text
    return " ".join((text, _("Reference: {}").format(request_id())))


def _page(status: int, text: str) -> Response:
    keep_private()
    is_ours = status >= HTTPStatus.INTERNAL_SERVER_ERROR
    body = render_template(
        "error.html",
        status=status,
        title=_usual(status)[0],
        text=text,
        back=g.get("back"),
        reference=request_id() if is_ours else None,
    )
    return make_response(body, status)
