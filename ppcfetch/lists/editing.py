"""Permission checks and audit logging, shared by the operations that change a domain list."""

from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit

_LOCK_LIST = text(f"""
SELECT user_id, name, shared, refresh_every, for_team,
    id IN (SELECT id FROM ({editable_lists_sql(":user")}) edited) AS can_edit
FROM ({visible_lists_sql(":user")}) lists WHERE id = :list FOR UPDATE
""")

_SELECT_TEAM_LIST_NAME = text("SELECT name FROM lists WHERE id = :list AND for_team")


def require_editor(connection: Connection, list_id: int, user_id: int) -> Row[Any]:
    """Lock a list that the user may edit, and return its row. Raises: NotFound, NotAllowedNow."""
    row = connection.execute(_LOCK_LIST, {"list": list_id, "user": user_id}).one_or_none()
    if row is None:
        raise NotFound(f"there is no list {list_id}")
    if not row.can_edit:
        raise NotAllowedNow(_("Only the person who made this list can change it."))
    return row


def require_owner(connection: Connection, list_id: int, user_id: int) -> Row[Any]:
    """Lock a list that the user owns, and return its row. Raises: NotFound, NotAllowedNow."""
    row = require_editor(connection, list_id, user_id)
    if row.user_id != user_id:
        raise NotAllowedNow(_("Only the owner of this list can delete it or change who sees it."))
    return row


def log_edit(connection: Connection, list_id: int, user_id: int, change: str) -> None:
    """Record a change in the audit log, but only for a list that the team can edit."""
    name = connection.scalar(_SELECT_TEAM_LIST_NAME, {"list": list_id})
    if name is not None:
        action = OperatorAction(f"user {user_id}", AuditAction.EDIT_LIST, f"“{name}”: {change}")
        record_audit(connection, action, f"list {list_id}")
