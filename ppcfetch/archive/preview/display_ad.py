"""Display and video ads: their parts are strings in an object of a script, ``adData``."""

import re
from html import unescape as resolve_entities
from urllib.parse import unquote

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.javascript import STRING, unescape
from ppcfetch.archive.preview.strangers import web_link, words

MAX_PARTS = 1_000
MAX_PART_LENGTH = 4_000
"""Also keeps the number in an endless ``&#999…`` short."""

_BEGIN = re.compile(r"<script[^<>]{0,200}+>\s*+var adData\s*+=")
_PART = re.compile(rf"\b([A-Za-z_]\w{{0,63}}+)'?: {STRING.pattern}", re.DOTALL)
"""A name and its string. Names inside of ``google_template_data`` are quoted, others are not."""

_VIDEO = re.compile(r"[A-Za-z0-9_-]{11}")
_POSTER = re.compile(r"https://i[1-9]?\.ytimg\.com/vi/([A-Za-z0-9_-]{11})/")

# Different layouts use different names; the first one that is filled counts.
_HEADLINE = ("headline", "longHeadline", "shortHeadline")
_DESCRIPTION = ("description", "description1", "body", "shortDescription", "longHeadline")
_BUSINESS = ("advertiser", "channelName", "appName")
_ACTION = ("callToActionText", "callToAction", "button_label")
_VIDEO_ID = ("video_videoId", "video_id", "yt_video_id")
_PICTURE = ("landscapeImage", "squareImage", "highResThumbnail", "thumbnail", "coverImage")


def read_display_ad(html: str) -> tuple[Words, str | None] | None:
    """Return the words of the ad and the URL of its picture, or None if this is something else."""
    if not (begin := _BEGIN.search(html)):
        return None
    end = html.find("</script", begin.end())
    parts = _parts(html, begin.end(), len(html) if end < 0 else end)

    def first(names: tuple[str, ...], but: str | None = None) -> str | None:
        found = (words(resolve_entities(parts.get(name, ""))) for name in names)
        return next((text for text in found if text and text != but), None)

    pictures = [re.sub("^//", "https://", parts.get(name, "")) for name in _PICTURE]
    headline = first(_HEADLINE)
    found = Words(
        headline=headline,
        description=first(_DESCRIPTION, but=headline),
        display_url=first(("visible_url",)),
        business=first(_BUSINESS),
        call_to_action=first(_ACTION),
        landing_url=_landing(parts),
        video_id=next((parts[n] for n in _VIDEO_ID if _VIDEO.fullmatch(parts.get(n, ""))), None)
        or next(filter(None, map(poster_of, pictures)), None),
    )
    return found, next(filter(is_picture, pictures), poster_url(found.video_id))


def poster_url(video_id: str | None) -> str | None:
    """Return the URL of a YouTube video's poster, or None without a valid ID."""
    is_valid = _VIDEO.fullmatch(video_id or "")
    return f"https://i.ytimg.com/vi/{video_id}/hqdefault.jpg" if is_valid else None


def poster_of(url: str) -> str | None:
    """Return the id of the YouTube video whose poster this is, or None."""
    found = _POSTER.match(url)
    return found[1] if found else None


def _parts(html: str, place: int, end: int) -> dict[str, str]:
    """Return the strings of the object by name; the first of each name that is not empty."""
    parts: dict[str, str] = {}
    for count, part in enumerate(_PART.finditer(html, place, end), 1):
        if part[2] and part[1] not in parts:
            parts[part[1]] = unescape(part[2][:MAX_PART_LENGTH])
        if count == MAX_PARTS:
            break
    return parts


def _landing(parts: dict[str, str]) -> str | None:
    """Return where the ad leads: named on its own, or inside of the link that counts clicks."""
    counted = parts.get("redirect_url", "").rpartition("adurl=")[2].partition("&")[0]
    named = (parts.get("final_url"), parts.get("destination_url"), unquote(counted))
    return next(filter(None, map(web_link, named)), None)
