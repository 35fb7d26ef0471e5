"""Single-use links for setting a password, valid for an hour, or a week for an invitation."""

from datetime import timedelta

from sqlalchemy import Engine

from ppcfetch.accounts.administration import audit_own_action
from ppcfetch.accounts.revocation import RevokedSecrets
from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import User, UserAccount, store_password
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql

LINK_TTL = timedelta(hours=1)
INVITATION_TTL = timedelta(days=7)


class LinkExpired(NotAllowedNow):
    """The link was used, replaced by a newer one, or is too old."""


def invitation_ttl(account: UserAccount) -> timedelta:
    """Return an invitation link's lifetime: a week only if the account never had a password."""
    return INVITATION_TTL if account.is_unused else LINK_TTL


class PasswordLinks:
    """Password links in PostgreSQL. The engine needs write access."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def create(self, user_id: int, *, replace: bool = True, life: timedelta = LINK_TTL) -> str:
        """Create a link and return its token. `replace` revokes the user's earlier links."""
        token = new_token()
        delete_old_links = t"""
            DELETE FROM password_links
            WHERE (user_id = {user_id} AND {replace})
                -- All users' expired links go too, so that no separate clean-up is needed.
                OR expires_at <= clock_timestamp()
        """
        insert_link = t"""
            INSERT INTO password_links (token_hash, user_id, expires_at)
            VALUES ({token_hash(token)}, {user_id}, clock_timestamp() + CAST({life} AS interval))
        """
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, delete_old_links)
            run_sql(connection, insert_link)
        return token

    def owner(self, token: str) -> User:
        """Return the user whose password a link sets. Raises: LinkExpired."""
        query = t"""
            SELECT users.id, users.email, users.operator, users.colleague
            FROM password_links JOIN users ON users.id = password_links.user_id
            WHERE token_hash = {token_hash(token)}
                AND expires_at > clock_timestamp()
                AND disabled_at IS NULL
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise LinkExpired(_("This link has expired or was used already."))
        return User(row.id, row.email, row.operator, row.colleague)

    def set_password(
        self, token: str, password_hash: str, *, revoke: bool = True
    ) -> RevokedSecrets:
        """Use up a link, and set the password as `store_password` does. Raises: LinkExpired."""
        with translate_db_errors(), self._engine.begin() as connection:
            consume_link = t"""
                DELETE FROM password_links
                WHERE token_hash = {token_hash(token)} AND expires_at > clock_timestamp()
                RETURNING user_id
            """
            user_id = run_sql(connection, consume_link).scalar()
            if user_id is None:
                raise LinkExpired(_("This link has expired or was used already."))
            audit_own_action(connection, user_id, AuditAction.CHANGE_PASSWORD, "password link")
            return store_password(connection, user_id, password_hash, revoke=revoke)
