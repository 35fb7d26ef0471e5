"""Links that stand for other links: mail filters, search results and social networks make them."""

import re
from base64 import urlsafe_b64decode
from collections.abc import Callable
from urllib.parse import unquote

from ppcfetch.errors import InvalidDomain
from ppcfetch.words import _

MAX_DEPTH = 5
"""A forwarded mail is wrapped again by each filter."""

_SUBDOMAINS = r"(?:[a-z0-9-]{1,63}\.){0,4}"
_GOOGLE = r"google\.(?:com?\.)?[a-z]{2,3}"
_SAFE_LINKS = r"safelinks\.protection\.(?:outlook\.com|office365\.us)/"
_PROOFPOINT = r"urldefense\.(?:proofpoint\.com|com|us)/"
_MIMECAST = r"mimecast(?:protect)?\.com/s/"
_AD_CLICK = rf"(?:googleadservices\.com/pagead|{_GOOGLE})/aclk"
_ARCHIVE = r"adstransparency\.google\.com/"


def _link(pattern: str) -> re.Pattern[str]:
    return re.compile(rf"(?:https?://)?{_SUBDOMAINS}(?:{pattern})", re.IGNORECASE)


def _query(place: str, parameter: str) -> str:
    return rf"{place}[^?#]*\?(?:[^#]*?&(?:amp;)?)??(?:{parameter})=([^&#\s]+)"


def _hyphens(target: str) -> str:
    return unquote(target.replace("-", "%").replace("_", "/"))


def _base64(target: str) -> str:
    try:
        return urlsafe_b64decode(target.removeprefix("a1") + "==").decode()
    except ValueError:
        raise _hidden() from None


_PATTERNS: dict[str, Callable[[str], str]] = {
    _query(f"{_GOOGLE}/url", "url"): unquote,
    _query(f"{_GOOGLE}/url", "q"): unquote,
    _query(_AD_CLICK, "adurl"): unquote,
    _query(_ARCHIVE, "domain"): unquote,
    _query(_SAFE_LINKS, "url"): unquote,
    _query(r"teams\.cdn\.office\.net/evergreen-assets/safelinks/", "url"): unquote,
    _query(f"{_PROOFPOINT}v1/", "u"): unquote,
    _query(f"{_PROOFPOINT}v2/", "u"): _hyphens,
    rf"{_PROOFPOINT}v3/__(.+?)(?:__|\Z)": str,
    _query(_MIMECAST, "domain"): unquote,
    _query(r"linkprotect\.cudasvc\.com/url", "a"): unquote,
    _query(r"protection\.sophos\.com/?(?=\?)", "d"): unquote,
    _query(r"trendmicro\.com(?::443)?/wis/clicktime/", "url"): unquote,
    r"secure-web\.cisco\.com/[^/]+/(http.+)": unquote,
    _query(r"(?:facebook\.com/l\.php|l\.instagram\.com/)", "u"): unquote,
    _query(r"linkedin\.com/(?:redir|safety)/", "url"): unquote,
    _query(r"youtube\.com/redirect", "q"): unquote,
    _query(r"slack-redir\.net/link", "url"): unquote,
    _query(r"duckduckgo\.com/l/", "uddg"): unquote,
    _query(r"bing\.com/ck/a", "u"): _base64,
    rf"{_GOOGLE}/amp/s/(.+)": str,
    r"web\.archive\.org/web/[^/]+/(.+)": str,
}
_WRAPPERS = [(_link(pattern), decode) for pattern, decode in _PATTERNS.items()]
_OPAQUE = _link(
    r"(?:bit\.ly|t\.co|lnkd\.in|tinyurl\.com|goo\.gl|ow\.ly|buff\.ly|hubs\.l[aiy])/\w"
    r"|list-manage\.com/track/|sendgrid\.net/(?:ls|wf)/click|hubspotlinks\.com/\w"
    rf"|{_SAFE_LINKS}|{_PROOFPOINT}v|{_MIMECAST}|{_AD_CLICK}|{_GOOGLE}/url\?"
)
"""Redirects whose target only their own server knows."""
_ADVERTISER = _link(f"{_ARCHIVE}advertiser/")


def unwrapped(link: str) -> str:
    """Return the link that is meant; any other text as it is. The network is never asked.

    Raises: InvalidDomain if the link stands for something that it does not name.
    """
    if "/" not in link:
        return link
    link = innermost(link)
    if _ADVERTISER.match(link):
        raise InvalidDomain(
            _(
                "That link leads to an advertiser in Google’s archive and names no domain:"
                " use the domain that the ads lead to."
            )
        )
    if _OPAQUE.match(link):
        raise _hidden()
    return link


def innermost(link: str) -> str:
    """Return a link without its wrappers. Raises: InvalidDomain if one is damaged."""
    for _depth in range(MAX_DEPTH):
        for pattern, decode in _WRAPPERS:
            if inside := pattern.match(link):
                link = decode(inside[1])
                break
        else:
            break
    return link


def _hidden() -> InvalidDomain:
    return InvalidDomain(_("That link hides where it leads: open it and copy the address."))
