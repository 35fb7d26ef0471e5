"""Two-factor authentication with an authenticator app (TOTP, RFC 6238) or recovery codes.

A code for the previous, current or next 30-second time step is accepted, but only if it is newer
than the last accepted code. Repeated wrong codes cause a temporary lockout. They are counted per
account in the database, so neither another IP address nor a restart gives more guesses. Recovery
codes are too long to guess and work during a lockout, so an attacker who knows the password cannot
keep the owner out.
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
from sqlalchemy import Connection, Engine, Row

from ppcfetch.accounts.administration import audit_own_action
from ppcfetch.accounts.tokens import token_hash
from ppcfetch.errors import NotAllowedNow
from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction, record_audit
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, read_fact, write_fact_if_missing
from ppcfetch.infrastructure.database.sql import run_sql

_RECOVERY_CODE_COUNT = 10
_LOCKOUT_THRESHOLD = 5
_MIN_LOCKOUT, _MAX_LOCKOUT = timedelta(minutes=1), timedelta(days=1)
_MAX_DOUBLINGS = 20  # Keeps the lockout's `timedelta` from overflowing.
_WRONG_CODE = _("That code is wrong or was used already. Try the next one that your app shows.")
_WRONG_SETUP_CODE = _(
    "That code is wrong. Check that your app has the key on this page and that your phone has the"
    " right time, and try the next code."
)
_LOCKED_OUT = _("Too many wrong codes. Try again in {}, or use a recovery code.")


class CodeKind(StrEnum):
    """The kind of code that a user entered. The values appear in the audit log."""

    APP = "authenticator code"
    RECOVERY = "recovery code"


class SecondFactors:
    """Second factors in PostgreSQL. The engine needs the website's database privileges."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    def add(self, user_id: int, secret: str, code: str) -> Sequence[str]:
        """Store a TOTP secret if `code` matches; return recovery codes. Raises: NotAllowedNow."""
        codes, hashes = _new_recovery_codes()
        with translate_db_errors(), self._engine.begin() as connection:
            now = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
            step = _time_step(secret, _normalise(code), now)
            if step is None:
                raise NotAllowedNow(_WRONG_SETUP_CODE)
            insert_factor = t"""
                INSERT INTO second_factors (user_id, secret, last_step, recovery_hashes)
                VALUES ({user_id}, {secret}, {step}, {hashes})
                ON CONFLICT DO NOTHING
            """
            if not run_sql(connection, insert_factor).rowcount:
                raise NotAllowedNow(_("You already have a second factor."))
            audit_own_action(connection, user_id, AuditAction.ADD_SECOND_FACTOR)
        return codes

    def use_code(self, user_id: int, code: str) -> CodeKind:
        """Verify and consume an app or recovery code. Raises: NotAllowedNow if rejected."""
        normalised = _normalise(code)
        with translate_db_errors(), self._engine.begin() as connection:
            lock_factor = t"""
                SELECT *, clock_timestamp() AS now FROM second_factors
                WHERE user_id = {user_id}
                FOR UPDATE
            """
            factor = run_sql(connection, lock_factor).one_or_none()
            if factor is None:
                raise NotAllowedNow(_("This account has no second factor."))
            code_hash = token_hash(normalised)
            if code_hash in factor.recovery_hashes:
                _record_success(connection, user_id, code_hash, factor.last_step)
                return CodeKind.RECOVERY
            if factor.locked_until and factor.locked_until > factor.now:
                raise NotAllowedNow(_LOCKED_OUT.format(duration(factor.locked_until - factor.now)))
            step = _time_step(factor.secret, normalised, factor.now)
            if step is not None and step > factor.last_step:
                _record_success(connection, user_id, code_hash, step)
                return CodeKind.APP
            reason = _record_failure(connection, factor)
        raise NotAllowedNow(reason)  # after the commit, so that the failure counts

    def renew_recovery_codes(self, user_id: int) -> Sequence[str]:
        """Replace all recovery codes, and return the new ones."""
        codes, hashes = _new_recovery_codes()
        with translate_db_errors(), self._engine.begin() as connection:
            statement = t"""
                UPDATE second_factors SET recovery_hashes = {hashes} WHERE user_id = {user_id}
            """
            run_sql(connection, statement)
            audit_own_action(connection, user_id, AuditAction.RENEW_RECOVERY_CODES)
        return codes

    def remove(self, user_id: int) -> None:
        """Turn a second factor off at its owner's request, and end the sessions that lack it."""
        with translate_db_errors(), self._engine.begin() as connection:
            statement = t"""
                -- Password-only sessions would count as signed in once the factor is gone.
                WITH waiting AS (DELETE FROM sessions WHERE user_id = {user_id} AND NOT with_code)
                DELETE FROM second_factors WHERE user_id = {user_id}
            """
            run_sql(connection, statement)
            audit_own_action(connection, user_id, AuditAction.REMOVE_SECOND_FACTOR)

    def recovery_codes_left(self, user_id: int) -> int | None:
        """Return the number of unused recovery codes; None without a second factor."""
        query = t"SELECT cardinality(recovery_hashes) FROM second_factors WHERE user_id = {user_id}"
        with translate_db_errors(), self._engine.connect() as connection:
            code_count: int | None = run_sql(connection, query).scalar()
        return code_count

    def is_required(self) -> bool:
        """Return whether everybody must have a second factor."""
        with translate_db_errors(), self._engine.connect() as connection:
            return read_fact(connection, "second factor required") is not None

    def set_required(self, action: OperatorAction) -> None:
        """Require a second factor of everybody, or stop doing so, as the action says."""
        with translate_db_errors(), self._engine.begin() as connection:
            if action.action is AuditAction.REQUIRE_SECOND_FACTOR:
                write_fact_if_missing(connection, "second factor required", "")
            else:
                delete_fact(connection, "second factor required")
            record_audit(connection, action, "everybody")


def _record_success(connection: Connection, user_id: int, code_hash: bytes, step: int) -> None:
    """Use up an accepted code, and end any lockout."""
    statement = t"""
        UPDATE second_factors
        SET last_step = {step},
            recovery_hashes = array_remove(recovery_hashes, {code_hash}),
            failures = 0,
            locked_until = NULL
        WHERE user_id = {user_id}
    """
    run_sql(connection, statement)


def _record_failure(connection: Connection, factor: Row[Any]) -> str:
    """Count a wrong code and return the error message. Each lockout is twice the previous one."""
    # The fifth wrong code locks for a minute, the sixth for two.
    doublings = min(factor.failures + 1 - _LOCKOUT_THRESHOLD, _MAX_DOUBLINGS)
    locked_until, message = None, _WRONG_CODE
    if doublings >= 0:
        lockout = min(_MIN_LOCKOUT * 2**doublings, _MAX_LOCKOUT)
        locked_until, message = factor.now + lockout, _LOCKED_OUT.format(duration(lockout))
    statement = t"""
        UPDATE second_factors SET failures = failures + 1, locked_until = {locked_until}
        WHERE user_id = {factor.user_id}
    """
    run_sql(connection, statement)
    audit_own_action(connection, factor.user_id, AuditAction.FAILED_SIGN_IN, "wrong code")
    return message


def _time_step(secret: str, code: str, now: datetime) -> int | None:
    """Return the TOTP time step that a code matches; None unless within one step of `now`."""
    with suppress(OTPVerificationError):
        return TOTP(secret).verify_and_get_timecode(code, for_time=now, valid_window=1)
    return None


def _normalise(code: str) -> str:
    """Return a code without the spaces and hyphens that apps and people put into it."""
    return re.sub(r"[\W_]", "", code).lower()


def _new_recovery_codes() -> tuple[list[str], list[bytes]]:
    """Return codes of 80 random bits each, in groups of four characters, and their hashes."""
    codes = [
        b32encode(secrets.token_bytes(10)).decode().lower() for _n in range(_RECOVERY_CODE_COUNT)
    ]
    return ["-".join(re.findall("....", code)) for code in codes], list(map(token_hash, codes))
