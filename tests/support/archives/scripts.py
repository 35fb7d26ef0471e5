"""Preview scripts like the archive's recorded ones, with invented ads."""

from base64 import urlsafe_b64encode
from collections.abc import Mapping
from urllib.parse import quote

PHOTO = "https://tpc.googlesyndication.com/simgad/4554907277327000602"
POSTER = "https://i.ytimg.com/vi/a1B2c3D4e5F/hqdefault.jpg"

LIBRARY = (
    "(function(){var previewservice={};"
    "previewservice.insertPreviewHtmlContent=function(a,b,c,d,e){a.description=c};"
    "previewservice.insertPreviewImageContent = (parent, element, src) => {'headline'};"
    + "/* previewservice.insertPreviewHtmlContent(parentId, elementId, html) */"
    * 800
)
"""About as long as the real one; it contains the words that a reader looks for."""

END = (
    "previewservice.invokeResponseCallback('fletchCallback7', "
    '{"previewMetadata":[{"iframeId":"","creativeType":46,"width":300,"height":250}],'
    '"conditions":[],"conditionNames":[]}, false);})();'
)


def escaped(text: str) -> str:
    """Return a text as the archive writes it inside a string in single quotes."""
    text = text.replace("\\", "\\\\").replace("\n", "\\n")
    for char in "<>=&\"'":
        text = text.replace(char, f"\\x{ord(char):02x}")
    return text


def page_script(html: str) -> bytes:
    """Return a script that draws a page of HTML."""
    return f"{LIBRARY} {page_call(html)}{END}".encode("utf-8", "surrogatepass")


def page_call(html: str) -> str:
    """Return the call that draws a page of HTML."""
    ids = "'fletch-render-7', 'fletch-render-7_preview_c81_v2_300_250_'"
    arguments = "300, 250, null, true, 2, false, 1, false, false, false, true"
    return f"previewservice.insertPreviewHtmlContent({ids}, '{escaped(html)}', {arguments});"


def picture_script(url: str) -> bytes:
    """Return a script that draws a picture."""
    ids = "'fletch-render-7', 'fletch-render-7_preview_c81_v0_480_360_'"
    call = f"previewservice.insertPreviewImageContent({ids}, '{escaped(url)}', 480, 360);"
    return f"{LIBRARY} {call}{END}".encode()


def display_page(outer: Mapping[str, str], inner: Mapping[str, str]) -> str:
    """Return the page of a display or video ad with these parts."""
    named = "".join(f"{name}: '{escaped(value)}'," for name, value in outer.items())
    quoted = ",".join(f"'{name}': '{escaped(value)}'" for name, value in inner.items())
    return (
        "<!DOCTYPE html><html><head><style>a{color: 'red'}</style></head><body><script>"
        f"var adData = {{google_width: 300,google_ait_url: '',{named}evc_touch: 'true',"
        f"google_template_data: {{'adData': [{{{quoted}}}]}}}};</script>"
        "<script>var other = {headline: 'not the ad', description: 'neither'};</script></html>"
    )


def text_page(message: bytes, *, kind: str = "search", language: str = "es") -> str:
    """Return the page of a text ad whose words are in a message."""
    code = urlsafe_b64encode(message).decode().replace("=", "%253D")
    link = f"//www.google.com/setprefs?cs\\u003d2\\u0026prev\\u003dhttps://ads.example/{kind}?hl%3D"
    return (
        f'<!doctype html><html lang="{language}" dir="ltr"><head><base href="https://ads.example/">'
        f'<script>window.data = {{"M":"{link}{language}%26disable_click%3Dtrue%26ad%3D{code}'
        f'\\u0026hl\\u003d{language}"}};</script></head><body>Sponsored</body></html>'
    )


def shopping_page(picture: str, title: str, shop: str) -> str:
    """Return the page of a shopping ad."""
    values = ",".join(
        '"' + value.replace("=", "\\u003d").replace('"', '\\"') + '"'
        for value in (picture, title, shop)
    )
    attribute = values.replace("&", "&amp;").replace('"', "&quot;").replace("'", "&#39;")
    return (
        '<!doctype html><html lang="de"><body><c-wiz data-p="%.@.]">'
        f'<c-wiz data-p="%.@.[{attribute}]]"><div>[Price]</div></c-wiz></c-wiz></body></html>'
    )


def message(*fields: tuple[int, str | bytes | int]) -> bytes:
    """Return a protobuf message with these fields."""
    return b"".join(
        _varint(number << 3) + _varint(value)
        if isinstance(value, int)
        else _varint(number << 3 | 2) + _sized(value.encode() if isinstance(value, str) else value)
        for number, value in fields
    )


def click_link(landing: str) -> str:
    """Return a link that counts a click and leads to a page."""
    return f"https://www.googleadservices.com/pagead/aclk?sa=L&ai=x&adurl={quote(landing, safe='')}"


def _sized(value: bytes) -> bytes:
    return _varint(len(value)) + value


def _varint(number: int) -> bytes:
    more, low = number >> 7, number & 0x7F
    return bytes([low | 0x80]) + _varint(more) if more else bytes([low])
