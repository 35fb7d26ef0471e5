"""Response helpers for the operators' console: pages, redirects and error text."""

from http import HTTPStatus
from typing import Any

from flask import make_response, redirect, render_template, request, url_for
from werkzeug.wrappers import Response

from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.logs import without_passwords
from web.http.flash import FlashMessage, set_flash

PAGE_SIZE = 50
MAX_DIAGNOSTIC_LENGTH = 1000


def page(name: str, problem: str | None = None, **values: object) -> Response:
    """Render a page, or only its live part for htmx. `problem` is a rejected form's error."""
    layout = "console/layout.html"
    if "HX-Request" in request.headers:
        layout = "console/update.html"
    body = render_template(f"console/{name}.html", layout=layout, problem=problem, **values)
    if problem:
        return make_response(body, HTTPStatus.UNPROCESSABLE_ENTITY)
    return make_response(body, HTTPStatus.OK)


def redirect_with_flash(endpoint: str, message: str, **values: Any) -> Response:
    """Redirect to `endpoint` after a form submission, with `message` as a flash message."""
    response = redirect(url_for(endpoint, **values), HTTPStatus.SEE_OTHER)
    set_flash(response, FlashMessage(message))
    return response


def diagnostic(text: str | None) -> str:
    """Return an error or explanation on one line, with passwords removed from any URLs."""
    return sanitise_text(without_passwords(" ".join((text or "").split())), MAX_DIAGNOSTIC_LENGTH)


def sentence(clause: object) -> str:
    """Turn a clause that was written for a terminal into a sentence."""
    text = diagnostic(str(clause))
    if not text:
        return ""
    return f"{text[:1].upper()}{text[1:].rstrip('.')}."
