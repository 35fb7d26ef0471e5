"""A large first check uses only its unasked searches until its watcher has agreed to a price."""

import re
from datetime import timedelta

import pytest
from lxml import html

from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkRequest
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox.waiting import read_pending_decisions
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import ASKS_AT_3, SHOP, grow, live
from tests.contract.over_time.year.installation import Person

pytestmark = pytest.mark.proof

LIMIT = "A first check uses at most 3 until you agree"
QUESTION = f"Only the newest ads of {SHOP} are checked. Reading all costs about"


@pytest.fixture
def site(start):
    site = start("serpapi", ASKS_AT_3, per_month=250, per_hour=3000)
    site.shops[SHOP] = [Account(850, 50)]
    return site


def send(site, page, action, **fields):
    assert LIMIT in page.text
    response = site.ada.post(action, **fields)
    assert response.status_code == 303
    return response


def new_list(site, domains=SHOP, **fields):
    preview = site.ada.post("/lists/preview", domains=domains)
    made = send(site, preview, "/lists", name="Shops", domains=domains, max_searches=99, **fields)
    return made.headers["Location"].partition("?")[0]


def on_its_page(site):
    send(site, site.ada.get(f"/domains/{SHOP}"), f"/domains/{SHOP}/watch")


def in_the_inbox(site):
    send(site, site.ada.get("/"), "/watch", domains=SHOP)


def with_a_new_list(site):
    new_list(site, watch="on")


def with_a_list_s_rhythm(site):
    path = new_list(site)
    send(site, site.ada.get(f"{path}/edit"), f"{path}/change", refresh="daily")


def with_a_brand_alert(site):
    send(site, site.ada.get(f"/brands/{SHOP}"), f"/brands/{SHOP}/settings", words="Zyxwark")


def by_api(site, **fields):
    body = {"name": "Shops", "domains": [SHOP], "watch": True, **fields}
    key = {"Authorization": f"Bearer {site.ada.key}"}
    return site.ada.browser.post("/api/v1/lists", json=body, headers=key).status_code


def after_an_import_command(site):
    site.postgres.imports.request_checks(
        [DomainName(SHOP)], BulkRequest(CheckReason.IMPORT, DAY, "file")
    )
    on_its_page(site)


def most_searches(site):
    return site.postgres.run("SELECT max(searches) FROM jobs")[0][0]


@pytest.mark.parametrize(
    "begin",
    [
        on_its_page,
        in_the_inbox,
        with_a_new_list,
        with_a_list_s_rhythm,
        with_a_brand_alert,
        by_api,
        after_an_import_command,
    ],
)
def test_however_a_watch_begins_its_watcher_is_asked_once_and_nobody_else_can_agree(site, begin):
    ben = Person(site.site, "ben", operator=False)
    site.subscribe()
    begin(site)
    ben.post("/watch/agree", agreed=f"{SHOP}:99")

    told = live(site, 2)

    assert (most_searches(site), site.checks(SHOP)[-1]) == (3, ("refresh", "partial"))
    assert (told.count(QUESTION), site.late(), site.agree(ben)) == (1, "", {})
    before, shown = site.billed, site.agree()[SHOP]
    site.passes(HOUR)
    assert site.postgres.run("SELECT walked_ads, partly_read_at FROM domains") == [(850, None)]
    assert site.billed - before <= shown + 2
    assert site.agree() == {}


@pytest.mark.soak
@pytest.mark.parametrize("running", [50, 700], ids=["few run", "more run than can be read"])
def test_until_then_a_stranger_among_the_newest_ads_is_told_and_nothing_false(site, running):
    site.shops[SHOP] = [Account(850, running)]
    site.subscribe()
    in_the_inbox(site)
    told = live(site)
    grow(site, 5)

    told += live(site, 4)

    [(stranger,)] = site.postgres.run("SELECT advertiser_id FROM domain_advertisers WHERE ads = 5")
    assert told.count("has run 5 ads") == 1
    assert stranger in {
        row.company.name
        for row in site.site.services.catalogue.read(read_pending_decisions, site.ada.id, 9).rows
    }
    assert (most_searches(site), site.late(), site.alarms(["watches_stopped"])) == (3, "", {})
    assert site.billed <= 3 + 5
    assert site.ada.get(f"/api/v1/domains/{SHOP}").json["checked_at"] is None
    site.agree()
    told += live(site, 2)
    assert site.states() == {SHOP: "done"}
    assert not re.search("dearer|postponed|ads removed|last seen with|Not checked", told)
    assert (
        len(site.postgres.run("SELECT FROM events WHERE kind = 'advertiser_active' AND is_news"))
        == 1
    )


@pytest.mark.soak
def test_read_all_reads_everything_after_checks_of_the_newest_ads_and_after_retention(site):
    in_the_inbox(site)
    live(site)
    site.worker.passes(9 * DAY)
    Pruner(site.worker.engine, RetentionPolicy(*[timedelta(days=7)] * 3)).prune(HOUR)
    assert "The newest 300 ads have been found" in site.page(SHOP)

    before, shown = site.billed, site.press(SHOP)
    site.worker.work()

    assert site.postgres.run("SELECT walked_ads FROM domains") == [(850,)]
    assert site.billed - before <= shown


@pytest.mark.soak
def test_the_frequency_stays_stretched_while_the_newest_ads_are_checked(start):
    site = start("serpapi", ASKS_AT_3, per_month=25, per_hour=3000)
    site.shops[SHOP] = [Account(850, 700)]
    in_the_inbox(site)
    live(site)
    site.worker.passes(3 * DAY)

    site.schedule()

    assert (site.states(), site.next_check().is_stretched) == ({SHOP: "active"}, True)


def test_of_two_watchers_the_one_who_agrees_pays(site):
    ben = Person(site.site, "ben", operator=False)
    in_the_inbox(site)
    site.worker.work()

    assert site.agree(ben, f"/domains/{SHOP}") == {SHOP: 6}
    site.passes(7 * HOUR, step=7 * HOUR)

    spent = dict(site.postgres.run("SELECT user_id, sum(searches) FROM spending GROUP BY user_id"))
    assert (site.states(), spent[site.ada.id], site.agree()) == ({SHOP: "done"}, 3, {})


def test_a_list_s_agreement_covers_no_domain_that_is_added_later(site):
    path = new_list(site)
    site.worker.work()
    assert site.agree(address=path) == {SHOP: 6}

    site.ada.post(f"{path}/add", domains="ads-650.example", max_searches=3)
    live(site)

    assert site.states() == {SHOP: "done", "ads-650.example": "partial"}
    assert list(site.agree()) == ["ads-650.example"]


def test_a_program_agrees_in_its_request(site):
    assert by_api(site, watch=False, read_all=True) == 422
    assert by_api(site, read_all=True) == 201

    site.passes(HOUR)

    assert site.checks(SHOP) == [("full", "done")]


def test_an_outdated_or_damaged_price_agrees_to_nothing(site):
    site.shops[SHOP] = [Account(5000, 50)]
    in_the_inbox(site)
    site.worker.work()

    for field in (f"{SHOP}:6", SHOP, f"{SHOP}:-1", f"{SHOP}:{'9' * 5000}", "\0:99"):
        assert 400 <= site.ada.post("/watch/agree", agreed=field).status_code < 500

    assert not site.postgres.run("SELECT FROM watch_agreements")


def test_an_agreed_rest_that_does_not_fit_is_told_and_the_agreement_ends_with_the_watch(site):
    site.shops[SHOP] = [Account(30_000, 50)]
    site.subscribe()
    in_the_inbox(site)
    site.worker.work()
    site.agree()

    assert live(site, 3).count(f"The full check of {SHOP} is postponed") == 1
    assert site.billed == 3 + 3

    site.ada.post(f"/domains/{SHOP}/unwatch", accept_losses="yes")
    site.schedule()
    site.watch([SHOP])
    assert list(site.agree()) == [SHOP]


@pytest.mark.ci_cases("age0")
@pytest.mark.parametrize("age", [HOUR / 60, DAY])
def test_a_total_that_is_disproved_prices_nothing(site, age):
    in_the_inbox(site)
    site.worker.work()
    site.postgres.run("UPDATE fetches SET total_lower = 10, total_upper = 10")
    site.postgres.run("UPDATE domains SET total_lower = 10, total_upper = 10")
    site.worker.passes(age)

    assert "The number of ads is unknown." in site.page(SHOP)
    assert "an unknown number of searches" in site.ada.get("/").text
    [check] = site.ada.get(f"/api/v1/domains/{SHOP}/checks").json["checks"]
    assert check["searches_needed"] is None


def test_more_questions_than_one_form_holds_are_counted_and_asked_afterwards(site):
    site.postgres.run(
        "WITH large AS (INSERT INTO domains (domain, ads, partly_read_at)"
        " SELECT n || '.example', 300, now() FROM generate_series(1, 201) n RETURNING domain),"
        " watched AS (INSERT INTO watches (user_id, domain) SELECT :ada, domain FROM large)"
        " INSERT INTO fetches"
        " (domain, reason, state, finished_at, needs_consent, total_lower, total_upper)"
        " SELECT domain, 'import', 'partial', now(), true, 900, 900 FROM large",
        ada=site.ada.id,
    )

    asked = html.fromstring(site.ada.get("/").text).get_element_by_id("questions").text_content()

    assert "Then you are asked about 1 more." in asked
    assert [len(site.agree()) for _ in range(3)] == [200, 1, 0]
