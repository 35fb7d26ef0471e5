"""Responses that the emulator does not send: odd values, and every way to say nothing."""

import json
from datetime import date

import pytest

from ppcfetch.archive.ad import AdFormat, Preview, PreviewKind, TotalRange
from ppcfetch.archive.details import Exposure, Impressions
from ppcfetch.archive.sources.searchapi import responses as searchapi
from ppcfetch.archive.sources.serpapi import responses as serpapi
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.archive.wire.page import MAX_CURSOR_LENGTH, MAX_ROWS, is_empty_response
from ppcfetch.archive.wire.rows import MAX_NAME_LENGTH
from ppcfetch.errors import ArchiveUnavailable, ArchiveUnreadable
from tests.support.archives.emulated import NOW

ADVERTISER, CREATIVE = f"AR{1:020}", f"CR{1:020}"
PICTURE = "https://tpc.googlesyndication.com/archive/simgad/1"
SUCCESS = {"search_metadata": {"status": "Success"}}
both = pytest.mark.parametrize("provider", [serpapi, searchapi], ids=["serpapi", "searchapi"])


def body(**fields):
    return json.dumps(SUCCESS | fields).encode()


def row(provider, *, name="Shop", picture=PICTURE, **more):
    if provider is serpapi:
        known = {"advertiser_id": ADVERTISER, "ad_creative_id": CREATIVE, "advertiser": name}
        return known | {"image": picture} | more
    advertiser = {"id": ADVERTISER, "name": name}
    return {"id": CREATIVE, "advertiser": advertiser, "image": {"link": picture}} | more


def page_of(provider, *rows, **fields):
    return provider.read_page(body(ad_creatives=rows, **fields), now=NOW)


@both
@pytest.mark.parametrize(
    "response",
    [
        b"{}",
        b"[]",
        b"null",
        b'{"ad_creatives": []}',
        body(),
        body(ad_creatives=None),
        body(ad_creatives={}),
        body(ad_creatives=[{}]),
        body(ad_creatives=[None]),
        body(ad_creatives=[], search_information={"total_results": 40}),
        body(ad_creatives=[], error="Something new went wrong."),
        body(search_information={"results_state": "Partly empty"}),
        body(search_metadata={"status": "Error"}, error="It hasn't returned any results."),
        b'{"ad_creatives":' + b"[" * 100_000 + b"]" * 100_000 + b"}",
        b'{"error": "\xff"}',
    ],
    ids=lambda response: str(response[-60:]),
)
def test_an_unknown_response_is_never_no_ads(provider, response):
    with pytest.raises((ArchiveUnreadable, ArchiveUnavailable)):
        provider.read_page(response, now=NOW)


@pytest.mark.parametrize(
    ("provider", "response"),
    [
        (serpapi, body(search_information={"results_state": "Fully empty"})),
        (serpapi, body(error="The engine hasn't returned any results for this query.")),
        (searchapi, body(error="The engine didn't return any results.")),
        (searchapi, body(ad_creatives=[])),
        (searchapi, body(search_information={"total_results": 0})),
    ],
)
def test_a_known_way_to_say_nothing_still_has_to_be_confirmed(provider, response):
    assert is_empty_response(provider.read_page(response, now=NOW))


@both
def test_odd_values_are_left_out_and_counted(provider):
    dates = {"last_shown": 10**15, "first_shown": -1, "last_shown_datetime": "yesterday"}
    odd = row(provider, name="\0" + "n" * 9999, format="hologram", total_days_shown=-1, **dates)

    page = page_of(provider, odd, None)

    [ad] = page.ads
    assert (ad.advertiser_name, ad.format) == ("n" * MAX_NAME_LENGTH, AdFormat.UNKNOWN)
    assert (ad.first_shown, ad.last_shown, ad.days_shown) == (None, None, None)
    assert ad.preview == Preview(PreviewKind.IMAGE, PICTURE)
    assert "1 × impossible last-shown date" in page.warnings


@both
@pytest.mark.parametrize(
    "link", ["https://serpapi.com/searches/1.png", "javascript:1", f'{PICTURE}" onload="1']
)
def test_a_preview_must_be_a_link_to_google(provider, link):
    [ad] = page_of(provider, row(provider, picture=link)).ads

    assert ad.preview == Preview(PreviewKind.NONE)


@both
def test_the_limits_of_rows_and_cursors_are_googles(provider):
    token = {"next_page_token": "x" * (MAX_CURSOR_LENGTH + 1)}
    with pytest.raises(ArchiveUnreadable, match="cursor"):
        page_of(provider, row(provider), pagination=token, serpapi_pagination=token)
    with pytest.raises(ArchiveUnreadable, match="1001 rows"):
        page_of(provider, *[row(provider)] * (MAX_ROWS + 1))


@both
@pytest.mark.parametrize(
    ("given", "total"),
    [
        (10, TotalRange(10, 10)),
        (627, TotalRange(627, 627)),
        (700, TotalRange(600, 700)),
        (1000, TotalRange(900, 1000)),
        (-1, None),
        (10**30, None),
    ],
)
def test_a_rounded_total_is_a_range(provider, given, total):
    about = {"total_results": given}

    assert page_of(provider, row(provider), search_information=about).total == total


def test_days_of_a_country_may_be_numbers_or_unix_times():
    regions = [
        {"region": 2276, "first_shown": 20260713, "last_shown": 1755820800},
        {"region": 2250, "last_shown": 20269999, "times_shown": "1,000 - 2,000"},
        {"region": 20277, "last_shown": 20260713},
    ]

    details = serpapi.read_details(body(search_information={"regions": regions}))

    assert details.countries == {
        "DE": Exposure(date(2026, 7, 13), date(2025, 8, 22)),
        "FR": Exposure(impressions=Impressions(1000, 2000)),
    }


def test_an_account_needs_only_its_searches_left():
    odd = {"total_searches_left": -3, "plan_renewal_date": "soon", "searches_per_month": 0}
    assert serpapi.read_account(json.dumps(odd).encode()) == ProviderAccount(0)
    assert searchapi.read_account(b'{"account": {"remaining_credits": "7"}}') == ProviderAccount(7)
    for provider in (serpapi, searchapi):
        with pytest.raises(ArchiveUnreadable, match="has no"):
            provider.read_account(b"{}")


@pytest.mark.parametrize(
    ("usage", "allowance", "one_off", "remaining", "left"),
    [
        (4800, 10_000, 0, 5200, 5200),
        (3401, 35_000, 0, None, 31_599),
        (3401, 35_000, 50, None, 31_649),
        (3401, 35_000, 31_599, None, 31_599),
        (0, 0, 100, None, 100),
        (30, 0, 70, None, 70),
        (100_002, 100_000, -70, None, 0),
    ],
)
def test_a_searchapi_plan_has_its_unused_allowance_and_its_credits_left(
    *, usage, allowance, one_off, remaining, left
):
    account = {
        "current_month_usage": usage,
        "monthly_allowance": allowance,
        "remaining_credits": one_off,
    } | ({"remaining_searches": remaining} if remaining else {})

    assert searchapi.read_account(body(account=account)).searches_left == left


def test_a_hundred_suggestions_may_not_be_all():
    def found(count):
        domains = [{"name": f"shop-{number}.example"} for number in range(count)]
        return searchapi.read_suggestions(body(domains=domains))

    assert (found(99).truncated, found(100).truncated, len(found(101).domains)) == (
        False,
        True,
        100,
    )
