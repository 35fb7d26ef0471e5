"""Parses display and video ads, whose preview HTML has their fields in a JavaScript ``adData``."""

import re
from html import unescape as resolve_entities
from itertools import islice
from urllib.parse import unquote

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.javascript import JS_STRING_PATTERN, unescape
from ppcfetch.archive.preview.sanitising import clean_ad_text, web_link

MAX_FIELDS = 1_000
MAX_FIELD_LENGTH = 4_000
"""Fields are truncated to this length, which also bounds the number in an entity ``&#999…``."""

_AD_DATA_PATTERN = re.compile(r"<script[^<>]{0,200}+>\s*+var adData\s*+=")
_FIELD_PATTERN = re.compile(rf"\b([A-Za-z_]\w{{0,63}}+)'?: {JS_STRING_PATTERN.pattern}", re.DOTALL)
"""Matches ``headline: 'Tents'``. Names are quoted only inside ``google_template_data``."""

_VIDEO_ID_PATTERN = re.compile(r"[A-Za-z0-9_-]{11}")
_POSTER_URL_PATTERN = re.compile(r"https://i[1-9]?\.ytimg\.com/vi/([A-Za-z0-9_-]{11})/")

# Ad layouts name their fields differently. The first non-empty field wins.
_HEADLINE_KEYS = ("headline", "longHeadline", "shortHeadline")
_DESCRIPTION_KEYS = ("description", "description1", "body", "shortDescription", "longHeadline")
_BUSINESS_KEYS = ("advertiser", "channelName", "appName")
_ACTION_KEYS = ("callToActionText", "callToAction", "button_label")
_VIDEO_KEYS = ("video_videoId", "video_id", "yt_video_id")
_PICTURE_KEYS = ("landscapeImage", "squareImage", "highResThumbnail", "thumbnail", "coverImage")


def read_display_ad(html: str) -> tuple[Words, str | None] | None:
    """Return the ad's text and picture URL, or None if the HTML is not a display or video ad."""
    opening = _AD_DATA_PATTERN.search(html)
    if not opening:
        return None
    end = html.find("</script", opening.end())
    fields = _parse_fields(html, opening.end(), len(html) if end < 0 else end)

    def first_text(names: tuple[str, ...], exclude: str | None = None) -> str | None:
        texts = (clean_ad_text(resolve_entities(fields.get(name, ""))) for name in names)
        return next((text for text in texts if text and text != exclude), None)

    pictures = [re.sub("^//", "https://", fields.get(name, "")) for name in _PICTURE_KEYS]
    headline = first_text(_HEADLINE_KEYS)
    ad_text = Words(
        headline=headline,
        description=first_text(_DESCRIPTION_KEYS, exclude=headline),
        display_url=first_text(("visible_url",)),
        business=first_text(_BUSINESS_KEYS),
        call_to_action=first_text(_ACTION_KEYS),
        landing_url=_landing_url(fields),
        video_id=_video_id(fields, pictures),
    )
    picture_url = next((url for url in pictures if is_picture(url)), None)
    return ad_text, picture_url or poster_url(ad_text.video_id)


def poster_url(video_id: str | None) -> str | None:
    """Return the URL of a YouTube video's poster, or None without a valid ID."""
    is_valid = _VIDEO_ID_PATTERN.fullmatch(video_id or "")
    if not is_valid:
        return None
    return f"https://i.ytimg.com/vi/{video_id}/hqdefault.jpg"


def poster_video_id(url: str) -> str | None:
    """Return the video ID in a YouTube poster (thumbnail) URL, or None for any other URL."""
    match = _POSTER_URL_PATTERN.match(url)
    return match[1] if match else None


def _parse_fields(html: str, start: int, end: int) -> dict[str, str]:
    """Return the first non-empty string value for each field name in `html[start:end]`."""
    fields: dict[str, str] = {}
    for match in islice(_FIELD_PATTERN.finditer(html, start, end), MAX_FIELDS):
        name, value = match.groups()
        if value and name not in fields:
            fields[name] = unescape(value[:MAX_FIELD_LENGTH])
    return fields


def _video_id(fields: dict[str, str], picture_urls: list[str]) -> str | None:
    """Return the video's ID from a field, or else from the URL of its thumbnail."""
    for key in _VIDEO_KEYS:
        if _VIDEO_ID_PATTERN.fullmatch(fields.get(key, "")):
            return fields[key]
    return next(filter(None, map(poster_video_id, picture_urls)), None)


def _landing_url(fields: dict[str, str]) -> str | None:
    """Return the landing URL from its own field, or else from the click-tracking link."""
    redirect_target = fields.get("redirect_url", "").rpartition("adurl=")[2].partition("&")[0]
    candidates = (fields.get("final_url"), fields.get("destination_url"), unquote(redirect_target))
    return next(filter(None, map(web_link, candidates)), None)
