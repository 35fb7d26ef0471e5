"""Random tokens for sessions, links and API keys. The database stores only their hashes."""

import hashlib
import secrets

_TOKEN_BYTES = 32


def new_token() -> str:
    """Return a secret that nobody can guess."""
    return secrets.token_urlsafe(_TOKEN_BYTES)


def token_hash(token: str) -> bytes:
    """Return the hash to store. The token is random, so a fast hash is safe."""
    return hashlib.sha256(token.encode(errors="replace")).digest()
