"""Parses text ads, whose preview HTML has the whole ad as a protobuf message inside its links."""

import re
from base64 import urlsafe_b64decode

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.protobuf import texts
from ppcfetch.archive.preview.sanitising import clean_ad_text

MAX_SITELINKS = 20

_MESSAGE_PATTERN = re.compile(r"%26ad%3D([A-Za-z0-9_-]{8,87380}+)")
"""Matches a base64-encoded message of up to 64 KB. A few hundred bytes are usual."""

_SEARCH, _LOCAL = 15, 2
"""The protobuf field numbers of an ad in search results, and of an ad on a map."""


def read_text_ad(html: str) -> Words | None:
    """Return the ad's text, or None if the HTML is not a text ad."""
    if not (match := _MESSAGE_PATTERN.search(html)):
        return None
    encoded = match[1]
    # A single leftover base64 character cannot encode a byte, so drop it.
    encoded = encoded[:-1] if len(encoded) % 4 == 1 else encoded
    message = urlsafe_b64decode(encoded + "=" * (-len(encoded) % 4))

    # Takes a path of field numbers: (15, 8) is field 8 inside field 15.
    def text_at(*path: int) -> str | None:
        return next(filter(None, map(clean_ad_text, texts(message, *path))), None)

    if text_at(_LOCAL, 1) or text_at(_LOCAL, 2):
        return Words(
            headline=text_at(_LOCAL, 1),
            description=text_at(_LOCAL, 2),
            display_url=text_at(_LOCAL, 3),
            business=text_at(_LOCAL, 4),
            call_to_action=text_at(_LOCAL, 6),
        )
    # Sitelinks have been seen at two paths.
    links = [*texts(message, _SEARCH, 31, 4, 1), *texts(message, _SEARCH, 31, 3, 1)]
    return Words(
        headline=text_at(_SEARCH, 8),
        description=text_at(_SEARCH, 10),
        display_url=text_at(_SEARCH, 9),
        business=text_at(_SEARCH, 31, 131, 2, 1),
        sitelinks=tuple(filter(None, map(clean_ad_text, links)))[:MAX_SITELINKS],
    )
