"""The regular expressions with which `redaction` finds names, IDs and addresses in a recording.

Patterns for bodies match bytes, and those for headers match text. Many repetitions are possessive
(``*+``): they never backtrack, which keeps matching fast on a large body.
"""

import re
from urllib.parse import urlsplit

from ppcfetch.archive.preview.hosts import PREVIEW_URL_PREFIXES

WORD_START = (
    rb"(?:(?<!\w)"  # after anything but a letter, digit or underscore,
    rb"|(?<=\\[nrt])"  # or after a JSON escape such as \n
    rb"|(?<=\\u\w{4})"  # or \u0020,
    rb"|(?<=%\w\w))"  # or after a URL escape such as %20
)
"""Matches the position at which a word begins."""

# Fields of JSON. The group `key` is the text before the value. Only the value is replaced.
_JSON_STRING = (
    rb'(?P<value>"'
    rb'(?:[^"\\]|\\.)*+'  # plain and escaped characters
    rb'(?:"|\\?\Z))'  # the closing quote, or the end of a truncated response
)
NAME_PATTERN = re.compile(rb'(?P<key>"12":\s*|"22":\s*(?:\{\s*"1":\s*)?)' + _JSON_STRING)
"""Matches the advertiser's name in Google's search results, ``"12": "Oak Ltd"``, and in ad details,
``"22": "Oak Ltd"`` or ``"22": {"1": "Oak Ltd"``."""

_COUNTRY_ID_OR_NUMBER = rb'"(?:[A-Z]{2}|(?:AR)?[0-9]+)"'
ANY_NAME_PATTERN = re.compile(
    rb'(?P<key>"[0-9]+":\s*)(?!' + _COUNTRY_ID_OR_NUMBER + rb")" + _JSON_STRING
)
"""Matches every string but a country, ID or number, in Google's profiles and name suggestions."""

PROVIDER_NAME_PATTERN = re.compile(
    rb'(?P<key>"(?:'
    rb"advertiser|\w*name|ad_funded_by|headline|q"  # keys of names and of the search text
    rb"|\w+_(?:endpoint|file|url)"  # keys of URLs
    rb')":\s*)' + _JSON_STRING
)
"""Matches names in a paid provider's response, and URLs that lead to the unredacted original."""

ACCOUNT_PATTERN = re.compile(
    rb'(?P<key>"(?:id|(?:account|user|search|request)(?:_id)?|\w*(?:email|api_key))":\s*)'
    rb'(?!"[AC]R)'  # not the ID of an advertiser or an ad, which gets a pseudonym instead
    rb"(?:[0-9]+|" + _JSON_STRING + rb")"  # a number or a string
)
"""Matches fields that identify a provider account. A search's ID can be traced to one too."""

ID_PATTERN = re.compile(rb"(?P<prefix>AR|CR)[0-9]{20}\b")
"""Matches the ID of an advertiser (AR…) or an ad (CR…)."""

# E-mail and IP addresses, whose @ and : may be escaped. These parts are text, so that f-strings
# can join them. `ADDRESS_PATTERN` encodes the result.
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

ADDRESS_PATTERN = re.compile(
    f"(?P<harmless>{_PREVIEW_PATH}|{_SCALED_PICTURE}|{_ESCAPE})|{_EMAIL}|{_IPV4}|{_IPV6}".encode(),
    re.IGNORECASE,
)
"""Matches e-mail and IP addresses. Harmless text is tried first, so that it is skipped whole."""

# Web pages. Google's captcha encodes our IP address in a query string and in its form.
_SCRIPT_OR_STYLE = rb"<(?P<tag>script|style)\b.*?(?:</(?P=tag)\s*>|\Z)"
_HTML_COMMENT = rb"<!--.*?(?:-->|\Z)"
HIDDEN_HTML_PATTERN = re.compile(_SCRIPT_OR_STYLE + b"|" + _HTML_COMMENT, re.DOTALL | re.IGNORECASE)
ATTRIBUTES_PATTERN = re.compile(rb"""(?P<tag_start><\w+)\s(?:"[^"]*"|'[^']*'|[^>])*+""")
"""Matches ``<a href="…"``, up to the tag's closing bracket. `tag_start` is ``<a``."""
QUERY_PATTERN = re.compile(rb"""\?[^\s"'<>]+""")

# Headers.
COOKIE_VALUE_PATTERN = re.compile(
    r"(?:^|, )"  # the start of a cookie,
    r"[^\s=;,]+="  # its name,
    r"((?:(?!, )[^;])*)"  # and its value, up to a semicolon or the next cookie
)
"""Captures ``abc`` and ``xyz`` in ``NID=abc; Path=/, SID=xyz``."""
SAFE_HEADER_PATTERN = re.compile(
    "accept(-encoding)?|age|cache-control|connection|content-(encoding|length|type)|date|expires"
    "|location|retry-after|server|transfer-encoding|user-agent|vary|x-same-domain"
    "|(x-)?ratelimit-(limit|remaining|reset)"
)
