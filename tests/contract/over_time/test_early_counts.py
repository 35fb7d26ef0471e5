"""A partly read domain has a count of its running ads, and says why it has no chart."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import html

from ppcfetch.checks.lifecycle.early_count import EarlyCount
from ppcfetch.checks.lifecycle.postgres.early_counts import read_early_counts
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import count_queued
from tests.contract.over_time.billed_rig import DAY, START
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import ASKS_AT_3, SHOP, grow, live
from tests.contract.over_time.year.installation import Person
from tests.contract.web.test_competitor_report import link_of

pytestmark = pytest.mark.proof

CLIENT = "client.example"
REASONS = "//*[contains(@class, 'no-chart')]"
MIGRATION = Path(__file__).parents[3] / "migrations/versions/0075_early_counts.sql"
PAGE = f"/domains/{SHOP}"


@pytest.fixture
def site(start):
    site = start("serpapi", ASKS_AT_3, per_month=250, per_hour=3000)
    site.shops[SHOP] = [Account(850, 230)]
    return site


def read(person, address, path="//main"):
    parts = html.fromstring(person.get(address).text).xpath(path)
    return " ".join(word for part in parts for word in part.text_content().split())


def count_of(site):
    domain = DomainName(SHOP)
    return site.site.services.catalogue.read(read_early_counts, [domain]).get(domain)


def watch_list(site, *rivals, client_ads=40):
    site.shops[CLIENT] = [Account(client_ads, 10)]
    body = {"name": "Shops", "domains": [CLIENT], "rivals": rivals, "watch": True}
    key = {"Authorization": f"Bearer {site.ada.key}"}
    made = site.ada.browser.post("/api/v1/lists", json=body, headers=key)
    site.worker.work()
    count_queued(site.worker.engine, DAY)
    return f"/lists/{made.json['id']}"


def reverse_pages(site):
    """Make the provider list each page backwards, until `site.emulator.answer` is deleted."""
    in_order = site.emulator.answer

    def answer(request):
        reply = in_order(request)
        body = json.loads(reply.body)
        body.get("ad_creatives", []).reverse()
        return replace(reply, body=json.dumps(body).encode())

    site.emulator.answer = answer


@pytest.mark.soak
def test_the_price_of_watching_is_nearly_that_after_the_complete_check(site):
    site.look_up(SHOP)
    assert count_of(site) == EarlyCount(230, START.date(), is_exact=True)
    assert "Watching costs about 86 searches" in read(site.ada, PAGE)

    site.press(SHOP)
    site.worker.work()

    assert count_of(site) is None
    assert "Watching costs about 87 searches" in read(site.ada, PAGE)
    count_queued(site.worker.engine, DAY)
    assert read(site.ada, PAGE, "//h2[@id='running']").startswith("230 running ads")


@pytest.mark.soak
@pytest.mark.parametrize(("running", "count"), [(230, "230"), (700, "at least 300")])
def test_pages_and_reports_keep_the_count_and_its_day_through_checks_of_the_newest_page(
    site, running, count
):
    site.shops[SHOP] = [Account(850, running)]
    path = watch_list(site, SHOP)
    grow(site, 5)
    site.worker.passes(5 * DAY)

    live(site)

    assert site.checks(SHOP)[-1] == ("refresh", "partial")
    link = link_of(site.ada.browser, site.ada.get(f"{path}/report"))
    said = f"{count} running ads on 1 Nov 2026"
    for address in (PAGE, path, "/", link):
        assert read(site.ada, address, "(//*[@class='tally'])[last()]") == said
    assert f"{count} on 1 Nov 2026" in read(site.ada, path, "//table")
    assert read(site.ada, link, REASONS) == ""
    assert "no figures for shop" not in read(site.ada, link, "//body")
    record = site.ada.get(f"/api/v1/domains/{SHOP}").json
    assert (record["running_ads"], record["early_count_on"]) == (min(running, 300), "2026-11-01")
    assert site.postgres.run("SELECT domain FROM domain_activity") == [(CLIENT,)]


def test_a_report_that_opens_with_the_clients_early_count_names_its_source(site):
    path = watch_list(site, SHOP, client_ads=850)

    link = link_of(site.ada.browser, site.ada.get(f"{path}/report"))

    opening = "Your site had 10 running ads on 1 Nov 2026. Our source is Google’s public archive."
    assert opening in read(site.ada, link, "//body")


@pytest.mark.soak
def test_a_report_on_a_past_period_has_no_later_count(site):
    path = watch_list(site, SHOP, client_ads=850)

    for last, is_shown in (("2026-10-29", True), ("2026-10-28", False)):
        form = site.ada.get(f"{path}/report?from=2026-10-01&to={last}")
        report = read(site.ada, link_of(site.ada.browser, form), "//body")

        assert ("running ads on 1 Nov 2026" in report) is is_shown
        assert ("no figures for your site" in report) is not is_shown


@pytest.mark.soak
def test_an_exact_count_from_the_newest_page_replaces_an_older_one(site):
    site.shops[SHOP] = [Account(850, 50)]
    watch_list(site, SHOP)
    site.shops[SHOP] = [Account(850, 5)]
    site.worker.passes(5 * DAY)

    live(site)

    assert site.checks(SHOP)[-1] == ("refresh", "partial")
    assert count_of(site) == EarlyCount(5, START.date() + 6 * DAY, is_exact=True)


def test_the_upgrade_counts_a_check_that_an_earlier_release_has_stopped(site):
    site.look_up(SHOP)
    site.postgres.run(
        "UPDATE domains"
        " SET early_count = NULL, early_count_day = NULL, is_early_count_exact = false"
    )
    site.worker.passes(9 * DAY)
    assert count_of(site) == EarlyCount(230, START.date())

    site.postgres.run(MIGRATION.read_text().split("\n\n")[-1])

    assert count_of(site) == EarlyCount(230, START.date(), is_exact=True)


def test_a_list_out_of_order_gives_only_a_lower_bound(site):
    reverse_pages(site)

    site.look_up(SHOP)

    assert "at least 230 running ads on 1 Nov 2026" in read(site.ada, PAGE)
    assert "Watching costs up to" in read(site.ada, PAGE)


def test_a_check_that_passes_the_running_ads_a_day_later_gives_only_a_lower_bound(site):
    site.shops[SHOP] = [Account(850, 450)]
    site.look_up(SHOP)
    site.worker.passes(DAY)

    site.ada.post(f"{PAGE}/refresh", read_all="yes", max_searches=3)
    site.worker.work()

    assert count_of(site) == EarlyCount(450, START.date())


@pytest.mark.soak
@pytest.mark.parametrize("days_later", [0, 1])
def test_the_count_grows_with_the_advertisers_while_a_stopped_check_goes_on(site, days_later):
    site.shops[SHOP] = [Account(850, 700)]
    site.look_up(SHOP)
    site.worker.passes(days_later * DAY)
    site.press(SHOP)
    usual_answer, seen = site.emulator.answer, {}

    def answer(request):
        seen[count_of(site)] = read(site.ada, PAGE, "//*[@id='summary']")
        return usual_answer(request)

    site.emulator.answer = answer
    site.worker.work()

    midway = seen[EarlyCount(500, START.date() + days_later * DAY)]
    assert "at least 500 Google ads to this domain. The largest found so far" in midway


def test_a_list_says_once_why_a_row_has_no_chart(site):
    path = watch_list(site, SHOP)
    site.site.services.lists.add(int(path.split("/")[-1]), site.ada.id, [DomainName("new.example")])

    page = read(site.ada, path)

    assert "1 domain has not been checked yet. 1 domain is partly checked." in page
    assert page.count("It has never been checked.") == 1
    assert page.count("once you agree") == read(site.ada, PAGE).count("once you agree") == 1
    assert "ceiling" not in page
    assert "see the note at the top" in read(site.ada, "/", REASONS)
    site.postgres.run("UPDATE lists SET shared = true")
    ben = Person(site.site, "ben", operator=False)
    assert read(ben, path).count("“Read all” on its page") == 1
    assert "once you agree" not in read(ben, path) + read(ben, PAGE)


@pytest.mark.ci_cases("cancelled-was stopped")
@pytest.mark.parametrize(
    ("state", "reason"),
    [("active", "has been requested"), ("failed", "failed"), ("cancelled", "was stopped")],
)
def test_a_row_says_what_became_of_its_first_check(site, state, reason):
    path = watch_list(site, SHOP)
    site.postgres.run("UPDATE domains SET partly_read_at = NULL")
    site.postgres.run(
        "UPDATE fetches SET state = :state, needs_consent = false WHERE needs_consent", state=state
    )

    assert read(site.ada, path).count(f"Its first check {reason}.") == 1


def test_pages_say_once_that_checks_are_dearer_while_the_archive_is_out_of_order(site):
    site.shops[SHOP] = [Account(250, 20)]
    path = watch_list(site, SHOP)
    reverse_pages(site)

    live(site)

    [(check,)] = site.postgres.run("SELECT max(id) FROM fetches WHERE domain = :shop", shop=SHOP)
    for address in (PAGE, path, "/", f"{PAGE}/fetches/{check}"):
        assert read(site.ada, address).count("out of order") == 1, address
    assert "of 1 domain out of order" in read(site.ada, path)  # One page costs no more.
    del site.emulator.answer
    live(site)
    assert "out of order" not in read(site.ada, PAGE) + read(site.ada, path)
