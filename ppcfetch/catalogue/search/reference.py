"""Recognise an ID, or a link to Google's ad archive, in the text of the site's search field."""

import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from urllib.parse import unquote

from ppcfetch.domains.link_wrappers import innermost_link
from ppcfetch.errors import InvalidDomain

_ARCHIVE_HOST = "adstransparency.google.com"
_ID_PATTERN = re.compile(r"(?:AR|CR)[0-9]{8,30}")
_LINK_PATTERN = re.compile(
    r"\W*+(?:https?://)?(?:www\.)?(?P<host>[^/?#]+)(?P<path>[^?#]*)(?P<query>[^#]*)", re.IGNORECASE
)
_DOMAIN_PARAMETER_PATTERN = re.compile(r"[?&](?:amp;)?domain=([^&]+)", re.IGNORECASE)


@dataclass(frozen=True, slots=True)
class ArchiveReference:
    """A pasted advertiser ID (`AR…`), ad ID (`CR…`) or URL from Google's ad archive."""

    advertiser_id: str | None = None
    creative_id: str | None = None
    domain: str | None = None

    @classmethod
    def parse(cls, typed: str, own_host: str = "") -> ArchiveReference | None:
        """Extract the IDs and the domain, or return None if the text has none of them.

        An ID counts only by itself, or in a link to the archive or to this site (`own_host`).
        Anywhere else it may be a shop's article number, as in `oak.example/p?sku=AR20240001`.
        """
        link = _find_link(typed, [_ARCHIVE_HOST, own_host.lower().removeprefix("www.")])
        domain = None
        if link:
            words = re.findall(r"\w+", link["path"].upper())
            if domain_match := _DOMAIN_PARAMETER_PATTERN.search(link["query"]):
                domain = unquote(domain_match[1])
        else:
            words = re.findall(r"\w+", typed.upper())
            if not all(_ID_PATTERN.fullmatch(word) for word in words):
                return None
        ids = {word[:2]: word for word in words if _ID_PATTERN.fullmatch(word)}
        if not (ids or domain):
            return None
        return cls(ids.get("AR"), ids.get("CR"), domain)


def _find_link(typed: str, hosts: Sequence[str]) -> re.Match[str] | None:
    """Return the first link to one of the hosts, even if a mail filter has wrapped it."""
    for word in typed.split():
        addresses = [word]
        with suppress(InvalidDomain):
            addresses.append(innermost_link(word))
        for link in map(_LINK_PATTERN.match, addresses):
            if link and link["host"].lower() in hosts:
                return link
    return None
