"""Hide the name of an advertiser, or show it again."""

import re

from flask import request
from werkzeug.wrappers import Response

from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.audit import Action
from ppcfetch.operations.hidden_names import hidden_advertisers, hide_name
from ppcfetch.words import _
from web.ops import blueprint
from web.ops.requests import by_this_operator, commands, field
from web.ops.responses import PAGE_SIZE, done, page, sentence

_ADVERTISER = re.compile(r"\bAR[0-9]+\b")


@blueprint.get("/names")
def list_names(problem: str | None = None) -> Response:
    """Show the advertisers whose names are hidden, and the form that hides another."""
    hidden = commands().catalogue.read(hidden_advertisers, PAGE_SIZE + 1, after=field("after"))
    return page(
        "names",
        problem,
        hidden=hidden[:PAGE_SIZE],
        after=hidden[PAGE_SIZE - 1] if len(hidden) > PAGE_SIZE else None,
        advertiser=field("advertiser"),
        reason=field("reason"),
    )


@blueprint.post("/names")
def change_name() -> Response:
    """Hide or show the name of the advertiser whose ID or link was sent."""
    found = _ADVERTISER.search(field("advertiser"))
    if found is None:
        return list_names(
            _("Enter an advertiser’s ID, which begins with AR, or a link to its page.")
        )
    hidden = "undo" not in request.form
    action = by_this_operator(Action.HIDE_NAME if hidden else Action.SHOW_NAME)
    try:
        hide_name(commands().writing, found[0], action, hidden=hidden)
    except NotFound as refusal:
        return list_names(sentence(refusal))
    shown = _("The name of {} will be shown after the next check of its ads.")
    words = _("The name of {} is hidden.") if hidden else shown
    return done("ops.list_names", words.format(found[0]))
