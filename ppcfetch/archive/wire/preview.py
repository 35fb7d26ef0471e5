"""Extracts and validates the link to an ad's preview in a response from Google's ad archive.

A preview shows what the ad looks like. The archive gives either the URL of a script that draws the
ad, or an HTML snippet with an ``<img>`` or ``<iframe>``. An unusable preview does not raise: it is
counted in an `Anomalies` object, which produces the page's warnings.
"""

import re
from typing import NamedTuple

from bs4 import BeautifulSoup, Tag
from bs4.exceptions import ParserRejectedMarkup

from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.preview.hosts import MAX_ADDRESS_LENGTH, PREVIEW_URL_PREFIXES
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.response import WireContent

MAX_MARKUP_LENGTH = 65_536

_USUAL_IMG_PATTERN = re.compile(
    r'<img src="(?P<src>[!#-%\'-;=?-~]+)" height="(?P<height>[0-9]+)" width="(?P<width>[0-9]+)">'
)
"""Matches the archive's exact ``<img>`` form, if the URL needs no HTML unescaping.

The character class is printable ASCII without space, double quote, &, < and >."""

_URL_START_PATTERN = re.compile(
    r"https?://[a-z0-9][a-z0-9.-]*(?::[0-9]{1,5})?(?=[/?#]|\Z)", re.IGNORECASE
)
_PIXELS_PATTERN = re.compile(r"\s*([0-9]{1,5})(?:px)?\s*", re.IGNORECASE | re.ASCII)
_MAX_DIGITS = 5
_NO_PREVIEW = Preview(PreviewKind.NONE)


class ImgAttributes(NamedTuple):
    """The raw attributes of an ``<img>`` or ``<iframe>``."""

    src: str | None
    width: str | None
    height: str | None


def read_preview(content: WireContent | None, anomalies: Anomalies) -> Preview:
    """Return the preview in a row's content; its kind is NONE if there is no usable one."""
    if content is None:
        anomalies.note("row without content")
        return _NO_PREVIEW
    if content.inline and content.inline.markup:
        return _parse_markup(content.inline.markup, anomalies)
    for script in (content.script, content.older_video):
        if script and script.url:
            return checked_preview(Preview(PreviewKind.SCRIPT, script.url), anomalies)
    anomalies.note("row without content")
    return _NO_PREVIEW


def read_img(markup: str) -> ImgAttributes | None:
    """Return the attributes of the first ``<img>`` outside comments and scripts, or None."""
    return _parse_element("img", markup)


def _parse_element(tag: str, markup: str) -> ImgAttributes | None:
    if len(markup) > MAX_MARKUP_LENGTH or not re.search(rf"<{tag}[\s/>]", markup, re.IGNORECASE):
        return None
    try:
        # Without <body>, a leading XML declaration would be taken to apply to the whole document.
        soup = BeautifulSoup(f"<body>{markup}", "lxml")
    except ParserRejectedMarkup:
        return None
    element = soup.find(tag)
    if not isinstance(element, Tag):
        return None
    return ImgAttributes(
        _attribute(element, "src"), _attribute(element, "width"), _attribute(element, "height")
    )


def read_usual_img(markup: str) -> ImgAttributes | None:
    """Parse the archive's usual ``<img>`` form, as a fast path for `read_img`; otherwise None."""
    match = _USUAL_IMG_PATTERN.fullmatch(markup)
    if match is None:
        return None
    return ImgAttributes(match["src"], match["width"], match["height"])


def _parse_markup(markup: str, anomalies: Anomalies) -> Preview:
    """Return the preview in HTML: an ``<img>`` is a picture, and an ``<iframe>`` a web page."""
    kind, attributes = PreviewKind.IMAGE, read_usual_img(markup)
    if attributes is None:
        markup = anomalies.text(markup, max_length=MAX_MARKUP_LENGTH, name="inline content")
        attributes = read_img(markup)
    if attributes is None:
        kind, attributes = PreviewKind.PAGE, _parse_element("iframe", markup)
    if attributes is None or attributes.src is None:
        anomalies.note("inline content without a picture")
        return _NO_PREVIEW
    width, height = _parse_pixels(attributes.width), _parse_pixels(attributes.height)
    return checked_preview(Preview(kind, attributes.src, width, height), anomalies)


def checked_preview(preview: Preview, anomalies: Anomalies) -> Preview:
    """Return the preview if its URL is on a host of the archive, otherwise an empty one."""
    url = preview.url or ""
    if len(url) > MAX_ADDRESS_LENGTH or not _is_web_url(url):
        anomalies.note("preview that is not a web link")
        return _NO_PREVIEW
    if not url.startswith(PREVIEW_URL_PREFIXES[preview.kind]):
        anomalies.note("preview outside the archive's own hosts")
        return _NO_PREVIEW
    return preview


def _is_web_url(url: str) -> bool:
    """Return whether this is a valid http(s) URL. `str` methods are 10x faster than a regex."""
    return (
        _URL_START_PATTERN.match(url) is not None
        and url.isascii()
        and url.isprintable()
        and not (" " in url or '"' in url or "<" in url)
        and not (">" in url or "\\" in url)
    )


def _attribute(element: Tag, name: str) -> str | None:
    value = element.get(name)
    return value if isinstance(value, str) else None


def _parse_pixels(text: str | None) -> int | None:
    """Parse a size such as ``300`` or ``300px``; None if it is zero, missing or invalid."""
    if text is None:
        return None
    if len(text) <= _MAX_DIGITS and text.isascii() and text.isdecimal():  # the fast path
        return int(text) or None
    match = _PIXELS_PATTERN.fullmatch(text)
    return (int(match[1]) or None) if match else None
