"""Extracts an ad from its preview script, the JavaScript that draws it. The script is never run.

A script consists of a library of about 62 KB and one call that draws the ad from HTML or from a
picture. The library and the ad can both contain text that resembles the call, but only the real
call has unescaped quotes around its arguments.
"""

import re
from collections import deque
from dataclasses import dataclass, replace

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.display_ad import poster_video_id, read_display_ad
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.html_ad import read_html_ad
from ppcfetch.archive.preview.javascript import JS_STRING_PATTERN, unescape
from ppcfetch.archive.preview.shopping_ad import read_shopping_ad
from ppcfetch.archive.preview.text_ad import read_text_ad
from ppcfetch.errors import PreviewGone, PreviewUnreadable
from ppcfetch.formatting import _

MAX_CALLS = 8
"""At most this many candidates for the draw call are examined, starting from the script's end."""

_DRAW_CALL_PATTERN = re.compile(r"previewservice\.insertPreview(Html|Image)Content\(\s*+(?=')")
_COMMA_PATTERN = re.compile(r"\s*+,\s*+")
_FINAL_CALLBACK = "previewservice.invokeResponseCallback("
_LANGUAGE_PATTERN = re.compile(
    r'<html[^<>]{0,200}?\slang="([A-Za-z]{2,3}(?:-[A-Za-z0-9]{2,8}){0,3})"'
)
_LANGUAGE_SEARCH_LENGTH = 2_048
_NO_TEXT = Words()


@dataclass(frozen=True, slots=True)
class ScriptedAd:
    """The ad that a preview draws. Both fields can be None only if the preview is a web page."""

    words: Words | None
    picture_url: str | None
    """The ad's main picture or its video's poster, always on an allowed host."""


def read_script(body: bytes) -> ScriptedAd:
    """Return the ad in a preview script.

    Raises: PreviewGone if the script draws nothing; PreviewUnreadable.
    """
    text = body.decode("utf-8", "replace")
    kind, content = _find_draw_call(text)
    if kind == "Image":
        video_id = poster_video_id(content)
        if not is_picture(content):
            raise PreviewUnreadable(_("Its picture is not on a known host of the archive."))
        if video_id:
            return ScriptedAd(Words(video_id=video_id), content)
        return ScriptedAd(None, content)
    return _parse_html(content)


def read_web_page(body: bytes) -> ScriptedAd:
    """Parse a preview that is a web page. Most are drawn by scripts, so the result may be empty."""
    try:
        return _parse_html(body.decode("utf-8", "replace"))
    except PreviewUnreadable:
        return ScriptedAd(None, None)


def _find_draw_call(text: str) -> tuple[str, str]:
    """Return the last draw call's kind ("Html" or "Image") and its HTML or picture URL."""
    calls = deque(_DRAW_CALL_PATTERN.finditer(text), maxlen=MAX_CALLS)
    for call in reversed(calls):
        arguments = _string_arguments(text, call.end(), count=3)
        if arguments is not None:
            # The first two arguments are IDs of HTML elements.
            return call[1], unescape(arguments[2])
    if calls:
        raise PreviewUnreadable(_("Its preview is incomplete."))
    if _FINAL_CALLBACK in text:
        raise PreviewGone(_("The archive no longer shows this ad."))
    raise PreviewUnreadable(_("Its preview is in an unknown format."))


def _string_arguments(text: str, offset: int, count: int) -> list[str] | None:
    """Return `count` strings from `offset`, each followed by a comma; None if malformed."""
    arguments = []
    for _index in range(count):
        string = JS_STRING_PATTERN.match(text, offset)
        if not string:
            return None
        comma = _COMMA_PATTERN.match(text, string.end())
        if not comma:
            return None
        arguments.append(string[1])
        offset = comma.end()
    return arguments


def _parse_html(html: str) -> ScriptedAd:
    """Try the parser for each kind of ad in turn. Raises: PreviewUnreadable if none matches."""
    parsed = read_display_ad(html) or read_shopping_ad(html)
    ad_text, picture = parsed or (read_text_ad(html) or _NO_TEXT, None)
    if ad_text == _NO_TEXT and not picture:  # The general HTML parser is the last resort.
        ad_text, picture = read_html_ad(html) or (_NO_TEXT, None)
    if ad_text == _NO_TEXT:
        if not picture:
            raise PreviewUnreadable(_("Its preview is in an unknown format."))
        return ScriptedAd(None, picture)
    language = _LANGUAGE_PATTERN.search(html, 0, _LANGUAGE_SEARCH_LENGTH)
    if language:
        ad_text = replace(ad_text, language=language[1])
    return ScriptedAd(ad_text, picture)
