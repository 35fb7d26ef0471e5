"""What an ad looks like: the kinds of content that a row can have."""

import re

from bs4 import BeautifulSoup, Tag
from bs4.exceptions import ParserRejectedMarkup

from ppcfetch.archive.ad import Preview, PreviewKind
from ppcfetch.archive.preview.hosts import HOSTS, MAX_ADDRESS_LENGTH
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import Content

MAX_MARKUP_LENGTH = 65_536

_USUAL = re.compile(
    r'<img src="(?P<src>[!#-%\'-;=?-~]+)" height="(?P<height>[0-9]+)" width="(?P<width>[0-9]+)">'
)
"""How the archive writes pictures today; no character in it needs unescaping."""

_LINK = re.compile(r"https?://[a-z0-9][a-z0-9.-]*(?::[0-9]{1,5})?(?=[/?#]|\Z)", re.IGNORECASE)
_PIXELS = re.compile(r"\s*([0-9]{1,5})(?:px)?\s*", re.IGNORECASE | re.ASCII)
_MAX_DIGITS = 5
_NOTHING = Preview(PreviewKind.NONE)

Picture = tuple[str | None, str | None, str | None]
"""The source, width and height of an ``<img>``, as written."""


def read_preview(content: Content | None, findings: Anomalies) -> Preview:
    """Return the preview in a row's content; its kind is NONE if there is no usable one."""
    if content is None:
        findings.note("row without content")
        return _NOTHING
    if content.inline and content.inline.markup:
        return _picture(content.inline.markup, findings)
    for script in (content.script, content.older):
        if script and script.address:
            return checked_preview(Preview(PreviewKind.SCRIPT, script.address), findings)
    findings.note("row without content")
    return _NOTHING


def read_img(markup: str) -> Picture | None:
    """Return the first ``<img>`` outside of comments and scripts, or None."""
    return _read_element("img", markup)


def _read_element(tag: str, markup: str) -> Picture | None:
    if len(markup) > MAX_MARKUP_LENGTH or not re.search(rf"<{tag}[\s/>]", markup, re.IGNORECASE):
        return None
    try:
        # In a body: otherwise an XML declaration before the picture would count as the document's.
        soup = BeautifulSoup(f"<body>{markup}", "lxml")
    except ParserRejectedMarkup:
        return None
    img = soup.find(tag)
    if not isinstance(img, Tag):
        return None
    src, width, height = (img.get(name) for name in ("src", "width", "height"))
    return _word(src), _word(width), _word(height)


def read_usual_img(markup: str) -> Picture | None:
    """Return the same as `read_img`, but faster, for the usual form; None for any other."""
    usual = _USUAL.fullmatch(markup)
    return (usual["src"], usual["width"], usual["height"]) if usual else None


def _picture(markup: str, findings: Anomalies) -> Preview:
    kind, picture = PreviewKind.IMAGE, read_usual_img(markup)
    if picture is None:
        markup = findings.text(markup, longest=MAX_MARKUP_LENGTH, name="inline content")
        picture = read_img(markup)
    if picture is None:
        kind, picture = PreviewKind.PAGE, _read_element("iframe", markup)
    if picture is None or picture[0] is None:
        findings.note("inline content without a picture")
        return _NOTHING
    src, width, height = picture
    return checked_preview(
        Preview(kind, src, width=_pixels(width), height=_pixels(height)), findings
    )


def checked_preview(preview: Preview, findings: Anomalies) -> Preview:
    """Return the preview if its URL is on a host of the archive, otherwise an empty one."""
    address = preview.url or ""
    if len(address) > MAX_ADDRESS_LENGTH or not _is_link(address):
        findings.note("preview that is not a web link")
    elif not address.startswith(HOSTS[preview.kind]):
        findings.note("preview outside the archive's own hosts")
    else:
        return preview
    return _NOTHING


def _is_link(address: str) -> bool:
    """Return whether this is a web link. Methods of str take a tenth of the time of one regex."""
    return (
        _LINK.match(address) is not None
        and address.isascii()
        and address.isprintable()
        and not (" " in address or '"' in address or "<" in address)
        and not (">" in address or "\\" in address)
    )


def _word(value: object) -> str | None:
    return value if isinstance(value, str) else None


def _pixels(text: str | None) -> int | None:
    if text is None:
        return None
    if len(text) <= _MAX_DIGITS and text.isascii() and text.isdecimal():
        return int(text) or None
    found = _PIXELS.fullmatch(text)
    return int(found[1]) or None if found else None
