"""The console page on which operators hide an advertiser's name, or show it again."""

import re

from flask import request
from werkzeug.wrappers import Response

from ppcfetch.errors import NotFound
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.operations.hidden_names import hidden_advertisers, hide_name
from web.console import blueprint
from web.console.requests import field, operator_action, ops_services
from web.console.responses import PAGE_SIZE, page, redirect_with_flash, sentence

_ADVERTISER_ID_PATTERN = re.compile(r"\bAR[0-9]+\b")


@blueprint.get("/names")
def list_names(problem: str | None = None) -> Response:
    """Show the advertisers whose names are hidden, and the form that hides another."""
    hidden = ops_services().catalogue.read(hidden_advertisers, PAGE_SIZE + 1, after=field("after"))
    next_page_after = None
    if len(hidden) > PAGE_SIZE:
        next_page_after = hidden[PAGE_SIZE - 1]
    return page(
        "names",
        problem,
        hidden=hidden[:PAGE_SIZE],
        after=next_page_after,
        advertiser=field("advertiser"),
        reason=field("reason"),
    )


@blueprint.post("/names")
def change_name() -> Response:
    """Hide or show the name of the advertiser whose ID or link was sent."""
    match = _ADVERTISER_ID_PATTERN.search(field("advertiser"))
    if match is None:
        return list_names(
            _("Enter an advertiser’s ID, which begins with AR, or a link to its page.")
        )
    hidden = "undo" not in request.form
    if hidden:
        action = operator_action(AuditAction.HIDE_NAME)
        message = _("The name of {} is hidden.")
    else:
        action = operator_action(AuditAction.SHOW_NAME)
        message = _("The name of {} will be shown after the next check of its ads.")
    try:
        hide_name(ops_services().writing, match[0], action, hidden=hidden)
    except NotFound as refusal:
        return list_names(sentence(refusal))
    return redirect_with_flash("ops.list_names", message.format(match[0]))
