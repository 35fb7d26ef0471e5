"""Redacts recorded HTTP traffic with the ad archive, so that it can be shared in a bug report.

Whatever identifies the operator (API keys, proxies, cookies, e-mail and IP addresses) becomes
``***``. Advertisers' names and IDs become pseudonyms. Bodies are edited as bytes rather than
parsed, so that malformed JSON stays malformed in the same way.
"""

import json
import re
from base64 import b64encode
from collections.abc import Mapping
from hashlib import blake2b
from urllib.parse import quote, quote_plus, urlsplit

from ppcfetch.archive.egress import Proxy
from ppcfetch.archive.preview.hosts import PREVIEW_URL_PREFIXES
from ppcfetch.archive.transport import ArchiveRequest
from ppcfetch.archive.wire.answer import json_text
from ppcfetch.archive.wire.names import ADVERTISER_PATH, SUGGESTIONS_PATH

_MASK = b"***"
_MIN_DISTINCT_LENGTH = 8
"""A shorter secret could be a part of any word, so it is removed only as a whole word."""
_WORD_START = rb"(?:(?<!\w)|(?<=\\[nrt])|(?<=\\u\w{4})|(?<=%\w\w))"
"""Matches the start of a word, including after a JSON or URL escape such as ``%20``."""

_JSON_STRING = rb'("(?:[^"\\]|\\.)*+(?:"|\\?\Z))'
"""Matches a JSON string, even if a truncated response ends inside it."""
_ID_PATTERN = re.compile(rb"(AR|CR)[0-9]{20}\b")
"""Matches the ID of an advertiser (AR…) or an ad (CR…)."""
_NAME_PATTERN = re.compile(rb'("12":\s*|"22":\s*(?:\{\s*"1":\s*)?)' + _JSON_STRING)
"""Matches the advertiser's name in Google's search results (key 12) and ad details (key 22)."""
_ANY_NAME_PATTERN = re.compile(rb'("[0-9]+":\s*)(?!"(?:[A-Z]{2}|(?:AR)?[0-9]+)")' + _JSON_STRING)
"""Matches every string but a country, ID or number, in Google's profiles and name suggestions."""
_PROVIDER_NAME_PATTERN = re.compile(
    rb'("(?:advertiser|\w*name|ad_funded_by|headline|q|\w+_(?:endpoint|file|url))":\s*)'
    + _JSON_STRING
)
"""Matches names in a paid provider's response, and URLs that lead to the unredacted original."""
_ACCOUNT_PATTERN = re.compile(
    rb'("(?:id|(?:account|user|search|request)(?:_id)?|\w*(?:email|api_key))":\s*)(?!"[AC]R)'
    rb"(?:[0-9]+|" + _JSON_STRING + b")"
)
"""Matches fields that identify a provider account. A search's ID can be traced to one too."""
_PREVIEW_HOSTS = "|".join(
    re.escape(urlsplit(url).netloc) for urls in PREVIEW_URL_PREFIXES.values() for url in urls
)
_ADDRESS_PATTERN = re.compile(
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
"""Matches e-mail and IP addresses. The group `kept` protects look-alikes such as logo@2x.png."""
_HIDDEN_HTML_PATTERN = re.compile(
    rb"<(script|style)\b.*?(?:</\1\s*>|\Z)|<!--.*?(?:-->|\Z)", re.DOTALL | re.IGNORECASE
)
_ATTRIBUTES_PATTERN = re.compile(rb"""(<\w+)\s(?:"[^"]*"|'[^']*'|[^>])*+""")
_QUERY_PATTERN = re.compile(rb"""\?[^\s"'<>]+""")
"""Matches a query string. Google's captcha encodes our IP address there and in its form."""
_COOKIE_VALUE_PATTERN = re.compile(r"(?:^|, )[^\s=;,]+=((?:(?!, )[^;])*)")
_SAFE_HEADER_PATTERN = re.compile(
    "accept(-encoding)?|age|cache-control|connection|content-(encoding|length|type)|date|expires"
    "|location|retry-after|server|transfer-encoding|user-agent|vary|x-same-domain"
    "|(x-)?ratelimit-(limit|remaining|reset)"
)


class Redactor:
    """Removes registered secrets, addresses and advertisers' names from requests and responses."""

    def __init__(self) -> None:
        self._secrets: set[bytes] = set()

    def add_secret(self, secret: bytes) -> None:
        """Register a secret for removal, in its literal, URL-encoded and JSON-escaped forms."""
        escaped = json.dumps(secret.decode(errors="replace"))[1:-1]
        if secret:
            self._secrets |= {
                secret,
                escaped.replace("/", r"\/").encode(),
                *map(str.encode, (quote(secret), quote_plus(secret), escaped)),
            }

    def add_proxy(self, proxy: Proxy) -> None:
        """Register a proxy's host and credentials as secrets."""
        if "." in (host := urlsplit(proxy.url).hostname or ""):  # a bare name identifies nobody
            self.add_secret(host.encode())
        if login := proxy.credentials:
            for secret in (*login, b64encode(b":".join(login))):
                self.add_secret(secret)

    def add_cookie(self, header: str) -> None:
        """Register the long values in comma-joined Set-Cookie headers as secrets."""
        for value in _COOKIE_VALUE_PATTERN.findall(header):
            if len(value) >= _MIN_DISTINCT_LENGTH:
                self.add_secret(value.encode())

    def body(self, request: ArchiveRequest, body: bytes) -> bytes:
        """Redact a response body. HTML loses its scripts, styles, comments and attributes."""
        if json_text(body)[:1] not in {b"{", b"["}:
            body = _QUERY_PATTERN.sub(
                b"?" + _MASK, _ATTRIBUTES_PATTERN.sub(rb"\1", _HIDDEN_HTML_PATTERN.sub(b"", body))
            )
        body = _ACCOUNT_PATTERN.sub(rb'\1"%s"' % _MASK, pseudonymise(self._mask_secrets(body)))
        # Where names appear depends on the endpoint. Only a provider's requests have a `secret`.
        if request.url.endswith((ADVERTISER_PATH, SUGGESTIONS_PATH)):
            return _ANY_NAME_PATTERN.sub(_pseudonymise_field, body)
        return _PROVIDER_NAME_PATTERN.sub(_pseudonymise_field, body) if request.secret else body

    def headers(self, headers: Mapping[str, str]) -> dict[str, str]:
        """Return the headers with every value masked, except those known to be safe."""
        return {
            name: self.text(_QUERY_PATTERN.sub(b"?" + _MASK, value.encode()).decode())
            if _SAFE_HEADER_PATTERN.fullmatch(name)
            else _MASK.decode()
            for name, value in headers.items()
        }

    def parameter(self, request: ArchiveRequest, name: str, value: str) -> str:
        """Return a request's parameter, redacted in the same way as in responses."""
        if name in {"api_key", "q"}:
            return _MASK.decode()
        return self.body(request, value.encode()).decode(errors="replace")

    def text(self, text: str) -> str:
        """Return a redacted message or other short text."""
        encoded = text.encode(errors="replace")
        return pseudonymise(self._mask_secrets(encoded)).decode(errors="replace")

    def _mask_secrets(self, text: bytes) -> bytes:
        for secret in sorted(self._secrets, key=len, reverse=True):
            if len(secret) >= _MIN_DISTINCT_LENGTH:
                text = text.replace(secret, _MASK)
            else:
                # Mask a short secret only as a whole word, and not where it ends a JSON key.
                text = re.sub(_WORD_START + re.escape(secret) + rb'(?!\w|":)', _MASK, text)
        return _ADDRESS_PATTERN.sub(lambda match: match["kept"] or _MASK, text)


def pseudonymise(answer: bytes) -> bytes:
    """Replace ad IDs, advertiser IDs and advertiser names in a response body with pseudonyms.

    A value always gets the same pseudonym, even across responses. All other bytes are unchanged.
    """
    # An ID keeps its prefix and gets 20 new digits from its hash, so that it still parses.
    answer = _ID_PATTERN.sub(
        lambda match: b"%s%020d" % (match[1], _hash32(match[0]) << 32 | 1), answer
    )
    return _NAME_PATTERN.sub(
        lambda match: b'%s"Advertiser %d"' % (match[1], _hash32(match[2])), answer
    )


def _pseudonymise_field(match: re.Match[bytes]) -> bytes:
    """Replace a matched JSON field's value with a pseudonym that is valid as a name or a domain."""
    return b'%s"name-%d.example"' % (match[1], _hash32(match[2]))


def _hash32(text: bytes) -> int:
    return int.from_bytes(blake2b(text, digest_size=4).digest(), "big")
