"""A large domain's page reads whole only the ads that it shows, and says the same as with all."""

import random
import re
from dataclasses import replace
from datetime import timedelta

import pytest
from sqlalchemy import event

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.days import archive_today
from tests.support.site import ADDRESS, DOMAIN, NOW, a_fetch, an_ad

WINDOW = 20
THINGS = [f"Warm {one}{other} parkas" for one in "BCDFG" for other in "aeuy"]
VIEWS = (
    *("", "sort=newest", "sort=last&all=ads", "all=wordings", "shown=all", "shown=earlier"),
    *("shown=new", "format=image", "advertiser=AR2", "country=DE", "place=/1&shown=all"),
    f"on={archive_today() - timedelta(days=12)}",
)


class Whole(Catalogue):
    """Never leaves it at outlines."""

    def domain_page(self, query, *, outlined=False):
        return super().domain_page(query)


@pytest.fixture(scope="module")
def stored(shared_site):
    """Ads of three advertisers and two checks: unread ones, banners, and wordings in succession."""
    shared_site.clear()
    draw, ads, said = random.Random(1), [], []
    for number in range(120):
        thing = draw.randrange(len(THINGS))
        last = NOW - timedelta(days=thing * 2, minutes=number)
        ad = replace(
            an_ad(1),
            advertiser_id=f"AR{draw.randrange(3)}",
            creative_id=f"CR{number}",
            format=AdFormat.IMAGE if number % 4 == 0 else AdFormat.TEXT,
            first_shown=last - timedelta(days=5),
            last_shown=last,
            days_shown=draw.randrange(1, 300),
        )
        ads.append(ad)
        said.append(THINGS[thing])
    checks = a_fetch(id=2), a_fetch(id=1, finished_at=NOW - timedelta(days=2))
    shared_site.store(*checks, ads=ads[::2], new=ads[1::2], count=len(ads), advertisers=3)
    for number, (ad, headline) in enumerate(zip(ads, said, strict=True)):
        where = {"countries": draw.choice([None, ["DE"], ["DE", "US"]])}
        if ad.format is AdFormat.IMAGE:
            shared_site.say(ad, b"%d" % number, look=draw.choice([0, 1, 255, -1]), **where)
        elif number % 7:
            landing = f"https://{DOMAIN}/{len(headline) % 2}?click={number}"
            shared_site.say(ad, headline=headline, landing_url=landing, **where)
    return shared_site


@pytest.fixture(scope="module")
def browsers(stored):
    catalogues = Catalogue(stored.engine, window=WINDOW), Whole(stored.engine, window=WINDOW)
    sites = [stored.variant(replace(stored.services, catalogue=one)) for one in catalogues]
    return [site.signed_in() for site in sites]


def main_of(browser, address):
    response = browser.get(address)
    assert response.status_code == 200
    return re.sub(r'<input type="hidden" name="csrf[^>]*>', "", response.text.partition("<main")[2])


@pytest.mark.proof
@pytest.mark.ci_cases("", "format=image", "sort=last&all=ads", "sort=newest")
@pytest.mark.parametrize("view", VIEWS)
def test_the_page_is_the_same_as_with_all_ads_whole(browsers, view):
    outlined, whole = (main_of(browser, f"{ADDRESS}?{view}") for browser in browsers)

    assert outlined == whole


@pytest.mark.proof
def test_so_is_an_update_that_keeps_late_rows_in_their_places(browsers):
    address = f"{ADDRESS}/progress?content=old&keep_ads=CR3+CR2+CR8&keep_wordings=CR5+CR9"

    outlined, whole = (main_of(browser, address) for browser in browsers)

    assert outlined == whole != main_of(browsers[0], f"{ADDRESS}/progress?content=old")


def test_these_ads_have_unread_ones(browsers):
    page = main_of(browsers[0], f"{ADDRESS}?all=wordings")

    assert "have no preview yet" in page


@pytest.mark.proof
def test_only_what_is_shown_is_read_whole(stored):
    catalogue = Catalogue(stored.engine, window=WINDOW)
    browser = stored.variant(replace(stored.services, catalogue=catalogue)).visitor()
    faces = []

    def count(_connection, _cursor, _statement, values, *_rest):
        faces.extend(dict(values or {}).get("creative_ids", ()))

    event.listen(stored.engine, "before_cursor_execute", count)
    try:
        browser.get(f"{ADDRESS}?shown=all")
    finally:
        event.remove(stored.engine, "before_cursor_execute", count)

    assert 0 < len(faces) < len(catalogue.domain_page(DomainQuery(DOMAIN)).matches.full_ads)
