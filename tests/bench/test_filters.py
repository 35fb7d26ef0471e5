"""What filtered pages cost over two million ads beside what they cost over 20,000."""

from datetime import timedelta
from functools import partial
from statistics import median

from ppcfetch.catalogue.page_token import PageToken
from ppcfetch.catalogue.views import AdSort
from ppcfetch.days import archive_today, start_of
from tests.bench.huge import HUGE, add_domain
from tests.bench.test_pages import open_page, times
from tests.support.site import open_test_site
from web.domain_page.cache import PageCache

MEDIUM = "medium.example"
LIMIT, MAX_BEHIND_LAST_AD = 3, 10
"""Behind a period's last ad, a list passes `MAX_SCANNED_ADS`, more than the smaller domain has."""


def ago(days):
    return archive_today() - timedelta(days=days)


def uncached(site, address):
    """Open a page of which nothing can be remembered."""
    site.app.extensions["ppcfetch.pages"] = PageCache(site.services.catalogue)
    open_page(site, site.visitor(), address)


def test_filtered_pages_over_two_million_ads_against_twenty_thousand(address, valkey_server):
    add_domain(address, MEDIUM, 20_000)
    month = f"from={ago(400)}&to={ago(370)}"
    # No ad of these domains runs for longer than 300 days.
    end = PageToken(AdSort.FIRST_SHOWN, start_of(ago(702)), "A", "C").encoded()
    views = {
        "a month a year ago": f"/domains/{{}}?{month}",
        "the last half year, which has all ads that were read": f"/domains/{{}}?from={ago(182)}",
        "a period without ads": f"/domains/{{}}?from={ago(-30)}&to={ago(-60)}",
        "that month, and no longer active": f"/domains/{{}}?{month}&shown=earlier",
        "a platform": "/domains/{}?platform=youtube&shown=all",
        "the list of that month": f"/domains/{{}}/ads?{month}",
        "behind the last ad of that list": f"/domains/{{}}/ads?{month}&after={end}",
        "the list of a platform": "/domains/{}/ads?platform=youtube",
        "the API for that month": f"/api/v1/domains/{{}}/ads?{month}",
    }
    ratios = {}
    with open_test_site(address, valkey_server.url) as site:
        for name, view in views.items():
            looks = (partial(uncached, site, view.format(one)) for one in (MEDIUM, HUGE))
            few, many = map(median, times(*looks))
            print(f"\nfilters, {name}: {many / few:.2f} times ({many:.0f} against {few:.0f} ms)")
            ratios[name] = many / few
    assert ratios.pop("behind the last ad of that list") <= MAX_BEHIND_LAST_AD
    assert {name: ratio for name, ratio in ratios.items() if ratio > LIMIT} == {}
