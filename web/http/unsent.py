"""A long form that was refused comes back with its text, also after the session has ended.

A form takes part by including `parts/author.html`, which names the account that it was shown to.
Nothing is stored: the text is only in the answer to the browser that sent it. That answer gets a
valid form token only if the browser says that our own page sent the form. Another account can
neither send the form nor see its text.
"""

from flask import Response, make_response, render_template, request
from werkzeug.exceptions import RequestEntityTooLarge

from ppcfetch.words import _
from web.http.forms import (
    AUTHOR_FIELD,
    SAFE_METHODS,
    TOKEN_FIELD,
    is_foreign,
    is_of_another_account,
    limit_form_size,
)
from web.http.visitor import is_api, keep_private

_LABELS = {
    "comment": _("Comment"),
    "title": _("Title"),
    "sender": _("Sender"),
    "client_name": _("Client’s name"),
    "words:": _("Reworded row about {}"),
    "name:": _("Name for {}"),
    "name": _("Name of the list"),
    "domains": _("Domains"),
    "rivals": _("Rivals"),
    "note": _("Note"),
    "words": _("Brand words"),
    "accounts": _("Advertiser IDs"),
}
"""The fields that people type into. A colon is followed by a domain, or by the key of a row."""


def label_of(field: str) -> str | None:
    """Return what people call a field of a long form; None unless they type into it."""
    kind, colon, key = field.partition(":")
    label = _LABELS.get(kind + colon)
    return label and label.format(key.partition("/")[0])


def is_long_form() -> bool:
    """Return whether the request is a form of this site whose text must not be lost."""
    if request.method in SAFE_METHODS or is_api() or is_foreign(request):
        return False
    limit_form_size()
    try:
        return AUTHOR_FIELD in request.form
    except RequestEntityTooLarge:
        return False


def show_unsent(status: int, reason: str) -> Response:
    """Show the text of a refused long form, to copy or to send again."""
    keep_private()
    is_others = is_of_another_account()
    texts, others = [], []
    for field, value in request.form.items(multi=True):
        label = None if is_others or not value.strip() else label_of(field)
        if label:
            texts.append((field, label, value))
        elif field != TOKEN_FIELD:
            others.append((field, value))
    page = render_template(
        "unsent.html",
        status=status,
        reason=reason,
        texts=texts,
        others=others,
        is_others=is_others,
        is_own_page="Origin" in request.headers or "Sec-Fetch-Site" in request.headers,
        had_file=any(request.files.values()),
    )
    return make_response(page, status)
