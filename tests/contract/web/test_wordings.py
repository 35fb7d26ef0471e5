"""Wordings, cards, filters and files count every ad that was read, and say how many that is."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainQuery
from ppcfetch.catalogue.wordings import group_into_cards, wordings
from ppcfetch.days import archive_today
from tests.support.site import ADDRESS, DOMAIN, NOW, a_fetch, an_ad

pytestmark = pytest.mark.proof

AGES = (*range(1, 5), *range(10, 26), 33, 34, *range(50, 58))
"""Twenty active ads, four of them new; two gone quiet; eight older ones."""


@pytest.fixture(scope="module")
def site(shared_site):
    """A domain with six times as many ads as a page looks at. A fifth of them is unread."""
    shared_site.clear()
    ads = [an_ad(age, format=AdFormat.TEXT, days_shown=age) for age in AGES]
    ads[18] = replace(ads[18], first_shown=NOW - timedelta(days=900))
    ads[-2] = replace(ads[-2], first_shown=None, advertiser_id="AR9")
    shared_site.store(a_fetch(), ads=ads, count=len(ads), advertisers=2)
    for place, ad in enumerate(ads):
        if place % 5 < 4:
            shared_site.say(
                ad,
                headline="Tents" if place % 2 else "Parkas",
                source="script" if place % 2 else "picture",
                countries=["US"] if place in {16, 18} else None,
                looked_up=["*"] if place in {16, 18} else [],
                landing_url=f"https://{DOMAIN}/{place % 2}?click={place}",
            )
    catalogue = Catalogue(shared_site.engine, window=5)
    return shared_site.variant(replace(shared_site.services, catalogue=catalogue))


def tabs(site, shown):
    pages = (site.visitor().get(f"{ADDRESS}?shown={shown}{tab}") for tab in ("&all=wordings", ""))
    return [page.text.partition('id="ads"')[2] for page in pages]


def said(choice):
    groups = [*wordings(choice.full_ads), *group_into_cards(choice.full_ads)]
    return {
        (frozenset(same.ids), same.count, same.first_shown, same.last_shown, same.days_shown)
        for same in groups
        if same.content.wording
    }


@pytest.mark.ci_cases("new")
@pytest.mark.parametrize("shown", Shown)
def test_the_window_changes_no_count_and_no_date(site, shown):
    past = archive_today() - timedelta(days=12)
    for more in ({}, {"country": "US"}, {"place": "/1"}, {"advertiser_id": "AR9"}, {"on": past}):
        query = DomainQuery(DOMAIN, shown, **more)
        narrow, whole = (
            Catalogue(site.engine, window=window).domain_page(query).matches for window in (2, 99)
        )

        assert said(narrow) == said(whole), more
        assert (narrow.with_words, narrow.coverage) == (whole.with_words, whole.coverage), more


def test_table_cards_and_api_agree_and_name_their_basis(site):
    table, cards = tabs(site, "active")
    api = site.visitor().get(f"/api/v1{ADDRESS}").json

    assert "Words known for 16 of 20 ads. 4 have no preview yet." in table
    assert re.findall(r'"×">(\d+)', table) == re.findall(r"(\d+) versions", cards) == ["8", "8"]
    assert ([one["ads"] for one in api["wordings"]], api["words_known"]) == ([8, 8], 16)
    assert table.count("read from a picture") == cards.count("read from a picture") == 1


def test_earlier_ads_have_wordings_and_say_when_they_ended(site):
    table, cards = tabs(site, "earlier")

    assert "Words known for 8 of 10 ads." in table
    assert "last shown <time" in cards
    assert "since <time" not in cards


def test_a_country_finds_old_ads_and_says_how_few_have_one(site):
    browser = site.visitor()

    assert (
        "United States, at some time: at least 2 of 20 ads shown in the last 30 days</h2>"
        in browser.get(f"{ADDRESS}?country=united+states").text
    )
    assert browser.get(f"{ADDRESS}/ads.csv?country=US").text.count(",US,") == 2
    assert "France: none found so far</h2>" in browser.get(f"{ADDRESS}?country=FR").text


@pytest.mark.parametrize(
    ("shown", "count"), [("active", 20), ("new", 4), ("quiet", 2), ("earlier", 10), ("all", 30)]
)
def test_the_api_lists_the_ads_of_each_figure(site, shown, count):
    ads, after = [], ""
    while after is not None:
        page = site.visitor().get(f"/api/v1{ADDRESS}/ads?shown={shown}&limit=3&after={after}").json
        ads, after = ads + page["ads"], page["next"]

    assert len({ad["ad_id"] for ad in ads}) == len(ads) == count


@pytest.mark.quick
def test_the_api_tells_active_advertisers_from_all(site):
    [row] = site.visitor().post("/api/v1/lookup", json={"domains": [DOMAIN.name]}).json["domains"]

    assert (row["advertisers"], row["active_advertisers"]) == (2, 1)


def test_the_date_of_a_wording_says_that_it_covers_only_the_selected_ads(site):
    page = site.visitor().get(f"{ADDRESS}?all=wordings").text

    assert ">These ads first shown<" in page
    assert 'data-before="these ads since "' in page
