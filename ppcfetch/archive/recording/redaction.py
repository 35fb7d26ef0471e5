"""Redacts recorded HTTP traffic with the ad archive, so that it can be shared in a bug report.

An operator whose checks fail records the archive's responses, and attaches them to a public report.
Whatever identifies the operator (API keys, proxies, cookies, e-mail and IP addresses) becomes
``***``. Advertisers' names and IDs become pseudonyms: ``"12": "Oak Ltd"`` turns into something like
``"12": "Advertiser 2841175"``.

Bodies are edited as bytes with regular expressions rather than parsed, so that malformed JSON stays
malformed in the same way. Many repetitions are possessive (``*+``): they never backtrack, which
keeps matching fast on a large body.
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
from ppcfetch.archive.wire.names import ADVERTISER_PATH, SUGGESTIONS_PATH
from ppcfetch.archive.wire.response import json_text

_MASK = b"***"
_MIN_DISTINCT_LENGTH = 8
"""A shorter secret could be a part of any word, so it is removed only as a whole word."""
_WORD_START = (
    rb"(?:(?<!\w)"  # after anything but a letter, digit or underscore,
    rb"|(?<=\\[nrt])"  # or after a JSON escape such as \n
    rb"|(?<=\\u\w{4})"  # or \u0020,
    rb"|(?<=%\w\w))"  # or after a URL escape such as %20
)

# Fields of JSON. The group `key` is the text before the value. Only the value is replaced.
_JSON_STRING = (
    rb'(?P<value>"'
    rb'(?:[^"\\]|\\.)*+'  # plain and escaped characters
    rb'(?:"|\\?\Z))'  # the closing quote, or the end of a truncated response
)
_NAME_PATTERN = re.compile(rb'(?P<key>"12":\s*|"22":\s*(?:\{\s*"1":\s*)?)' + _JSON_STRING)
"""Matches the advertiser's name in Google's search results, ``"12": "Oak Ltd"``, and in ad details,
``"22": "Oak Ltd"`` or ``"22": {"1": "Oak Ltd"``."""

_COUNTRY_ID_OR_NUMBER = rb'"(?:[A-Z]{2}|(?:AR)?[0-9]+)"'
_ANY_NAME_PATTERN = re.compile(
    rb'(?P<key>"[0-9]+":\s*)(?!' + _COUNTRY_ID_OR_NUMBER + rb")" + _JSON_STRING
)
"""Matches every string but a country, ID or number, in Google's profiles and name suggestions."""

_PROVIDER_NAME_PATTERN = re.compile(
    rb'(?P<key>"(?:'
    rb"advertiser|\w*name|ad_funded_by|headline|q"  # keys of names and of the search text
    rb"|\w+_(?:endpoint|file|url)"  # keys of URLs
    rb')":\s*)' + _JSON_STRING
)
"""Matches names in a paid provider's response, and URLs that lead to the unredacted original."""

_ACCOUNT_PATTERN = re.compile(
    rb'(?P<key>"(?:id|(?:account|user|search|request)(?:_id)?|\w*(?:email|api_key))":\s*)'
    rb'(?!"[AC]R)'  # not the ID of an advertiser or an ad, which gets a pseudonym instead
    rb"(?:[0-9]+|" + _JSON_STRING + rb")"  # a number or a string
)
"""Matches fields that identify a provider account. A search's ID can be traced to one too."""

_ID_PATTERN = re.compile(rb"(?P<prefix>AR|CR)[0-9]{20}\b")
"""Matches the ID of an advertiser (AR…) or an ad (CR…)."""

# E-mail and IP addresses, whose @ and : may be escaped.
_LOCAL_PART = r"[\w.+-]{1,64}+"
_AT_SIGN = r"(?:@|%40|&#0*64;|&#x40;|\\u0040)"  # plain, or escaped for a URL, HTML or JSON
_EMAIL = rf"{_LOCAL_PART}{_AT_SIGN}[\w-]+(?:\.[\w-]+)+"
_IPV4 = r"[0-9]{1,3}(?:\.[0-9]{1,3}){3}"
_COLON = "(?::|%3a)"
_IPV6_GROUP = "(?:[0-9a-f]{1,4}" + _COLON + ")"  # such as 2001:
_IPV6_FULL_START = _IPV6_GROUP + "{7}"  # all groups but the last
_IPV6_SHORT_START = _IPV6_GROUP + "{1,6}" + _COLON  # up to a double colon, such as 2001:db8::
_IPV6_END = r"(?:[0-9a-f:]|%3a|\.[0-9])*"  # further groups, or an embedded IPv4 address
_IPV6 = f"(?:{_IPV6_FULL_START}|{_IPV6_SHORT_START}|::){_IPV6_END}"

# Harmless text that could be mistaken for an address, or for the start of an address.
_PREVIEW_HOSTS = "|".join(
    re.escape(urlsplit(url).netloc) for urls in PREVIEW_URL_PREFIXES.values() for url in urls
)
_PREVIEW_PATH = rf"(?:{_PREVIEW_HOSTS})(?:\\?/[\w.+~@%:=-]*+)+"
"""Matches the host and path of an ad's preview. JSON may escape the slashes."""
_PICTURE_EXTENSION = r"\.(?:png|jpe?g|gif|webp|svg|avif)(?![\w.-])"
_SCALED_PICTURE = rf"{_LOCAL_PART}(?:@|%40|\\u0040)[0-9.]+x[\w-]*{_PICTURE_EXTENSION}"
"""Matches a file name such as ``logo@2x.png``."""
_ESCAPE = r"\\u[0-9a-f]{4}|\\.|%[0-9a-f]{2}"
"""Matches a JSON or URL escape, whose characters must not become the start of an address."""

_ADDRESS_PATTERN = re.compile(
    f"(?P<harmless>{_PREVIEW_PATH}|{_SCALED_PICTURE}|{_ESCAPE})|{_EMAIL}|{_IPV4}|{_IPV6}".encode(),
    re.IGNORECASE,
)
"""Matches e-mail and IP addresses. Harmless text is tried first, so that it is skipped whole."""

# Web pages. Google's captcha encodes our IP address in a query string and in its form.
_SCRIPT_OR_STYLE = rb"<(?P<tag>script|style)\b.*?(?:</(?P=tag)\s*>|\Z)"
_HTML_COMMENT = rb"<!--.*?(?:-->|\Z)"
_HIDDEN_HTML_PATTERN = re.compile(
    _SCRIPT_OR_STYLE + b"|" + _HTML_COMMENT, re.DOTALL | re.IGNORECASE
)
_ATTRIBUTES_PATTERN = re.compile(rb"""(?P<tag_start><\w+)\s(?:"[^"]*"|'[^']*'|[^>])*+""")
"""Matches ``<a href="…"``, up to the tag's closing bracket. `tag_start` is ``<a``."""
_QUERY_PATTERN = re.compile(rb"""\?[^\s"'<>]+""")

# Headers.
_COOKIE_VALUE_PATTERN = re.compile(r"(?:^|, )[^\s=;,]+=((?:(?!, )[^;])*)")
"""Captures ``abc`` and ``xyz`` in ``NID=abc; Path=/, SID=xyz``."""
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
        for value in _COOKIE_VALUE_PATTERN.findall(header):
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
        body = _ACCOUNT_PATTERN.sub(rb'\g<key>"%s"' % _MASK, body)

        # Where names appear depends on the endpoint.
        if request.url.endswith((ADVERTISER_PATH, SUGGESTIONS_PATH)):
            return _ANY_NAME_PATTERN.sub(_pseudonymise_field, body)
        if request.secret:  # Only a provider's requests have an API key.
            return _PROVIDER_NAME_PATTERN.sub(_pseudonymise_field, body)
        return body

    def redact_headers(self, headers: Mapping[str, str]) -> dict[str, str]:
        """Return the headers with every value masked, except those known to be safe."""
        redacted = {}
        for name, value in headers.items():
            if _SAFE_HEADER_PATTERN.fullmatch(name):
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
                text = re.sub(_WORD_START + re.escape(secret) + rb'(?!\w|":)', _MASK, text)
        return _ADDRESS_PATTERN.sub(_mask_address, text)


def _mask_address(match: re.Match[bytes]) -> bytes:
    if match["harmless"]:
        return match["harmless"]
    return _MASK


def pseudonymise(body: bytes) -> bytes:
    """Replace ad IDs, advertiser IDs and advertiser names in a response body with pseudonyms.

    A value always gets the same pseudonym, even across responses. All other bytes are unchanged.
    """
    body = _ID_PATTERN.sub(_pseudonymise_id, body)
    return _NAME_PATTERN.sub(_pseudonymise_advertiser, body)


def _strip_hidden_html(html: bytes) -> bytes:
    """Remove scripts, styles, comments and the attributes of all tags."""
    visible = _HIDDEN_HTML_PATTERN.sub(b"", html)
    return _ATTRIBUTES_PATTERN.sub(rb"\g<tag_start>", visible)


def _mask_queries(text: bytes) -> bytes:
    return _QUERY_PATTERN.sub(b"?" + _MASK, text)


def _pseudonymise_id(match: re.Match[bytes]) -> bytes:
    """Give a matched ID 20 new digits from its hash. It keeps its prefix, so that it parses."""
    # The hash is the upper half of a 64-bit number, which fits in 20 digits and is never zero.
    number = _hash32(match[0]) * 2**32 + 1
    return b"%s%020d" % (match["prefix"], number)


def _pseudonymise_advertiser(match: re.Match[bytes]) -> bytes:
    return b'%s"Advertiser %d"' % (match["key"], _hash32(match["value"]))


def _pseudonymise_field(match: re.Match[bytes]) -> bytes:
    """Replace a matched JSON field's value with a pseudonym that is valid as a name or a domain."""
    return b'%s"name-%d.example"' % (match["key"], _hash32(match["value"]))


def _hash32(text: bytes) -> int:
    return int.from_bytes(blake2b(text, digest_size=4).digest(), "big")
