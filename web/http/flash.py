"""Flash messages: one-time messages for the next page, such as why a form was rejected.

A view attaches the message to its redirect in a signed cookie, and the next page displays it.
"""

from contextlib import suppress
from dataclasses import astuple, dataclass, field
from datetime import timedelta

from flask import Flask, Response, g, request
from itsdangerous import BadSignature, URLSafeSerializer
from werkzeug.wrappers import Response as BaseResponse

from web.http.visitor import cookie, set_cookie, site

COOKIE = "note"
FLASH_TTL = timedelta(minutes=1)
"""An undisplayed message expires after this time."""


@dataclass(frozen=True, slots=True)
class FlashMessage:
    """A flash message. `more` is a URL with details; `is_refusal` marks an error message."""

    text: str
    more: str | None = None
    is_refusal: bool = False
    secret: str | None = field(default=None, repr=False)
    """Something for the user to copy, such as a new API key."""


def set_flash(response: BaseResponse, message: FlashMessage) -> None:
    """Attach a flash message to `response`, for the next page to show."""
    set_cookie(response, COOKIE, _signer().dumps(astuple(message)), FLASH_TTL)


def pop_flash() -> FlashMessage | None:
    """Return the pending flash message, if any, and mark its cookie for deletion."""
    signed_message = cookie(COOKIE)
    if not signed_message:
        return None
    g.note_taken = signed_message
    try:
        return FlashMessage(*_signer().loads(signed_message))
    except BadSignature:
        return None


def repeat_flash(response: BaseResponse) -> None:
    """Flash a message again, because its page auto-submitted a form before it could be read.

    Such a form sends the signed message, `g.note_taken`, in its `note` field.
    """
    with suppress(BadSignature):
        set_flash(response, FlashMessage(*_signer().loads(request.form.get("note", ""))))


def install(app: Flask) -> None:
    """Add the hook that deletes a flash message's cookie once the message has been shown."""

    @app.after_request
    def delete_cookie(response: Response) -> Response:
        if "note_taken" in g:
            set_cookie(response, COOKIE, "", timedelta(0))
        return response


def _signer() -> URLSafeSerializer:
    return URLSafeSerializer(site().accepted_keys, salt="note")
