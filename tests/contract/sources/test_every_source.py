"""What holds for Google and both providers alike, over HTTP against the emulator."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.archive.ad import PreviewKind, Query, TotalRange
from ppcfetch.archive.sources import SOURCES
from ppcfetch.archive.sources.source import Feature
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveRejected,
    ArchiveUnavailable,
    ArchiveUnreadable,
    NotOffered,
    PreviewGone,
    Retryable,
)
from tests.support.archives.emulated import advertiser_of, behave, truth
from tests.support.archives.sources import REAL_SOURCES, billed, client_of

pytestmark = pytest.mark.proof

SHOP = DomainName("bluebird-outdoor.example")
NO_ADS = DomainName("quiet-orchard.example")


@pytest.fixture(params=REAL_SOURCES)
def source(request):
    return SOURCES[request.param]


@pytest.fixture
def client(source, server):
    with client_of(source.name, server.url) as opened:
        yield opened


@pytest.fixture
def google(server):
    with client_of("google", server.url) as opened:
        yield opened


def all_ads(client, query):
    ads, cursor = [], None
    while True:
        page = client.page(query, cursor)
        ads += page.ads
        if (cursor := page.next_cursor) is None:
            return ads


def comparable(ad):
    """Providers give whole seconds, and no size of an ad that is a web page."""
    first, last = (one and one.replace(microsecond=0) for one in (ad.first_shown, ad.last_shown))
    preview = ad.preview
    if preview.kind is PreviewKind.PAGE:
        preview = replace(preview, width=None, height=None)
    return replace(ad, first_shown=first, last_shown=last, preview=preview)


@pytest.mark.parametrize(
    "target", ["ads-250.example", "odd-lots.example", advertiser_of(SHOP.name)]
)
def test_paging_finds_every_ad_once_and_in_order(client, server, target):
    found = all_ads(client, Query(DomainName(target)))

    known = truth(server, target)
    assert [ad.creative_id for ad in found] == [ad["creative"] for ad in known]
    for ad, true in zip(found, known, strict=True):
        if true["last_shown"]:
            early = datetime.fromisoformat(true["last_shown"]) - ad.last_shown
            assert timedelta(0) <= early < timedelta(seconds=1)


@pytest.mark.parametrize(
    "query",
    [
        Query(DomainName("odd-lots.example")),
        Query(DomainName("lumina-streaming.example")),
        Query(SHOP, region="DE"),
        Query(SHOP, platform="youtube"),
        Query(SHOP, platform="search"),
        Query(SHOP, platform="shopping"),
    ],
    ids=str,
)
def test_a_page_has_the_ads_previews_and_total_that_google_gives(client, google, query):
    page, expected = client.page(query, None), google.page(query, None)

    assert expected.ads
    assert list(map(comparable, page.ads)) == list(map(comparable, expected.ads))
    assert (page.total, page.next_cursor) == (expected.total, expected.next_cursor)


@pytest.mark.ci_cases("google-99")
@pytest.mark.parametrize("ads", [99, 100, 101, 627, 950, 1000, 2350])
def test_the_range_of_a_total_holds_the_true_number(client, ads):
    total = client.page(Query(DomainName(f"ads-{ads}.example")), None).total

    assert total.lower <= ads <= total.upper <= 2 * ads


@pytest.mark.parametrize("had_ads", [False, True])
def test_no_ads_is_believed_while_other_domains_have_some(client, had_ads):
    page = client.page(Query(NO_ADS, expects_ads=had_ads), None)

    assert (page.ads, page.next_cursor, page.total) == ((), None, TotalRange(0, 0))


def test_no_ads_is_not_believed_when_no_domain_has_any(client, server):
    client.page(Query(DomainName("google.com")), None)
    behave(server, fault="empty_object")

    with pytest.raises(Retryable):
        client.page(Query(SHOP, expects_ads=True), None)


@pytest.mark.quick
def test_ads_of_other_domains_and_previews_on_other_hosts_are_left_out(client, server):
    behave(server, fault="foreign_rows")
    assert len(client.page(Query(DomainName("ads-40.example")), None).ads) == 20

    behave(server, fault="foreign_previews")
    ads = client.page(Query(DomainName("ads-41.example")), None).ads
    assert {ad.preview.kind for ad in ads} == {PreviewKind.NONE}


@pytest.mark.quick
def test_a_damaged_cursor_is_rejected(client):
    with pytest.raises(ArchiveRejected):
        client.page(Query(SHOP), "not-a-cursor")


@pytest.mark.ci_cases("google-cut_gzip-ArchiveUnavailable")
@pytest.mark.parametrize(
    ("fault", "error"),
    [
        ("unavailable_503", ArchiveUnavailable),
        ("missing_404", ArchiveUnavailable),
        ("truncated_json", ArchiveUnavailable),
        ("cut_gzip", ArchiveUnavailable),
        ("reset", ArchiveUnavailable),
        ("empty_body", Retryable),
        ("html_200", Retryable),
        ("captcha_redirect", Retryable),
        ("unknown_encoding", ArchiveUnreadable),
        ("huge_json", ArchiveUnreadable),
    ],
)
def test_a_damaged_response_is_an_error(source, server, fault, error):
    server.calls.behave("providers" if source.is_billed else "searches", Behaviour(fault=fault))

    with client_of(source.name, server.url) as client, pytest.raises(error):
        client.page(Query(SHOP), None)


def test_a_response_that_drips_ends_at_the_deadline(source, server):
    server.calls.behave(
        "providers" if source.is_billed else "searches", Behaviour(fault="slow_drip")
    )

    with (
        client_of(source.name, server.url, timeout=timedelta(seconds=0.3)) as client,
        pytest.raises(ArchiveUnavailable, match="in time"),
    ):
        client.page(Query(SHOP), None)


@pytest.mark.quick_cases("serpapi")
def test_details_have_googles_countries_and_days_or_are_not_offered(client, google, source, server):
    ads = google.page(Query(SHOP, region="DE"), None).ads[::10]
    if not source.offers(Feature.DETAILS):
        with pytest.raises(NotOffered):
            client.details(ads[0].advertiser_id, ads[0].creative_id)
        assert billed(server) == 0
        return

    for ad in ads:
        ids = ad.advertiser_id, ad.creative_id
        found, expected = client.details(*ids), google.details(*ids)
        assert found.payer == expected.payer
        assert found.countries.keys() == expected.countries.keys() >= {"DE"}
        for code, shown in expected.countries.items():
            given = found.countries[code]
            assert (given.first_day, given.last_day) == (shown.first_day, shown.last_day)
            assert given.impressions == shown.impressions
        assert bool(found.variants) == source.offers(Feature.AUDIENCE)
        assert (found.audience is not None) == source.offers(Feature.AUDIENCE)
    with pytest.raises(PreviewGone):
        client.details(ads[0].advertiser_id, f"CR{1:020}")


@pytest.mark.quick_cases("serpapi-paused-pottery.example")
@pytest.mark.parametrize("domain", ["woolly-thistle.example", "paused-pottery.example"])
def test_a_profile_claims_only_what_the_source_knows(client, google, source, domain):
    found, expected = (one.advertiser(advertiser_of(domain)) for one in (client, google))

    if not source.offers(Feature.VERIFICATION):
        expected = replace(expected, is_verified=None)
    if not source.offers(Feature.PROFILES):
        expected = replace(expected, name=None, legal_name=None, country=None)
    assert found == expected
    assert (client.advertiser(f"AR{1:020}") is None) == source.offers(Feature.PROFILES)


@pytest.mark.quick_cases("searchapi")
def test_a_search_by_name_finds_what_google_does_or_is_not_offered(client, google, source, server):
    if not source.offers(Feature.NAME_SEARCH):
        with pytest.raises(NotOffered):
            client.suggestions("bluebird")
        assert billed(server) == 0
        return

    assert client.suggestions("bluebird") == google.suggestions("bluebird")
    assert client.suggestions("bluebird").advertisers
    assert not client.suggestions("nobody has this name").advertisers
