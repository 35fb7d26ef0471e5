"""Parses ad previews that are ready-made HTML.

The attribute `data-asoch-targets` gives each clickable element's roles, such as ``titleClk``.
"""

import re
from collections.abc import Iterator
from html import unescape
from itertools import islice
from urllib.parse import unquote

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.display_ad import poster_url
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.sanitising import clean_ad_text, web_link

# These limits bound the work that a huge or malformed page can cause.
MAX_ELEMENTS = 200
MAX_ELEMENT_LENGTH = 4_000

_ELEMENT_PATTERN = re.compile(r"<(?P<name>a|div|span)\s(?P<attributes>[^<>]*+)>")
_TARGETS_PATTERN = re.compile(r'\bdata-asoch-targets="([^"]*+)"')
_META_PATTERN = re.compile(r"<meta\s[^<>]*+>")
_BREAK_PATTERN = re.compile(r"<(?:br|/div|/p)\b[^<>]*+>")
_TAG_PATTERN = re.compile(r"<[^<>]*+>")
_VIDEO_ID_PATTERN = re.compile(r"\.ytimg\.com/vi/([A-Za-z0-9_-]{11})/")
_AD_URL_PATTERN = re.compile(r"""adurl(?:=|\\u003d)([^&"'\\\s<>]++)""")
"""Captures the landing page in a click-tracking link: ``…&adurl=https%3A//oak.example``."""
_PICTURE_PATTERN = re.compile(
    r"(?:https:)?//tpc\.googlesyndication\.com/[^\s\"'()<>]{0,100}?simgad/[^\s\"'()<>]++"
)
_MAIN_PICTURE_PATTERN = re.compile(r'data-asoch-targets="[^"]{0,200}?\b(?:imageClk|ochImage)\b')


def read_html_ad(html: str) -> tuple[Words, str | None] | None:
    """Return the ad's text and picture URL, or None if the HTML is not this kind of ad."""
    if "data-asoch-" not in html and "adurl=" not in html:
        return None
    texts = _texts_by_role(html)

    def first_text(*roles: str) -> str | None:
        for role in roles:
            if texts.get(role):
                return texts[role]
        return None

    button = first_text("btnClk", "ochButton")
    if button and not any(char.isalpha() for char in button):
        button = None  # An arrow is no call to action.
    video_id = _find_video_id(html)
    ad_text = Words(
        headline=first_text("titleClk", "ochTitle", "ochEndCardAppName", "ochAppName"),
        description=first_text("bodyClk", "ochDescription", "ochBody"),
        display_url=first_text("urlClk", "ochUrl"),
        business=first_text("ochDeveloperName", "ochAppName"),
        call_to_action=button,
        landing_url=_find_landing_url(html),
        video_id=video_id,
    )
    picture = poster_url(video_id) or _find_picture_url(html)
    if ad_text == Words() and not picture:
        return None
    return ad_text, picture


def _find_landing_url(html: str) -> str | None:
    for link in islice(_AD_URL_PATTERN.finditer(html), MAX_ELEMENTS):
        if url := web_link(unquote(link[1])):
            return url
    return None


def _find_video_id(html: str) -> str | None:
    """Return the ID in the thumbnail URL of a video ad's ``<meta name="video_config">`` tag."""
    config = next((tag for tag in _META_PATTERN.findall(html) if 'name="video_config"' in tag), "")
    match = _VIDEO_ID_PATTERN.search(config)
    return match[1] if match else None


def _find_picture_url(html: str) -> str | None:
    """Return the picture marked as the main one, or else the first, which may be just a logo."""
    main = _MAIN_PICTURE_PATTERN.search(html)
    match = None
    if main:
        match = _PICTURE_PATTERN.search(html, main.end())
    if not match:
        match = _PICTURE_PATTERN.search(html)
    if not match:
        return None
    url = re.sub("^//", "https://", unescape(match[0][:MAX_ELEMENT_LENGTH]).rstrip("\"'"))
    return url if is_picture(url) else None


def _texts_by_role(html: str) -> dict[str, str]:
    """Return the first non-empty text for each role, since layouts may repeat a role."""
    texts: dict[str, str] = {}
    for tag, roles in islice(_tags_with_roles(html), MAX_ELEMENTS):
        end = html.find(f"</{tag['name']}>", tag.end(), tag.end() + MAX_ELEMENT_LENGTH)
        inner_html = html[tag.end() : end] if end > 0 else ""
        without_tags = _TAG_PATTERN.sub("", _BREAK_PATTERN.sub(" ", inner_html))
        text = clean_ad_text(unescape(without_tags))
        if text:
            for role in roles:
                texts.setdefault(role, text)
    return texts


def _tags_with_roles(html: str) -> Iterator[tuple[re.Match[str], list[str]]]:
    for tag in _ELEMENT_PATTERN.finditer(html):
        targets = _TARGETS_PATTERN.search(tag["attributes"])
        if targets:
            yield tag, targets[1].split(",")
