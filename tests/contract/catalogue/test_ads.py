"""Lists of ads, single ads, advertisers and searches, on the real database."""

import random
from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

import pytest
from sqlalchemy import Engine

from ppcfetch.archive.ad import Ad, AdFormat
from ppcfetch.catalogue.ads import MAX_COLLECTED_ADS, list_ads
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.catalogue.pages.advertiser import MAX_NAMESAKES
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import AdList, AdQuery, AdSort, CatalogueTotals
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.snapshot import snapshot
from tests.contract.pages_rig import NOON, ad, fetched

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
SHOES = DomainName("shoes.example")
LIMIT = 4
LONG_AGO, BEFORE_ALL = NOON - 9999 * DAY, NOON - 10_000 * DAY

type Read = Callable[[AdQuery], AdList]


def any_ads(seed: int, count: int = 30) -> list[Ad]:
    """Return ads. Many share their dates, and some have none."""
    draw = random.Random(seed)
    return [
        ad(
            number,
            advertiser_id=f"AR{draw.randrange(3):02}",
            advertiser_name="Shoes Ltd",
            format=draw.choice(list(AdFormat)),
            first_shown=draw.choice([None, NOON - draw.randrange(30, 33) * DAY]),
            last_shown=draw.choice([None, NOON - draw.randrange(4) * DAY]),
        )
        for number in range(count)
    ]


def in_order(ads: list[Ad], query: AdQuery) -> list[str]:
    """Return the IDs of the ads that the query wants, in its order."""

    def place(each: Ad) -> tuple[bool, float, str, str]:
        shown = each.last_shown if query.sort is AdSort.LAST_SHOWN else each.first_shown
        when = -shown.timestamp() if shown else 0.0
        return shown is None, when, each.advertiser_id, each.creative_id

    def is_within(each: Ad) -> bool:
        first, last = (shown or LONG_AGO for shown in (each.first_shown, each.last_shown))
        bounds = query.bounds
        return (
            first > (bounds.first_after or BEFORE_ALL)
            and last > (bounds.last_after or BEFORE_ALL)
            and last <= (bounds.last_until or NOON)
        )

    wanted = [
        each
        for each in ads
        if query.format in {None, each.format}
        and query.advertiser_id in {None, each.advertiser_id}
        and is_within(each)
    ]
    return [each.creative_id for each in sorted(wanted, key=place)]


def walked(read: Read, query: AdQuery) -> tuple[list[list[str]], AdQuery]:
    """Return the pages from the first to the last one, and the query of the last one."""
    pages = []
    while True:
        found = read(query)
        pages.append([each.ad.creative_id for each in found.ads])
        if found.older is None:
            return pages, query
        query = replace(query, after=found.older)


def walked_back(read: Read, query: AdQuery) -> list[list[str]]:
    """Return the pages from this one back to the first."""
    pages = []
    while True:
        found = read(query)
        pages.append([each.ad.creative_id for each in found.ads])
        if found.newer is None:
            return pages
        query = replace(query, after=None, before=found.newer)


QUERIES = [
    AdQuery(SHOES),
    AdQuery(SHOES, sort=AdSort.FIRST_SHOWN),
    AdQuery(SHOES, format=AdFormat.VIDEO),
    AdQuery(SHOES, advertiser_id="AR01"),
    AdQuery(SHOES, format=AdFormat.TEXT, advertiser_id="AR02", sort=AdSort.FIRST_SHOWN),
    AdQuery(SHOES, bounds=Bounds(last_after=NOON - 3 * DAY, last_until=NOON - DAY)),
    AdQuery(SHOES, bounds=Bounds(last_until=NOON - DAY)),
    AdQuery(SHOES, bounds=Bounds(first_after=NOON - 32 * DAY), sort=AdSort.FIRST_SHOWN),
]


@pytest.mark.parametrize(
    "few", [pytest.param(MAX_COLLECTED_ADS, id="few"), pytest.param(-1, id="many")]
)
def test_every_ad_is_listed_once_in_order_and_back_again(engine: Engine, few: int) -> None:
    def read(query: AdQuery) -> AdList:
        with snapshot(engine) as connection:
            return list_ads(connection, query, LIMIT, max_collected=few)

    ads = any_ads(seed=1)
    fetched(engine, *ads)
    fetched(engine, *any_ads(seed=2), domain="hats.example")

    for query in QUERIES:
        pages, last = walked(read, query)
        assert [each for one in pages for each in one] == in_order(ads, query)
        assert all(len(one) == LIMIT for one in pages[:-1])
        back = walked_back(read, last)
        assert back[0] == pages[-1]
        assert back[-1] == pages[0]
        if len(back) > 1:
            assert {each for one in back for each in one} == set(in_order(ads, query))


def test_a_list_keeps_its_position_while_newer_ads_arrive(
    engine: Engine, catalogue: Catalogue
) -> None:
    fetched(engine, *(ad(n, last_shown=NOON - n * DAY) for n in range(8)))
    first = catalogue.ads(AdQuery(SHOES), LIMIT)

    fetched(engine, *(ad(100 + n, last_shown=NOON + n * DAY) for n in range(5)))

    second = catalogue.ads(AdQuery(SHOES, after=first.older), LIMIT)
    assert [each.ad.creative_id for each in second.ads] == [f"CR{n:04}" for n in range(4, 8)]


@pytest.mark.quick
def test_an_unknown_domain_or_advertiser_has_no_ads(engine: Engine, catalogue: Catalogue) -> None:
    fetched(engine, ad(1))

    assert catalogue.ads(AdQuery(DomainName("hats.example")), LIMIT).ads == ()
    for unknown in ("AR99", "AR01\0", "'"):
        assert catalogue.ads(AdQuery(SHOES, advertiser_id=unknown), LIMIT).ads == ()


def test_an_ad_is_read_as_it_was_stored(engine: Engine, catalogue: Catalogue) -> None:
    stored = ad(1)
    first = fetched(engine, stored)
    changed = replace(stored, format=AdFormat.IMAGE)
    second = fetched(engine, changed)
    fetched(engine, replace(stored, advertiser_name=None), domain="hats.example")

    found = catalogue.ad("AR01", "CR0001").sightings

    assert [each.domain.name for each in found] == ["hats.example", "shoes.example"]
    stored_ad = found[1]
    assert stored_ad.ad == changed
    assert (stored_ad.first_check_id, stored_ad.last_check_id, stored_ad.changed_check_id) == (
        first,
        second,
        second,
    )
    for advertiser, creative in (("AR01", "CR9999"), ("AR01\0", "CR0001")):
        with pytest.raises(NotFound):
            catalogue.ad(advertiser, creative)


def test_an_advertiser_has_the_domains_it_pays_for(engine: Engine, catalogue: Catalogue) -> None:
    fetched(engine, ad(1))
    fetched(engine, ad(1), ad(2, first_shown=NOON - 20 * DAY), domain="hats.example")

    found = catalogue.advertiser("AR01")

    assert (found.name, found.ads, found.domain_count) == ("Shoes Ltd", 3, 2)
    assert [(each.domain.name, each.ads) for each in found.domains] == [
        ("hats.example", 2),
        ("shoes.example", 1),
    ]
    assert found.domains[0].first_shown == NOON - 20 * DAY
    with pytest.raises(NotFound):
        catalogue.advertiser("AR99")


@pytest.mark.parametrize("namesake_count", [1, MAX_NAMESAKES + 2])
def test_larger_advertisers_with_longer_names_crowd_out_no_namesake(
    engine: Engine, catalogue: Catalogue, namesake_count: int
) -> None:
    names = ["Oak"] + ["OAK"] * namesake_count + [f"Oak Shop {number}" for number in range(11)]
    ads = []
    for index, name in enumerate(names):
        advertiser = {"advertiser_id": f"AR{index:02}", "advertiser_name": name}
        ad_count = 2 if "Shop" in name else 1
        ads += [ad(2 * index + number, **advertiser) for number in range(ad_count)]
    fetched(engine, *ads)

    namesakes = catalogue.advertiser("AR00").namesakes

    assert [hit.name for hit in namesakes] == ["OAK"] * min(namesake_count, MAX_NAMESAKES)


def test_everything_is_counted(engine: Engine, catalogue: Catalogue) -> None:
    assert catalogue.counts() == CatalogueTotals(domains=0, advertisers=0, ads=0)

    fetched(engine, ad(1), ad(2, advertiser_id="AR02"))
    fetched(engine, ad(1), domain="hats.example")

    assert catalogue.counts() == CatalogueTotals(domains=2, advertisers=2, ads=3)
