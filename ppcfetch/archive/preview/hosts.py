"""On which hosts the archive keeps previews; nothing is stored or requested from any other.

Source: recorded answers and preview scripts.
"""

from ppcfetch.archive.ad import PreviewKind

MAX_ADDRESS_LENGTH = 8_192

_PICTURES = (
    "tpc.googlesyndication.com",
    "s0.2mdn.net",
    "i.ytimg.com",
    *(f"i{number}.ytimg.com" for number in range(1, 10)),
    "lh3.googleusercontent.com",
    *(f"encrypted-tbn{number}.gstatic.com" for number in range(4)),
)
HOSTS = {
    PreviewKind.IMAGE: tuple(f"https://{host}/" for host in _PICTURES),
    PreviewKind.SCRIPT: ("https://displayads-formats.googleusercontent.com/",),
    PreviewKind.PAGE: ("https://tpc.googlesyndication.com/archive/sadbundle/",),
}


def is_picture(url: str) -> bool:
    """Return whether this can be a picture of an ad."""
    is_plain = url.isascii() and url.isprintable() and " " not in url
    return is_plain and len(url) <= MAX_ADDRESS_LENGTH and url.startswith(HOSTS[PreviewKind.IMAGE])
