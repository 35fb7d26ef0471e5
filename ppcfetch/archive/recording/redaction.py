"""What is taken out of a recording: advertisers' names and IDs, and all that tells who recorded.

Bodies are edited as bytes, so that damaged JSON stays damaged in the same way.
"""

import json
import re
from base64 import b64encode
from collections.abc import Mapping
from hashlib import blake2b
from urllib.parse import quote, quote_plus, urlsplit

from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.preview.hosts import HOSTS
from ppcfetch.archive.transport import Request
from ppcfetch.archive.wire.answer import json_text
from ppcfetch.archive.wire.names import ADVERTISER_PATH, SUGGESTIONS_PATH

_REMOVED = b"***"
_MIN_DISTINCT_LENGTH = 8
"""A shorter secret could be a part of any word, so it is removed only as a whole word."""
_WORD_START = rb"(?:(?<!\w)|(?<=\\[nrt])|(?<=\\u\w{4})|(?<=%\w\w))"
"""Also after a character that JSON or a URL escapes."""

_TEXT = rb'("(?:[^"\\]|\\.)*+(?:"|\\?\Z))'
"""A string of JSON, also one in which a response breaks off."""
_ID = re.compile(rb"(AR|CR)[0-9]{20}\b")
_NAME = re.compile(rb'("12":\s*|"22":\s*(?:\{\s*"1":\s*)?)' + _TEXT)
"""In a row of a search, and in the page of an ad."""
_ANY_NAME = re.compile(rb'("[0-9]+":\s*)(?!"(?:[A-Z]{2}|(?:AR)?[0-9]+)")' + _TEXT)
"""In answers about names: every text but a country, an ID or a number."""
_PROVIDERS_NAME = re.compile(
    rb'("(?:advertiser|\w*name|ad_funded_by|headline|q|\w+_(?:endpoint|file|url))":\s*)' + _TEXT
)
"""In a provider's responses: names, and the addresses under which it keeps the original."""
_ACCOUNT = re.compile(
    rb'("(?:id|(?:account|user|search|request)(?:_id)?|\w*(?:email|api_key))":\s*)(?!"[AC]R)'
    rb"(?:[0-9]+|" + _TEXT + b")"
)
"""The ID of a search leads to the account that paid for the search."""
_PREVIEW_HOSTS = "|".join(
    re.escape(urlsplit(url).netloc) for urls in HOSTS.values() for url in urls
)
_ADDRESS = re.compile(
    rb"(?P<kept>(?:"
    + _PREVIEW_HOSTS.encode()
    + rb""")(?:\\?/[\w.+~@%:=-]*+)+  # a preview's path
        | [\w.+-]{1,64}+(?:@|%40|\\u0040)[0-9.]+x[\w-]*\.(?:png|jpe?g|gif|webp|svg|avif)(?![\w.-])
        | \\u[0-9a-f]{4}|\\.|%[0-9a-f]{2})  # an escape
    | [\w.+-]{1,64}+(?:@|%40|&\#0*64;|&\#x40;|\\u0040)[\w-]+(?:\.[\w-]+)+  # e-mail
    | [0-9]{1,3}(?:\.[0-9]{1,3}){3}  # IPv4
    | (?:(?:[0-9a-f]{1,4}(?::|%3a)){7} | (?:[0-9a-f]{1,4}(?::|%3a)){1,6}(?::|%3a) | ::)
      (?:[0-9a-f:]|%3a|\.[0-9])*  # IPv6
    """,
    re.VERBOSE | re.IGNORECASE,
)
"""E-mail and IP addresses. Files such as logo@2x.png only look like them, and are kept."""
_INVISIBLE = re.compile(
    rb"<(script|style)\b.*?(?:</\1\s*>|\Z)|<!--.*?(?:-->|\Z)", re.DOTALL | re.IGNORECASE
)
_ATTRIBUTES = re.compile(rb"""(<\w+)\s(?:"[^"]*"|'[^']*'|[^>])*+""")
_QUERY = re.compile(rb"""\?[^\s"'<>]+""")
"""Google's captcha has the visitor's address in its URL and in its form, encoded."""
_COOKIE_VALUE = re.compile(r"(?:^|, )[^\s=;,]+=((?:(?!, )[^;])*)")
_HARMLESS_HEADER = re.compile(
    "accept(-encoding)?|age|cache-control|connection|content-(encoding|length|type)|date|expires"
    "|location|retry-after|server|transfer-encoding|user-agent|vary|x-same-domain"
    "|(x-)?ratelimit-(limit|remaining|reset)"
)


class Redactor:
    """Learns the secrets of some requests, and removes those and all addresses from texts."""

    def __init__(self) -> None:
        self._secrets: set[bytes] = set()

    def add_secret(self, secret: bytes) -> None:
        """Remove a secret from now on, as it is written plainly, in a URL or in JSON."""
        escaped = json.dumps(secret.decode(errors="replace"))[1:-1]
        if secret:
            self._secrets |= {
                secret,
                escaped.replace("/", r"\/").encode(),
                *map(str.encode, (quote(secret), quote_plus(secret), escaped)),
            }

    def add_proxy(self, proxy: Proxy) -> None:
        """Remove a proxy's host and login from now on."""
        if "." in (host := urlsplit(proxy.url).hostname or ""):  # "proxy" identifies nobody
            self.add_secret(host.encode())
        if login := proxy.credentials:
            for secret in (*login, b64encode(b":".join(login))):
                self.add_secret(secret)

    def add_cookie(self, header: str) -> None:
        """Remove every identifying value of Set-Cookie headers that are joined by commas."""
        for value in _COOKIE_VALUE.findall(header):
            if len(value) >= _MIN_DISTINCT_LENGTH:
                self.add_secret(value.encode())

    def body(self, request: Request, body: bytes) -> bytes:
        """Return a response's redacted body. A web page keeps only its words and bare tags."""
        if json_text(body)[:1] not in {b"{", b"["}:
            body = _QUERY.sub(b"?" + _REMOVED, _ATTRIBUTES.sub(rb"\1", _INVISIBLE.sub(b"", body)))
        body = _ACCOUNT.sub(rb'\1"%s"' % _REMOVED, without_names(self._without_secrets(body)))
        if request.url.endswith((ADVERTISER_PATH, SUGGESTIONS_PATH)):
            return _ANY_NAME.sub(_other_name, body)
        return _PROVIDERS_NAME.sub(_other_name, body) if request.secret else body

    def headers(self, headers: Mapping[str, str]) -> dict[str, str]:
        """Return the names of all headers, with only the values that are known to be harmless."""
        return {
            name: self.text(_QUERY.sub(b"?" + _REMOVED, value.encode()).decode())
            if _HARMLESS_HEADER.fullmatch(name)
            else _REMOVED.decode()
            for name, value in headers.items()
        }

    def parameter(self, request: Request, name: str, value: str) -> str:
        """Return a request's parameter, redacted in the same way as in responses."""
        if name in {"api_key", "q"}:
            return _REMOVED.decode()
        return self.body(request, value.encode()).decode(errors="replace")

    def text(self, text: str) -> str:
        """Return a redacted message or other short text."""
        written = text.encode(errors="replace")
        return without_names(self._without_secrets(written)).decode(errors="replace")

    def _without_secrets(self, text: bytes) -> bytes:
        for secret in sorted(self._secrets, key=len, reverse=True):
            if len(secret) >= _MIN_DISTINCT_LENGTH:
                text = text.replace(secret, _REMOVED)
            else:
                text = re.sub(_WORD_START + re.escape(secret) + rb'(?!\w|":)', _REMOVED, text)
        return _ADDRESS.sub(lambda found: found["kept"] or _REMOVED, text)


def without_names(answer: bytes) -> bytes:
    """Return an answer with other IDs of ads and advertisers, and numbers for names.

    Equal ones stay equal, also in other answers. All other bytes stay as they are.
    """
    answer = _ID.sub(lambda found: b"%s%020d" % (found[1], _number(found[0]) << 32 | 1), answer)
    return _NAME.sub(lambda found: b'%s"Advertiser %d"' % (found[1], _number(found[2])), answer)


def _other_name(found: re.Match[bytes]) -> bytes:
    """Return a key with a text that can stand for an advertiser's name or a domain."""
    return b'%s"name-%d.example"' % (found[1], _number(found[2]))


def _number(text: bytes) -> int:
    return int.from_bytes(blake2b(text, digest_size=4).digest(), "big")
