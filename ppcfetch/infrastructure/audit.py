"""Write and read the audit log, which records who did what, to which target, and why.

It covers operators' (administrators') actions, sign-ins, and changes to accounts, team lists and
verdicts (who is behind an advertiser). A target is a label such as `job 12` or `user 7`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from sqlalchemy import Connection, Engine

from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool


class AuditAction(StrEnum):
    """The kinds of audited action. The values are stored in the log."""

    RETRY = "retry"
    DISCARD = "discard"
    CANCEL = "cancel"
    PAUSE = "pause"
    RESUME = "resume"
    REMOVE_CONSUMER = "remove consumer"
    HIDE_NAME = "hide name"
    SHOW_NAME = "show name"
    UNLIST = "unlist domain"
    RELIST = "list domain again"
    FORGET = "forget domain"
    ADD_USER = "add user"
    SET_PASSWORD = "set password"  # noqa: S105 - the name of an action
    CHANGE_PASSWORD = "change own password"  # noqa: S105
    MAKE_OPERATOR = "make operator"
    REMOVE_OPERATOR = "remove operator"
    MAKE_COLLEAGUE = "make colleague"
    REMOVE_COLLEAGUE = "remove colleague"
    DISABLE_USER = "disable user"
    ENABLE_USER = "enable user"
    DELETE_USER = "delete user"
    CHANGE_ADDRESS = "change address"
    SIGN_IN = "sign in"
    FAILED_SIGN_IN = "failed sign-in"
    ADD_SECOND_FACTOR = "turn on second factor"
    REMOVE_SECOND_FACTOR = "turn off second factor"
    RESET_SECOND_FACTOR = "reset second factor"
    RENEW_RECOVERY_CODES = "renew recovery codes"
    REQUIRE_SECOND_FACTOR = "require second factor"
    WAIVE_SECOND_FACTOR = "stop requiring second factor"
    SET_VERDICT = "set verdict"
    REMOVE_VERDICT = "remove verdict"
    SET_KIND = "set kind of ads"
    EDIT_LIST = "edit list"
    RESTORE = "restore"
    RESTORE_DRILL = "restore for a drill"
    GO_LIVE = "go live"
    DISMISS_RESTORE = "dismiss restore notice"
    OTHER = "other"

    @classmethod
    def _missing_(cls, _value: object) -> AuditAction:
        """Map an unknown action, written by a newer release, to `OTHER`."""
        return cls.OTHER


SIGN_INS = [str(AuditAction.SIGN_IN), str(AuditAction.FAILED_SIGN_IN)]
"""These actions are so frequent that short listings show them separately or omit them."""


@dataclass(frozen=True, slots=True)
class OperatorAction:
    """An action to audit, with its actor and an optional reason."""

    who: str
    """The actor: a system user's name, an e-mail address, or a label such as `user 7`."""
    action: AuditAction
    reason: str | None = None

    def record(self, connection: Connection, target: str) -> None:
        """Write this action to the audit log, in the caller's transaction."""
        record_audit(connection, self, target)


@dataclass(frozen=True, slots=True)
class AuditEntry:
    """One row of the audit log."""

    at: datetime
    action: OperatorAction
    target: str


def job_target(job_id: int) -> str:
    """Return a job's label in the audit log."""
    return f"job {job_id}"


def pool_target(pool: Pool) -> str:
    """Return a worker pool's label in the audit log."""
    return f"pool {pool}"


def consumer_target(name: str) -> str:
    """Return a Redis stream consumer's label in the audit log."""
    return f"consumer {name}"


def record_audit(connection: Connection, action: OperatorAction, target: str) -> None:
    """Write an audit entry in the caller's transaction, so that it commits with the change."""
    action_name = str(action.action)
    insert_entry = t"""
        INSERT INTO audit (at, who, action, target, reason)
        VALUES (clock_timestamp(), {action.who}, {action_name}, {target}, {action.reason})
    """
    run_sql(connection, insert_entry)


class PostgresAudit:
    """The audit log in PostgreSQL."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def note(self, action: OperatorAction, target: str) -> None:
        """Write an entry in its own transaction, as for a change outside the database."""
        with translate_db_errors(), self._engine.begin() as connection:
            record_audit(connection, action, target)

    def about(
        self, target: str, *, count: int = 20, sign_ins: bool = False
    ) -> Sequence[AuditEntry]:
        """Return a target's entries, newest first: only sign-ins if `sign_ins`, else the others."""
        newest_entries = t"""
            SELECT at, who, action, target, reason
            FROM audit
            WHERE target = {target} AND (action = ANY({SIGN_INS})) = {sign_ins}
            ORDER BY id DESC
            LIMIT {count}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            rows = run_sql(connection, newest_entries).all()
        entries = []
        for row in rows:
            action = OperatorAction(row.who, AuditAction(row.action), row.reason)
            entries.append(AuditEntry(row.at, action, row.target))
        return entries
