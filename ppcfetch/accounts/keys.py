"""API keys: secrets with which programs act for a person."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime

from sqlalchemy import Engine, text

from ppcfetch.accounts.tokens import new_token, token_hash
from ppcfetch.accounts.users import User
from ppcfetch.errors import DatabaseUnavailable, NotAllowedNow
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.infrastructure.database.places import count_alone
from ppcfetch.words import _

START = "ppcfetch_"
"""Lets people and scanners recognise a key that leaked."""
PREFIX_LENGTH = len(START) + 4
MAX_KEYS = 20
"""Keys that a person may have."""
MAX_NAME_LENGTH = 60

_ADD = text("""
INSERT INTO api_keys (user_id, name, prefix, key_hash, may_request)
SELECT :user, :name, :prefix, :key_hash, :may_request
WHERE (SELECT count(*) FROM api_keys WHERE user_id = :user) < :most
""")

_LIST = text("""
SELECT id, name, prefix, may_request, created_at, used_at FROM api_keys
WHERE user_id = :user ORDER BY id DESC
""")

_OWNER = text("""
SELECT api_keys.id, api_keys.may_request, users.id AS user_id, users.email, users.operator,
    users.colleague,
    used_at IS NULL OR used_at < clock_timestamp() - interval '1 minute' AS is_outdated
FROM api_keys JOIN users ON users.id = api_keys.user_id
WHERE key_hash = :key_hash AND disabled_at IS NULL
""")

_USED = text("UPDATE api_keys SET used_at = clock_timestamp() WHERE id = :id")

_REMOVE = text("DELETE FROM api_keys WHERE id = :id AND user_id = :user")


@dataclass(frozen=True, slots=True)
class KeyInfo:
    """A key as its owner sees it later."""

    id: int
    name: str
    prefix: str
    may_request: bool
    created_at: datetime
    used_at: datetime | None
    """To the minute."""


@dataclass(frozen=True, slots=True)
class KeyOwner:
    """What a key allows, and who is responsible."""

    key_id: int
    user: User
    may_request: bool
    """Whether it may request checks, and not only read."""


class ApiKeys:
    """API keys in PostgreSQL; reads go to an engine that may be unable to write."""

    def __init__(self, reading: Engine, writing: Engine) -> None:
        self._reading = reading
        self._writing = writing

    def create(self, user_id: int, name: str, *, may_request: bool) -> str:
        """Return a new key, which nobody can read again. Raises: NotAllowedNow."""
        name = " ".join(name.split())
        if not name or len(name) > MAX_NAME_LENGTH or not name.isprintable():
            sentence = _("Give the key a name with at most {} characters.")
            raise NotAllowedNow(sentence.format(MAX_NAME_LENGTH))
        key = START + new_token()
        values = {
            "user": user_id,
            "name": name,
            "prefix": key[:PREFIX_LENGTH],
            "key_hash": token_hash(key),
            "may_request": may_request,
            "most": MAX_KEYS,
        }
        with translated(), self._writing.begin() as connection:
            count_alone(connection, user_id)
            if not connection.execute(_ADD, values).rowcount:
                sentence = _("You have {} keys, the maximum. Delete one that you no longer use.")
                raise NotAllowedNow(sentence.format(MAX_KEYS))
        return key

    def of(self, user_id: int) -> Sequence[KeyInfo]:
        """Return a person's keys, newest first."""
        with translated(), self._reading.begin() as connection:
            return [KeyInfo(*row) for row in connection.execute(_LIST, {"user": user_id})]

    def owner(self, key: str) -> KeyOwner | None:
        """Return whose key this is, and note when it was used; None if it is not valid."""
        with translated(), self._reading.begin() as connection:
            row = connection.execute(_OWNER, {"key_hash": token_hash(key)}).one_or_none()
        if row is None:
            return None
        if row.is_outdated:
            self._note_use(row.id)
        user = User(row.user_id, row.email, row.operator, row.colleague)
        return KeyOwner(row.id, user, row.may_request)

    def remove(self, key_id: int, user_id: int) -> None:
        """Delete a person's key, if it exists."""
        with translated(), self._writing.begin() as connection:
            connection.execute(_REMOVE, {"id": key_id, "user": user_id})

    def _note_use(self, key_id: int) -> None:
        """Store when a key was used. While the database refuses writes, reading still works."""
        with suppress(DatabaseUnavailable), translated(), self._writing.begin() as connection:
            connection.execute(_USED, {"id": key_id})
