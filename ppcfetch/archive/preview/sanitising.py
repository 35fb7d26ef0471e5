"""Sanitises untrusted text and links from ads, so that they are safe to store and show as text."""

import re
from urllib.parse import urlsplit

from ppcfetch.archive.preview.javascript import join_surrogates
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain

MAX_LENGTH = 1_000
MAX_LINK_LENGTH = 2_000

_INVISIBLE_PATTERN = re.compile(
    # Zero-width and direction marks, except \u200c and \u200d, which Persian and emoji need.
    "[\u00ad\u061c\u180e\u200b\u200e\u200f\u202a-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]"
)
_CONTROL_PATTERN = re.compile("[\x00-\x1f\x7f-\x9f]")
_PRIVATE_SUFFIXES = (".local", ".localhost", ".internal", ".lan", ".home.arpa")
"""Host names with these suffixes resolve only within a private network."""


def clean_ad_text(text: str | None) -> str | None:
    """Return a text on one line, without invisible characters, or None if nothing is left."""
    if not text:
        return None
    visible = _INVISIBLE_PATTERN.sub("", join_surrogates(text[: 2 * MAX_LENGTH]))
    return " ".join(_CONTROL_PATTERN.sub(" ", visible).split())[:MAX_LENGTH].strip() or None


def web_link(text: str | None) -> str | None:
    """Return the text if it is an http(s) URL of a public website, otherwise None."""
    link = (text or "").strip()
    if not link or len(link) > MAX_LINK_LENGTH or not link.isprintable() or " " in link:
        return None
    try:
        parts = urlsplit(link)
        host, port = parts.hostname or "", parts.port
        DomainName.parse(f"//{host}")
    except ValueError, InvalidDomain:
        return None
    is_public = "." in host and not host.endswith(_PRIVATE_SUFFIXES)
    is_unambiguous = port != 0 and "@" not in parts.netloc and "\\" not in link
    return link if parts.scheme in {"http", "https"} and is_public and is_unambiguous else None
