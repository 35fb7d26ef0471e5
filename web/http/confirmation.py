"""Ask before a form loses report links, drafts, other users' news, paid pages or an API key.

A view passes `accepts_losses()` to the store, which raises UnacceptedLosses instead of losing
anything. A view that always loses something tests `accepts_losses()` itself. The page of
`ask_to_accept` then sends the same form again, with one more field.
"""

from collections.abc import Sequence

from flask import Response, make_response, render_template, request

from web.http.forms import TOKEN_FIELD

_ACCEPT_FIELD = "accept_losses"


def accepts_losses() -> bool:
    """Return whether the form was sent from the page that lists what it loses."""
    return _ACCEPT_FIELD in request.form


def ask_to_accept(losses: Sequence[str], *, question: str, button: str, back: str) -> Response:
    """Return a page with the losses, a button that accepts them, and a link `back` to cancel."""
    fields = [pair for pair in request.form.items(multi=True) if pair[0] != TOKEN_FIELD]
    page = render_template(
        "confirmation.html",
        question=question,
        losses=losses,
        fields=[*fields, (_ACCEPT_FIELD, "yes")],
        button=button,
        back=back,
    )
    return make_response(page)
