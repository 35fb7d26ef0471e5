"""Checks through providers: what they are billed, and a change of the source in the middle."""

from dataclasses import replace
from datetime import date, timedelta
from itertools import permutations

import pytest

from fixtures.emulator.behaviour import Behaviour
from ppcfetch.ad_content.details import store_details
from ppcfetch.archive.ad import Advertiser
from ppcfetch.archive.details import AdDetails, AudienceSelection, Criterion, Exposure, Impressions
from ppcfetch.checks.lifecycle.check import CheckDepth, CheckReason
from ppcfetch.checks.lifecycle.request import CheckLimits, CheckRequest
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.passes import keeps_order
from ppcfetch.checks.paging.postgres.profile_write import store_profile
from ppcfetch.domains.domain_name import DomainName
from tests.contract.archive.paced_rig import PacedWorker
from tests.support.archives.emulated import InProcess
from tests.support.archives.sources import PROVIDERS, REAL_SOURCES, settings_for
from tests.support.builders import NOON, a_page, an_ad

pytestmark = pytest.mark.proof

DOMAIN, ADS, PAGES = "ads-450.example", 450, 5
STORED = """
SELECT creative_id, format, first_shown, days_shown, preview_kind, preview_width FROM ads ORDER BY 1
"""
LAST_FETCH = "SELECT state, pages, found, new, changed, unseen FROM fetches ORDER BY id DESC"


class Stopped(BaseException):
    """The worker is stopped before its next request."""


class Interrupted(InProcess):
    """Stops the worker after some searches."""

    stop_after = None

    def answer(self, request):
        if self.stop_after == 0:
            self.stop_after = None
            raise Stopped
        self.stop_after = self.stop_after and self.stop_after - 1
        return super().answer(request)


@pytest.fixture
def worker(postgres, redis_url):
    made = PacedWorker(postgres, redis_url, Interrupted())
    with made.stack:
        yield made


def start(worker, source):
    unlimited = {"archive_requests_per_second": 10_000, "ask_above_pages": 100}
    worker.start(**settings_for(source, "http://127.0.0.1:1"), **unlimited, previews=0)
    worker.read_account()


def request(worker, domain=DOMAIN, *, full=False):
    worker.passes(timedelta(minutes=5))
    worker.emulator.providers.clear_cache()
    asked = CheckRequest(
        DomainName(domain),
        CheckReason.IMPORT,
        force=True,
        limits=CheckLimits(depth=CheckDepth(full=full)),
    )
    worker.postgres.checks.request(asked)


def check(worker, domain=DOMAIN, *, full=False):
    """Run a check; return how many searches it was billed."""
    before = billed(worker)
    request(worker, domain, full=full)
    worker.finish()
    return billed(worker) - before


def billed(worker):
    return worker.emulator.providers.billing.state()["billed"]


def interrupt(worker, *, after):
    worker.emulator.stop_after = after
    with pytest.raises(Stopped):
        worker.finish()
    worker.postgres.run("UPDATE jobs SET state = 'queued', holder = NULL WHERE state = 'running'")


def last_fetch(worker):
    return worker.postgres.run(LAST_FETCH)[0]


@pytest.mark.soak
@pytest.mark.parametrize("source", PROVIDERS)
def test_what_a_short_first_check_misses_is_found_by_the_next(worker, source):
    start(worker, source)
    worker.emulator.calls.behave("searches", Behaviour(churn_per_page=3))

    first, missed = check(worker), ADS - last_fetch(worker).found
    check(worker)

    assert first == PAGES
    assert missed > 0
    assert worker.postgres.run("SELECT count(*) FROM ads") == [(ADS,)]


@pytest.mark.soak
@pytest.mark.parametrize(("moving", "second_looks"), [(3, 0), (60, 1)])
def test_a_refresh_looks_again_only_if_an_ad_could_be_missed_twice(worker, moving, second_looks):
    domain = "ads-1450.example"
    start(worker, "serpapi")
    worker.emulator.calls.behave("searches", Behaviour(churn_per_page=moving, churn_pages=3))
    check(worker, domain)
    worker.emulator.calls.behave_well()

    # At once, while the provider still has the first check's pages.
    worker.postgres.checks.request(CheckRequest(DomainName(domain), CheckReason.IMPORT, force=True))
    worker.finish()

    [(last,)] = worker.postgres.run("SELECT checkpoint FROM jobs ORDER BY id DESC LIMIT 1")
    assert last_fetch(worker).pages > 1
    assert last.get("lap", 0) == second_looks
    assert worker.postgres.run("SELECT count(*) FROM ads") == [(1450,)]


@pytest.mark.soak
def test_a_long_first_check_and_later_checks_look_at_the_top_again_past_the_cache(worker):
    start(worker, "serpapi")
    worker.emulator.calls.behave("searches", Behaviour(churn_per_page=1))

    for _ in range(2):
        check(worker, "ads-1950.example", full=True)
        assert (last_fetch(worker).found, last_fetch(worker).unseen) == (1950, 0)


@pytest.mark.soak
def test_an_empty_result_is_doubted_unless_an_earlier_check_had_it_too(worker):
    start(worker, "serpapi")
    check(worker, "ads-5.example")

    first, never_had = check(worker, "none.example"), check(worker, "none.example", full=True)
    worker.emulator.calls.behave("searches", Behaviour(fault="empty_object", for_calls=1))
    had = check(worker, "ads-5.example", full=True)

    assert (first, never_had, had) == (2, 1, 2)
    assert last_fetch(worker).found == 5


@pytest.mark.soak
@pytest.mark.parametrize(("first", "second"), [*permutations(REAL_SOURCES, 2)])
def test_a_change_of_source_within_a_check_changes_no_ad_and_makes_no_news(worker, first, second):
    start(worker, first)
    check(worker)
    ads = worker.postgres.run(STORED)
    events = worker.postgres.run("TABLE events")

    request(worker, full=True)
    interrupt(worker, after=2)
    start(worker, second)
    worker.finish()

    fetch = last_fetch(worker)
    assert fetch.state == "done"
    assert (fetch.found, fetch.new, fetch.changed, fetch.unseen) == (ADS, 0, 0, 0)
    assert worker.postgres.run(STORED) == ads
    assert len(worker.postgres.run("TABLE events")) == len(events)
    if "searchapi" not in {first, second}:  # The others share their cursors.
        assert fetch.pages == PAGES + 1


@pytest.mark.quick
def test_a_source_that_says_less_erases_neither_details_nor_a_profile(postgres):
    ad = {"advertiser": "AR" + "1" * 20, "creative": "CR" + "1" * 20}
    counted = Exposure(date(2026, 1, 1), date(2026, 2, 1), Impressions(1000, 2000))
    audience = {Criterion.PLACES: AudienceSelection(included=True)}
    google = AdDetails(countries={"DE": counted, "AT": counted}, audience=audience, topic="Shoes")
    later = date(2026, 3, 1)
    profile = Advertiser(ad["advertiser"], "Shoes Ltd")

    with postgres.engine.begin() as connection:
        store_profile(connection, replace(profile, is_verified=True, is_political=True))
        store_details(connection, ad, google)
        store_profile(connection, profile)
        store_details(connection, ad, AdDetails(countries={"DE": Exposure(last_day=later)}))

    [(stored,)] = postgres.run("SELECT details FROM ad_details")
    countries = {"DE": replace(counted, last_day=later), "AT": counted}
    assert AdDetails.from_json(stored) == replace(google, countries=countries)
    assert postgres.run("SELECT verified, political FROM advertisers") == [(True, True)]


def test_many_ads_within_one_second_keep_their_order_after_a_provider():
    ads = [an_ad(n, last_shown=NOON + timedelta(microseconds=900 - n)) for n in range(50)]

    assert keeps_order(Checkpoint(cursor="next", oldest=NOON), a_page(*ads))


@pytest.mark.soak
@pytest.mark.parametrize(
    ("kind", "fault", "calls"),
    [
        ("searches", "empty_object", 2),
        ("searches", "repeat_page", 1),
        ("searches", "refused_cursor", 1),
        ("providers", "failed_search", 1),
        ("providers", "unknown_error", 1),
    ],
)
def test_a_cursor_that_the_new_source_does_not_understand_loses_no_ad(worker, kind, fault, calls):
    start(worker, "google")
    request(worker)
    interrupt(worker, after=2)

    start(worker, "serpapi")
    worker.emulator.calls.behave(kind, Behaviour(fault=fault, for_calls=calls))
    worker.finish()

    assert last_fetch(worker)[:3] == ("done", 2 + PAGES, ADS)
