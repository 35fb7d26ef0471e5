"""Extracts an ad's text from the `overlay` parameter of its preview URL, which saves a request.

The value is ``=`` followed by a gzipped, base64url-encoded protobuf message. Its repeated field 9
holds pairs of a name (field 1) and a value (field 2).
"""

import re
import zlib
from base64 import urlsafe_b64decode

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.display_ad import poster_url
from ppcfetch.archive.preview.protobuf import messages, texts
from ppcfetch.archive.preview.sanitising import clean_ad_text
from ppcfetch.archive.preview.script import ScriptedAd
from ppcfetch.archive.preview.text_ad import MAX_SITELINKS

MAX_BYTES = 64 * 1024
"""An overlay that decompresses to more than this is ignored."""

_OVERLAY_PATTERN = re.compile(r"[?&]overlay=(?:=|%3[Dd])([A-Za-z0-9_-]++)")
_GZIP_WBITS = 16 + zlib.MAX_WBITS
_EXTENSIONS = "additionalSearchAdData"


def read_overlay(url: str) -> ScriptedAd | None:
    """Return the text ad or video encoded in a preview script's URL; None if it has neither."""
    parts = overlay_parts(url)

    def all_texts(name: str, *path: int) -> list[str]:
        return list(filter(None, map(clean_ad_text, texts(parts.get(name, b""), 2, *path))))

    def first_text(name: str, *path: int) -> str | None:
        return next(iter(all_texts(name, *path)), None)

    # The numbers are paths of protobuf fields within a value: 4, 3, 1 is field 1 in 3 in 4.
    video_id = first_text("externalVideoId", 1)
    poster = poster_url(video_id)
    sitelinks = all_texts(_EXTENSIONS, 4, 4, 1) + all_texts(_EXTENSIONS, 4, 3, 1)
    ad_text = Words(
        headline=first_text("headline", 1),
        description=first_text("description", 1),
        display_url=first_text("visurl", 1),
        business=first_text(_EXTENSIONS, 4, 131, 2, 1),
        sitelinks=tuple(sitelinks[:MAX_SITELINKS]),
        video_id=video_id if poster else None,
    )
    return ScriptedAd(ad_text, poster) if ad_text.headline or poster else None


def overlay_parts(url: str) -> dict[str, bytes]:
    """Return the overlay's protobuf messages by name; empty if it is missing or damaged."""
    return {name: part for part in messages(_unpack(url), 9) for name in texts(part, 1)}


def _unpack(url: str) -> bytes:
    if not (match := _OVERLAY_PATTERN.search(url)):
        return b""
    try:
        unpacker = zlib.decompressobj(_GZIP_WBITS)
        message = unpacker.decompress(urlsafe_b64decode(f"{match[1]}=="), MAX_BYTES)
    except (ValueError, zlib.error):
        return b""
    return message if unpacker.eof else b""
