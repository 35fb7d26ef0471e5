"""Validate new passwords, and hash and verify passwords with argon2id.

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
from ppcfetch.formatting import _

MIN_PASSWORD_LENGTH = 12
MAX_PASSWORD_LENGTH = 256
MEMORY_KIB = 19 * 1024
PASSES = 2
LANES = 1

UNCONFIRMED = "unconfirmed"
"""Stored instead of a hash until a user who registered by e-mail has chosen a password."""
INVITED = "invited"
"""Stored instead of a hash until a user whom an operator invited has chosen a password."""
NO_PASSWORD = frozenset({UNCONFIRMED, INVITED})

MAX_CONCURRENT_HASHES = 2
"""Concurrent hashes per process. Each uses 19 MiB, so this limits what an attack can cost."""

_SLOT_TIMEOUT = timedelta(seconds=5)

COMMON_WORDS = Path(__file__).with_name("common_words.txt").read_text("utf-8").split()
"""The words that make up the most common leaked passwords of twelve or more characters."""
_LOOKALIKES = str.maketrans("@4301$5!7", "aaeoissit")
_OUTER_NON_LETTERS_PATTERN = re.compile(r"^[\W\d_]+|[\W\d_]+$")
_MIN_DISTINCT_CHARS = 5
_MIN_GUESSES, _MIN_GUESSES_WITHOUT_LETTERS = 10**5, 10**8
_MAX_ZXCVBN_LENGTH = 24
"""The strength estimator zxcvbn gets only this many characters: its run time grows steeply."""
_ZXCVBN_LOCK = Lock()
_SEQUENCES = ("0123456789" * 3, "9876543210" * 3, "abcdefghijklmnopqrstuvwxyz" * 2)


class Passwords:
    """Hashes and verifies passwords, with at most `at_once` hashes running concurrently.

    Raises: NotAllowedNow from `hash` and `verify` if no slot becomes free within `timeout`.
    """

    def __init__(
        self, *, at_once: int = MAX_CONCURRENT_HASHES, timeout: timedelta = _SLOT_TIMEOUT
    ) -> None:
        self._hasher = _new_hasher()
        self._slots = BoundedSemaphore(at_once)
        self._timeout = timeout
        self._dummy_hash = _make_dummy_hash()

    def check(self, password: str, *, email: str) -> None:
        """Validate a user's new password. Raises: NotAllowedNow with the reason."""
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
        with self._hashing_slot():
            return self._hasher.hash(password)

    def verify(self, password_hash: str | None, password: str) -> bool:
        """Return whether the password matches. With no hash, return False just as slowly."""
        # Truncating is safe: `check` never accepts an overlong password, so none can match.
        candidate = password[: MAX_PASSWORD_LENGTH + 1]
        password_hash = None if password_hash in NO_PASSWORD else password_hash
        with self._hashing_slot():
            try:
                self._hasher.verify(password_hash or self._dummy_hash, candidate)
            except VerificationError, InvalidHashError:
                return False
        return password_hash is not None

    def is_outdated(self, password_hash: str) -> bool:
        """Return whether the hash was made with other parameters than the current ones."""
        try:
            return self._hasher.check_needs_rehash(password_hash)
        except InvalidHashError:
            return True

    @contextmanager
    def _hashing_slot(self) -> Iterator[None]:
        if not self._slots.acquire(timeout=self._timeout.total_seconds()):
            raise NotAllowedNow(
                _("Too many people are signing in right now. Please try again in a moment.")
            )
        try:
            yield
        finally:
            self._slots.release()


def _new_hasher() -> PasswordHasher:
    return PasswordHasher(time_cost=PASSES, memory_cost=MEMORY_KIB, parallelism=LANES)


@cache
def _make_dummy_hash() -> str:
    """Return the hash to verify if there is no account, so that the duration reveals nothing."""
    return _new_hasher().hash("a password that no account has")


def is_common(password: str) -> bool:
    """Return whether a password consists only of what attackers try first.

    That is: common words in any case or spelled with look-alikes, with any digits and symbols
    around them; fewer than five different characters; the digits or the alphabet in order.
    zxcvbn detects further leaked passwords, and dates and patterns in passwords without letters.
    """
    lowered = password.casefold()
    if len(set(lowered)) < _MIN_DISTINCT_CHARS:
        return True
    if any(lowered in sequence for sequence in _SEQUENCES):
        return True
    if not any(map(str.isalpha, lowered)):
        return _estimate_guesses(password) < _MIN_GUESSES_WITHOUT_LETTERS
    # Digits at the ends are numbers, not look-alikes of letters.
    core = _OUTER_NON_LETTERS_PATTERN.sub("", lowered)
    is_listed = any(_is_common_words(form) for form in (lowered, core.translate(_LOOKALIKES)))
    return is_listed or (
        len(password) <= _MAX_ZXCVBN_LENGTH and _estimate_guesses(password) < _MIN_GUESSES
    )


def _estimate_guesses(password: str) -> float:
    from zxcvbn import zxcvbn  # noqa: PLC0415 - its dictionaries are large, and seldom needed

    with _ZXCVBN_LOCK:
        return float(zxcvbn(password[:_MAX_ZXCVBN_LENGTH])["guesses"])


def _is_common_words(text: str) -> bool:
    """Return whether the letters of `text` are a concatenation of `COMMON_WORDS`.

    This tracks the offsets at which a word can end. A regex could try billions of splits.
    """
    letters = "".join(char for char in text if char.isalpha())
    word_ends = {0}
    for start in range(len(letters)):
        if start in word_ends:
            word_ends |= {start + len(w) for w in COMMON_WORDS if letters.startswith(w, start)}
    return len(letters) in word_ends
