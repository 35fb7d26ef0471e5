"""People have ads looked up on platforms and in countries; what no search reached stays unknown."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from ppcfetch.ad_content.countries import read_countries
from ppcfetch.ad_content.details import read_details, read_many_details, store_details
from ppcfetch.ad_content.job_guards import MAX_JOBS_PER_USER
from ppcfetch.ad_content.placements import max_search_pages
from ppcfetch.ad_content.request import COUNTRIES, queue_countries
from ppcfetch.archive.ad import ArchivePage
from ppcfetch.archive.details import AdDetails, Exposure, Impressions, Platform
from ppcfetch.checks.billing.user_limits import BudgetUsed, pages_read
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveRejected, ArchiveUnreadable, NotAllowedNow
from tests.contract.ad_content.content_rig import DOMAIN, text_ad
from tests.support.stage import StageClock, StageRateLimiter

pytestmark = pytest.mark.proof

ADS = [text_ad(number) for number in range(1, 6)]
PERSON = 7


class Searches:
    """The port `Archive`: the ads of each placement, in pages of two."""

    def __init__(self, **shown):
        self.shown = shown
        self.requests = 0

    def page(self, query, cursor, *, via):
        self.requests += 1
        start, ads = int(cursor or 0), self.shown[query.region or query.platform]
        following = str(start + 2) if start + 2 < len(ads) else None
        return ArchivePage(tuple(ads[start : start + 2]), following, None)


def access_to(archive):
    return ArchiveAccess(archive, StageRateLimiter(), StageClock(), timedelta(seconds=60))


def ask(content, *placements, ads=5, person=PERSON, **budget):
    domain = DomainName(DOMAIN)
    return content.requests.request_placements(domain, placements, ads, person, **budget)


def work(content, **shown):
    """Run the oldest job on a worker without any configured placement; return its requests."""
    archive = Searches(**shown)
    steps = read_countries(
        content.leased(COUNTRIES),
        access=access_to(archive),
        database=content.postgres.engine,
        steps=content.steps,
        preview_limit=0,
        countries=(),
    )
    list(steps)
    return archive.requests


def stored(content, *columns):
    return {key: tuple(ad[one] for one in columns) for key, ad in content.stored().items()}


def test_platforms_are_stored_and_say_nothing_about_countries(content):
    content.walked(*ADS[:3])

    assert ask(content, "search", "youtube")
    work(content, search=ADS[:2], youtube=ADS[1:2])

    assert stored(content, "platforms", "countries", "looked_up") == {
        "1": (["search"], None, ["search", "youtube"]),
        "2": (["search", "youtube"], None, ["search", "youtube"]),
        "3": ([], None, ["search", "youtube"]),
    }


@pytest.mark.quick
def test_ads_that_were_taken_down_stay_unknown(content):
    content.walked(*ADS[:2])
    content.postgres.run("UPDATE domain_advertisers SET is_removed = true")

    ask(content, "search", "DE")
    work(content, search=[], DE=[])

    assert not any(ad["looked_up"] for ad in content.stored().values())


def complete(content, failure, failing, *, attempts=0):
    """Have the details of three ads read; return the places of those that have them then."""
    ids = [ad.creative_id for ad in ADS[:3]]
    content.walked(*ADS[:3])
    [(person,)] = content.postgres.run(
        "INSERT INTO users (email, password_hash) VALUES ('cy@mail.example', '') RETURNING id"
    )
    content.requests.request_many_details(ADS[0].advertiser_id, ids, person)
    content.postgres.run("UPDATE jobs SET attempts = :n WHERE kind = 'countries'", n=attempts)

    def details(_advertiser, creative, *, via):
        if ids.index(creative) in failing:
            raise failure
        return AdDetails()

    steps = read_many_details(
        content.leased(COUNTRIES),
        ad_pages=SimpleNamespace(details=details),
        access=access_to(None),
        database=content.postgres.engine,
        steps=content.steps,
    )
    list(steps)
    assert not content.queued(COUNTRIES)
    return {ids.index(one) for (one,) in content.postgres.run("SELECT creative_id FROM ad_details")}


@pytest.mark.parametrize("failing", [{0}, {0, 2}])
def test_a_rejected_ad_holds_up_no_other_and_stays_missing(content, failing):
    assert complete(content, ArchiveRejected("no"), failing) == {0, 1, 2} - failing


def test_an_ad_that_is_unreadable_again_is_skipped(content):
    assert complete(content, ArchiveUnreadable("?", field="1"), {0}, attempts=1) == {1, 2}


@pytest.mark.quick
def test_a_job_fails_if_all_its_ads_are_rejected(content):
    with pytest.raises(ArchiveRejected):
        complete(content, ArchiveRejected("no"), {0, 1, 2})


def test_a_later_request_adds_to_what_is_known(content):
    content.walked(*ADS[:2])
    ask(content, "search")
    work(content, search=ADS[:1])

    ask(content, "search", "DE")
    work(content, DE=ADS[1:2])

    assert stored(content, "platforms", "countries", "looked_up") == {
        "1": (["search"], [], ["DE", "search"]),
        "2": ([], ["DE"], ["DE", "search"]),
    }
    assert not ask(content, "search", "DE")


@pytest.mark.quick
def test_ads_that_a_search_did_not_get_back_to_stay_unknown(content):
    content.walked(ADS[0], text_ad(50))
    ask(content, "youtube")

    requests = work(content, youtube=[text_ad(number) for number in range(2, 40)])

    assert requests == max_search_pages(2)
    assert stored(content, "platforms") == {"1": ([],)}


def test_the_platform_of_an_ad_from_before_the_filter_stays_unknown(content):
    then = datetime(2023, 9, 3, 12, tzinfo=UTC)
    content.walked(ADS[0], text_ad(2, first_shown=then, last_shown=then))
    ask(content, "search", "DE")

    work(content, search=[], DE=[])

    assert stored(content, "platforms", "countries") == {"1": ([], []), "2": (None, [])}
    assert not ask(content, "search")


def test_the_job_is_bulk_work_in_the_turn_of_the_person(content):
    content.walked(*ADS)
    content.requests.request_details(ADS[0].advertiser_id, ADS[0].creative_id, PERSON)

    ask(content, "search")

    [job], [other] = content.queued(COUNTRIES), content.queued("details")
    assert (job["pool"], job["requester"]) == ("bulk", other["requester"])


@pytest.mark.quick
def test_what_is_under_way_is_not_requested_again(content):
    content.walked(*ADS)
    ask(content, "search", ads=3)

    assert ask(content, "search", ads=3, person=8)
    assert len(content.queued(COUNTRIES)) == 1
    ask(content, "search", ads=5)
    assert len(content.queued(COUNTRIES)) == 2


def test_the_request_of_a_person_does_not_replace_the_configured_look_up(content):
    content.walked(*ADS)
    ask(content, "DE")
    work(content, DE=ADS)
    ask(content, "search")

    for _ in range(2):
        with content.postgres.engine.begin() as connection:
            queue_countries(connection, DOMAIN, content.window, ["US"])

    assert len(content.queued(COUNTRIES)) == 2


def test_a_waiting_search_reserves_a_page_at_a_provider(content):
    content.walked(*ADS)
    content.postgres.run("INSERT INTO quota (source) VALUES ('serpapi')")

    assert ask(content, "DE", pages_per_day=1)
    with pytest.raises(BudgetUsed, match="waiting requests"):
        ask(content, "FR", pages_per_day=1)
    assert ask(content, "FR", pages_per_day=2)


def test_each_page_counts_against_the_budget_for_a_day(content):
    content.walked(*ADS)
    ask(content, "search", "youtube", pages_per_day=3)
    requests = work(content, search=ADS[:3], youtube=[])

    with content.postgres.engine.connect() as connection:
        assert (pages_read(connection, PERSON), pages_read(connection, 8)) == (requests, 0)
    with pytest.raises(BudgetUsed):
        ask(content, "DE", pages_per_day=3)
    content.postgres.run("UPDATE jobs SET created_at = created_at - interval '25 hours'")
    assert ask(content, "DE", pages_per_day=3)


def test_nobody_has_more_than_a_few_jobs_at_once(content):
    content.walked(*ADS)
    for ads in range(1, MAX_JOBS_PER_USER + 1):
        ask(content, "search", ads=ads)

    with pytest.raises(NotAllowedNow, match="still being worked on"):
        ask(content, "DE")


def test_the_page_of_an_ad_settles_all_countries_and_only_proven_platforms(content):
    content.walked(ADS[0])
    ranges = {Platform.SEARCH: Impressions(1000, 2000), Platform.SHOPPING: Impressions(None, 1000)}
    details = AdDetails(countries={"DE": Exposure(platforms=ranges)})
    pages = SimpleNamespace(details=lambda *_ids, **_via: details)
    content.requests.request_details(ADS[0].advertiser_id, ADS[0].creative_id, PERSON)

    run = content.leased("details")
    list(read_details(run, ad_pages=pages, access=access_to(Searches()), steps=content.steps))

    assert stored(content, "platforms") == {"1": (["search"],)}
    assert not ask(content, "US", "search")
    assert ask(content, "shopping")


@pytest.mark.parametrize(
    ("listed", "platforms"),
    [
        ([40, 2, 41, 42, 20], None),
        ([5, 6, 2, 40, 20], None),
        ([40, 2, 20], ["youtube"]),
        ([40, 2, 41], []),
    ],
)
def test_a_list_out_of_order_rules_an_ad_out_only_at_its_end(content, listed, platforms):
    content.walked(text_ad(20))
    ask(content, "youtube")

    work(content, youtube=[text_ad(number) for number in listed])

    assert content.stored().get("20", {}).get("platforms") == platforms


def test_details_with_an_unreadable_country_rule_no_country_out(content):
    content.walked(ADS[0])
    ad = {"advertiser": ADS[0].advertiser_id, "creative": ADS[0].creative_id}

    with content.postgres.engine.begin() as connection:
        store_details(connection, ad, AdDetails(countries={"FR": Exposure()}, lacks_country=True))

    assert stored(content, "countries", "looked_up") == {"1": (["FR"], [])}


def test_only_a_person_has_an_old_no_looked_up_again(content):
    content.walked(ADS[0])
    ask(content, "DE", "FR")
    work(content, DE=[], FR=ADS[:1])
    content.postgres.run(
        "UPDATE ad_content SET looked_up_at = jsonb_build_object("
        "'DE', now() - interval '25 hours', 'FR', now() - interval '25 hours')"
    )
    with content.postgres.engine.begin() as connection:
        queue_countries(connection, DOMAIN, 10, ["DE", "FR"])
    assert not content.queued(COUNTRIES)

    assert ask(content, "DE", "FR")

    assert work(content, DE=ADS[:1]) == 1
    assert stored(content, "countries") == {"1": (["DE", "FR"],)}
