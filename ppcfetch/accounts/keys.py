"""API keys, with which API clients act on behalf of a user.

A key is shown once, when it is created. The database stores only its hash and first characters.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Engine

from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import User
from ppcfetch.errors import DatabaseUnavailable, NotAllowedNow
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.database.user_limits import lock_user_limits

API_KEY_PREFIX = "ppcfetch_"
"""Every key begins with this, so that people and secret scanners can recognise a leaked key."""
PREFIX_LENGTH = len(API_KEY_PREFIX) + 4
MAX_KEYS = 20
"""The maximum number of keys per user."""
MAX_NAME_LENGTH = 60


@dataclass(frozen=True, slots=True)
class KeyInfo:
    """A key as listed for its owner. `prefix` is its first characters; the secret is omitted."""

    id: int
    name: str
    prefix: str
    may_request: bool
    created_at: datetime
    used_at: datetime | None
    """When the key was last used, accurate to a minute; None if never."""


@dataclass(frozen=True, slots=True)
class KeyOwner:
    """The result of authenticating with a key: its user and its permission."""

    key_id: int
    user: User
    may_request: bool
    """Whether the key may request checks. If not, it is read-only."""


class ApiKeys:
    """API keys in PostgreSQL. The `reading` engine may be read-only."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def create(self, user_id: int, name: str, *, may_request: bool) -> str:
        """Create and return a key. Raises: NotAllowedNow for a bad name or too many keys."""
        name = " ".join(name.split())
        if not name or len(name) > MAX_NAME_LENGTH or not name.isprintable():
            message = _("Give the key a name with at most {} characters.")
            raise NotAllowedNow(message.format(MAX_NAME_LENGTH))
        key = API_KEY_PREFIX + new_token()
        insert_key = t"""
            INSERT INTO api_keys (user_id, name, prefix, key_hash, may_request)
            SELECT {user_id}, {name}, {key[:PREFIX_LENGTH]}, {token_hash(key)}, {may_request}
            WHERE (SELECT count(*) FROM api_keys WHERE user_id = {user_id}) < {MAX_KEYS}
        """
        with translate_db_errors(), self._writing.begin() as connection:
            lock_user_limits(connection, user_id)
            if not run_sql(connection, insert_key).rowcount:
                message = _("You have {} keys, the maximum. Delete one that you no longer use.")
                raise NotAllowedNow(message.format(MAX_KEYS))
        return key

    def of(self, user_id: int) -> Sequence[KeyInfo]:
        """Return a user's keys, newest first."""
        query = t"""
            SELECT id, name, prefix, may_request, created_at, used_at FROM api_keys
            WHERE user_id = {user_id}
            ORDER BY id DESC
        """
        with translate_db_errors(), self._reading.begin() as connection:
            return [KeyInfo(*row) for row in run_sql(connection, query)]

    def owner(self, key: str) -> KeyOwner | None:
        """Authenticate a key and record its use. Return None if the key is not valid."""
        query = t"""
            SELECT api_keys.id, api_keys.may_request,
                users.id AS user_id, users.email, users.operator, users.colleague, users.time_zone,
                -- The time of use is updated at most once a minute.
                used_at IS NULL OR used_at < clock_timestamp() - interval '1 minute' AS is_outdated
            FROM api_keys JOIN users ON users.id = api_keys.user_id
            WHERE key_hash = {token_hash(key)} AND disabled_at IS NULL
        """
        with translate_db_errors(), self._reading.begin() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            return None
        if row.is_outdated:
            self._record_use(row.id)
        user = User(row.user_id, row.email, row.operator, row.colleague, row.time_zone)
        return KeyOwner(row.id, user, row.may_request)

    def remove(self, key_id: int, user_id: int) -> None:
        """Delete a user's key, if it exists."""
        with translate_db_errors(), self._writing.begin() as connection:
            run_sql(connection, t"DELETE FROM api_keys WHERE id = {key_id} AND user_id = {user_id}")

    def _record_use(self, key_id: int) -> None:
        """Update `used_at`, ignoring failure so that keys work while writes are refused."""
        with (
            suppress(DatabaseUnavailable),
            translate_db_errors(),
            self._writing.begin() as connection,
        ):
            statement = t"UPDATE api_keys SET used_at = clock_timestamp() WHERE id = {key_id}"
            run_sql(connection, statement)
