"""The emulator filters searches, and answers questions about ads."""

import json
from datetime import UTC, date, datetime
from itertools import pairwise
from typing import Any
from urllib.parse import quote

import pytest

from fixtures.emulator.answers import write_content
from fixtures.emulator.archive import Archive
from fixtures.emulator.behaviour import Director
from fixtures.emulator.calls import Calls
from fixtures.emulator.companies import COMPANIES
from fixtures.emulator.portfolio import DAY_US, Ad
from fixtures.emulator.questions.regions import REGIONS
from fixtures.emulator.wordings import Wording, wordings_of
from ppcfetch.days import PACIFIC

BLUEBIRD, MANY = "bluebird-outdoor.example", "ads-950.example"

type Json = dict[str, Any]


@pytest.fixture(scope="module")
def calls() -> Calls:
    return Calls(Archive(7, date(2026, 11, 30)), Director())


def sent(request: Json) -> bytes:
    return f"f.req={quote(json.dumps(request))}".encode()


def search(calls: Calls, domain: str, size: int = 100, **wanted: Any) -> Json:
    """Return all pages as one; `k8=[2840]` sets a key of the filter."""
    chosen = {key.removeprefix("k"): value for key, value in wanted.items()}
    request: Json = {"2": size, "3": {"12": {"1": domain}} | chosen, "7": {"1": 1}}
    answer: Json = json.loads(calls.search(sent(request)).body)
    whole = answer
    while cursor := answer.get("2"):
        answer = json.loads(calls.search(sent(request | {"4": cursor})).body)
        whole["1"] += answer["1"]
    return whole


def ask(calls: Calls, method: str, request: Json) -> Json:
    reply = calls.question(method, sent(request))
    assert reply
    answer: Json = json.loads(reply.body)
    return answer


def is_shown_in(ad: Ad, country: str) -> bool:
    return country in json.loads(write_content(ad))["countries"]


def last_day(ad: Ad, calls: Calls) -> date:
    last_us = ad.last_us or next(
        portfolio.last_us(ad.index) for portfolio in [calls.archive.portfolio(MANY)] if portfolio
    )
    return datetime.fromtimestamp(last_us // 10**6, PACIFIC).date()


@pytest.mark.soak
def test_platforms_overlap_and_two_of_them_are_not_enforced(calls):
    def found(*platforms):
        return {row["2"] for row in search(calls, BLUEBIRD, k14=platforms)["1"]}

    every = found()
    in_search, in_shopping, on_youtube = found(3), found(4), found(5)

    assert in_search | in_shopping | on_youtube == every
    assert set() < in_search & on_youtube < in_search < every
    assert found(3, 4) == in_search | in_shopping
    assert found(1) == found(2) == every


@pytest.mark.proof
@pytest.mark.ci_cases("KR-ads-950.example")
@pytest.mark.parametrize("domain", [BLUEBIRD, MANY])
@pytest.mark.parametrize("country", ["US", "DE", "GB", "KR"])
def test_a_region_finds_exactly_the_ads_shown_there(
    calls: Calls, domain: str, country: str
) -> None:
    found = search(calls, domain, k8=[REGIONS[country]])

    expected = [ad.creative for ad in calls.archive.all_ads(domain) if is_shown_in(ad, country)]
    assert [row["2"] for row in found.get("1", [])] == expected
    assert int(found.get("4", 0)) <= len(expected) <= int(found.get("5", 0))


def test_a_format_and_a_period_find_exactly_their_ads(calls: Calls) -> None:
    found = search(calls, MANY, k4=2, k6=20261101, k7=20261109)

    assert [row["2"] for row in found["1"]] == [
        ad.creative
        for ad in calls.archive.all_ads(MANY)
        if ad.format == 2 and date(2026, 11, 1) <= last_day(ad, calls) < date(2026, 11, 9)
    ]


def test_totals_count_ads_that_are_shown_again_at_their_new_time() -> None:
    calls = Calls(Archive(7, date(2026, 11, 30)), Director())
    before = search(calls, "ads-90.example", size=0, k6=20261129, k7=20261201)
    calls.archive.show_again("ads-90.example", 90)

    after = search(calls, "ads-90.example", size=0, k6=20261129, k7=20261201)

    assert after == {"4": "90", "5": "90"} != before


def test_every_listed_ad_has_details_that_agree_with_its_row(calls: Calls) -> None:
    ads = [*calls.archive.all_ads(BLUEBIRD)][:300] + [*calls.archive.all_ads(MANY)][:100]
    missing = 0
    for ad in ads:
        asked = {"1": ad.advertiser, "2": ad.creative, "5": {"1": 1}}
        answer = ask(calls, "LookupService/GetCreativeById", asked)
        if not answer:
            missing += 1
            continue
        details = answer["1"]
        assert (details["1"], details["2"], details["8"]) == (ad.advertiser, ad.creative, ad.format)
        assert [region["1"] for region in details["17"]] == [
            REGIONS[country] for country in ad.wording.countries
        ]
        for region in details["17"]:
            assert region.get("4", 0) <= region["5"]
        assert details["5"]
    assert missing < 10


@pytest.mark.parametrize(
    ("advertiser", "creative"),
    [(None, "CR1"), ("AR1", "CR00000000000000000001"), (None, "CR99999999999999999999")],
)
def test_an_unknown_ad_has_no_details(calls: Calls, advertiser: str | None, creative: str) -> None:
    assert ask(calls, "LookupService/GetCreativeById", {"1": advertiser, "2": creative}) == {}


def offers(wordings: tuple[Wording, ...]) -> list[tuple[Wording, Wording]]:
    """Return neighbours that differ only in their offer."""
    return [
        (old, new)
        for old, new in pairwise(wordings)
        if old.description == new.description and old.headline != new.headline
    ]


def test_an_offer_ends_when_the_next_one_begins() -> None:
    pairs = [pair for company in COMPANIES for pair in offers(wordings_of(company))]

    assert {old.until - new.since for old, new in pairs} == {0}
    assert len(pairs) > 20


def test_a_reseller_began_this_week_and_advertises_for_other_shops(calls: Calls) -> None:
    midnight_us = int(datetime(2026, 11, 30, tzinfo=UTC).timestamp()) * 10**6
    began: dict[str, int] = {}
    for ad in calls.archive.all_ads(BLUEBIRD):
        if ad.first_us:
            began[ad.advertiser] = min(ad.first_us, began.get(ad.advertiser, ad.first_us))

    new = [one for one, first_us in began.items() if first_us > midnight_us - 7 * DAY_US]

    assert len(new) == 1
    assert len(calls.archive.directory.accounts(new[0])) >= 4
