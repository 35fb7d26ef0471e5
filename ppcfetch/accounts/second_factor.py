"""The second factor: codes from an authenticator app (TOTP, RFC 6238), and recovery codes.

A code of the previous, current or next 30 seconds is accepted, but only if it is newer than the
last accepted code. Wrong codes are counted by account, in the database, so that neither another
network nor a restart gives more guesses. Recovery codes are too long to guess and work during a
lock, so that somebody who knows the password cannot lock the owner out.
"""

import re
import secrets
from base64 import b32encode
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from enum import StrEnum
from typing import Any

from pyotp import TOTP
from pyotp.exceptions import OTPVerificationError
from sqlalchemy import Connection, Engine, Row, text

from ppcfetch.accounts.administration import note_own
from ppcfetch.accounts.tokens import token_hash
from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.audit import Action, OperatorAction, note
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.words import _, duration

_RECOVERY_CODES = 10
_FREE_GUESSES = 5
_FIRST_LOCK, _LONGEST_LOCK = timedelta(minutes=1), timedelta(days=1)
_WRONG = _("That code is wrong or was used already. Try the next one that your app shows.")
_WRONG_AT_FIRST = _(
    "That code is wrong. Check that your app has the key on this page and that your phone has the"
    " right time, and try the next code."
)
_LOCKED = _("Too many wrong codes. Try again in {}, or use a recovery code.")

_NOW = text("SELECT clock_timestamp()")
_ADD = text("""
INSERT INTO second_factors (user_id, secret, last_step, recovery_hashes)
VALUES (:user, :secret, :step, :hashes) ON CONFLICT DO NOTHING
""")
_LOCK = text("""
SELECT *, clock_timestamp() AS now FROM second_factors WHERE user_id = :user FOR UPDATE
""")
_ACCEPT = text("""
UPDATE second_factors
SET last_step = :step, recovery_hashes = array_remove(recovery_hashes, :hash),
    failures = 0, locked_until = NULL
WHERE user_id = :user
""")
_REJECT = text("""
UPDATE second_factors SET failures = failures + 1, locked_until = :until WHERE user_id = :user
""")
_RENEW = text("UPDATE second_factors SET recovery_hashes = :hashes WHERE user_id = :user")
# Without a second factor, a session that gave only the password would count as signed in.
_REMOVE = text("""
WITH waiting AS (DELETE FROM sessions WHERE user_id = :user AND NOT with_code)
DELETE FROM second_factors WHERE user_id = :user
""")
_CODES_LEFT = text("SELECT cardinality(recovery_hashes) FROM second_factors WHERE user_id = :user")

_IS_REQUIRED = text("SELECT EXISTS (SELECT FROM facts WHERE name = 'second factor required')")
_REQUIRE = text("""
INSERT INTO facts (name, value) VALUES ('second factor required', '') ON CONFLICT DO NOTHING
""")
_WAIVE = text("DELETE FROM facts WHERE name = 'second factor required'")


class CodeKind(StrEnum):
    """What somebody gave as the second factor, in the words of the audit log."""

    APP = "authenticator code"
    RECOVERY = "recovery code"


class SecondFactors:
    """Second factors in PostgreSQL. The engine needs the rights of the site."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def add(self, user_id: int, secret: str, code: str) -> Sequence[str]:
        """Store a secret if the code fits it, and return recovery codes. Raises: NotAllowedNow."""
        codes, hashes = _new_recovery_codes()
        with translated(), self._engine.begin() as connection:
            step = _step_of(secret, _plain(code), connection.execute(_NOW).scalar_one())
            if step is None:
                raise NotAllowedNow(_WRONG_AT_FIRST)
            values = {"user": user_id, "secret": secret, "step": step, "hashes": hashes}
            if not connection.execute(_ADD, values).rowcount:
                raise NotAllowedNow(_("You already have a second factor."))
            note_own(connection, user_id, Action.ADD_SECOND_FACTOR)
        return codes

    def use_code(self, user_id: int, code: str) -> CodeKind:
        """Use up a code of either kind. Raises: NotAllowedNow if it is not accepted."""
        plain = _plain(code)
        with translated(), self._engine.begin() as connection:
            factor = connection.execute(_LOCK, {"user": user_id}).one_or_none()
            if factor is None:
                raise NotAllowedNow(_("This account has no second factor."))
            values = {"user": user_id, "hash": token_hash(plain)}
            if values["hash"] in factor.recovery_hashes:
                connection.execute(_ACCEPT, values | {"step": factor.last_step})
                return CodeKind.RECOVERY
            if factor.locked_until and factor.locked_until > factor.now:
                raise NotAllowedNow(_LOCKED.format(duration(factor.locked_until - factor.now)))
            step = _step_of(factor.secret, plain, factor.now)
            if step is not None and step > factor.last_step:
                connection.execute(_ACCEPT, values | {"step": step})
                return CodeKind.APP
            reason = _reject(connection, factor)
        raise NotAllowedNow(reason)  # after the commit, so that the failure counts

    def renew_recovery_codes(self, user_id: int) -> Sequence[str]:
        """Replace all recovery codes, and return the new ones."""
        codes, hashes = _new_recovery_codes()
        with translated(), self._engine.begin() as connection:
            connection.execute(_RENEW, {"user": user_id, "hashes": hashes})
            note_own(connection, user_id, Action.RENEW_RECOVERY_CODES)
        return codes

    def remove(self, user_id: int) -> None:
        """Turn a second factor off at its owner's request, and end the sessions that lack it."""
        with translated(), self._engine.begin() as connection:
            connection.execute(_REMOVE, {"user": user_id})
            note_own(connection, user_id, Action.REMOVE_SECOND_FACTOR)

    def recovery_codes_left(self, user_id: int) -> int | None:
        """Return the number of unused recovery codes; None without a second factor."""
        with translated(), self._engine.connect() as connection:
            left: int | None = connection.scalar(_CODES_LEFT, {"user": user_id})
        return left

    def is_required(self) -> bool:
        """Return whether everybody must have a second factor."""
        with translated(), self._engine.connect() as connection:
            return bool(connection.scalar(_IS_REQUIRED))

    def set_required(self, action: OperatorAction) -> None:
        """Require a second factor of everybody, or stop doing so, as the action says."""
        is_required = action.action is Action.REQUIRE_SECOND_FACTOR
        with translated(), self._engine.begin() as connection:
            connection.execute(_REQUIRE if is_required else _WAIVE)
            note(connection, action, "everybody")


def _reject(connection: Connection, factor: Row[Any]) -> str:
    """Count a wrong code, and return what its sender reads. Each lock is twice the last one."""
    beyond = factor.failures + 1 - _FREE_GUESSES
    lock = min(_FIRST_LOCK * 2 ** min(beyond, 20), _LONGEST_LOCK) if beyond >= 0 else None
    connection.execute(_REJECT, {"user": factor.user_id, "until": lock and factor.now + lock})
    note_own(connection, factor.user_id, Action.FAILED_SIGN_IN, "wrong code")
    return _LOCKED.format(duration(lock)) if lock else _WRONG


def _step_of(secret: str, code: str, now: datetime) -> int | None:
    """Return the time step that a code belongs to, if that is close enough to now."""
    with suppress(OTPVerificationError):
        return TOTP(secret).verify_and_get_timecode(code, for_time=now, valid_window=1)
    return None


def _plain(code: str) -> str:
    """Return a code without the spaces and hyphens that apps and people put into it."""
    return re.sub(r"[\W_]", "", code).lower()


def _new_recovery_codes() -> tuple[list[str], list[bytes]]:
    """Return codes of 80 random bits each, in groups of four characters, and their hashes."""
    plain = [b32encode(secrets.token_bytes(10)).decode().lower() for _n in range(_RECOVERY_CODES)]
    return ["-".join(re.findall("....", code)) for code in plain], list(map(token_hash, plain))
