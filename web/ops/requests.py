"""Who is asking, what they sent, and the services that answer."""

import re

from flask import request

from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.infrastructure.audit import Action, OperatorAction
from ppcfetch.wiring.commands import CommandServices
from ppcfetch.wiring.console import Console
from ppcfetch.words import _, plain
from web.http.visitor import require_user, services

MAX_TEXT_LENGTH = 300
_ID = re.compile("[0-9]{1,18}")


def console() -> Console:
    """Return the console's services. Raises: NotFound if the site was built without them."""
    found = services().console
    if found is None:
        raise NotFound("this site has no console")
    return found


def commands() -> CommandServices:
    """Return the services that the commands use."""
    return console().commands


def field(name: str) -> str:
    """Return a field of the form or query as one line. Raises: NotAllowedNow if it is too long."""
    sent = request.values.get(name, "")
    if len(sent) > MAX_TEXT_LENGTH:
        words = _("“{}” may have at most {} characters.")
        raise NotAllowedNow(words.format(name, MAX_TEXT_LENGTH))
    return plain(" ".join(sent.split()), MAX_TEXT_LENGTH)


def parse_id(text: str) -> int:
    """Return the ID of a row. Raises: NotFound if no row can have it."""
    if not _ID.fullmatch(text):
        raise NotFound("that is not an ID")
    return int(text)


def after_id() -> int | None:
    """Return the ID that ended the previous page, None on the first page."""
    return parse_id(text) if (text := field("after")) else None


def by_this_operator(action: Action) -> OperatorAction:
    """Return an action of the signed-in operator, with the reason in the form."""
    return OperatorAction(require_user().email, action, field("reason") or None)
