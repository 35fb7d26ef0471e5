"""Store the notice that tells each user of a restore, from the site's opening until dismissed."""

from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Connection, Engine

from ppcfetch.accounts.passwords import NO_PASSWORD
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, write_fact
from ppcfetch.infrastructure.database.restored import RestoreNotice
from ppcfetch.infrastructure.database.sql import run_sql


@dataclass(frozen=True, slots=True)
class UserRestoreNotice:
    """What a signed-in user is told about a restore."""

    restored_at: datetime
    restored_to: datetime | None
    """When the backup was made; None if that is unknown."""
    has_revoked_secrets: bool
    """Whether secrets were revoked after this restore, or an earlier one with an unread notice."""
    has_kept_secrets: bool = False
    """Whether the latest restore has left the secrets that it brought back working."""


def tell_users(connection: Connection, notice: RestoreNotice, *, has_revoked_secrets: bool) -> None:
    """Give every user a notice of this restore."""
    restored_to = notice.made_at if notice.is_age_known else None
    add_notices = t"""
        UPDATE users
        SET restored_at = {notice.restored_at},
            -- A notice that is still unread is merged with the new one, and then names no backup.
            restored_to = CASE WHEN restored_at IS NULL THEN CAST({restored_to} AS timestamptz) END,
            has_revoked_secrets = has_revoked_secrets OR {has_revoked_secrets}
        -- Whoever has never signed in has nothing to repeat.
        WHERE password_hash <> ALL({list(NO_PASSWORD)})
    """
    run_sql(connection, add_notices)
    if has_revoked_secrets:
        delete_fact(connection, "restore kept secrets")
    else:
        write_fact(connection, "restore kept secrets", "true")


def dismiss_user_notice(engine: Engine, user_id: int) -> None:
    """Remove one user's notice, if there is one."""
    statement = t"""
        UPDATE users SET restored_at = NULL, restored_to = NULL, has_revoked_secrets = false
        WHERE id = {user_id} AND restored_at IS NOT NULL
    """
    with translate_db_errors(), engine.begin() as connection:
        run_sql(connection, statement)
