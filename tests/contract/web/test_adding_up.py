"""A domain's page has one count. Formats and advertisers add up to it, and each opens its ads."""

from dataclasses import replace
from datetime import timedelta

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.days import archive_day, archive_today
from ppcfetch.events.activity import count_queued
from ppcfetch.formatting import day, day_in_words
from tests.contract.pages_rig import ad, fetched, lease_of, page, walk
from tests.contract.web.test_offers import ago, rows_in, texts
from tests.contract.web.test_running_ads import select
from tests.support.domain_page import latest_news
from tests.support.site import BOB, send

pytestmark = pytest.mark.proof

SHOP = "oak.example"
PAGE = f"/domains/{SHOP}"
OWNER, AGENCY, RESELLER = (f"AR{number:020}" for number in (1, 2, 3))
NAMES = {OWNER: "Oak Ltd", AGENCY: "Bright Media", RESELLER: "Summit Resale"}
NUMBERS = "#running a, .keys a, .payers .figure"


def ads_of(payer, numbers, first=200, last=0, *, ad_format=AdFormat.TEXT):
    days = {"first_shown": ago(first), "last_shown": ago(last), "days_shown": first - last + 1}
    who = {"advertiser_id": payer, "advertiser_name": NAMES.get(payer, f"Dealer {payer[-3:]}")}
    return [ad(number, format=ad_format, **who, **days) for number in numbers]


def check(site, *ads, at=None):
    fetched(site.engine, *ads, domain=SHOP, at=at)
    count_queued(site.engine, timedelta(minutes=1))


def read(site, *ads):
    """Give each ad its own words, and so its own card."""
    for one in ads:
        letters = "".join(chr(ord("a") + int(digit)) for digit in one.creative_id[-2:])
        site.say(one, domain=SHOP, headline=f"Sofa {letters}")


RUNNING = [
    *ads_of(OWNER, range(6)),
    *ads_of(OWNER, range(10, 13), first=9, last=2, ad_format=AdFormat.VIDEO),
    *ads_of(AGENCY, range(20, 24), ad_format=AdFormat.IMAGE),
]
ENDED = [*ads_of(OWNER, range(30, 35), last=6), *ads_of(RESELLER, (40, 41), first=20, last=9)]
REMOVED = ads_of(AGENCY, (50, 51), last=1, ad_format=AdFormat.IMAGE)


@pytest.fixture
def ada(site):
    check(site, *RUNNING, *ENDED, *REMOVED, at=ago(1))
    check(site, *RUNNING, *ENDED)
    read(site, *RUNNING, *ENDED, *REMOVED)
    return site.signed_in()


def ids_of(ads):
    return sorted(one.creative_id for one in ads)


def shown_at(browser, address):
    links = select(browser, address, "ul.ads .face a[href^='/ads/']")
    return sorted(link["href"].split("/")[-1] for link in links)


@pytest.mark.soak
@pytest.mark.parametrize("window", [300, 13])
def test_each_number_opens_exactly_its_ads(site, ada, window):
    """In the smaller window, the page treats the domain as a large one."""
    catalogue = Catalogue(site.engine, window=window)
    browser = site.variant(replace(site.services, catalogue=catalogue)).visitor()
    text, video, image = RUNNING[:6], RUNNING[6:9], RUNNING[9:]
    wanted = (RUNNING, text, image, video, text + video, image)

    links = select(browser, PAGE, NUMBERS)

    assert texts(browser, PAGE, NUMBERS) == [
        *("13 running ads", "Text 6", "Image 4", "Video 3", "9", "4")
    ]
    for link, ads in zip(links, wanted, strict=True):
        query = link["href"].removesuffix("#ads").removeprefix(PAGE)
        assert texts(browser, PAGE + query, "#ads") == [f"{len(ads)} running ads"]
        assert shown_at(browser, f"{PAGE}{query}&all=ads") == ids_of(ads)
        assert shown_at(browser, f"{PAGE}/ads{query}") == ids_of(ads)
        assert texts(browser, f"{PAGE}/ads{query}", "h1") == [f"{len(ads)} ads"]
        rows = rows_in(browser.get(f"{PAGE}/ads.csv{query}"))
        assert sorted(row["ad_id"] for row in rows) == ids_of(ads)
        assert len(browser.get(f"/api/v1{PAGE}/ads{query}").json["ads"]) == len(ads)


@pytest.mark.soak
def test_only_the_bare_page_starts_with_the_running_ads(ada):
    chosen = ".filters [selected]"

    assert texts(ada, PAGE, chosen) == ["Running now", "Newest first"]
    assert set(ids_of(RUNNING[6:9])) <= set(shown_at(ada, PAGE)) <= set(ids_of(RUNNING))
    for query in ("all=ads", "sort=longest", "format=hologram"):
        assert texts(ada, f"{PAGE}?{query}", chosen) == ["In the last 30 days", "Longest running"]
        assert texts(ada, f"{PAGE}?{query}", "#ads") == ["22 ads shown in the last 30 days"]
    assert len(rows_in(ada.get(f"{PAGE}/ads.csv"))) == 22


@pytest.mark.soak
def test_without_running_ads_the_last_ones_are_shown(site):
    last = ads_of(OWNER, range(9), first=300, last=50)
    ads = [*last, *ads_of(OWNER, range(10, 20), last=90)]
    check(site, *ads)
    read(site, *ads)
    visitor = site.visitor()

    assert texts(visitor, PAGE, "#ads") == ["The last ads shown"]
    assert shown_at(visitor, PAGE) == ids_of(last)
    assert texts(visitor, PAGE, f"{NUMBERS}, .idle bdi") == ["Oak Ltd"]
    assert not select(visitor, PAGE, "meta[name=robots]")


@pytest.mark.soak
def test_an_advertiser_without_running_ads_stays_in_sight_unless_it_is_accepted(ada):
    def idle_as(verdict):
        send(ada, f"{PAGE}/verdicts", PAGE, advertiser=RESELLER, verdict=verdict)
        return texts(ada, PAGE, ".idle :is(bdi, .warn, .dim)")

    assert idle_as("") == ["Summit Resale", "Not reviewed"]
    assert idle_as("other") == ["Summit Resale", "Somebody else"]
    assert idle_as("partner") == []


def test_two_hundred_advertisers_add_up_and_the_smallest_warning_is_in_sight(site):
    dealers = [f"AR{number:020}" for number in range(100, 300)]
    ads = [one for at, key in enumerate(dealers) for one in ads_of(key, [100 + at], 400 - at)]
    check(site, *ads_of(OWNER, range(9)), *ads)
    ada, table = site.signed_in(), f"{PAGE}?all=payers"
    send(ada, f"{PAGE}/verdicts", PAGE, advertiser=dealers[99], verdict="other")
    pages = [texts(ada, f"{table}&page={number}", "td.key") for number in range(1, 7)]

    assert texts(ada, PAGE, "#running b, .payers .figure") == ["209", "9", *["1"] * 7, "193"]
    assert texts(ada, PAGE, ".payers li:has(.warn) bdi")[0] == "Dealer 199"
    assert sum(int(ads) for one in pages[:5] for ads in one) == 209
    assert pages[5] == pages[4] == ["1"]


@pytest.mark.soak
def test_every_advertiser_of_the_last_30_days_is_in_the_table(site):
    dealers = [f"AR{number:020}" for number in range(100, 300)]
    ads = [one for at, key in enumerate(dealers) for one in ads_of(key, [100 + at], 400 - at, 10)]
    check(site, *ads_of(OWNER, range(9)), *ads)
    ada = site.signed_in()

    pages = [texts(ada, f"{PAGE}?all=payers&page={number}", "td.key") for number in range(1, 6)]

    assert [len(one) for one in pages] == [50, 50, 50, 50, 1]


@pytest.mark.soak
def test_until_a_check_is_counted_the_count_shows_its_date(site, ada):
    assert not select(ada, PAGE, "#counted")

    walk(site.engine, lease_of(site.engine, SHOP), [page(*ads_of(OWNER, [60], first=0))])

    assert texts(ada, PAGE, "#running b, .payers .figure") == ["13", "9", "4"]
    assert texts(ada, PAGE, "#counted")[0].startswith("Counted on")


@pytest.mark.soak
def test_an_old_count_opens_none_of_the_ads_that_began_later(site):
    check(site, *ads_of(OWNER, range(2), last=9), at=ago(9))
    walk(site.engine, lease_of(site.engine, SHOP), [page(*ads_of(OWNER, [60], first=2))])
    visitor = site.visitor()

    [heading] = texts(visitor, f"{PAGE}?shown=running", "#ads")

    assert heading.startswith("2 running ads on ")
    assert shown_at(visitor, f"{PAGE}/ads?shown=running") == ["CR0000", "CR0001"]
    assert len(rows_in(visitor.get(f"{PAGE}/ads.csv?shown=running"))) == 2


def test_figures_that_an_earlier_release_has_left_behind_are_not_used(site, ada):
    site.run("UPDATE domain_activity SET fetch_id = fetch_id - 1")

    assert texts(ada, PAGE, ".beside .head p") == ["From the ads found so far"]


@pytest.mark.soak
def test_routine_new_ads_are_news_only_if_nothing_else_is_and_read_as_no_count(site):
    ads = [*ads_of(OWNER, [0], 400), *ads_of(OWNER, (1, 2), first=12, last=10)]
    check(site, *ads_of(OWNER, [0], 400, 20), at=ago(20))
    check(site, *ads)
    alone = latest_news(site.visitor(), PAGE)

    check(site, *ads, *ads_of(AGENCY, [3], first=0))

    assert alone == ["New ads: 2 ads began, counting any that have ended since"]
    assert latest_news(site.visitor(), PAGE) == ["New advertiser: Bright Media, 1 ad"]


def test_new_ads_of_several_days_say_how_many_days(site):
    ads = [*ads_of(OWNER, range(20), 400), *ads_of(OWNER, [30], first=12)]
    check(site, *ads_of(OWNER, range(20), 400, 20), at=ago(20))
    check(site, *ads, *ads_of(OWNER, [31], first=2))

    assert latest_news(site.visitor(), PAGE) == [
        "New ads: 2 ads began over 11 days, counting any that have ended since"
    ]


def test_new_ads_are_a_minimum_while_the_listing_keeps_breaking_off(site):
    check(site, *ads_of(OWNER, [0], 400, 20), at=ago(20))
    check(site, *ads_of(OWNER, [0], 400), *ads_of(OWNER, (1, 2), first=12, last=10))
    site.run("UPDATE domains SET stays_short = true")

    assert latest_news(site.visitor(), PAGE) == [
        "New ads: At least 2 ads began, counting any that have ended since"
    ]


@pytest.mark.ci_cases("8-True")
@pytest.mark.parametrize(("removed", "is_marked"), [(2, False), (8, True)])
def test_a_removal_that_the_chart_marks_last_is_among_the_latest(site, removed, is_marked):
    gone = ads_of(OWNER, range(20, 20 + removed), 400, 60)
    check(site, *ads_of(OWNER, range(9), 400, 60), *gone, at=ago(60))
    check(site, *ads_of(OWNER, range(9), 400, 59), at=ago(59))
    check(site, *ads_of(OWNER, range(9), 400))
    visitor, card = site.visitor(), "Removal: 8 running ads left Google’s archive, which gives no"

    assert ("8 ads left the archive" in visitor.get(PAGE).text) == is_marked
    assert latest_news(visitor, PAGE) == [f"{card} reason"] * is_marked
    assert latest_news(visitor, f"{PAGE}?on={ago(70).date()}") == []


def test_a_page_says_that_replaced_ads_are_still_in_its_count(site):
    check(site, *ads_of(OWNER, range(22), last=2), *ads_of(OWNER, range(30, 52), first=2))

    when = day_in_words(archive_day(ago(2)), archive_today())
    assert texts(site.visitor(), PAGE, "#running, #comparison span") == [
        "44 running ads",
        f"44 running ads (about 22 before); 22 replaced on {when}",
    ]


def test_the_newest_event_is_among_the_latest_however_small(site):
    ads = ads_of(OWNER, [0], 400)
    check(site, *ads_of(OWNER, [0], 400, 25), at=ago(25))
    for number, (first, count) in enumerate([(20, 4), (15, 3), (10, 2), (1, 1)], start=4):
        ads += ads_of(f"AR{number:020}", range(10 * number, 10 * number + count), first)
    check(site, *ads)

    news = latest_news(site.visitor(), PAGE)

    assert news[0].startswith("Launch:"), "the biggest comes first"
    assert (len(news), news[1]) == (3, "New advertiser: Dealer 007, 1 ad")


def test_an_advertiser_has_the_same_page_even_if_its_ads_name_no_domain(site):
    fetched(site.engine, *RUNNING[:9], domain=OWNER)
    count_queued(site.engine, timedelta(minutes=1))
    visitor, address = site.visitor(), f"/advertisers/{OWNER}"

    [count, *_formats] = select(visitor, address, NUMBERS)

    assert texts(visitor, address, NUMBERS) == ["9 running ads", "Text 6", "Video 3"]
    assert texts(visitor, count["href"], "#ads") == ["9 running ads"]
    assert "names a domain" in texts(visitor, address, ".beside")[0]


@pytest.mark.ci_cases("300")
@pytest.mark.parametrize("window", [300, 2])
def test_a_new_copy_of_an_old_ad_comes_first_and_its_card_says_why(site, window):
    old, other, copy = (ads_of(OWNER, [first], first)[0] for first in (90, 20, 3))
    check(site, old, other, copy)
    for one, headline in ((old, "Sofas"), (other, "Beds"), (copy, "Sofas")):
        site.say(one, domain=SHOP, headline=headline)
    catalogue = Catalogue(site.engine, window=window)
    browser = site.variant(replace(site.services, catalogue=catalogue)).visitor()

    assert texts(browser, PAGE, ".ad .headline") == ["Sofas", "Beds"]
    began, copied, alone = (day(archive_day(one.first_shown)) for one in (old, copy, other))
    assert texts(browser, PAGE, ".ad > p .dim") == [
        f"2 versions, latest began {copied.rpartition(' ')[0]}",
        f"since {alone}",
    ]
    assert select(browser, PAGE, ".ad span[title]")[0]["title"] == f"The first began on {began}."
    assert texts(browser, f"{PAGE}?shown=running&all=wordings", "tbody th[dir]") == [
        "Beds",
        "Sofas",
    ]


@pytest.mark.soak
def test_an_unchecked_advertiser_has_the_running_ads_of_the_domains_page(site, ada):
    address, figures = f"/advertisers/{OWNER}", "[aria-labelledby=domains] td.num a"

    assert texts(ada, address, "thead .num")[:3] == ["Running", "Shown in the last 30 days", "All"]
    assert texts(ada, address, figures) == ["9", "14"]
    assert texts(ada, select(ada, address, figures)[0]["href"], "#ads") == ["9 running ads"]
    assert texts(ada, f"/advertisers/{RESELLER}", "td.key") == ["0"]
    site.run("UPDATE domain_activity SET fetch_id = fetch_id + 1")
    assert texts(ada, address, figures) == ["14"]


def test_only_who_has_given_a_verdict_is_offered_its_removal(site, ada):
    pages, bob = (f"/advertisers/{AGENCY}", f"{PAGE}?all=payers"), site.signed_in(BOB)

    def offers(browser):
        return ["Remove my verdict" in browser.get(one).text for one in pages]

    assert offers(ada) == [False, False]
    send(ada, f"{PAGE}/verdicts", PAGE, advertiser=AGENCY, verdict="partner")
    assert (offers(ada), offers(bob)) == ([True, True], [False, False])


@pytest.mark.soak
def test_the_platform_filter_has_no_figure_that_seems_to_disagree_with_the_count(site, ada):
    address = f"{PAGE}?shown=running&platform=youtube&all=wordings"
    check(site, *RUNNING, *ENDED, *ads_of(OWNER, [60], last=90))

    assert texts(ada, address, "#placements p")[0].startswith("This covers all ads of the last 30")
    assert texts(ada, address, "#basis") == []
    site.run("UPDATE ad_content SET platforms = '{search,youtube}', looked_up = '{search,youtube}'")
    page = site.variant(site.services).visitor().get(f"{PAGE}?shown=running").text
    assert "An ad may be on several platforms, or on none of these." in page


def test_a_landing_page_without_a_path_is_called_the_home_page(site):
    home, sofas, unknown = ads = ads_of(OWNER, range(3))
    check(site, *ads)
    site.say(home, domain=SHOP, headline="Beds", landing_url=f"https://{SHOP}/")
    site.say(sofas, domain=SHOP, headline="Sofas", landing_url=f"https://{SHOP}/sofas")
    site.say(unknown, domain=SHOP, headline="Rugs")
    browser, address = site.visitor(), f"{PAGE}?all=wordings"

    assert sorted(texts(browser, address, "td.place")) == ["", "/sofas", "Home page"]
    assert "Home page 1" in texts(browser, address, ".facets li")
