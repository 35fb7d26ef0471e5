"""Give users their text back when a long form is rejected, even after their session has ended.

A form counts as long if it includes `parts/author.html`, a hidden field with the user's ID. The
error handler then calls `show_unsent`. Nothing is stored: the text is only echoed to the browser
that sent it. That response gets a valid CSRF token only if the browser's headers show that our own
page sent the form. Another user can neither resubmit the form nor see its text.
"""

from flask import Response, make_response, render_template, request
from werkzeug.exceptions import RequestEntityTooLarge

from ppcfetch.formatting import _
from web.http.forms import (
    AUTHOR_FIELD,
    SAFE_METHODS,
    TOKEN_FIELD,
    is_cross_site,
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
"""The label of each text field. A key ending in ":" is a prefix, as in `name:oak.example`.

The rest of such a field's name is a domain, or the key of a report's row."""


def label_of(field: str) -> str | None:
    """Return a text field's label, else None: `name:oak.example` gives "Name for oak.example"."""
    prefix, colon, key = field.partition(":")
    label = _LABELS.get(prefix + colon)
    domain = key.partition("/")[0]
    return label.format(domain) if label else None


def is_long_form() -> bool:
    """Return whether the request is a form of this site whose text must not be lost."""
    if request.method in SAFE_METHODS or is_api() or is_cross_site(request):
        return False
    limit_form_size()
    try:
        return AUTHOR_FIELD in request.form
    except RequestEntityTooLarge:
        return False


def show_unsent(status: int, reason: str) -> Response:
    """Show the text of a refused long form, to copy or to send again."""
    keep_private()
    is_other_user = is_of_another_account()
    text_fields, hidden_fields = [], []
    for field, value in request.form.items(multi=True):
        label = label_of(field)
        if label and value.strip() and not is_other_user:
            text_fields.append((field, label, value))
        elif field != TOKEN_FIELD:
            hidden_fields.append((field, value))
    page = render_template(
        "unsent.html",
        status=status,
        reason=reason,
        texts=text_fields,
        others=hidden_fields,
        is_others=is_other_user,
        is_own_page="Origin" in request.headers or "Sec-Fetch-Site" in request.headers,
        had_file=any(request.files.values()),
    )
    return make_response(page, status)
