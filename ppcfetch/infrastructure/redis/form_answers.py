"""The site's answers to forms, kept for a moment so that a second click gets the same answer.

An answer may hold a session token or recovery codes, and workers can read and write Redis. So each
answer is encrypted and signed with a key that only a sender of the same form can derive.
"""

import hashlib
import hmac
import secrets
import time
from datetime import timedelta

from redis import Redis

from ppcfetch.infrastructure.redis.connections import command, translated
from ppcfetch.infrastructure.redis.keys import Keys

_PENDING = b""
_PART_BYTES = 32
"""The length of the signature, and of the nonce."""
_POLL_SECONDS = 0.05


class FormAnswers:
    """Answers in Redis, each under its form's secret key. Raises: StreamUnavailable."""

    def __init__(
        self,
        redis: Redis,
        keys: Keys,
        *,
        life: timedelta = timedelta(seconds=30),
        patience: timedelta = timedelta(seconds=10),
    ) -> None:
        """Keep answers for `life`, and wait for an unfinished one for `patience`."""
        self._redis = redis
        self._prefix = f"{keys.prefix}:form:"
        self._life = life
        self._patience = patience

    def claim(self, key: bytes) -> bytes | None:
        """Return the answer to an earlier copy of a form, or None if the caller has to answer.

        After None, call `keep` or `release`: until then, further copies wait here.
        """
        deadline = time.monotonic() + self._patience.total_seconds()
        with translated():
            while not self._redis.set(self._name(key), _PENDING, nx=True, px=self._life):
                if sealed := command(self._redis, "GET", self._name(key)):
                    return _opened(key, sealed)
                if time.monotonic() > deadline:
                    break
                time.sleep(_POLL_SECONDS)
        return None

    def keep(self, key: bytes, answer: bytes) -> None:
        """Store the answer for further copies of the form."""
        with translated():
            self._redis.set(self._name(key), _sealed(key, answer), px=self._life)

    def release(self, key: bytes) -> None:
        """Let the next copy of the form be handled as a new form."""
        with translated():
            self._redis.delete(self._name(key))

    def _name(self, key: bytes) -> str:
        return self._prefix + hmac.digest(key, b"name", "sha256").hex()


def _sealed(key: bytes, plain: bytes) -> bytes:
    nonce = secrets.token_bytes(_PART_BYTES)
    body = nonce + _masked(key, nonce, plain)
    return _signature(key, body) + body


def _opened(key: bytes, sealed: bytes) -> bytes | None:
    signature, body = sealed[:_PART_BYTES], sealed[_PART_BYTES:]
    if not hmac.compare_digest(signature, _signature(key, body)):
        return None
    return _masked(key, body[:_PART_BYTES], body[_PART_BYTES:])


def _signature(key: bytes, body: bytes) -> bytes:
    return hmac.digest(key, b"sign" + body, "sha256")


def _masked(key: bytes, nonce: bytes, text: bytes) -> bytes:
    """Encrypt or decrypt, with SHAKE256 as the key stream: the standard library has no cipher."""
    stream = hashlib.shake_256(hmac.digest(key, b"mask" + nonce, "sha256")).digest(len(text))
    return (int.from_bytes(text) ^ int.from_bytes(stream)).to_bytes(len(text))
