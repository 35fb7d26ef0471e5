"""The client and the emulator agree on advertisers and suggestions."""

import json

import httpx
import pytest

from fixtures.emulator.added import NewAd
from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import QUESTIONS
from ppcfetch.archive.ad import Advertiser, Query, TotalRange
from ppcfetch.archive.client import ArchiveClient
from ppcfetch.archive.suggestions import SUGGESTION_LIMIT, SuggestedAdvertiser, Suggestions
from ppcfetch.archive.wire.names import read_advertiser, read_suggestions
from ppcfetch.archive.wire.page import request_body
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    PreviewGone,
)
from tests.support.archives.emulated import NOW, advertiser_of, behave, running_emulator

BRAND = "bluebird-outdoor.example"
RESELLER, UNKNOWN = advertiser_of(BRAND, 3), f"AR{7:020d}"


@pytest.fixture
def server():
    with running_emulator() as server:
        yield server


@pytest.fixture
def client(server):
    with ArchiveClient(server.url, now=lambda: NOW) as client:
        yield client


def walk(client, target, region=None):
    query = Query(DomainName(target), region)
    pages = [client.page(query, None)]
    while pages[-1].next_cursor:
        pages.append(client.page(query, pages[-1].next_cursor))
    return [ad for page in pages for ad in page.ads]


@pytest.mark.soak
@pytest.mark.parametrize(("advertiser", "region"), [(RESELLER, None), (RESELLER, "US")])
def test_an_advertiser_has_the_same_ads_as_under_its_domains(server, client, advertiser, region):
    domains = [one.domain for one, _ in server.calls.archive.directory.accounts(advertiser)]
    expected = {
        ad for one in domains for ad in walk(client, one, region) if ad.advertiser_id == advertiser
    }

    found = walk(client, advertiser, region)

    assert set(found) == expected
    assert len(found) == len(expected) > 20
    times = [ad.last_shown for ad in found if ad.last_shown]
    assert times == sorted(times, reverse=True)


def test_rows_of_an_advertiser_name_no_domain(server):
    reply = server.calls.search(request_body(Query(DomainName(RESELLER)), None))

    assert {"14" in row for row in json.loads(reply.body)["1"]} == {False}


@pytest.mark.proof
def test_ads_of_an_advertiser_move_to_the_top_during_a_check(server, client):
    advertiser = advertiser_of("solo-250.example")
    behave(server, domain=advertiser, churn_per_page=5, churn_pages=1)

    first, second = ([ad.creative_id for ad in walk(client, advertiser)] for _ in range(2))

    assert len(set(second)) == 250
    assert second[5:] == first


def test_rows_of_another_advertiser_are_left_out(server, client):
    behave(server, fault="foreign_rows")

    page = client.page(Query(DomainName(advertiser_of("solo-10.example"))), None)

    assert (len(page.ads), page.total) == (5, TotalRange(5, 5))
    assert "5 × row of another advertiser" in page.warnings


def test_an_unknown_id_is_told_from_an_advertiser_without_ads(client):
    paused = advertiser_of("paused-pottery.example")

    assert walk(client, paused) == walk(client, UNKNOWN) == []
    assert client.advertiser(paused) == Advertiser(
        paused, "Paused Pottery Ltd", "GB", "Paused Pottery Ltd", is_verified=True
    )
    assert client.advertiser(UNKNOWN) is None


@pytest.mark.proof
@pytest.mark.parametrize(
    ("domain", "facts"),
    [
        ("woolly-thistle.example", ("M. Strachan & Daughters Ltd", True, False)),
        ("bluebird-outlet.example", ("Harbour Peak Trading Pte. Ltd.", False, False)),
        ("lantern-voters.example", ("Committee for Brighter Streets, Inc.", True, True)),
    ],
)
def test_a_profile_has_the_legal_name_the_verification_and_the_kind(client, domain, facts):
    found = client.advertiser(advertiser_of(domain))

    assert (found.legal_name, found.is_verified, found.is_political) == facts


def test_an_empty_body_means_an_unknown_id_only_if_it_comes_twice(server, client):
    server.calls.behave(QUESTIONS, Behaviour(fault="empty_for_nothing"))
    assert client.advertiser(UNKNOWN) is None

    server.calls.behave(QUESTIONS, Behaviour(fault="empty_body", for_calls=1))
    assert client.advertiser(RESELLER).name == "Summit & Sons Resale"


def test_details_explain_missing_counts_and_first_days(server, client):
    ads = walk(client, "xn--bcherstube-9db.example")
    newest, *_, oldest = sorted(
        (ad for ad in ads if ad.first_shown and ad.preview.url),
        key=lambda ad: ad.first_shown,
        reverse=True,
    )
    server.calls.behave(QUESTIONS, Behaviour(fault="floor_dates"))

    recent, old = (client.details(ad.advertiser_id, ad.creative_id) for ad in (newest, oldest))

    due, counted = recent.countries["DE"], old.countries["DE"]
    assert (due.impressions, (due.count_due - due.first_day).days) == (None, 90)
    assert (counted.first_day, str(counted.counted_from)) == (None, "2023-03-01")
    assert counted.impressions.upper >= 1000
    assert recent.topic == old.topic == "News, Books & Publications"


@pytest.mark.proof
@pytest.mark.parametrize(
    ("fault", "error"),
    [
        ("empty_object", ArchiveBlocked),
        ("empty_body", ArchiveBlocked),
        ("json_429", ArchiveThrottled),
        ("truncated_json", ArchiveUnavailable),
        ("wrong_shape", ArchiveUnreadable),
    ],
)
def test_a_fault_is_never_taken_for_nothing_found(server, client, fault, error):
    assert client.suggestions("nobody") == Suggestions()
    behave(server, fault=fault)
    server.calls.behave(QUESTIONS, Behaviour(fault=fault))

    with pytest.raises(error):
        client.advertiser(RESELLER)
    with pytest.raises(error):
        client.suggestions("bluebird", expects_some=True)


def test_suggestions_find_the_namesake_and_the_look_alike(client):
    found = client.suggestions("BlueBird")

    bakery = advertiser_of("bluebird-bakery.example")
    assert found.advertisers[0] == SuggestedAdvertiser(bakery, "Bluebird Bakery Ltd", "NZ", 22, 22)
    assert found.domains == ("bluebird-bakery.example", "bluebird-outlet.example", BRAND)
    assert not found.truncated


@pytest.mark.soak
def test_suggestions_say_when_they_reach_the_limit(server, client):
    for number in range(SUGGESTION_LIMIT + 1):
        server.calls.archive.add(NewAd(domain=BRAND, advertiser=f"Wren {number}", headline="Hats"))

    found = client.suggestions("wren")

    assert (len(found.advertisers), found.truncated) == (SUGGESTION_LIMIT, True)


def test_malformed_suggestions_are_left_out_or_repaired():
    items = [
        {"1": {"1": "A\0B", "2": UNKNOWN, "3": "<b>", "4": {"2": {"1": "9", "2": "1"}}}},
        {"1": {"1": "No ID", "2": "../x"}},
        7,
        *({"2": {"1": name}} for name in ("WWW.Shop.example", "shop.example", "no domain")),
    ]

    found = read_suggestions(json.dumps({"1": items}).encode())

    assert found == Suggestions((SuggestedAdvertiser(UNKNOWN, "AB"),), ("shop.example",))


def test_answers_with_other_keys_are_unreadable():
    with pytest.raises(ArchiveUnreadable):
        read_suggestions(b'{"1":[{"7":{"1":"shop.example"}}]}')
    with pytest.raises(ArchiveUnreadable):
        read_advertiser(b'{"1":{"2":"Shop"}}', advertiser_id=UNKNOWN)


@pytest.mark.proof
@pytest.mark.parametrize("as_picture", [False, True])
def test_an_ad_appears_and_leaves_with_its_preview(server, client, as_picture):
    domain = "tiny-teapot.example"
    new = {"domain": domain, "advertiser": "Summit & Sons Resale", "headline": "Bluebird Mugs"}
    before = client.page(Query(DomainName(domain)), None)
    with httpx.Client(base_url=server.url, trust_env=False) as http:
        added = http.post("/_emulator/ads", json=new | {"as_picture": as_picture}).json()
        ad = walk(client, RESELLER)[0]
        path = ad.preview.url.split("/", 3)[3]
        assert ad.creative_id == added["creative"]
        assert walk(client, domain) == [ad, *before.ads]
        assert list(client.details(RESELLER, ad.creative_id).countries) == ["US"]
        assert http.get(path).status_code == 200

        http.post("/_emulator/removals", json={"target": RESELLER, "creative": ad.creative_id})

        assert client.page(Query(DomainName(domain)), None) == before
        assert http.get(path).status_code == 404
    with pytest.raises(PreviewGone):
        client.details(RESELLER, ad.creative_id)
