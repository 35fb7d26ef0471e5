"""Permission checks and audit logging, shared by the operations that change a domain list."""

from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.followed import editable_lists_sql, visible_lists_sql
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit
from ppcfetch.infrastructure.database.sql import run_sql


def require_visible(connection: Connection, list_id: int, user_id: int) -> Row[Any]:
    """Lock a list that the user may see, and return its row. Raises: NotFound.

    Every change takes this lock first, so that simultaneous changes run one after the other.
    """
    query = t"""
        SELECT user_id, name, shared, refresh_every, for_team,
            id IN (SELECT id FROM ({editable_lists_sql(user_id)}) edited) AS can_edit
        FROM ({visible_lists_sql(user_id)}) lists WHERE id = {list_id} FOR UPDATE
    """
    row = run_sql(connection, query).one_or_none()
    if row is None:
        raise NotFound(f"there is no list {list_id}")
    return row


def require_editor(connection: Connection, list_id: int, user_id: int) -> Row[Any]:
    """Lock a list that the user may edit, and return its row. Raises: NotFound, NotAllowedNow."""
    row = require_visible(connection, list_id, user_id)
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
    query = t"SELECT name FROM lists WHERE id = {list_id} AND for_team"
    name = run_sql(connection, query).scalar()
    if name is not None:
        action = OperatorAction(f"user {user_id}", AuditAction.EDIT_LIST, f"“{name}”: {change}")
        record_audit(connection, action, f"list {list_id}")
