"""Addresses of every GET route, with hits and misses. All are about the first market."""

from datetime import timedelta
from urllib.parse import quote_plus

from ppcfetch.days import archive_today
from tests.bench.request_cost import with_key, with_session
from tests.bench.used_site import ADVERTISER_CHECK
from tests.bench.used_site.market import DOMAINS, MARKETPLACE, check_of, owner_of, reseller_of
from tests.support import routes
from tests.support.site import ADVERTISER, DOMAIN, an_ad
from web.http.visitor import API_PREFIX

WITHOUT_A_MATCH = ("zebrafish", "waterproofing", "quokka nebula xylophone", "jakets")
"""The last gets a spelling suggestion."""
_COMMON = ("delivery", '"free delivery"')
_IN_EVERY_AD = "example"

SHOWS_MORE = {
    "an advertiser of ten times the domains": [
        f"{prefix}/advertisers/{MARKETPLACE}" for prefix in ("", "/api/v1")
    ],
    "ten times the matches, of which 2,000 are counted and sorted": [
        f"{prefix}/search?q={quote_plus(typed)}" for typed in _COMMON for prefix in ("", "/api/v1")
    ],
}
"""Why the answers to some addresses are larger on the whole site."""

_LARGE, _MEDIUM, _SMALL = DOMAINS[0], DOMAINS[8], DOMAINS[29]
_CHECKED, _RESELLER = reseller_of(0, 0), reseller_of(0, 1)

# An ad that uses the brand of the largest domain, and a word that few ads have.
_FOUND = """
SELECT advertiser_id, creative_id, encode(picture, 'hex') AS picture
FROM brand_ads JOIN ad_content USING (advertiser_id, creative_id)
WHERE alert_id = 1 AND picture IS NOT NULL ORDER BY creative_id LIMIT 1
"""
_RARE = """
SELECT min(substring(description FROM 'Discover the ([A-Za-z]+)')) FROM ad_content
WHERE domain = :domain
"""


def addresses_on(site):
    """Return the addresses, each once."""
    (ad,), ((rare,),) = site.run(_FOUND), site.run(_RARE, domain=_MEDIUM)
    hits = {
        str(DOMAIN): _LARGE,
        routes.BUSY: _MEDIUM,
        ADVERTISER: ad.advertiser_id,
        routes.CHECKED: _CHECKED,
        an_ad(1).creative_id: ad.creative_id,
        "s/41": f"s/{check_of(0)}",
        "s/42": f"s/{ADVERTISER_CHECK}",
        "/lists/5": "/lists/1",
        "/secret/": "/offers-1/",
        "/client-secret/": "/client-1/",
        "/table-secret/": "/table-1/",
        "reports/secret": "reports/report-1",
        "stop/secret": "stop/stop-1",
        routes.LINK: "link-2",
        routes.FEED: "00000000-0000-0000-0000-000000000001",
        routes.ROUTES["pictures.show"].address: f"/pictures/{ad.picture}.webp",
        "q=blue": f"q={rare}",
    }
    misses = {str(DOMAIN): "unknown.example", ADVERTISER: f"AR{7:020}", "/lists/5": "/lists/999"}
    examples = [route.address for route in routes.ROUTES.values() if route.method == "GET"]
    variants = (hits, hits | {str(DOMAIN): _SMALL}, hits | misses)
    variants += (hits | {an_ad(1).creative_id: f"CR{7:020}"},)
    found = [_replaced(example, names) for example in examples for names in variants]
    return list(dict.fromkeys([*found, *_with_choices(), *_searches(rare), *_of_operators()]))


def credentials_for(address):
    """Return the headers of somebody who may open an address."""
    if address.startswith(API_PREFIX):
        return with_key("ppcfetch_key-1")
    if address == routes.METRICS.address:
        return dict(routes.METRICS.headers)
    if address.startswith("/ops"):
        return with_session("session-2")
    return with_session("session-1")


def _replaced(address, names):
    for old, new in names.items():
        address = address.replace(old, new)
    return address


def _with_choices():
    day = archive_today() - timedelta(100)
    period = f"from={day}&to={day + timedelta(60)}"
    filters = ("shown=new", "shown=all", "format=video", f"advertiser={MARKETPLACE}", "country=DE")
    filters += ("country=JP", "platform=youtube", f"on={day}", period, "sort=newest")
    for domain in (_LARGE, _MEDIUM):
        for choice in (*filters, "all=ads", "all=wordings", "all=payers"):
            yield f"/domains/{domain}?{choice}"
        yield from (f"/domains/{domain}/ads?{choice}" for choice in filters)
        yield f"/domains/{domain}/history?{period}"
    yield f"/domains/{_LARGE}/verdicts/{owner_of(0)}"
    yield from (f"/domains/{_MEDIUM}/{file}" for file in ("ads.jsonl", "new.json"))
    for advertiser in (owner_of(0), owner_of(29), _CHECKED, _RESELLER, MARKETPLACE):
        yield from (f"{prefix}/advertisers/{advertiser}" for prefix in ("", "/api/v1"))
    for part in ("ads", "ads.csv", "running-ads.csv", "history", "progress", "new.atom"):
        yield f"/advertisers/{_CHECKED}/{part}"
    yield f"/advertisers/{_CHECKED}/fetches/{ADVERTISER_CHECK}"
    yield from (f"/?{choice}" for choice in (f"since={day}", "list=1", "page=2", "after=0"))
    yield from (f"/lists/1?{choice}" for choice in (period, "q=lark", "q=DE", "saved=all"))
    yield from (f"/lists/1/{part}" for part in (f"offers.csv?{period}", "domains.jsonl"))
    yield from (f"/lists/1/report?client={_SMALL}&{period}", f"/api/v1/news?since={day}")
    yield from (f"/brands/{_LARGE}?review=other", f"/compare?domains={'+'.join(DOMAINS[:4])}")
    yield from ("/domains?after=50:", "/domains?by=name", f"/domains?by=name&after={_MEDIUM}")
    yield f"/sitemap-after-{_MEDIUM}.xml"
    yield from ("/search?q=zebrafish", "/domains/larkwod.example", "/nothing/here")


def _searches(rare):
    brand = _MEDIUM.partition(".")[0]
    searches = (rare, brand, "unknown.example", *_COMMON, _IN_EVERY_AD, f"{rare} delivery")
    searches += (f"delivery domain:{_MEDIUM}", f"delivery advertiser:{_RESELLER}")
    searches += (f"{rare} country:DE", f"{rare} -country:DE", f"{rare} -delivery")
    searches += (f"{rare} in:text", "zebrafish delivery", "zebrafish country:DE")
    searches += ('delivery list:"Clients and rivals"', f"domain:{_SMALL}", f"20% domain:{_MEDIUM}")
    for typed in (*WITHOUT_A_MATCH, *searches):
        for path in ("/search", "/api/v1/search", "/suggest"):
            yield f"{path}?q={quote_plus(typed)}"


def _of_operators():
    pages = ("", "/audit", "/dead", "/dead/retry", "/names", "/people", "/people/1", "/workers")
    jobs = ("", "?state=dead", "?state=running", f"?domain={_SMALL}", "?error=zebrafish")
    yield from (f"/ops{page}" for page in (*pages, "/pools/bulk/pause"))
    yield from (f"/ops/jobs{choice}" for choice in (*jobs, f"/{check_of(0)}", "/999999"))
