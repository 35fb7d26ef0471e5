"""Store and look up user accounts, and validate the e-mail addresses that identify them."""

import re
import unicodedata
from contextlib import suppress
from dataclasses import dataclass, field

import idna
from sqlalchemy import Connection, Engine

from ppcfetch.accounts.passwords import INVITED, NO_PASSWORD, Passwords
from ppcfetch.accounts.revocation import RevokedSecrets, revoke_secrets
from ppcfetch.errors import NotAllowedNow, NotFound
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.infrastructure.mail import ascii_domain

MAX_EMAIL_LENGTH = 254
_EMAIL_PATTERN = re.compile(r"""[^\s@"<>(),:;\\]+@[^\s@."<>(),:;\\]+(?:\.[^\s@."<>(),:;\\]+)+""")


class AddressTaken(NotAllowedNow):
    """The e-mail address already has an account."""


@dataclass(frozen=True, slots=True)
class EmailAddress:
    """An e-mail address as it is stored: in lower case, without surrounding spaces."""

    text: str

    @classmethod
    def parse(cls, typed: str) -> EmailAddress:
        """Normalise and validate user input. Raises: NotAllowedNow if it is not an address."""
        address = typed.strip().lower()
        # Check the length first, so that the regex never runs on unbounded input.
        is_short = len(address) <= MAX_EMAIL_LENGTH
        if not (is_short and address.isprintable() and _EMAIL_PATTERN.fullmatch(address)):
            raise NotAllowedNow(_("That is not a valid e-mail address."))
        return cls(address)

    @property
    def canonical(self) -> str:
        """The address with a Punycode domain, for comparing: browsers send either form."""
        local, at, domain = unicodedata.normalize("NFC", self.text).rpartition("@")
        return local + at + ascii_domain(domain)

    @property
    def spellings(self) -> list[str]:
        """The forms that may be stored: as entered, Punycode, and Unicode NFC and NFD."""
        local, at, domain = self.canonical.rpartition("@")
        with suppress(UnicodeError):
            domain = idna.decode(domain)
        readable = local + at + domain
        return [self.text, self.canonical, readable, unicodedata.normalize("NFD", readable)]


@dataclass(frozen=True, slots=True)
class User:
    """A user. An `operator` is an administrator, who may check, stop and retry anything."""

    id: int
    email: str
    operator: bool = False
    colleague: bool = False
    """Whether the user may edit the team's shared domain lists, as operators can."""
    time_zone: str = field(default="UTC", compare=False)
    """An IANA name. It is loaded only for the user of a session or of an API key."""


@dataclass(frozen=True, slots=True)
class UserAccount:
    """A user and the password hash that signing in is checked against."""

    user: User
    password_hash: str = field(repr=False)
    is_disabled: bool = False
    invited_by: str | None = None
    """The address of the operator who sent the latest invitation."""
    has_second_factor: bool = False

    @property
    def is_unused(self) -> bool:
        """Whether the account has never had a password."""
        return self.password_hash in NO_PASSWORD


class Users:
    """Accounts in PostgreSQL. The engine needs write access and access to password hashes."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def add(self, email: EmailAddress, password_hash: str, *, operator: bool = False) -> User:
        """Create an account. Raises: AddressTaken."""
        query = t"""
            INSERT INTO users (email, password_hash, operator)
            SELECT {email.text}, {password_hash}, {operator}
            WHERE NOT EXISTS (
                SELECT FROM users WHERE email = ANY(CAST({email.spellings} AS text[]))
            )
            ON CONFLICT (email) DO NOTHING
            RETURNING id, email, operator, colleague
        """
        with translate_db_errors(), self._engine.begin() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            raise AddressTaken(_("{} already has an account.").format(email.text))
        return User(row.id, row.email, row.operator, row.colleague)

    def by_email(self, email: EmailAddress) -> UserAccount | None:
        """Return the account of an address, or None."""
        query = t"""
            SELECT id, email, operator, colleague, password_hash, disabled_at,
                (SELECT sender.email FROM users sender WHERE sender.id = users.invited_by)
                    AS invited_by,
                EXISTS (SELECT FROM second_factors WHERE user_id = users.id) AS has_second_factor
            FROM users
            WHERE email = ANY(CAST({email.spellings} AS text[]))
            ORDER BY email = {email.text} DESC, id LIMIT 1
        """
        with translate_db_errors(), self._engine.connect() as connection:
            row = run_sql(connection, query).one_or_none()
        if row is None:
            return None
        return UserAccount(
            User(row.id, row.email, row.operator, row.colleague),
            row.password_hash,
            is_disabled=row.disabled_at is not None,
            invited_by=row.invited_by,
            has_second_factor=row.has_second_factor,
        )

    def has_others(self, user_id: int) -> bool:
        """Return whether there is any account but this one."""
        query = t"SELECT EXISTS (SELECT FROM users WHERE id <> {user_id})"
        with translate_db_errors(), self._engine.connect() as connection:
            return bool(run_sql(connection, query).scalar())

    def set_inviter(self, user_id: int, sender_id: int) -> None:
        """Store which operator invited a user, to be named in the invitation e-mail."""
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, t"UPDATE users SET invited_by = {sender_id} WHERE id = {user_id}")

    def set_password(self, user_id: int, password_hash: str) -> RevokedSecrets:
        """Set a new password, as `store_password` does. Raises: NotFound."""
        with translate_db_errors(), self._engine.begin() as connection:
            return store_password(connection, user_id, password_hash)

    def rehash(self, account: UserAccount, password_hash: str) -> None:
        """Store a stronger hash of the same password, which signs nobody out."""
        # Comparing the old hash keeps a password that was changed while its owner was signing in.
        query = t"""
            UPDATE users SET password_hash = {password_hash}
            WHERE id = {account.user.id} AND password_hash = {account.password_hash}
        """
        with translate_db_errors(), self._engine.begin() as connection:
            run_sql(connection, query)


def store_password(
    connection: Connection, user_id: int, password_hash: str, *, revoke: bool = True
) -> RevokedSecrets:
    """Store a new password's hash, end the user's sessions, and `revoke` their other secrets.

    An account's first password revokes nothing, because nobody can have known an earlier one.
    Raises: NotFound.
    """
    query = t"SELECT password_hash FROM users WHERE id = {user_id} FOR NO KEY UPDATE"
    old_hash = run_sql(connection, query).scalar()
    if old_hash is None:
        raise NotFound(f"there is no user {user_id}")
    run_sql(connection, t"UPDATE users SET password_hash = {password_hash} WHERE id = {user_id}")
    sign_out(connection, user_id)
    if revoke and old_hash not in NO_PASSWORD:
        return revoke_secrets(connection, user_id)
    return RevokedSecrets()


def sign_out(connection: Connection, user_id: int) -> None:
    """End all sessions of a user, and the links that set a password or change the address."""
    query = t"""
        WITH links AS (DELETE FROM password_links WHERE user_id = {user_id}),
            changes AS (DELETE FROM address_changes WHERE user_id = {user_id} AND NOT is_done)
        DELETE FROM sessions WHERE user_id = {user_id}
    """
    run_sql(connection, query)


def add_user(
    email: str, password: str | None, *, operator: bool = False, users: Users, passwords: Passwords
) -> User:
    """Create an account. Without a password, nobody can sign in until a link has set one.

    Raises: NotAllowedNow if address or password cannot be used.
    """
    address = EmailAddress.parse(email)
    if password is None:
        return users.add(address, INVITED, operator=operator)
    passwords.check(password, email=address.text)
    return users.add(address, passwords.hash(password), operator=operator)
