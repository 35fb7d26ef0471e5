"""Words and links that strangers wrote, made safe to store and to show as text."""

import re
from urllib.parse import urlsplit

from ppcfetch.archive.preview.javascript import join_halves
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import InvalidDomain

MAX_LENGTH = 1_000
MAX_LINK_LENGTH = 2_000

_HIDDEN = re.compile(
    # Zero-width letters and marks of direction; Persian and emoji need \u200c and \u200d.
    "[\u00ad\u061c\u180e\u200b\u200e\u200f\u202a-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]"
)
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f]")
_PRIVATE = (".local", ".localhost", ".internal", ".lan", ".home.arpa")
"""Endings of names that mean something only within a network."""


def words(text: str | None) -> str | None:
    """Return a text on one line, without invisible characters, or None if nothing is left."""
    if not text:
        return None
    plain = _HIDDEN.sub("", join_halves(text[: 2 * MAX_LENGTH]))
    return " ".join(_CONTROL.sub(" ", plain).split())[:MAX_LENGTH].strip() or None


def web_link(text: str | None) -> str | None:
    """Return a link to a public website, or None if it is anything else."""
    link = (text or "").strip()
    if not link or len(link) > MAX_LINK_LENGTH or not link.isprintable() or " " in link:
        return None
    try:
        parts = urlsplit(link)
        host, port = parts.hostname or "", parts.port
        DomainName.parse(f"//{host}")
    except (ValueError, InvalidDomain):
        return None
    is_public = "." in host and not host.endswith(_PRIVATE)
    is_honest = port != 0 and "@" not in parts.netloc and "\\" not in link
    return link if parts.scheme in {"http", "https"} and is_public and is_honest else None
