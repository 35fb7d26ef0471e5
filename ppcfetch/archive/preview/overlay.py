"""The parameter `overlay` in the URL of a preview script: parts of the ad, without a request.

It is ``=`` and base64url of gzip of a protobuf message, whose field 9 repeats a name and a value.
"""

import re
import zlib
from base64 import urlsafe_b64decode

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.display_ad import poster_url
from ppcfetch.archive.preview.protobuf import messages, texts
from ppcfetch.archive.preview.script import ScriptedAd
from ppcfetch.archive.preview.strangers import words
from ppcfetch.archive.preview.text_ad import MAX_SITELINKS

MAX_BYTES = 64 * 1024
"""Of the unpacked message; the rest is not unpacked."""

_OVERLAY = re.compile(r"[?&]overlay=(?:=|%3[Dd])([A-Za-z0-9_-]++)")
_GZIP = 16 + zlib.MAX_WBITS
_EXTENSIONS = "additionalSearchAdData"


def read_overlay(url: str) -> ScriptedAd | None:
    """Return the words of a text ad or the video that a script's URL names, else None."""
    parts = overlay_parts(url)

    def every(name: str, *path: int) -> list[str]:
        return list(filter(None, map(words, texts(parts.get(name, b""), 2, *path))))

    def first(name: str, *path: int) -> str | None:
        return next(iter(every(name, *path)), None)

    video = first("externalVideoId", 1)
    poster = poster_url(video)
    links = every(_EXTENSIONS, 4, 4, 1) + every(_EXTENSIONS, 4, 3, 1)
    found = Words(
        headline=first("headline", 1),
        description=first("description", 1),
        display_url=first("visurl", 1),
        business=first(_EXTENSIONS, 4, 131, 2, 1),
        sitelinks=tuple(links[:MAX_SITELINKS]),
        video_id=video if poster else None,
    )
    return ScriptedAd(found, poster) if found.headline or poster else None


def overlay_parts(url: str) -> dict[str, bytes]:
    """Return the messages in the overlay by their names; none if it is missing or damaged."""
    return {name: part for part in messages(_unpack(url), 9) for name in texts(part, 1)}


def _unpack(url: str) -> bytes:
    if not (found := _OVERLAY.search(url)):
        return b""
    try:
        unpacker = zlib.decompressobj(_GZIP)
        message = unpacker.decompress(urlsafe_b64decode(f"{found[1]}=="), MAX_BYTES)
    except (ValueError, zlib.error):
        return b""
    return message if unpacker.eof else b""
