"""The rows of invented domains: their checks, advertisers and ads, and what the ads say.

Thirty domains are a market. They share resellers and name each other's brands, and their rows are
the same however many other markets there are. Only `MARKETPLACE` advertises in all markets.
"""

import re
from bisect import bisect_left
from collections import defaultdict
from datetime import timedelta
from functools import cache
from hashlib import sha256
from io import BytesIO
from random import Random

from PIL import Image

from tests.bench.used_site.wordings import BRANDS, domain_of, invent_range, invent_wording

MARKET = 30
"""Domains of one market, the largest first: from 12,000 ads to 100."""
DOMAINS = [domain_of(brand) for brand in BRANDS]
MARKETPLACE = f"AR{9:020}"
CHECKED_DAYS_AGO = (*range(364, 14, -7), *range(14, -1, -1))

_LARGEST, _FALL = 12_150, 1.4
_ACTIVE, _READ_OF_LAST_YEAR, _WITH_COUNTRIES = 0.09, 0.44, 0.1
_RESELLERS, _ADS_PER_WORDING = 150, 4
_TRADES = ("Media", "Digital", "Trading", "Deals", "Marketing", "Retail", "Partners", "Outlet")
_FORMS = {"GB": "Ltd", "DE": "GmbH", "US": "Inc.", "FR": "SAS", "NL": "B.V."}
_SCRIPT = (
    "https://displayads-formats.googleusercontent.com/ads/preview/content.js?client=ads-integrity-"
    "transparency&obfuscatedCustomerId={0}&creativeId={0}&sig={0:064x}"
)
_PICTURE = "https://tpc.googlesyndication.com/archive/simgad/{0}"


def owner_of(number):
    """Return the ID of the advertiser who owns the domain with this number."""
    return f"AR1{number:019}"


def reseller_of(market, number):
    """Return the ID of an advertiser who pays for several domains; the first for the most."""
    return f"AR2{market:09}{number:010}"


def check_of(number, check=-1):
    """Return the ID of a domain's check, by default of its last."""
    return check % len(CHECKED_DAYS_AGO) * len(DOMAINS) + number + 1


def invent_markets(markets, now):
    """Return the rows of each table, in the order in which a year of checks would write them."""
    rows = defaultdict(list)
    rows["advertisers"].append(_advertiser(Random(0), MARKETPLACE, "Everything Market", now))
    for market in range(markets):
        random = Random(f"market {market}")
        for number in range(_RESELLERS):
            name = f"{invent_range(random)[1][0]} {random.choice(_TRADES)}"
            rows["advertisers"].append(_advertiser(random, reseller_of(market, number), name, now))
    for number in range(markets * MARKET):
        _invent_domain(rows, number, now)
    rows["fetches"].sort(key=lambda row: row["id"])
    rows["ads"].sort(key=lambda row: row["first_fetch_id"])
    rows["ad_content"].sort(key=lambda row: row["read_at"])
    return rows


def _invent_domain(rows, number, now):
    random, (market, rank) = Random(number), divmod(number, MARKET)
    domain, size = DOMAINS[number], int(_LARGEST / (rank + 1) ** _FALL)
    last = now - timedelta(hours=1, minutes=number)
    checks = [last - timedelta(days) for days in CHECKED_DAYS_AGO]
    resellers = [
        reseller_of(market, int(_RESELLERS * random.random() ** 2))
        for _ in range(int(size**0.5 / 2))
    ]
    payers = [owner_of(number), *resellers, MARKETPLACE]
    ads = [_ad(random, number, serial, payers=payers, checks=checks) for serial in range(size)]
    rows["advertisers"].append(_advertiser(random, owner_of(number), BRANDS[number], now))
    rows["domains"].append(
        {
            "domain": domain,
            "created_at": checks[0],
            **dict.fromkeys(("checked_at", "attempted_at", "mark", "walked_at"), last),
            "complete_fetch_id": check_of(number),
            "walked_ads": size,
        }
    )
    rows["fetches"] += _fetches(number, checks, ads)
    rows["ads"] += ads
    _read(rows, random, number, ads=ads, checks=checks)


def _advertiser(random, advertiser, name, now):
    country = random.choice(list(_FORMS))
    return {
        "advertiser_id": advertiser,
        **dict.fromkeys(("name", "legal_name"), f"{name} {_FORMS[country]}"),
        "country": country,
        "verified": True,
        "first_seen_at": now - timedelta(365),
        "profile_at": now,
    }


def _ad(random, number, serial, *, payers, checks):
    """Return an ad of the last four years. Most are the owner's, and most ran for a few weeks."""
    ended = 0 if random.random() < _ACTIVE else random.uniform(1, 1460)
    days = 1 + int(400 * random.random() ** 3)
    last_shown = checks[-1] - timedelta(ended, hours=2)
    first_shown = last_shown - timedelta(days - 1, hours=random.uniform(0, 20))
    creative, is_picture = number * 10**6 + serial, serial % 2
    return {
        "domain": DOMAINS[number],
        "advertiser_id": payers[int(len(payers) * random.random() ** 6)],
        "creative_id": f"CR{creative * 7_919_000_000_031 % 10**20:020}",
        "format": random.choice((1, 1, 1, 1, 2, 3)),
        "first_shown": first_shown,
        "last_shown": last_shown,
        "days_shown": days,
        "preview_kind": 1 if is_picture else 2,
        "preview_url": (_PICTURE if is_picture else _SCRIPT).format(10**12 + creative),
        "preview_width": 348 if is_picture else None,
        "preview_height": 209 if is_picture else None,
        "first_fetch_id": check_of(number, bisect_left(checks, first_shown)),
        "last_fetch_id": check_of(number),
    }


def _fetches(number, checks, ads):
    firsts = sorted(ad["first_fetch_id"] for ad in ads)
    for check, finished in enumerate(checks):
        key = check_of(number, check)
        found = bisect_left(firsts, key + 1)
        yield {
            "id": key,
            "domain": DOMAINS[number],
            "state": "done",
            "reason": "schedule",
            **dict.fromkeys(("asked_at", "started_at"), finished - timedelta(seconds=40)),
            "finished_at": finished,
            **dict.fromkeys(("found", "total_lower", "total_upper"), found),
            "pages": found // 100 + 1,
            "new": found - bisect_left(firsts, key),
            "unseen": 0,
        }


def _read(rows, random, number, *, ads, checks):
    """Give words or a picture to all active ads, and to some that ended during the year."""
    first = number - number % MARKET
    sold, rivals, said = invent_range(random), BRANDS[first : first + MARKET], {}
    for ad in sorted(ads, key=lambda ad: ad["first_shown"]):
        is_active = ad["last_shown"] > checks[-1] - timedelta(31)
        is_recent = ad["last_shown"] > checks[0]
        if not (is_active or (is_recent and random.random() < _READ_OF_LAST_YEAR)):
            continue
        payer = ad["advertiser_id"]
        if payer not in said or random.random() < 1 / _ADS_PER_WORDING:
            words = invent_wording(random, BRANDS[number], sold, rivals)
            body = _webp() + ad["creative_id"].encode()
            picture = {"hash": sha256(body).digest(), "body": body, "width": 348, "height": 209}
            rows["pictures"].append(picture)
            said[payer] = words, picture["hash"], random.getrandbits(63)
        read_at = checks[bisect_left(checks, ad["first_shown"])] + timedelta(minutes=5)
        rows["ad_content"].append(_content(random, ad, said[payer]) | {"read_at": read_at})


def _content(random, ad, said):
    words, picture, look = said
    has_words = ad["format"] == 1 or ad["preview_kind"] == 2
    has_picture = ad["format"] != 1 or ad["preview_kind"] == 1
    is_placed = random.random() < _WITH_COUNTRIES
    return {
        **{name: ad[name] for name in ("domain", "advertiser_id", "creative_id")},
        **(words if has_words else dict.fromkeys(words) | {"sitelinks": []}),
        "state": "read",
        "read_from": re.sub(r".*&(creativeId=\d+).*", r"\1", ad["preview_url"]),
        "source": ("picture", "script")[ad["preview_kind"] - 1] if has_words else None,
        "picture": picture if has_picture else None,
        "look": look if has_picture else None,
        "countries": random.sample(list(_FORMS), 2) if is_placed else None,
        "looked_up": ["*"] if is_placed else [],
    }


@cache
def _webp():
    """Return a picture that is too large to be stored within its row, like real ones."""
    file = BytesIO()
    Image.effect_mandelbrot((348, 209), (-2, -1, 1, 1), 60).save(file, "WEBP", quality=90)
    return file.getvalue()
