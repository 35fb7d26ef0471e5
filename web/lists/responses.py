"""The redirect that ends the handling of a list's form."""

from http import HTTPStatus

from flask import redirect
from werkzeug.wrappers import Response

from web.http.flash import FlashMessage, set_flash


def redirect_to(url: str, message: str = "") -> Response:
    """Redirect with 303, and show the message, if any, on the next page."""
    response = redirect(url, HTTPStatus.SEE_OTHER)
    if message:
        set_flash(response, FlashMessage(message))
    return response
