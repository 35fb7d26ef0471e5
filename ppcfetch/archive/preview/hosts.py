"""The allowlist of hosts that serve ad previews. No other preview URL is stored or requested.

The list comes from recorded responses and preview scripts.
"""

from ppcfetch.archive.ad import PreviewKind

MAX_ADDRESS_LENGTH = 8_192

_PICTURE_HOSTS = (
    "tpc.googlesyndication.com",
    "s0.2mdn.net",
    "i.ytimg.com",
    *(f"i{number}.ytimg.com" for number in range(1, 10)),
    "lh3.googleusercontent.com",
    *(f"encrypted-tbn{number}.gstatic.com" for number in range(4)),
)
PREVIEW_URL_PREFIXES = {
    PreviewKind.IMAGE: tuple(f"https://{host}/" for host in _PICTURE_HOSTS),
    PreviewKind.SCRIPT: ("https://displayads-formats.googleusercontent.com/",),
    PreviewKind.PAGE: ("https://tpc.googlesyndication.com/archive/sadbundle/",),
}


def is_picture(url: str) -> bool:
    """Return whether a URL is well-formed and on an allowed picture host."""
    is_well_formed = url.isascii() and url.isprintable() and " " not in url
    return (
        is_well_formed
        and len(url) <= MAX_ADDRESS_LENGTH
        and url.startswith(PREVIEW_URL_PREFIXES[PreviewKind.IMAGE])
    )
