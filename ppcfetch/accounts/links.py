"""Links that let a person set a password once: within an hour, or a week if invited."""

from datetime import timedelta

from sqlalchemy import Engine, text

from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import SET_PASSWORD, SIGN_OUT, Account, User
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.words import _

LIFE = timedelta(hours=1)
INVITATION_LIFE = timedelta(days=7)

# Also removes what has expired, so that nobody has to clean up.
_FORGET = text("""
DELETE FROM password_links WHERE (user_id = :user AND :replace) OR expires_at <= clock_timestamp()
""")

_ADD = text("""
INSERT INTO password_links (token_hash, user_id, expires_at)
VALUES (:token_hash, :user, clock_timestamp() + CAST(:life AS interval))
""")

_OWNER = text("""
SELECT users.id, users.email, users.operator, users.colleague
FROM password_links JOIN users ON users.id = password_links.user_id
WHERE token_hash = :token_hash AND expires_at > clock_timestamp() AND disabled_at IS NULL
""")

_USE = text("""
DELETE FROM password_links WHERE token_hash = :token_hash AND expires_at > clock_timestamp()
RETURNING user_id
""")


class LinkExpired(NotAllowedNow):
    """The link was used, replaced by a newer one, or is too old."""


def invitation_life(account: Account) -> timedelta:
    """Return how long an operator's link lasts: a week only if the account was never used."""
    return INVITATION_LIFE if account.is_unused else LIFE


class PasswordLinks:
    """Links in PostgreSQL. The engine needs to be allowed to write."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def create(self, user_id: int, *, replace: bool = True, life: timedelta = LIFE) -> str:
        """Return the secret part of a new link. With `replace`, earlier ones stop working."""
        token = new_token()
        values = {"user": user_id, "token_hash": token_hash(token), "life": life}
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET, {**values, "replace": replace})
            connection.execute(_ADD, values)
        return token

    def owner(self, token: str) -> User:
        """Return whose password a link sets. Raises: LinkExpired."""
        with translated(), self._engine.connect() as connection:
            row = connection.execute(_OWNER, {"token_hash": token_hash(token)}).one_or_none()
        if row is None:
            raise LinkExpired(_("This link has expired or was used already."))
        return User(row.id, row.email, row.operator, row.colleague)

    def set_password(self, token: str, password_hash: str) -> None:
        """Use up a link, store a new hash and end all sessions. Raises: LinkExpired."""
        with translated(), self._engine.begin() as connection:
            user = connection.scalar(_USE, {"token_hash": token_hash(token)})
            if user is None:
                raise LinkExpired(_("This link has expired or was used already."))
            connection.execute(SET_PASSWORD, {"id": user, "password_hash": password_hash})
            connection.execute(SIGN_OUT, {"id": user})
