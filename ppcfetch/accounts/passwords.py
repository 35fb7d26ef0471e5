"""Passwords: checked before they are accepted, and stored as argon2id hashes.

The parameters and rules follow the OWASP Password Storage Cheat Sheet and ASVS 5.0 (6.2, 11.4.2):
argon2id with 19 MiB, two passes and one lane; any characters, no composition rules, no truncation.
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from functools import cache
from pathlib import Path
from threading import BoundedSemaphore, Lock

from argon2 import PasswordHasher
from argon2.exceptions import InvalidHashError, VerificationError

from ppcfetch.errors import NotAllowedNow
from ppcfetch.words import _

MIN_PASSWORD_LENGTH = 12
MAX_PASSWORD_LENGTH = 256
MEMORY_KIB = 19 * 1024
PASSES = 2
LANES = 1

UNCONFIRMED = "unconfirmed"
"""In place of a hash, until somebody who registered by mail has chosen a password."""
INVITED = "invited"
"""Likewise for an account that an operator created. Such an account never expires."""
NO_PASSWORD = frozenset({UNCONFIRMED, INVITED})

AT_ONCE = 2
"""Concurrent hashes per process. Each uses 19 MiB, so this limits what an attack can cost."""

_PATIENCE = timedelta(seconds=5)

COMMON_WORDS = Path(__file__).with_name("common_words.txt").read_text("utf-8").split()
"""What the most common leaked passwords of twelve characters and more are made of."""
_LOOKALIKES = str.maketrans("@4301$5!7", "aaeoissit")
_ENDS = re.compile(r"^[\W\d_]+|[\W\d_]+$")
_MIN_DIFFERENT = 5
_MIN_GUESSES, _MIN_GUESSES_WITHOUT_LETTERS = 10**5, 10**8
_ESTIMATED = 24
"""Characters that zxcvbn sees: its time grows steeply with more."""
_ESTIMATING = Lock()
_ROWS = ("0123456789" * 3, "9876543210" * 3, "abcdefghijklmnopqrstuvwxyz" * 2)


class Passwords:
    """Hashes and verifies passwords, a few at a time; other callers wait for up to `patience`.

    Raises: NotAllowedNow from `hash` and `verify` if the wait was too long.
    """

    def __init__(self, *, at_once: int = AT_ONCE, patience: timedelta = _PATIENCE) -> None:
        self._hasher = _new_hasher()
        self._seats = BoundedSemaphore(at_once)
        self._patience = patience
        self._unused = _unused_hash()

    def check(self, password: str, *, email: str) -> None:
        """Accept a new password for this address. Raises: NotAllowedNow with the reason."""
        if len(password) < MIN_PASSWORD_LENGTH:
            raise NotAllowedNow(
                _("A password needs at least {} characters.").format(MIN_PASSWORD_LENGTH)
            )
        if len(password) > MAX_PASSWORD_LENGTH:
            raise NotAllowedNow(
                _("A password can have at most {} characters.").format(MAX_PASSWORD_LENGTH)
            )
        if password.strip().lower() == email:
            raise NotAllowedNow(_("Your e-mail address cannot be your password."))
        if is_common(password):
            raise NotAllowedNow(_("That password is too common."))

    def hash(self, password: str) -> str:
        """Return the salted hash to store."""
        with self._seat():
            return self._hasher.hash(password)

    def verify(self, password_hash: str | None, password: str) -> bool:
        """Return whether the password is right. Without a hash it takes as long and is wrong."""
        # A longer one cannot be right, because it would not have been accepted.
        given = password[: MAX_PASSWORD_LENGTH + 1]
        password_hash = None if password_hash in NO_PASSWORD else password_hash
        with self._seat():
            try:
                self._hasher.verify(password_hash or self._unused, given)
            except (VerificationError, InvalidHashError):
                return False
        return password_hash is not None

    def is_outdated(self, password_hash: str) -> bool:
        """Return whether the hash was made with other parameters than the current ones."""
        try:
            return self._hasher.check_needs_rehash(password_hash)
        except InvalidHashError:
            return True

    @contextmanager
    def _seat(self) -> Iterator[None]:
        if not self._seats.acquire(timeout=self._patience.total_seconds()):
            raise NotAllowedNow(
                _("Too many people are signing in right now. Please try again in a moment.")
            )
        try:
            yield
        finally:
            self._seats.release()


def _new_hasher() -> PasswordHasher:
    return PasswordHasher(time_cost=PASSES, memory_cost=MEMORY_KIB, parallelism=LANES)


@cache
def _unused_hash() -> str:
    """Return the hash to verify if there is no account, so that the duration reveals nothing."""
    return _new_hasher().hash("a password that no account has")


def is_common(password: str) -> bool:
    """Return whether a password consists only of what attackers try first.

    That is: common words in any case or spelled with look-alikes, with any digits and symbols
    around them; fewer than five different characters; the digits or the alphabet in order.
    zxcvbn knows further leaked passwords, and the dates and patterns in those without letters.
    """
    plain = password.casefold()
    if len(set(plain)) < _MIN_DIFFERENT:
        return True
    if any(plain in row for row in _ROWS):
        return True
    if not any(map(str.isalpha, plain)):
        return _guesses(password) < _MIN_GUESSES_WITHOUT_LETTERS
    # Digits at the ends are numbers, not look-alikes of letters.
    core = _ENDS.sub("", plain)
    is_known = any(_is_known(each) for each in (plain, core.translate(_LOOKALIKES)))
    return is_known or (len(password) <= _ESTIMATED and _guesses(password) < _MIN_GUESSES)


def _guesses(password: str) -> float:
    from zxcvbn import zxcvbn  # noqa: PLC0415 - its dictionaries are large, and seldom needed

    with _ESTIMATING:
        return float(zxcvbn(password[:_ESTIMATED])["guesses"])


def _is_known(text: str) -> bool:
    """Return whether the letters of a text are common words, one after the other.

    A pattern would try every way to divide them, and there can be billions.
    """
    letters = "".join(char for char in text if char.isalpha())
    ends = {0}
    for place in range(len(letters)):
        if place in ends:
            ends |= {place + len(w) for w in COMMON_WORDS if letters.startswith(w, place)}
    return len(letters) in ends
