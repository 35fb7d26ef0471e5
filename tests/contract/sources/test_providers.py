"""What only providers have: a key, a bill, a cache, and their own ways to refuse."""

import logging
import traceback
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta

import pytest

from fixtures.emulator.faults import Reply
from fixtures.emulator.providers.faults import PROVIDER_FAULTS
from ppcfetch.archive.ad import Query
from ppcfetch.archive.sources.source import ProviderAccount
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveThrottled,
    ArchiveUnavailable,
    ArchiveUnreadable,
    HourlyLimitReached,
    KeyRefused,
    NotYet,
    PlanUsedUp,
    PpcFetchError,
)
from tests.support.archives.emulated import InProcess, advertiser_of, behave
from tests.support.archives.sources import (
    KEY,
    PROVIDERS,
    behave_as_provider,
    billed,
    client_of,
    set_plan,
)
from tests.support.waiting import wait_until

SHOP = Query(DomainName("ads-250.example"))
HAD_ADS = Query(SHOP.domain, expects_ads=True)
NO_ADS = Query(DomainName("quiet-orchard.example"))


@pytest.fixture(params=PROVIDERS)
def provider(request):
    return request.param


@pytest.fixture
def extras():
    return []


@pytest.fixture
def client(provider, server, extras):
    with client_of(provider, server.url, on_extra=extras.append) as opened:
        yield opened


def sent(server):
    return [
        one["target"] for one in server.calls.requests()["others"] if one["kind"] == "providers"
    ]


@pytest.mark.proof
def test_the_account_is_free_and_follows_the_searches(client, server):
    set_plan(server, per_month=250, left=2, renews_on=date(2999, 1, 4))
    client.page(SHOP, None)

    assert client.account() == client.account() == ProviderAccount(1, 250, 50, date(2999, 1, 4))


def test_credits_that_never_renew_have_no_month(client, server):
    set_plan(server, per_month=100, renews=False)

    assert client.account() == ProviderAccount(100, None, 20, None, 0)


@pytest.mark.proof
@pytest.mark.parametrize(
    ("plan", "error"),
    [({"left": 0}, PlanUsedUp), ({"per_hour": 0}, HourlyLimitReached), ({"key": "x"}, KeyRefused)],
)
def test_each_refusal_has_its_own_error(client, server, plan, error):
    set_plan(server, **plan)

    with pytest.raises(error):
        client.page(HAD_ADS, None)

    assert billed(server) == 0


def test_a_refused_control_query_keeps_its_cause(client, server):
    set_plan(server, left=1)

    with pytest.raises(PlanUsedUp):
        client.page(NO_ADS, None)


@pytest.mark.proof
def test_the_hour_and_the_month_pass(client, server):
    now = [datetime(2026, 11, 30, 12, tzinfo=UTC)]
    server.providers.billing.clock = lambda: now[0].timestamp()  # noqa: PLW0108 - it changes
    set_plan(server, per_month=2, per_hour=1)

    for domain, error, wait in [(1, HourlyLimitReached, 1), (3, PlanUsedUp, 31 * 24)]:
        client.page(Query(DomainName(f"ads-{domain}.example")), None)
        with pytest.raises(error):
            client.page(SHOP, None)
        now[0] += timedelta(hours=wait)

    assert client.page(SHOP, None).ads


@pytest.mark.proof
@pytest.mark.parametrize("fault", sorted(PROVIDER_FAULTS.keys() - {"slow_drip", "huge_json"}))
def test_no_fault_is_a_block_or_no_ads_or_shows_the_key(client, server, fault, caplog):
    caplog.set_level(logging.DEBUG)
    behave_as_provider(server, fault=fault, domain=SHOP.domain.name)

    with pytest.raises(PpcFetchError) as raised:
        client.page(SHOP, None)

    assert not isinstance(raised.value, ArchiveBlocked | ArchiveThrottled)
    assert KEY[:12] not in "".join(traceback.format_exception(raised.value)) + caplog.text


@pytest.mark.proof
def test_a_first_empty_response_shares_its_control_query(client, server, extras):
    for number in range(3):
        client.page(Query(DomainName(f"nobody-{number}.example")), None)

    assert billed(server) == 3 + len(extras) == 4


@pytest.mark.proof
def test_a_page_with_ads_saves_the_control_query(client, server):
    client.page(SHOP, None)
    client.page(NO_ADS, None)

    assert billed(server) == 2


@pytest.mark.proof
def test_one_wrong_empty_response_does_not_empty_a_domain(client, server, extras):
    behave(server, fault="empty_object", for_calls=1)

    assert len(client.page(HAD_ADS, None).ads) == 100
    assert billed(server) == 1 + len(extras) == 2


def test_the_repeat_and_the_control_query_bypass_the_cache(server):
    with client_of("serpapi", server.url) as client:
        client.page(Query(DomainName("google.com")), None)
        client.page(Query(NO_ADS.domain, expects_ads=True), None)

    assert ["no_cache=true" in one for one in sent(server)] == [False, False, True, True]
    assert "text=google.com" in sent(server)[-1]


def test_a_repeated_search_is_free_unless_it_must_be_fresh(server):
    with client_of("serpapi", server.url) as client:
        first = client.page(SHOP, None)
        server.calls.archive.show_again(SHOP.domain.name, 5)

        assert (client.page(SHOP, None), billed(server)) == (first, 1)
        assert client.page(Query(SHOP.domain, bypasses_cache=True), None) != first


def test_a_profile_is_counted_as_it_is_billed(client, server, extras):
    client.advertiser(advertiser_of("woolly-thistle.example"))

    assert (billed(server), len(extras)) == {"serpapi": (2, 1), "searchapi": (0, 0)}[
        client.source.name
    ]


@pytest.mark.proof
@pytest.mark.ci_cases("serpapi-renamed_ads")
@pytest.mark.parametrize("fault", ["empty_object", "renamed_ads"])
def test_billed_nonsense_for_every_domain_is_left_alone_longer_each_time(provider, server, fault):
    (behave if fault == "empty_object" else behave_as_provider)(server, fault=fault)
    rests = []
    with client_of(provider, server.url, format_change_delay=timedelta(seconds=30)) as client:
        for _ in range(10):
            with pytest.raises(ArchiveUnavailable) as raised:
                client.page(SHOP, None)
            rests.append(raised.value.retry_after / timedelta(minutes=1))

    assert rests == [1, 2, 4, 8, 16, 32, 64, 128, 256, 360]


@pytest.mark.proof
def test_nonsense_for_one_domain_is_that_domains_fault(provider, server):
    behave_as_provider(server, fault="renamed_ads", domain=SHOP.domain.name)

    with (
        client_of(provider, server.url, format_change_delay=timedelta(seconds=30)) as client,
        pytest.raises(ArchiveUnreadable, match="has no ad_creatives"),
    ):
        client.page(SHOP, None)


def test_a_stopping_worker_gives_up_a_slow_request_without_an_attempt(provider, server):
    behave_as_provider(server, latency_ms=600_000)
    with (
        client_of(provider, server.url, stop_within=timedelta(0)) as client,
        ThreadPoolExecutor() as pool,
    ):
        page = pool.submit(client.page, SHOP, None)
        wait_until(lambda: sent(server), describe="the request has arrived")
        client.hurry()

        assert type(page.exception()) is NotYet


def test_millions_of_empty_rows_are_refused_before_they_are_built(provider):
    emulator = InProcess()
    emulator.answer = lambda _request: Reply(200, b'{"ad_creatives":[' + b"{}," * 10**6 + b"{}]}")

    with (
        client_of(provider, "http://127.0.0.1:1", connect=emulator.connect) as client,
        pytest.raises(ArchiveUnreadable, match="response is too long"),
    ):
        client.page(SHOP, None)
