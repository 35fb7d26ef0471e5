"""Links that stand for other links: mail filters, search results and social networks make them."""

import re
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator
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
_GOOGLE_REDIRECT = (
    rf"{_GOOGLE}(?::443)?/(?:(?:\w+/){{0,2}}(?:url|goto|i?a?clk|imgres|interstitial|share\.google)/?\?"
    r"|(?:grounding-api-redirect|amp|goto)/.)|news\.google\.com/(?:rss/)?(?:articles|read)/"
)
_AD_SERVER = r"(?:doubleclick|dartsearch)\.net/"
_BING_AD = r"bing\.com/acli?c?k"
_CHECK_POINT = r"(?:protect\.checkpoint\.com|url\.avanan\.click)/v"
_FIREEYE = r"protect\d?\.fireeye\.com/(?:v1/)?url"
_ARCHIVE = r"adstransparency\.google\.com/"


def _link(pattern: str) -> re.Pattern[str]:
    return re.compile(rf"(?:https?://)?{_SUBDOMAINS}(?:{pattern})", re.IGNORECASE)


def _query(place: str, parameter: str) -> str:
    return rf"{place}[^?#]*\?(?:[^#]*?&(?:amp;)?)??(?:{parameter})=([^&#\s]+)"


def _address(target: str) -> str:
    """Read a parameter that holds either an address or a token that only Google can read."""
    address = unquote(target)
    if "." not in address or address.startswith(("/goto", "/aclk", "/url")):
        raise _hidden()
    return address


def _hyphens(target: str) -> str:
    return unquote(target.replace("-", "%").replace("_", "/"))


def _base64(target: str) -> str:
    try:
        return urlsafe_b64decode(target.removeprefix("a1") + "==").decode()
    except ValueError:
        raise _hidden() from None


def _dashed_host(label: str) -> str:
    """Read a host that was made into one label: a hyphen for each dot, and two for each hyphen."""
    return "-".join(part.replace("-", ".") for part in label.split("--"))


_PATTERNS: dict[str, Callable[[str], str]] = {
    _query(f"{_GOOGLE}/(?:url|interstitial)", "url"): _address,
    _query(f"{_GOOGLE}/url", "q"): _address,
    _query(f"{_GOOGLE}/goto", "(?:url|q)(?==https?[:%])"): _address,
    _query(f"{_GOOGLE}/imgres", "imgrefurl"): _address,
    _query(_AD_CLICK, "adurl"): unquote,
    _query(_AD_SERVER, "ds_dest_url|adurl"): unquote,
    rf"{_AD_SERVER}[^?]*\?(https?[:%].+)": unquote,
    _query(_BING_AD, "u"): lambda target: unquote(_base64(target)),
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
    rf"{_CHECK_POINT}\d/(?:\w+/)??___(.+?)(?:___|\Z)": str,
    _query(_FIREEYE, "u"): unquote,
    r"awstrack\.me/L0/([^/]+)": unquote,
    r"secure-web\.cisco\.com/[^/]+/(http.+)": unquote,
    _query(r"(?:facebook\.com/l\.php|l\.instagram\.com/)", "u"): unquote,
    _query(r"linkedin\.com/(?:redir|safety)/", "url"): unquote,
    _query(r"youtube\.com/redirect", "q"): unquote,
    _query(r"slack-redir\.net/link", "url"): unquote,
    _query(r"duckduckgo\.com/l/", "uddg"): unquote,
    _query(r"bing\.com/ck/a", "u"): _base64,
    rf"{_GOOGLE}/amp/s/(.+)": str,
    r"cdn\.ampproject\.org/[cv]/(?:s/)?(.+)": str,
    _query(rf"translate\.{_GOOGLE}/", "u"): unquote,
    r"([a-z0-9-]{1,63})\.translate\.goog(?:[/?#]|\Z)(?!.*_x_tr_(?:enc|hp)=)": _dashed_host,
    r"web\.archive\.org/web/[^/]+/(.+)": str,
}
_WRAPPERS = [(_link(pattern), decode) for pattern, decode in _PATTERNS.items()]
_SHORTENERS = """
a.co aka.ms amzn.asia amzn.eu amzn.to app.link apple.co bit.ly bitly.cx bl.ink buff.ly clck.ru
cutt.ly dlvr.it dub.sh ebay.us eepurl.com etsy.me fb.me g.co g.page geni.us goo.gl goo.gle hubs.la
hubs.li hubs.ly ift.tt is.gd j.mp lnkd.in onelink.me ow.ly page.link qrco.de rb.gy rebrand.ly s.id
search.app share.google short.gy shorturl.at t.cn t.co t.ly t1p.de tiny.cc tinyurl.com trib.al v.gd
vk.cc wp.me
"""
_OPAQUE = _link(
    rf"(?:{'|'.join(map(re.escape, _SHORTENERS.split()))})/[\w-]"
    rf"|{_AD_SERVER}\w|{_BING_AD}|{_CHECK_POINT}|{_FIREEYE}|(?<=\.)translate\.goog/"
    r"|list-manage\.com/track/|sendgrid\.net/(?:ls|wf)/click|hubspotlinks\.com/\w"
    rf"|{_SAFE_LINKS}|{_PROOFPOINT}v|{_MIMECAST}|{_AD_CLICK}|{_GOOGLE_REDIRECT}"
    r"|googlesyndication\.com/\w|(?:syndicatedsearch\.goog|googleadservices\.com)/\w"
    r"|bing\.com/ck/|duckduckgo\.com/(?:l/|y\.js)|r\.search\.yahoo\.com/.|baidu\.com/link\?"
    r"|facebook\.com/l\.php|youtube\.com/redirect|linkedin\.com/(?:redir/|safety/go|slink)"
)
"""Redirects whose target only their own server knows."""
_ADVERTISER = _link(f"{_ARCHIVE}advertiser/")
_ARCHIVE_SEARCH = _link(rf"{_ARCHIVE}[^?#]*\?.")
_HOST_BEFORE_QUERY = re.compile(r"\A(?:https?://)?[\w.:-]+(?=\?)", re.IGNORECASE)
_CARRIED = re.compile(
    r"(?:(?P<name>[\w.-]{1,40})=|[/?#*_])(?P<address>https?://[^/?#&;*\s]+)"
    r"|[?&](?:url|u|to|dest|destination|target|redirect)=(?://)?(?P<host>[\w-]+\.[^/?#&;\s]+)",
    re.IGNORECASE,
)
_ORIGIN = re.compile(r"utm_.*|.*refer+er.*|ref|ref_.*|.*source.*|src|from|origin", re.IGNORECASE)
"""Parameters that say where a visitor came from."""


def unwrapped(link: str) -> str:
    """Return the link that is meant; any other text as it is. The network is never asked.

    Raises: InvalidDomain if the link stands for something that it does not name.
    """
    if "/" not in link and "?" not in link and not link.endswith(".translate.goog"):
        return link
    link = innermost(link)
    if _ADVERTISER.match(link):
        raise InvalidDomain(
            _(
                "That link leads to an advertiser in Google’s archive and names no domain:"
                " use the domain that the ads lead to."
            )
        )
    if _ARCHIVE_SEARCH.match(_with_path(link)):
        raise InvalidDomain(_("That link to Google’s archive names no domain."))
    if _OPAQUE.match(_with_path(link)):
        raise _hidden()
    return link


def innermost(link: str) -> str:
    """Return a link without its wrappers. Raises: InvalidDomain if one is damaged."""
    for _depth in range(MAX_DEPTH):
        whole = _with_path(link)
        for pattern, decode in _WRAPPERS:
            if inside := pattern.match(whole):
                link = decode(inside[1])
                break
        else:
            break
    return link


def carried(link: str) -> Iterator[str]:
    """Yield the other addresses in a link that `unwrapped` has accepted."""
    if "/" not in link and "?" not in link:
        return
    for found in _CARRIED.finditer(unquote(unquote(innermost(link)))):
        if not _ORIGIN.fullmatch(found["name"] or ""):
            yield found["address"] or found["host"]


def _with_path(link: str) -> str:
    """Return a link with the slash that may be left out between its host and its query."""
    return _HOST_BEFORE_QUERY.sub(r"\g<0>/", link) if "?" in link else link


def _hidden() -> InvalidDomain:
    return InvalidDomain(_("That link hides where it leads: open it and copy the address."))
