"""Redacts recorded HTTP traffic with the ad archive, so that it can be shared in a bug report.

An operator whose checks fail records the archive's responses, and attaches them to a public report.
Whatever identifies the operator (API keys, proxies, cookies, e-mail and IP addresses) becomes
``***``. Advertisers' names and IDs become pseudonyms: ``"12": "Oak Ltd"`` turns into something like
``"12": "Advertiser 2841175"``.

Bodies are edited as bytes with regular expressions rather than parsed, so that malformed JSON stays
malformed in the same way. The expressions are in `patterns`.
"""

import json
import re
from base64 import b64encode
from collections.abc import Mapping
from hashlib import blake2b
from urllib.parse import quote, quote_plus, urlsplit

from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.recording import patterns
from ppcfetch.archive.transport import ArchiveRequest
from ppcfetch.archive.wire.names import ADVERTISER_PATH, SUGGESTIONS_PATH
from ppcfetch.archive.wire.response import json_text

_MASK = b"***"
_MIN_DISTINCT_LENGTH = 8
"""A shorter secret could be a part of any word, so it is removed only as a whole word."""


class Redactor:
    """Removes registered secrets, addresses and advertisers' names from requests and responses."""

    def __init__(self) -> None:
        self._secrets: set[bytes] = set()

    def add_secret(self, secret: bytes) -> None:
        """Register a secret for removal, in its literal, URL-encoded and JSON-escaped forms."""
        if not secret:
            return
        json_escaped = json.dumps(secret.decode(errors="replace"))[1:-1]  # without the quotes
        with_escaped_slashes = json_escaped.replace("/", r"\/")
        self._secrets |= {
            secret,
            quote(secret).encode(),
            quote_plus(secret).encode(),
            json_escaped.encode(),
            with_escaped_slashes.encode(),
        }

    def add_proxy(self, proxy: Proxy) -> None:
        """Register a proxy's host and credentials as secrets."""
        host = urlsplit(proxy.url).hostname or ""
        if "." in host:  # a bare name identifies nobody
            self.add_secret(host.encode())
        if proxy.credentials:
            user, password = proxy.credentials
            basic_auth_token = b64encode(user + b":" + password)
            for secret in (user, password, basic_auth_token):
                self.add_secret(secret)

    def add_cookie(self, header: str) -> None:
        """Register the long values in comma-joined Set-Cookie headers as secrets."""
        for value in patterns.COOKIE_VALUE_PATTERN.findall(header):
            if len(value) >= _MIN_DISTINCT_LENGTH:
                self.add_secret(value.encode())

    def redact_body(self, request: ArchiveRequest, body: bytes) -> bytes:
        """Redact a response body. HTML loses its scripts, styles, comments and attributes."""
        is_json = json_text(body).startswith((b"{", b"["))
        if not is_json:
            body = _mask_queries(_strip_hidden_html(body))

        # Secrets come first: a secret that another step had partly changed would no longer match.
        body = self._mask_secrets(body)
        body = pseudonymise(body)
        body = patterns.ACCOUNT_PATTERN.sub(rb'\g<key>"%s"' % _MASK, body)

        # Where names appear depends on the endpoint.
        if request.url.endswith((ADVERTISER_PATH, SUGGESTIONS_PATH)):
            return patterns.ANY_NAME_PATTERN.sub(_pseudonymise_field, body)
        if request.secret:  # Only a provider's requests have an API key.
            return patterns.PROVIDER_NAME_PATTERN.sub(_pseudonymise_field, body)
        return body

    def redact_headers(self, headers: Mapping[str, str]) -> dict[str, str]:
        """Return the headers with every value masked, except those known to be safe."""
        redacted = {}
        for name, value in headers.items():
            if patterns.SAFE_HEADER_PATTERN.fullmatch(name):
                redacted[name] = self.redact_text(_mask_queries(value.encode()).decode())
            else:
                redacted[name] = _MASK.decode()
        return redacted

    def redact_parameter(self, request: ArchiveRequest, name: str, value: str) -> str:
        """Return a request's parameter, redacted in the same way as in responses."""
        if name in {"api_key", "q"}:
            return _MASK.decode()
        return self.redact_body(request, value.encode()).decode(errors="replace")

    def redact_text(self, text: str) -> str:
        """Return a redacted message or other short text."""
        encoded = text.encode(errors="replace")
        return pseudonymise(self._mask_secrets(encoded)).decode(errors="replace")

    def _mask_secrets(self, text: bytes) -> bytes:
        """Mask the registered secrets, longest first, and then all e-mail and IP addresses."""
        for secret in sorted(self._secrets, key=len, reverse=True):
            if len(secret) >= _MIN_DISTINCT_LENGTH:
                text = text.replace(secret, _MASK)
            else:
                # Mask a short secret only as a whole word, and not where it ends a JSON key.
                text = re.sub(patterns.WORD_START + re.escape(secret) + rb'(?!\w|":)', _MASK, text)
        return patterns.ADDRESS_PATTERN.sub(_mask_address, text)


def _mask_address(match: re.Match[bytes]) -> bytes:
    if match["harmless"]:
        return match["harmless"]
    return _MASK


def pseudonymise(body: bytes) -> bytes:
    """Replace ad IDs, advertiser IDs and advertiser names in a response body with pseudonyms.

    A value always gets the same pseudonym, even across responses. All other bytes are unchanged.
    """
    body = patterns.ID_PATTERN.sub(_pseudonymise_id, body)
    return patterns.NAME_PATTERN.sub(_pseudonymise_advertiser, body)


def _strip_hidden_html(html: bytes) -> bytes:
    visible = patterns.HIDDEN_HTML_PATTERN.sub(b"", html)
    return patterns.ATTRIBUTES_PATTERN.sub(rb"\g<tag_start>", visible)


def _mask_queries(text: bytes) -> bytes:
    return patterns.QUERY_PATTERN.sub(b"?" + _MASK, text)


def _pseudonymise_id(match: re.Match[bytes]) -> bytes:
    """Give a matched ID 20 new digits from its hash. It keeps its prefix, so that it parses."""
    # Shifting the 32-bit hash gives a 64-bit number, which fits in 20 digits. Adding 1 avoids zero.
    number = _hash32(match[0]) * 2**32 + 1
    return b"%s%020d" % (match["prefix"], number)


def _pseudonymise_advertiser(match: re.Match[bytes]) -> bytes:
    return b'%s"Advertiser %d"' % (match["key"], _hash32(match["value"]))


def _pseudonymise_field(match: re.Match[bytes]) -> bytes:
    """Replace a matched JSON field's value with a pseudonym that is valid as a name or a domain."""
    return b'%s"name-%d.example"' % (match["key"], _hash32(match["value"]))


def _hash32(text: bytes) -> int:
    return int.from_bytes(blake2b(text, digest_size=4).digest(), "big")
