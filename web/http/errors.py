"""Turn every exception into a response that says what happened and what to do next.

API clients get JSON, and browsers an error page. A rejected form keeps users where they were, if
possible: the form is shown again with their input, or they are redirected back to its page with a
flash message that gives the reason.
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
from werkzeug.wrappers import Response as BaseResponse

from ppcfetch.checks.lifecycle.request import TooManyActive
from ppcfetch.errors import (
    ClosedAfterRestore,
    InvalidAdvertiser,
    InvalidDomain,
    InvalidFilter,
    NotAllowedNow,
    NotFound,
    ReleaseOutdated,
    Unavailable,
)
from ppcfetch.formatting import _
from ppcfetch.reports.logos import LOGO_RULE
from web.http.flash import FlashMessage, set_flash
from web.http.forms import SAFE_METHODS, ForeignForm, FormExpired, NotOverHttps, OtherAccount
from web.http.pasted_links import url_without_stray_ending
from web.http.problems import InvalidApiRequest, json_rpc_error_response, problem_response
from web.http.responses import request_id
from web.http.return_path import return_url
from web.http.unsent import is_long_form, show_unsent
from web.http.visitor import (
    RefusedToGuest,
    current_user,
    is_from_assistant,
    is_identified_by_key,
    keep_private,
    sends_key,
)

DEFAULT_EXPLANATIONS = {
    400: (
        _("Invalid request"),
        _("The address or the form is not valid. Please go back and try again."),
    ),
    403: (_("Not allowed"), _("You may need to sign in, or this belongs to another person.")),
    404: (_("Page not found"), _("There is no page at this address.")),
    405: (_("Not supported"), _("This address does not support that kind of request.")),
    409: (_("Not possible right now"), _("Please try again later.")),
    413: (_("Too large"), _("That submission is too large.")),
    429: (_("Too many requests"), _("Please try again later.")),
    500: (_("Something went wrong"), _("This is an error on our side, and it has been logged.")),
    503: (_("Back in a moment"), _("Our database is not responding. Please try again shortly.")),
}
"""The error page's (title, text) for each HTTP status."""
ERROR_HEADERS = frozenset({"Allow", "Retry-After", "WWW-Authenticate"})
"""The headers that are copied from an HTTPException to the error response."""
RETRY_SECONDS = 10
_KIBIBYTE, _MEBIBYTE = 2**10, 2**20
WRONG_HOST = _("This site is not available under this name.") + "\n"
STATUS_BY_ERROR = {
    InvalidAdvertiser: 404,  # like any other unknown ID
    InvalidDomain: 400,
    InvalidFilter: 400,
    InvalidApiRequest: 422,
    NotAllowedNow: 409,
    NotFound: 404,
    Unavailable: 503,
}

type FormRenderer = Callable[[int, str], BaseResponse]
"""A function that renders a form again, given the HTTP status and the error message."""


def install(app: Flask, form_renderers: Mapping[str, FormRenderer]) -> None:
    """Register the error handler. `form_renderers` redisplay rejected forms, by endpoint."""
    app.register_error_handler(Exception, lambda error: _handle_error(error, form_renderers))


def _handle_error(error: Exception, form_renderers: Mapping[str, FormRenderer]) -> BaseResponse:
    if isinstance(error, SecurityError):
        # Plain text, because a page's links cannot be built without a trusted host name.
        return Response(WRONG_HOST, HTTPStatus.BAD_REQUEST, mimetype="text/plain")
    status = _status_of(error)
    # A program gets JSON from the API, and also if it has tried its key on a page for browsers.
    is_key_refused = status == HTTPStatus.FORBIDDEN and sends_key()
    if is_identified_by_key() or is_key_refused:
        return _api_error(status, error)
    # Repair a link that was pasted with trailing punctuation, as in `/domains/oak.example).`
    if _is_broken_link(status) and (url := url_without_stray_ending()):
        keep_private()  # It may be a secret link.
        return redirect(url, HTTPStatus.MOVED_PERMANENTLY)
    return _browser_error(status, error, form_renderers)


def _browser_error(
    status: int, error: Exception, form_renderers: Mapping[str, FormRenderer]
) -> BaseResponse:
    """Log the error, and explain it at the rejected form or else on an error page."""
    title, default_text = _default_explanation(status)
    if isinstance(error, ClosedAfterRestore):  # This may last for much longer than a moment.
        title = _("Closed for now")
    text = _specific_message(error) or default_text
    _log(status, error)
    _resolve_user(status)
    response = _return_to_form(status, text, error, form_renderers)
    response = response or _error_page(status, title, text)
    response.headers.extend(_headers_of(error))
    return response


def _return_to_form(
    status: int, text: str, error: Exception, form_renderers: Mapping[str, FormRenderer]
) -> BaseResponse | None:
    """Return a response that keeps the user at a rejected form, or None if that is impossible."""
    # An oversized form cannot be read at all.
    if request.method in SAFE_METHODS or status == HTTPStatus.REQUEST_ENTITY_TOO_LARGE:
        return None
    if render_form := form_renderers.get(request.endpoint or ""):
        return render_form(status, text)
    if is_long_form():  # Its typed text must not be lost.
        return show_unsent(status, _with_request_id(status, text))
    return _redirect_back(status, text, error)


def _is_broken_link(status: int) -> bool:
    is_bad_url = status in {HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_FOUND}
    return is_bad_url and request.method in SAFE_METHODS


def describe_for_assistant(error: Exception) -> str:
    """Log the error of an assistant's tool, and return the message that the API would give."""
    status = _status_of(error)
    _log(status, error)
    return _with_request_id(status, _api_message(status, error))


def _api_error(status: int, error: Exception) -> BaseResponse:
    """Log the error and return it as RFC 9457 problem details, or in an assistant's format."""
    _log(status, error)
    message = _api_message(status, error)
    errors = reference = None
    if isinstance(error, InvalidApiRequest):
        errors = error.errors
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        reference = request_id()
    if is_from_assistant():
        response = json_rpc_error_response(status, _with_request_id(status, message))
    else:
        response = problem_response(status, message, errors, reference)
    response.headers.extend(_headers_of(error))
    return response


def _api_message(status: int, error: Exception) -> str:
    message: str | None
    if isinstance(error, Unauthorized | Forbidden):
        message = error.description
    elif isinstance(error, NotFound | InvalidApiRequest):
        message = str(error)
    else:
        message = _specific_message(error)
    _title, default_text = _default_explanation(status)
    return message or default_text


def _status_of(error: Exception) -> int:
    if isinstance(error, HTTPException):
        return error.code or 500
    for error_class, status in STATUS_BY_ERROR.items():
        if isinstance(error, error_class):
            return status
    return 500


def _specific_message(error: Exception) -> str | None:
    """Return a message about this error for users, or None to use the status's default text."""
    if isinstance(
        error, ClosedAfterRestore | InvalidDomain | InvalidFilter | NotAllowedNow | ReleaseOutdated
    ):
        return str(error)
    if isinstance(
        error, FormExpired | ForeignForm | OtherAccount | RefusedToGuest | TooManyRequests
    ):
        return error.description
    if isinstance(error, RequestEntityTooLarge):
        return _too_large_message()
    if isinstance(error, Unavailable) and request.method not in SAFE_METHODS:
        # The failure may have come after a commit, or may have cut off the reply to one.
        return _(
            "Our database is not responding. Your change may already have been saved, so please"
            " check that before you try again."
        )
    return None


def _too_large_message() -> str:
    limit = request.max_content_length or 0
    if 0 < (request.content_length or 0) <= limit:
        # The size is within its limit, so the number of fields must be the cause.
        return _("A form may have at most {} fields.").format(request.max_form_parts)
    if limit >= _MEBIBYTE:
        size = f"{limit / _MEBIBYTE:g} MiB"
    else:
        size = f"{limit / _KIBIBYTE:g} KiB"
    # The two forms that upload files get advice of their own.
    if request.endpoint == "reports.change_logo":
        return f"{_('That is too large.')} {LOGO_RULE} {_('Go back to find what you typed.')}"
    if request.endpoint == "lists.preview":
        return _(
            "That is too large: the limit is {}. Keep only the column with the domains, or copy"
            " that column and paste it."
        ).format(size)
    return _("That is too large: the limit is {}. Please send less at a time.").format(size)


def _default_explanation(status: int) -> tuple[str, str]:
    fallback = 400 if status < HTTPStatus.INTERNAL_SERVER_ERROR else 500
    return DEFAULT_EXPLANATIONS.get(status, DEFAULT_EXPLANATIONS[fallback])


def _headers_of(error: Exception) -> Mapping[str, str]:
    """Return the headers that tell the client how or when to retry."""
    if isinstance(error, Unavailable):
        return {"Retry-After": str(RETRY_SECONDS)}
    if not isinstance(error, HTTPException):
        return {}
    return {name: value for name, value in error.get_headers() if name in ERROR_HEADERS}


def _log(status: int, error: Exception) -> None:
    if status == HTTPStatus.SERVICE_UNAVAILABLE:
        structlog.get_logger().warning("http.unavailable", error=str(error))
    elif status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        structlog.get_logger().error("http.failed", exc_info=error)


def _resolve_user(status: int) -> None:
    """Set `g.user` for the error page, using None if the session cannot safely be looked up."""
    if status >= HTTPStatus.INTERNAL_SERVER_ERROR:
        g.setdefault("user", None)
        return
    try:
        current_user()
    except Unavailable:
        g.user = None


def _redirect_back(status: int, text: str, error: Exception) -> BaseResponse | None:
    """Redirect to the form's page with `text` as a flash message; None if that is impossible."""
    page_url = return_url()
    if page_url is None or isinstance(error, NotOverHttps):  # a flash message needs a cookie
        return None
    response = redirect(page_url, HTTPStatus.SEE_OTHER)
    details_url = None
    if isinstance(error, TooManyActive):  # A user with too many running checks gets a link to them.
        details_url = url_for("accounts.show", _anchor="checks")
    set_flash(response, FlashMessage(_with_request_id(status, text), details_url, is_refusal=True))
    return response


def _with_request_id(status: int, text: str) -> str:
    if status < HTTPStatus.INTERNAL_SERVER_ERROR:
        return text
    return " ".join((text, _("Reference: {}").format(request_id())))


def _error_page(status: int, title: str, text: str) -> Response:
    keep_private()
    g.is_rate_limited = status == HTTPStatus.TOO_MANY_REQUESTS
    is_server_error = status >= HTTPStatus.INTERNAL_SERVER_ERROR
    body = render_template(
        "error.html",
        status=status,
        title=title,
        text=text,
        back=g.get("back"),  # a URL to return to, if the view has set one
        reference=request_id() if is_server_error else None,
    )
    return make_response(body, status)
