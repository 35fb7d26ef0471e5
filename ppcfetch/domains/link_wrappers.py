"""Extract the destination from redirect links of mail filters, search engines and social sites.

For example, `https://www.google.com/url?q=https://shop.example` becomes `https://shop.example`.
`DomainName.parse` uses this so that a pasted link gives the advertiser's domain, not the wrapper's.
Links are only decoded, never requested.
"""

import re
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator
from urllib.parse import unquote

from ppcfetch.errors import InvalidDomain
from ppcfetch.formatting import _

MAX_DEPTH = 5
"""How many nested wrappers are removed: each mail filter wraps a forwarded link again."""

# Parts of patterns. Each matches the start of a link, after its scheme and any subdomains.
_GOOGLE = r"google\.(?:com?\.)?[a-z]{2,3}"  # google.com, google.de, google.co.uk
_AD_CLICK = rf"(?:googleadservices\.com/pagead|{_GOOGLE})/aclk"
_AD_SERVER = r"(?:doubleclick|dartsearch)\.net/"
_AD_ARCHIVE = r"adstransparency\.google\.com/"
_BING_AD = r"bing\.com/acli?c?k"  # /aclk or /aclick
# Mail filters.
_SAFE_LINKS = r"safelinks\.protection\.(?:outlook\.com|office365\.us)/"
_PROOFPOINT = r"urldefense\.(?:proofpoint\.com|com|us)/"
_MIMECAST = r"mimecast(?:protect)?\.com/s/"
_CHECK_POINT = r"(?:protect\.checkpoint\.com|url\.avanan\.click)/v"
_FIREEYE = r"protect\d?\.fireeye\.com/(?:v1/)?url"


def _compile_link(pattern: str) -> re.Pattern[str]:
    """Compile a pattern so that it may follow a scheme and up to four subdomains."""
    subdomains = r"(?:[a-z0-9-]{1,63}\.){0,4}"
    return re.compile(rf"(?:https?://)?{subdomains}(?:{pattern})", re.IGNORECASE)


def _query(endpoint: str, parameter: str) -> str:
    """Build a regex that captures `VALUE` in a URL such as `endpoint?a=1&parameter=VALUE`."""
    rest_of_path = r"[^?#]*"
    separator = "&(?:amp;)?"  # A link copied from HTML has &amp; for &.
    # Both repetitions are lazy, so that the first of several such parameters is captured.
    earlier_parameters = f"(?:[^#]*?{separator})??"
    return rf"{endpoint}{rest_of_path}\?{earlier_parameters}(?:{parameter})=([^&#\s]+)"


def _decode_google(target: str) -> str:
    """Decode a parameter that holds a URL; reject a token that only Google can resolve."""
    url = unquote(target)
    if "." not in url or url.startswith(("/goto", "/aclk", "/url")):
        raise _opaque_link_error()
    return url


def _decode_proofpoint(target: str) -> str:
    """Decode Proofpoint's second format, which writes - for % and _ for /."""
    return unquote(target.replace("-", "%").replace("_", "/"))


def _decode_bing(target: str) -> str:
    """Decode Bing's Base64, which has no padding and may follow the marker `a1`."""
    try:
        return urlsafe_b64decode(target.removeprefix("a1") + "==").decode()
    except ValueError:
        raise _opaque_link_error() from None


def _decode_bing_ad(target: str) -> str:
    """Decode the target of an ad, which was URL-encoded before it became Base64."""
    return unquote(_decode_bing(target))


def _decode_host(label: str) -> str:
    """Decode a host packed into one label: `my--shop-example` becomes `my-shop.example`."""
    return "-".join(part.replace("-", ".") for part in label.split("--"))


# Each regex captures a wrapper's encoded destination, and maps to the function that decodes it.
# `str` marks a destination that is not encoded. The first matching regex wins.
_DECODERS: dict[str, Callable[[str], str]] = {
    # Search results and ad clicks.
    _query(f"{_GOOGLE}/(?:url|interstitial)", "url"): _decode_google,
    _query(f"{_GOOGLE}/url", "q"): _decode_google,
    # Only if the value begins with http: otherwise it is a token.
    _query(f"{_GOOGLE}/goto", "(?:url|q)(?==https?[:%])"): _decode_google,
    _query(f"{_GOOGLE}/imgres", "imgrefurl"): _decode_google,
    _query(_AD_CLICK, "adurl"): unquote,
    _query(_AD_SERVER, "ds_dest_url|adurl"): unquote,
    rf"{_AD_SERVER}[^?]*\?(https?[:%].+)": unquote,
    _query(_BING_AD, "u"): _decode_bing_ad,
    _query(_AD_ARCHIVE, "domain"): unquote,
    # Mail filters and trackers.
    _query(_SAFE_LINKS, "url"): unquote,
    _query(r"teams\.cdn\.office\.net/evergreen-assets/safelinks/", "url"): unquote,
    _query(f"{_PROOFPOINT}v1/", "u"): unquote,
    _query(f"{_PROOFPOINT}v2/", "u"): _decode_proofpoint,
    rf"{_PROOFPOINT}v3/__(.+?)(?:__|\Z)": str,
    _query(_MIMECAST, "domain"): unquote,
    _query(r"linkprotect\.cudasvc\.com/url", "a"): unquote,
    _query(r"protection\.sophos\.com/?(?=\?)", "d"): unquote,
    _query(r"trendmicro\.com(?::443)?/wis/clicktime/", "url"): unquote,
    rf"{_CHECK_POINT}\d/(?:\w+/)??___(.+?)(?:___|\Z)": str,
    _query(_FIREEYE, "u"): unquote,
    r"awstrack\.me/L0/([^/]+)": unquote,
    r"secure-web\.cisco\.com/[^/]+/(http.+)": unquote,
    # Social sites and other search engines.
    _query(r"(?:facebook\.com/l\.php|l\.instagram\.com/)", "u"): unquote,
    _query(r"linkedin\.com/(?:redir|safety)/", "url"): unquote,
    _query(r"youtube\.com/redirect", "q"): unquote,
    _query(r"slack-redir\.net/link", "url"): unquote,
    _query(r"duckduckgo\.com/l/", "uddg"): unquote,
    _query(r"bing\.com/ck/a", "u"): _decode_bing,
    # Cached, translated and archived copies of a page.
    rf"{_GOOGLE}/amp/s/(.+)": str,
    r"cdn\.ampproject\.org/[cv]/(?:s/)?(.+)": str,
    _query(rf"translate\.{_GOOGLE}/", "u"): unquote,
    # With the parameter _x_tr_enc or _x_tr_hp, the label alone does not give the host.
    r"([a-z0-9-]{1,63})\.translate\.goog(?:[/?#]|\Z)(?!.*_x_tr_(?:enc|hp)=)": _decode_host,
    r"web\.archive\.org/web/[^/]+/(.+)": str,
}
_WRAPPERS = [(_compile_link(pattern), decode) for pattern, decode in _DECODERS.items()]

_SHORTENERS = """
a.co aka.ms amzn.asia amzn.eu amzn.to app.link apple.co bit.ly bitly.cx bl.ink buff.ly clck.ru
cutt.ly dlvr.it dub.sh ebay.us eepurl.com etsy.me fb.me g.co g.page geni.us goo.gl goo.gle hubs.la
hubs.li hubs.ly ift.tt is.gd j.mp lnkd.in onelink.me ow.ly page.link qrco.de rb.gy rebrand.ly s.id
search.app share.google short.gy shorturl.at t.cn t.co t.ly t1p.de tiny.cc tinyurl.com trib.al v.gd
vk.cc wp.me
"""
_SHORTENER_HOSTS = "|".join(map(re.escape, _SHORTENERS.split()))
_OPAQUE_REDIRECTS = (
    rf"(?:{_SHORTENER_HOSTS})/[\w-]",
    # Google's redirects with a token: /url?TOKEN, /goto/TOKEN and news articles.
    rf"{_GOOGLE}(?::443)?/(?:\w+/){{0,2}}(?:url|goto|i?a?clk|imgres|interstitial|share\.google)/?\?",
    rf"{_GOOGLE}(?::443)?/(?:grounding-api-redirect|amp|goto)/.",
    r"news\.google\.com/(?:rss/)?(?:articles|read)/",
    r"(?<=\.)translate\.goog/",
    # Ad clicks.
    _AD_CLICK,
    _BING_AD,
    rf"{_AD_SERVER}\w",
    r"(?:googlesyndication\.com|syndicatedsearch\.goog|googleadservices\.com)/\w",
    # Mail filters.
    _CHECK_POINT,
    _FIREEYE,
    _MIMECAST,
    _SAFE_LINKS,
    rf"{_PROOFPOINT}v",
    # Newsletters.
    r"list-manage\.com/track/",
    r"sendgrid\.net/(?:ls|wf)/click",
    r"hubspotlinks\.com/\w",
    # Other search engines.
    r"bing\.com/ck/",
    r"duckduckgo\.com/(?:l/|y\.js)",
    r"r\.search\.yahoo\.com/.",
    r"baidu\.com/link\?",
    # Social sites.
    r"facebook\.com/l\.php",
    r"youtube\.com/redirect",
    r"linkedin\.com/(?:redir/|safety/go|slink)",
)
"""Redirects that remain after unwrapping, because only their own server knows the destination."""
_OPAQUE_REDIRECT_PATTERN = _compile_link("|".join(_OPAQUE_REDIRECTS))

_ADVERTISER_PAGE_PATTERN = _compile_link(f"{_AD_ARCHIVE}advertiser/")
_ARCHIVE_SEARCH_PATTERN = _compile_link(rf"{_AD_ARCHIVE}[^?#]*\?.")
_HOST_BEFORE_QUERY = re.compile(r"\A(?:https?://)?[\w.:-]+(?=\?)", re.IGNORECASE)
_EMBEDDED_URL_PATTERN = re.compile(
    # A URL as the value of any parameter, or after a separator: ?next=https://shop.example
    r"(?:(?P<name>[\w.-]{1,40})=|[/?#*_])(?P<address>https?://[^/?#&;*\s]+)"
    # A bare host in a parameter that usually holds a destination: ?to=shop.example
    r"|[?&](?:url|u|to|dest|destination|target|redirect)=(?://)?(?P<host>[\w-]+\.[^/?#&;\s]+)",
    re.IGNORECASE,
)
_REFERRER_PATTERN = re.compile(
    r"utm_.*|.*refer+er.*|ref|ref_.*|.*source.*|src|from|origin", re.IGNORECASE
)
"""Parameters that say where a visitor came from."""


def unwrapped(link: str) -> str:
    """Return the destination of a wrapped link, and any other text unchanged.

    Raises: InvalidDomain if the link does not reveal a domain, as with a URL shortener.
    """
    # Most input is a bare domain, which needs none of the patterns. Only Google Translate wraps a
    # site in a host name.
    if _is_bare_host(link) and not link.endswith(".translate.goog"):
        return link
    link = innermost_link(link)
    if _ADVERTISER_PAGE_PATTERN.match(link):
        raise InvalidDomain(
            _(
                "That link leads to an advertiser in Google’s archive and names no domain:"
                " use the domain that the ads lead to."
            )
        )
    if _ARCHIVE_SEARCH_PATTERN.match(_add_root_slash(link)):
        raise InvalidDomain(_("That link to Google’s archive names no domain."))
    if _OPAQUE_REDIRECT_PATTERN.match(_add_root_slash(link)):
        raise _opaque_link_error()
    return link


def innermost_link(link: str) -> str:
    """Return a link without its wrappers. Raises: InvalidDomain if one is damaged."""
    for _depth in range(MAX_DEPTH):
        destination = _unwrap_once(link)
        if destination is None:
            break
        link = destination
    return link


def _unwrap_once(link: str) -> str | None:
    url = _add_root_slash(link)
    for pattern, decode in _WRAPPERS:
        if match := pattern.match(url):
            return decode(match[1])
    return None


def embedded_urls(link: str) -> Iterator[str]:
    """Yield the URLs and hosts still embedded in an unwrapped link, except referrers.

    They may be the destination of an unknown redirect. `unwrapped` must have accepted the link.
    """
    if _is_bare_host(link):
        return
    # A URL that has passed through two redirects is encoded twice.
    decoded = unquote(unquote(innermost_link(link)))
    for match in _EMBEDDED_URL_PATTERN.finditer(decoded):
        if not _REFERRER_PATTERN.fullmatch(match["name"] or ""):
            yield match["address"] or match["host"]


def _is_bare_host(link: str) -> bool:
    return "/" not in link and "?" not in link


def _add_root_slash(link: str) -> str:
    """Turn `a.example?q=1` into `a.example/?q=1`, the form that the patterns expect."""
    if "?" not in link:
        return link
    return _HOST_BEFORE_QUERY.sub(r"\g<0>/", link)


def _opaque_link_error() -> InvalidDomain:
    return InvalidDomain(_("That link hides where it leads: open it and copy the address."))
