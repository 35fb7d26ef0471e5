"""Request helpers for the operators' console: services, form fields and the acting operator."""

import re

from flask import request

from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.formatting import _, sanitise_text
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.wiring.commands import CommandServices
from ppcfetch.wiring.console import Console
from web.http.visitor import require_user, services

MAX_TEXT_LENGTH = 300
_ID_PATTERN = re.compile("[0-9]{1,18}")


def console() -> Console:
    """Return the console's services."""
    return services().console


def ops_services() -> CommandServices:
    """Return the services that the console shares with the CLI."""
    return console().commands


def field(name: str) -> str:
    """Return a field of the form or query as one line. Raises: NotAllowedNow if it is too long."""
    value = request.values.get(name, "")
    if len(value) > MAX_TEXT_LENGTH:
        message = _("“{}” may have at most {} characters.")
        raise NotAllowedNow(message.format(name, MAX_TEXT_LENGTH))
    return sanitise_text(" ".join(value.split()), MAX_TEXT_LENGTH)


def parse_id(text: str) -> int:
    """Parse a database ID. Raises: NotFound if the text is not a valid ID."""
    if not _ID_PATTERN.fullmatch(text):
        raise NotFound("that is not an ID")
    return int(text)


def after_id() -> int | None:
    """Return the pagination cursor (the previous page's last ID), or None on the first page."""
    text = field("after")
    return parse_id(text) if text else None


def operator_action(action: AuditAction) -> OperatorAction:
    """Build the audit record of an action by the signed-in operator, with the form's reason."""
    return OperatorAction(require_user().email, action, field("reason") or None)
