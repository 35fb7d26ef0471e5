"""Briefly cache the site's responses to forms, so that a double click gets the same response.

A response may contain a session token or recovery codes, and workers can read and write Redis. So
each response is encrypted and signed with a key that only a sender of the same form can derive.
"""

import hashlib
import hmac
import secrets
import time
from datetime import timedelta

from redis import Redis

from ppcfetch.infrastructure.redis.connections import command, translate_redis_errors
from ppcfetch.infrastructure.redis.keys import Keys

_PENDING = b""
_NONCE_BYTES = 32
_SIGNATURE_BYTES = 32
_POLL_SECONDS = 0.05


class FormResponseCache:
    """Cached responses, each identified by its form's secret key. Raises: StreamUnavailable."""

    def __init__(
        self,
        redis: Redis,
        keys: Keys,
        *,
        ttl: timedelta = timedelta(seconds=30),
        timeout: timedelta = timedelta(seconds=10),
    ) -> None:
        """Cache responses for `ttl`, and wait up to `timeout` for one that is pending."""
        self._redis = redis
        self._prefix = f"{keys.prefix}:form:"
        self._ttl = ttl
        self._timeout = timeout

    def claim(self, key: bytes) -> bytes | None:
        """Return the response to an earlier submission, or None if the caller must respond.

        After None, call `keep` or `release`: until then, duplicate submissions wait here.
        """
        deadline = time.monotonic() + self._timeout.total_seconds()
        with translate_redis_errors():
            while not self._redis.set(self._redis_key(key), _PENDING, nx=True, px=self._ttl):
                if sealed := command(self._redis, "GET", self._redis_key(key)):
                    return _unseal(key, sealed)
                if time.monotonic() > deadline:
                    break
                time.sleep(_POLL_SECONDS)
        return None

    def keep(self, key: bytes, response: bytes) -> None:
        """Cache the response for duplicate submissions."""
        with translate_redis_errors():
            self._redis.set(self._redis_key(key), _seal(key, response), px=self._ttl)

    def release(self, key: bytes) -> None:
        """Let the next submission of the form be handled as new."""
        with translate_redis_errors():
            self._redis.delete(self._redis_key(key))

    def _redis_key(self, key: bytes) -> str:
        return self._prefix + hmac.digest(key, b"name", "sha256").hex()


def _seal(key: bytes, plaintext: bytes) -> bytes:
    """Encrypt and sign: the result is the signature, the nonce and the ciphertext."""
    nonce = secrets.token_bytes(_NONCE_BYTES)
    body = nonce + _xor_key_stream(key, nonce, plaintext)
    return _signature(key, body) + body


def _unseal(key: bytes, sealed: bytes) -> bytes | None:
    signature, body = sealed[:_SIGNATURE_BYTES], sealed[_SIGNATURE_BYTES:]
    if not hmac.compare_digest(signature, _signature(key, body)):
        return None
    nonce, ciphertext = body[:_NONCE_BYTES], body[_NONCE_BYTES:]
    return _xor_key_stream(key, nonce, ciphertext)


def _signature(key: bytes, body: bytes) -> bytes:
    return hmac.digest(key, b"sign" + body, "sha256")


def _xor_key_stream(key: bytes, nonce: bytes, text: bytes) -> bytes:
    """Encrypt or decrypt, with SHAKE256 as the key stream: the standard library has no cipher."""
    stream = hashlib.shake_256(hmac.digest(key, b"mask" + nonce, "sha256")).digest(len(text))
    return (int.from_bytes(text) ^ int.from_bytes(stream)).to_bytes(len(text))
