"""A note for the next page, such as why a form was refused.

People stay on the page that they sent a form from; the note reaches it in a signed cookie.
"""

from contextlib import suppress
from dataclasses import astuple, dataclass
from datetime import timedelta

from flask import Flask, Response, g, request
from itsdangerous import BadSignature, URLSafeSerializer
from werkzeug.wrappers import Response as Answer

from web.http.visitor import cookie, set_cookie, site

COOKIE = "note"
LIFE = timedelta(minutes=1)
"""How long a note waits for its page."""


@dataclass(frozen=True, slots=True)
class Note:
    """A sentence, and perhaps an address where there is more about it."""

    text: str
    more: str | None = None
    is_refusal: bool = False


def leave_note(response: Answer, note: Note) -> None:
    """Have the next page show a note."""
    set_cookie(response, COOKIE, _signer().dumps(astuple(note)), LIFE)


def take_note() -> Note | None:
    """Return the note for this page, which is then forgotten."""
    given = cookie(COOKIE)
    if not given:
        return None
    g.note_taken = given
    try:
        return Note(*_signer().loads(given))
    except BadSignature:
        return None


def repeat_note(response: Answer) -> None:
    """Show a page's note again, after the page has submitted a form before anybody could read it.

    Such a form sends `g.note_taken`, the signed note, in its field `note`.
    """
    with suppress(BadSignature):
        leave_note(response, Note(*_signer().loads(request.form.get("note", ""))))


def install(app: Flask) -> None:
    """Delete the cookie of a note that was shown."""

    @app.after_request
    def forget(response: Response) -> Response:
        if "note_taken" in g:
            set_cookie(response, COOKIE, "", timedelta(0))
        return response


def _signer() -> URLSafeSerializer:
    return URLSafeSerializer(site().accepted_keys, salt="note")
