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
"""The name of the part that holds the business name and the sitelinks."""

# Paths of protobuf field numbers within a part: (2, 1) is field 1 inside field 2.
_TEXT_PATH = (2, 1)
_BUSINESS_PATH = (2, 4, 131, 2, 1)
_SITELINK_PATHS = ((2, 4, 4, 1), (2, 4, 3, 1))


def read_overlay(url: str) -> ScriptedAd | None:
    """Return the text ad or video encoded in a preview script's URL; None if it has neither."""
    parts = overlay_parts(url)

    def all_texts(name: str, path: tuple[int, ...]) -> list[str]:
        cleaned = map(clean_ad_text, texts(parts.get(name, b""), *path))
        return [text for text in cleaned if text]

    def first_text(name: str, path: tuple[int, ...] = _TEXT_PATH) -> str | None:
        return next(iter(all_texts(name, path)), None)

    video_id = first_text("externalVideoId")
    poster = poster_url(video_id)
    sitelinks = [text for path in _SITELINK_PATHS for text in all_texts(_EXTENSIONS, path)]
    ad_text = Words(
        headline=first_text("headline"),
        description=first_text("description"),
        display_url=first_text("visurl"),
        business=first_text(_EXTENSIONS, _BUSINESS_PATH),
        sitelinks=tuple(sitelinks[:MAX_SITELINKS]),
        video_id=video_id if poster else None,
    )
    if ad_text.headline or poster:
        return ScriptedAd(ad_text, poster)
    return None


def overlay_parts(url: str) -> dict[str, bytes]:
    """Return the overlay's protobuf messages by name; empty if it is missing or damaged."""
    return {name: part for part in messages(_unpack(url), 9) for name in texts(part, 1)}


def _unpack(url: str) -> bytes:
    match = _OVERLAY_PATTERN.search(url)
    if not match:
        return b""
    try:
        unpacker = zlib.decompressobj(_GZIP_WBITS)
        message = unpacker.decompress(urlsafe_b64decode(f"{match[1]}=="), MAX_BYTES)
    except ValueError, zlib.error:
        return b""
    return message if unpacker.eof else b""
