"""Each source's client in an installation for one country, against the emulator."""

from datetime import timedelta

import pytest

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.archive.ad import Query
from ppcfetch.archive.advice import Advice, advice_for
from ppcfetch.archive.postgres.control_history import PostgresControlHistory
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveBlocked, ArchiveUnavailable, ControlHasNoAds, NotOffered
from tests.support.archives.emulated import running_emulator
from tests.support.archives.sources import REAL_SOURCES, client_of

BRAND, AMERICAN = DomainName("zephyr-sports.example"), DomainName("plum-socks.example")
each_source = pytest.mark.parametrize("source", REAL_SOURCES)


@pytest.fixture(scope="module")
def running():
    with running_emulator() as server:
        yield server


@pytest.fixture
def server(running):
    running.calls.behave("searches", Behaviour())
    return running


@pytest.mark.proof
@each_source
def test_searches_of_domains_advertisers_and_platforms_carry_the_country(server, source):
    with client_of(source, server.url) as client:
        ads = client.page(Query(BRAND), None).ads
    abroad = next(ad.advertiser_id for ad in ads if ad.advertiser_name == "Zephyr Sports Inc")

    with client_of(source, server.url, only_country="GB") as client:
        assert not client.page(Query(DomainName(abroad)), None).ads
        for query in (Query(BRAND), Query(BRAND, platform="search")):
            payers = {ad.advertiser_id for ad in client.page(query, None).ads}
            assert payers
            assert abroad not in payers
        with pytest.raises(NotOffered, match="the United Kingdom, so it looks up no other"):
            client.page(Query(BRAND, "US"), None)


@pytest.mark.proof
@each_source
def test_a_control_domain_without_ads_there_is_named_and_is_no_block(server, source):
    options = {"only_country": "JP", "control": AMERICAN, "is_on_trial": lambda _via: True}
    with client_of(source, server.url, **options) as client:
        with pytest.raises(ControlHasNoAds, match=r"plum-socks\.example .* in Japan") as raised:
            client.page(Query(DomainName("nobody.example")), None)
        assert client.page(Query(BRAND), None).ads

    assert advice_for(raised.value) is Advice.CONTROL


@pytest.mark.quick_cases("serpapi")
@each_source
def test_a_country_that_falls_silent_is_an_outage(server, source):
    with client_of(source, server.url, only_country="NZ") as client:
        assert not client.page(Query(AMERICAN), None).ads
        server.calls.behave("searches", Behaviour(fault="empty_region"))
        with pytest.raises((ArchiveBlocked, ArchiveUnavailable)):
            client.page(Query(BRAND, expects_ads=True), None)


@pytest.mark.proof
def test_a_restart_does_not_blame_a_silent_country_on_a_proven_control_domain(server, postgres):
    def search_after_start(**options):
        options |= {"control_history": PostgresControlHistory(postgres.engine)}
        with client_of("serpapi", server.url, only_country="NZ", **options) as client:
            return client.page(Query(AMERICAN), None)

    assert not search_after_start().ads
    server.calls.behave("searches", Behaviour(fault="empty_region"))

    with pytest.raises(ArchiveUnavailable):
        search_after_start()
    with pytest.raises(ControlHasNoAds):
        search_after_start(control=AMERICAN)


def test_a_silent_block_is_not_blamed_on_the_control_domain(server):
    server.calls.behave("searches", Behaviour(fault="empty_object"))
    with (
        client_of("google", server.url, only_country="GB") as client,
        pytest.raises(ArchiveBlocked),
    ):
        client.page(Query(BRAND), None)


def test_an_ad_that_has_stopped_in_the_country_is_listed_with_its_worldwide_date(server):
    with client_of("google", server.url, only_country="GB") as client:
        ads = client.page(Query(BRAND), None).ads
        irish = [ad for ad in ads if "Ireland" in (ad.advertiser_name or "") and ad.first_shown]
        ad = min(irish, key=lambda ad: ad.first_shown)
        shown = client.details(ad.advertiser_id, ad.creative_id).countries

    assert ad.last_shown.date() - shown["IE"].last_day <= timedelta(days=1)
    assert ad.last_shown.date() - shown["GB"].last_day >= timedelta(days=50)
