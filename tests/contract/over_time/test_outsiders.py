"""Users outside the team spend at most half as many searches as the plan has left."""

import re

import pytest

from ppcfetch.accounts.administration import delete_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.ad_content.job_guards import user_requester
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnreached
from ppcfetch.guests import record_whether_public
from tests.contract.database_rig import KEEPING
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.year.installation import Person
from tests.support.archives.sources import set_plan
from tests.support.assistant import Assistant

pytestmark = pytest.mark.proof

REFUSAL = (
    "Users outside the team have reached their joint limit of searches. They can start checks again"
    " when the plan renews on 1 Dec"
)
SMALL, LARGE, OTHER = "ads-7.example", "ads-450.example", "ads-8.example"
"""They take one search, five searches and one search."""
ALARM = ["outsiders_at_limit"]


@pytest.fixture
def site(start):
    """A plan of 10 searches, of which users outside the team get 3. Ada is a colleague."""
    return start(per_month=10, per_hour=3000, renews_on=RENEWAL)


@pytest.fixture
def guest(site):
    return Person(site.site, "guest", operator=False)


def text_of(response):
    return " ".join(re.sub("<[^>]+>", " ", response.text).split())


def look_up(site, person, domain):
    response = person.post(f"/domains/{domain}/refresh")
    site.worker.work()
    return response


def use_up_limit(site):
    site.postgres.run("INSERT INTO facts VALUES ('searches of outsiders', '500')")


def delete(site, person):
    delete_user(site.site.engine, EmailAddress(person.email))


def test_a_guest_s_check_stops_at_the_limit_and_a_colleague_continues_it(site, guest):
    look_up(site, guest, LARGE)

    assert (site.billed, site.states()) == (3, {LARGE: "partial"})
    page = guest.get(f"/domains/{LARGE}")
    assert REFUSAL in text_of(page)
    assert 'name="read_all"' not in page.text
    forged = guest.post(f"/domains/{LARGE}/refresh", read_all="yes", max_searches=99)
    assert (forged.status_code, REFUSAL in text_of(forged)) == (409, True)
    assert "after 3 searches" in site.alarms(ALARM)["outsiders_at_limit"]

    assert REFUSAL not in site.page(LARGE)
    site.press(LARGE)
    site.worker.work()
    assert site.states() == {LARGE: "done"}


def test_a_guest_is_not_told_that_her_check_would_empty_the_plan(start):
    site = start("serpapi", {"ask_above_pages": 1}, per_month=12, per_hour=3000, renews_on=RENEWAL)
    guest = Person(site.site, "guest", operator=False)
    look_up(site, guest, "ads-4500.example")

    page = text_of(guest.get("/domains/ads-4500.example"))

    assert "Your allowance has" in page
    assert "they will run out" not in page
    operator = Person(site.site, "operator", operator=True)
    assert "they will run out" in text_of(operator.get("/domains/ads-4500.example"))


def test_every_way_to_a_look_up_is_refused_with_the_reason_until_the_plan_renews(site, guest):
    look_up(site, guest, LARGE)
    delete(site, guest)
    second = Person(site.site, "second", operator=False)
    key = {"Authorization": f"Bearer {second.key}"}

    page = second.get(f"/domains/{SMALL}")
    new_list = second.post("/lists", name="Shops", domains=SMALL).headers["Location"]
    answers = [
        text_of(page),
        text_of(second.post(f"/domains/{SMALL}/refresh", visit="yes")),
        second.browser.post(f"/api/v1/domains/{SMALL}/checks", headers=key).text,
        text_of(second.get(new_list)),
        text_of(second.get(new_list)),  # The list's bar says it too, after the flash message.
        Assistant(site.site, second.key).refusal("request_check", domain=SMALL),
    ]
    site.worker.work()

    assert [REFUSAL in answer for answer in answers] == [True] * 6
    assert "data-refresh" not in page.text
    assert (site.billed, site.postgres.run("SELECT count(*) FROM jobs")) == (3, [(1,)])

    site.passes(32 * DAY, step=32 * DAY)
    assert site.alarms(ALARM) == {}
    look_up(site, second, SMALL)
    assert site.states()[SMALL] == "done"


def test_the_queued_checks_of_a_list_end_at_the_limit_unless_the_team_wants_them(site, guest):
    domains = [f"ads-{ads}.example" for ads in range(1, 8)]
    guest.post("/lists", name="Shops", domains=" ".join(domains))
    site.ada.post("/lists", name="Clients", domains=domains[-1])
    site.postgres.run("UPDATE jobs SET requester = :lists, turn = id", lists=f"lists:{guest.id}")

    site.worker.work()

    states = site.states()
    assert [states[domain] for domain in domains] == ["done"] * 3 + ["cancelled"] * 3 + ["done"]
    payers = site.postgres.run("SELECT user_id FROM spending ORDER BY id")
    assert payers == [(guest.id,)] * 3 + [(site.ada.id,)]
    assert "Check now" in site.page(domains[3])


def test_a_colleague_who_has_joined_a_guest_s_check_pays_for_the_rest(site, guest):
    guest.post(f"/domains/{LARGE}/refresh")

    site.look_up(LARGE)

    assert site.states() == {LARGE: "done"}
    assert site.quota.outsiders == 3


def test_a_watch_goes_on_at_the_limit_even_if_a_guest_has_taken_its_check_over(start):
    site = start("serpapi", {"schedule_hours": 24}, per_month=1000, renews_on=RENEWAL)
    guest = Person(site.site, "guest", operator=False)
    site.watch([SMALL])
    site.site.services.watches.add(guest.id, DomainName(OTHER))
    site.worker.passes(2 * DAY)
    site.schedule()
    guest.post(f"/domains/{SMALL}/refresh")
    assert site.postgres.run("SELECT payer FROM jobs WHERE payer <> ''") == [(str(guest.id),)]
    use_up_limit(site)

    site.worker.work()

    assert site.states() == {SMALL: "done", OTHER: "done"}
    charges = site.postgres.run("SELECT domain, user_id, purpose FROM spending ORDER BY domain")
    assert charges == [(SMALL, site.ada.id, "automatic"), (OTHER, guest.id, "automatic")]


def test_the_checks_of_a_list_that_outlives_its_owner_keep_to_the_limit(site, guest):
    heir = Person(site.site, "heir", operator=False)
    address = guest.post("/lists", name="Shops", domains=LARGE).headers["Location"]
    site.postgres.run("UPDATE lists SET shared = true")
    heir.post(f"{address}/watch")
    delete(site, guest)
    assert site.states() == {LARGE: "active"}

    site.worker.work()

    assert (site.billed, site.states()) == (3, {LARGE: "partial"})


@pytest.mark.parametrize(("is_public", "billed"), [(True, 5), (False, 3)])
def test_a_daily_allowance_replaces_the_limit_only_on_a_public_site(start, is_public, billed):
    site = start("serpapi", {"pages_per_day": 8}, per_month=10, per_hour=3000, renews_on=RENEWAL)
    record_whether_public(site.site.engine, is_public)
    guest = Person(site.site, "guest", operator=False)

    look_up(site, guest, LARGE)

    assert site.billed == billed
    assert (REFUSAL not in text_of(guest.get(f"/domains/{SMALL}"))) == is_public
    assert (not site.alarms(ALARM)) == is_public


def test_a_search_by_name_keeps_to_the_limit(start):
    site = start("searchapi", per_month=4, per_hour=3000, renews=False)
    guest = Person(site.site, "guest", operator=False)

    guest.post("/search/archive", q="oak tents")  # Each of three spellings needs a search.
    site.worker.work()

    states = site.postgres.run("SELECT state FROM jobs ORDER BY id")
    assert (site.billed, states[1:]) == (1, [("cancelled",), ("cancelled",)])
    assert "again on 1 Dec" in text_of(guest.post("/search/archive", q="elm"))


def test_searches_that_the_provider_has_not_billed_are_given_back(site, guest):
    site.emulator.losses = [ArchiveUnreached("no connection")]  # This is refunded at once.
    look_up(site, guest, SMALL)
    assert site.quota.outsiders == 0

    site.passes(HOUR)
    assert site.quota.outsiders == 1
    set_plan(site.emulator, per_month=10, per_hour=3000, renews_on=RENEWAL)
    site.read_account(force=True)
    assert site.quota.outsiders == 0


def test_the_invitation_says_what_a_guest_can_spend(site):
    public = Person(site.site.variant(pages_per_day=8), "otto", operator=True)
    private = Person(site.site.variant(pages_per_day=8, public=False), "oona", operator=True)

    assert "spend 8 searches of the plan a day" in text_of(public.get("/ops/people"))
    assert "together spend up to a third of the plan" in text_of(private.get("/ops/people"))


def test_the_details_of_an_ad_are_refused_with_the_reason(site, guest):
    site.look_up(SMALL)
    [(ad,)] = site.postgres.run("SELECT min(advertiser_id || '/' || creative_id) FROM ads")
    use_up_limit(site)

    page = guest.get(f"/ads/{ad}")
    refused = guest.post(f"/ads/{ad}/details")

    assert (refused.status_code, REFUSAL in text_of(refused)) == (409, True)
    assert (REFUSAL in text_of(page), f"/ads/{ad}/details" in page.text) == (True, False)
    assert site.ada.post(f"/ads/{ad}/details").status_code == 303


@pytest.mark.parametrize("kind", ["placements", "evidence"])
def test_countries_and_platforms_are_refused_with_the_reason(site, guest, kind):
    site.look_up(SMALL)
    [(advertiser_id,)] = site.postgres.run("SELECT min(advertiser_id) FROM ads")
    use_up_limit(site)
    address, form = f"/domains/{SMALL}/placements", {"count": 7}
    if kind == "evidence":
        address, form = f"/advertisers/{advertiser_id}/evidence", {"what": "countries"}
    select_jobs = "SELECT requester FROM jobs WHERE kind = 'countries'"

    refused = guest.post(address, **form)
    site.ada.post(address, **form)

    assert (refused.status_code, REFUSAL in text_of(refused)) == (409, True)
    assert site.postgres.run(select_jobs) == [(user_requester(site.ada.id),)]


def test_a_colleague_s_visit_starts_the_check_that_the_limit_has_cancelled(site, guest):
    guest.post("/lists", name="Shops", domains=f"{SMALL} {OTHER}")
    use_up_limit(site)
    site.worker.work()
    assert site.states() == {SMALL: "cancelled", OTHER: "cancelled"}

    assert "data-refresh" in site.page(SMALL)
    site.ada.post(f"/domains/{SMALL}/refresh", visit="yes")
    site.worker.work()

    assert site.states()[SMALL] == "done"


def test_a_domain_whose_only_check_the_limit_has_cancelled_expires(site, guest):
    guest.post(f"/domains/{SMALL}/refresh")
    use_up_limit(site)
    site.worker.work()
    site.postgres.passes(KEEPING.checks + DAY)

    site.postgres.due.prune()

    assert site.postgres.run("SELECT domain FROM domains") == []
