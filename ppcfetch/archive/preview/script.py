"""Preview scripts: which ad a script would draw. It is read, never run.

A script is a library of about 62 KB and one call that draws the ad, either from a page of HTML or
from a picture. The library and the ad itself can contain text that looks like that call, but only
the real one has strings in quotes that are not escaped.
"""

import re
from collections import deque
from dataclasses import dataclass, replace

from ppcfetch.archive.content import Words
from ppcfetch.archive.preview.display_ad import poster_of, read_display_ad
from ppcfetch.archive.preview.hosts import is_picture
from ppcfetch.archive.preview.html_ad import read_html_ad
from ppcfetch.archive.preview.javascript import STRING, unescape
from ppcfetch.archive.preview.shopping_ad import read_shopping_ad
from ppcfetch.archive.preview.text_ad import read_text_ad
from ppcfetch.errors import PreviewGone, PreviewUnreadable
from ppcfetch.words import _

MAX_CALLS = 8
"""How many texts that look like the call are examined, from the end of the script."""

_CALL = re.compile(r"previewservice\.insertPreview(Html|Image)Content\(\s*+(?=')")
_COMMA = re.compile(r"\s*+,\s*+")
_END = "previewservice.invokeResponseCallback("
_LANGUAGE = re.compile(r'<html[^<>]{0,200}?\slang="([A-Za-z]{2,3}(?:-[A-Za-z0-9]{2,8}){0,3})"')
_PLACE_OF_LANGUAGE = 2_048


@dataclass(frozen=True, slots=True)
class ScriptedAd:
    """What a preview script would draw; only of a web page can both be unknown."""

    words: Words | None
    picture_url: str | None
    """On a host of the archive; the ad's main picture or the poster of its video."""


def read_script(body: bytes) -> ScriptedAd:
    """Return the ad in a preview script.

    Raises: PreviewGone if the script draws nothing; PreviewUnreadable.
    """
    text = body.decode("utf-8", "replace")
    kind, content = _last_call(text)
    if kind == "Image":
        video = poster_of(content)
        if not is_picture(content):
            raise PreviewUnreadable(_("Its picture is not on a known host of the archive."))
        return ScriptedAd(Words(video_id=video) if video else None, content)
    return _read_page(content)


def read_bundle(body: bytes) -> ScriptedAd:
    """Return what can be read of an ad that is a web page; most draw themselves with scripts."""
    try:
        return _read_page(body.decode("utf-8", "replace"))
    except PreviewUnreadable:
        return ScriptedAd(None, None)


def _last_call(text: str) -> tuple[str, str]:
    """Return the kind of the last call that draws an ad, and what it draws."""
    calls = deque(_CALL.finditer(text), maxlen=MAX_CALLS)
    for call in reversed(calls):
        # Ids of two elements of a page come first.
        if (content := _argument(text, call.end(), 2)) is not None:
            return call[1], unescape(content)
    if calls:
        raise PreviewUnreadable(_("Its preview is incomplete."))
    if _END in text:
        raise PreviewGone(_("The archive no longer shows this ad."))
    raise PreviewUnreadable(_("Its preview is in an unknown format."))


def _argument(text: str, place: int, index: int) -> str | None:
    """Return a string among the arguments that begin at a place, or None if one is missing."""
    for left in range(index, -1, -1):
        string = STRING.match(text, place)
        comma = string and _COMMA.match(text, string.end())
        if not string or not comma:
            return None
        if not left:
            return string[1]
        place = comma.end()
    return None


def _read_page(html: str) -> ScriptedAd:
    """Return the ad that a page of HTML shows."""
    with_picture = read_display_ad(html) or read_shopping_ad(html)
    words, picture = with_picture or (read_text_ad(html) or Words(), None)
    if words == Words() and not picture:
        words, picture = read_html_ad(html) or (words, None)
    if words == Words():
        if not picture:
            raise PreviewUnreadable(_("Its preview is in an unknown format."))
        return ScriptedAd(None, picture)
    language = _LANGUAGE.search(html, 0, _PLACE_OF_LANGUAGE)
    return ScriptedAd(replace(words, language=language[1]) if language else words, picture)
