"""Nothing is billed beyond what was shown, and nobody's giant takes what is everybody's."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from click.testing import CliRunner

from ppcfetch.cli.jobs import dead
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import ArchiveUnavailable, ConfigurationError
from tests.contract.cli.commands_rig import Commands
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL
from tests.contract.over_time.shops import Account
from tests.contract.over_time.year.installation import Person
from tests.support.archives.sources import behave_as_provider, set_plan
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

LARGE = "ads-650.example"
SHOP = "shop.example"
ASKS_AT_3 = {"ask_above_pages": 3}


def text_of(page):
    return " ".join(re.sub("<[^>]+>", " ", page).split())


def read_whole(site, domain):
    site.look_up(domain)
    site.press(domain)
    site.worker.work()
    assert site.states()[domain] == "done"


def commands_for(site, product):
    commands = Commands(site.postgres, product.redis_url, site.postgres.url)
    site.worker.stack.callback(commands.redis.close)
    return commands


def test_a_paid_searchapi_plan_is_used_and_its_early_renewal_is_warned_of(start):
    site = start("searchapi", per_month=10_000, left=5200, renews_early=True)

    site.look_up("ads-7.example")

    assert (site.states(), site.quota.searches_left) == ({"ads-7.example": "done"}, 5199)
    assert "charges for another month as soon as the plan is used up" in site.doctor()
    set_plan(site.emulator, per_month=10_000, left=500, renews_early=True)
    site.read_account(force=True)
    assert re.search("about to run out.*charges for another month", site.doctor())


@pytest.mark.soak
def test_a_check_after_a_wrong_empty_response_stops_like_any_look_up(start):
    site = start("searchapi", ASKS_AT_3)
    site.emulator.aliases[SHOP] = "none-1.example"
    site.look_up(SHOP)
    site.emulator.aliases[SHOP] = LARGE
    site.passes(2 * DAY, step=2 * DAY)
    before = site.billed

    assert site.press(SHOP) is None
    site.worker.work()

    assert site.billed - before == 3
    assert "The rest costs about 4 searches, at most 8." in site.page(SHOP)


@pytest.mark.parametrize(
    ("source", "fields"), [("serpapi", {"read_all": "yes", "max_searches": 11}), ("emulator", {})]
)
def test_a_visit_does_not_continue_a_check_that_stopped_at_its_ceiling(start, source, fields):
    site = start(source, ASKS_AT_3)
    site.look_up(LARGE)
    site.passes(2 * DAY, step=2 * DAY)  # A visit soon after a check is ignored anyway.

    site.ada.post(f"/domains/{LARGE}/refresh", visit="yes", **fields)
    site.worker.work()

    assert site.postgres.run("SELECT pages FROM fetches ORDER BY id LIMIT 1") == [(3,)]


def test_a_visit_accepts_no_price(start):
    site = start("serpapi", ASKS_AT_3)
    read_whole(site, LARGE)
    site.passes(31 * DAY, step=31 * DAY)
    before = site.billed

    site.ada.post(f"/domains/{LARGE}/refresh", visit="yes", max_searches=11)
    site.worker.work()

    assert site.billed - before == 3


def test_read_all_keeps_to_the_daily_allowance(start):
    site = start("serpapi", ASKS_AT_3 | {"pages_per_day": 5})
    site.look_up(LARGE)
    assert "Your allowance has 2 searches left." in site.page(LARGE)

    site.press(LARGE)
    site.worker.work()

    assert site.billed == 5
    assert "has used their allowance of searches for 24 hours" in site.page(LARGE)
    assert "The next check is possible on" in site.page(LARGE)
    site.passes(26 * HOUR, step=26 * HOUR)
    assert site.states() == {LARGE: "done"}


@pytest.mark.soak
def test_read_all_finishes_a_look_up_for_a_quarter_of_the_allowance_without_a_provider(start):
    site = start("emulator", ASKS_AT_3 | {"pages_per_day": 4})
    site.look_up(LARGE)

    site.press(LARGE)
    site.worker.work()

    assert site.states() == {LARGE: "done"}
    assert "Check now" in site.page("other.example")


@pytest.mark.soak
def test_read_all_of_a_list_keeps_to_the_daily_allowance_without_a_provider(start):
    site = start("emulator", ASKS_AT_3 | {"pages_per_day": 5})
    site.look_up(LARGE)
    site.postgres.run("UPDATE fetches SET reason = 'import'")
    site.press(LARGE)
    site.worker.work()

    refused = site.ada.post(f"/domains/{LARGE}/refresh", read_all="yes")
    site.worker.work()

    assert "5 pages of the archive in 24 hours" in refused.text
    assert site.postgres.run("SELECT pages, needs_consent FROM fetches") == [(5, True)]


def test_the_command_does_not_wait_for_a_check_that_asks_without_a_provider(start, product):
    site = start("emulator", ASKS_AT_3)

    def work():
        wait_until(site.states, describe="the command's check")
        site.worker.work()

    with ThreadPoolExecutor() as threads:
        threads.submit(work)
        waited = commands_for(site, product).run("fetch", LARGE, "--wait")

    assert waited.exit_code == 1
    assert f"ppcfetch fetch {LARGE} --read-all" in waited.output


def test_a_person_agrees_to_a_tenth_of_the_plan_and_an_operator_to_the_rest(start):
    site = start("serpapi", ASKS_AT_3, per_month=20, per_hour=500)
    olga, other = Person(site.site, "olga", operator=True), "ads-651.example"
    site.look_up(LARGE)
    site.press(LARGE)
    site.worker.work()

    assert site.billed == 3 + 2
    assert "their allowance, a tenth of the plan" in site.page(LARGE)
    site.look_up(other)
    assert "Your allowance is used up. An operator" in site.page(other)
    assert "Read all</button>" not in site.page(other)
    assert "too few" in site.ada.post(f"/domains/{other}/refresh", read_all="yes").text

    site.press(LARGE, olga)
    site.worker.work()

    assert site.states() == {LARGE: "done", other: "partial"}


def test_a_list_shows_the_price_of_the_full_check_that_is_due(start):
    site = start("serpapi", ASKS_AT_3)
    read_whole(site, LARGE)
    site.passes(31 * DAY, step=31 * DAY)
    before = site.billed

    preview = site.ada.post("/lists/preview", domains=LARGE).text
    site.ada.post("/lists", name="Shops", domains=LARGE, max_searches=11)
    site.worker.work()

    assert "This costs about 8 searches, at most 11." in preview
    assert 'name="max_searches" value="11"' in preview
    assert (site.billed - before, site.states()) == (8, {LARGE: "done"})

    site.passes(31 * DAY, step=31 * DAY)
    [(list_id,)] = site.postgres.run("SELECT id FROM lists")
    assert "about 8 searches, at most 11" in site.ada.get(f"/lists/{list_id}").text
    before = site.billed
    from_an_old_page = site.ada.post(f"/lists/{list_id}/check", max_searches=10)
    site.worker.work()
    assert "that now costs about 8 searches, at most 11" in from_an_old_page.text
    assert site.billed == before


@pytest.mark.parametrize(
    ("access", "shown"), [("private", "A private list"), ("shared", "Shops"), ("team", "Shops")]
)
def test_operators_see_what_a_list_has_cost_but_not_a_private_lists_name(start, access, shown):
    site = start("serpapi")
    site.ada.post("/lists", name="Shops", domains="ads-150.example")
    site.worker.work()
    share = "UPDATE lists SET shared = :shared, for_team = :team"
    site.postgres.run(share, shared=access == "shared", team=access == "team")

    report = text_of(Person(site.site, "olga", operator=True).get("/ops").text)

    for row in ("ada@year.example 2 0", f"{shown} 2 ada@year.example", "ads-150.example 2"):
        assert row in report
    assert ("Shops" in report) == (shown == "Shops")


@pytest.mark.soak
def test_watching_a_large_domain_starts_no_check_whose_price_was_not_shown(start):
    site = start("serpapi", ASKS_AT_3)
    read_whole(site, LARGE)
    site.worker.passes(31 * DAY)
    site.read_account()

    site.ada.post("/watch", domains=LARGE)

    assert site.postgres.run("SELECT state FROM fetches") == [("done",)]
    inbox = site.ada.get("/").text
    assert "No check was started: that now costs about 8 searches, at most 11" in inbox
    site.passes(HOUR)
    assert site.postgres.run("SELECT state FROM fetches") == [("done",)] * 2


def test_a_colleague_agrees_to_a_list_with_their_own_allowance_and_it_says_so(start):
    site = start("serpapi", ASKS_AT_3, per_month=20, per_hour=500)
    olga = Person(site.site, "olga", operator=True)
    site.postgres.run("UPDATE users SET colleague = true")
    olga.post("/lists", name="Shops", domains=LARGE, team="yes")
    site.worker.work()
    site.press(LARGE, olga)
    site.worker.work()
    site.passes(31 * DAY, step=31 * DAY)
    [(list_id,)] = site.postgres.run("SELECT id FROM lists")
    before, address = site.billed, f"/lists/{list_id}"
    assert "Your allowance has 5 searches left." in site.ada.get(address).text

    site.ada.post(f"{address}/check", max_searches=11)
    site.worker.work()
    site.watch([LARGE])

    assert site.billed - before == 3 + 2
    assert "1 check waits for an allowance." in site.ada.get(address).text
    assert site.next_check().sentence.endswith(
        "day. 1 check waits for an allowance. Somebody with searches left can continue it."
    )


@pytest.mark.parametrize("leaves", ["DELETE FROM users", "UPDATE users SET disabled_at = now()"])
def test_an_agreement_ends_with_its_account(start, leaves):
    site = start("serpapi", ASKS_AT_3, per_month=250)
    site.look_up(LARGE)
    site.press(LARGE)

    site.postgres.run(leaves)
    site.worker.work()

    assert site.billed == 3
    assert site.press(LARGE, Person(site.site, "ben", operator=False)) == 8
    site.worker.work()
    assert site.states() == {LARGE: "done"}


@pytest.mark.soak
def test_completing_evidence_shows_its_ceiling_and_keeps_to_the_allowance(start):
    site = start("serpapi", ASKS_AT_3, per_month=60, per_hour=500)
    site.look_up("solo-30.example")
    [(advertiser,)] = site.postgres.run("SELECT DISTINCT advertiser_id FROM ads")
    address = f"/advertisers/{advertiser}/evidence"
    read = "SELECT searches, state FROM jobs WHERE kind = 'countries' ORDER BY id"

    assert "of 9 ads cost about 9 searches, at most 12." in site.ada.get(address).text
    site.ada.post(address, what="countries", priced_ads=2)
    site.worker.work()
    site.ada.post(address, what="countries", priced_ads=30)
    site.worker.work()

    assert site.postgres.run(read) == [(2, "done"), (9, "done")]


def test_countries_that_always_time_out_end_at_the_number_that_was_shown(start):
    site = start("serpapi", ASKS_AT_3)
    site.look_up("ads-250.example")
    page = site.ada.get("/domains/ads-250.example?country=DE").text
    [(ads, shown)] = re.findall(
        r'name="count" value="(\d+)".*?up to (\d+) searches', page, re.DOTALL
    )
    before = site.billed
    site.emulator.losses = [ArchiveUnavailable("it did not answer in time")] * 50

    site.ada.post("/domains/ads-250.example/placements", countries="DE", count=ads)
    site.passes(DAY, step=DAY)

    assert 50 - len(site.emulator.losses) == int(shown) >= site.billed - before


def test_programs_get_the_ceiling_of_the_agreed_size_and_no_more(start, product, tmp_path):
    listed = tmp_path / "domains.txt"
    listed.write_text(SHOP)
    site = start("searchapi", ASKS_AT_3)
    commands = commands_for(site, product)
    site.emulator.aliases[SHOP] = LARGE
    unchecked = commands.run("import", str(listed), "--dry-run")
    read_whole(site, SHOP)
    site.passes(31 * DAY, step=31 * DAY)

    planned = commands.run("import", str(listed), "--dry-run")
    told = commands.run("fetch", SHOP)
    site.worker.work()

    assert "These checks cost at least 1 search, at most 3." in unchecked.output
    assert "These checks cost about 8 searches, at most 11." in planned.output
    assert "This check costs about 8 searches, at most 11." in told.output
    assert site.states() == {SHOP: "done"}

    site.emulator.aliases[SHOP] = "ads-65000.example"
    site.passes(31 * DAY, step=31 * DAY)
    before, key = site.billed, {"Authorization": f"Bearer {site.ada.key}"}
    for _ in range(2):
        asked = site.site.visitor().post(f"/api/v1/domains/{SHOP}/checks", headers=key)
        site.worker.work()

    assert (site.billed - before, asked.json["state"]) == (11, "asking")
    assert (asked.json["searches_needed"], asked.json["searches_at_most"]) == (639, 852)


def test_an_import_that_would_use_up_the_plan_needs_yes(start, product):
    site = start(per_month=250)
    commands = commands_for(site, product)

    def import_shops(numbers, *options):
        content = "".join(f"shop{number}.example\n" for number in numbers).encode()
        return commands.run("import", "-", *options, content=content)

    def count(table):
        return len(site.postgres.run(f"SELECT FROM {table}"))

    refused = import_shops(range(13), "--list", "Shops", "--user", site.ada.email)
    assert "may take 260 searches, and the plan has 250 left" in str(refused.exception)
    assert "will need --yes" in import_shops(range(13), "--dry-run").stderr
    assert (count("fetches"), count("lists")) == (0, 0)

    assert import_shops(range(12)).exit_code == 0
    assert import_shops(range(12)).exit_code == 0, "a repeated import costs nothing"
    assert "besides 240 for checks that are already queued" in str(import_shops([12]).exception)
    assert (import_shops([12], "--yes").exit_code, count("fetches")) == (0, 13)

    site.shops.update({f"shop{number}.example": [Account(7, 7)] for number in range(13)})
    site.passes(2 * DAY, step=DAY)
    assert import_shops(range(13)).exit_code == 0, "a known domain counts at its estimate"
    assert count("fetches") == 26

    site.postgres.run("UPDATE quota SET ends_at = NULL")
    assert "no worker has read yet" in str(import_shops(range(20, 26)).exception)


def test_a_full_check_that_does_not_fit_is_postponed_and_other_watches_go_on(start):
    site = start("serpapi", {"ask_above_pages": 20, "full_walk_days": 2}, per_month=250)
    ben, giant = Person(site.site, "ben", operator=False), "ads-1200.example"
    site.look_up(giant)
    set_plan(site.emulator, per_month=60, per_hour=500, renews_on=RENEWAL)
    site.read_account(force=True)
    site.watch([giant])
    ben.post("/watch", domains="ads-7.example")

    site.passes(10 * DAY, step=DAY)

    kinds = site.postgres.run("SELECT kind FROM fetches WHERE domain = :d ORDER BY id", d=giant)
    assert [kind for (kind,) in kinds[:2]] == ["full", "refresh"]
    assert kinds.count(("full",)) == 1
    for page in (site.page(giant), site.ada.get("/").text):
        assert "The full check of 1 domain is postponed" in page
    assert len(site.postgres.run("SELECT FROM fetches WHERE domain = 'ads-7.example'")) >= 3


@pytest.mark.soak
def test_a_full_check_that_fits_runs_unasked(start):
    site = start("serpapi", ASKS_AT_3 | {"full_walk_days": 1}, per_month=1000)
    read_whole(site, LARGE)
    site.watch([LARGE])

    site.passes(2 * DAY, step=2 * DAY)

    assert site.postgres.run("SELECT kind, state FROM fetches") == [("full", "done")] * 2
    assert "postponed" not in site.page(LARGE)


def test_a_watched_giant_stops_at_its_watcher_s_share(start):
    site = start("serpapi", {"ask_above_pages": 50}, per_month=20, per_hour=500)
    ben, giant = Person(site.site, "ben", operator=False), "ads-3000.example"
    site.site.services.watches.add(ben.id, DomainName("ads-7.example"))
    site.watch([giant])

    site.passes(3 * DAY, step=DAY / 2)

    assert site.postgres.run("SELECT searches FROM jobs WHERE subject = :d", d=giant) == [(8,)]
    assert "Waiting for its share of the plan." in site.page(giant)
    assert "Automatic checks have used their share" in site.next_check().sentence
    assert site.states()["ads-7.example"] == "done"


def test_keeping_a_scheduled_check_running_shows_its_price_first(start):
    site = start("serpapi", ASKS_AT_3 | {"full_walk_days": 1})
    read_whole(site, LARGE)
    site.watch([LARGE])
    site.worker.passes(2 * DAY)
    site.schedule()
    payer = "SELECT pool, payer FROM jobs WHERE kind = 'walk' AND state = 'queued'"

    site.ada.post(f"/domains/{LARGE}/refresh", read_all="no")

    assert site.postgres.run(payer) == [("bulk", None)]
    assert site.press(LARGE) == 11
    assert site.postgres.run(payer) == [("interactive", str(site.ada.id))]


def test_searches_that_always_time_out_end_at_the_ceiling_but_free_failures_do_not(start):
    site = start("searchapi", ASKS_AT_3)
    behave_as_provider(site.emulator, fault="failed_search", for_calls=4)
    site.emulator.losses = [ArchiveUnavailable("it did not answer in time")] * 50

    site.look_up("ads-7.example")
    site.passes(DAY, step=DAY)

    assert site.billed == 3
    assert "The check has used its searches without a result." in site.page("ads-7.example")


def test_a_control_query_is_not_sent_beyond_the_ceiling(start):
    site = start("searchapi", {"ask_above_pages": 1})

    site.look_up("none-1.example")

    assert (site.billed, site.states()) == (1, {"none-1.example": "partial"})


def test_another_key_starts_afresh(start):
    site = start("searchapi", per_month=10_000, renews=False)
    site.schedule()
    set_plan(site.emulator, per_month=400, renews=False)

    site.start(source_key="the-key-of-another-account")

    assert site.quota.automatic_left == 320


def test_a_monthly_plan_that_is_paid_by_the_year_is_spread_over_a_month(start):
    site = start(per_month=1000, renews_on=RENEWAL + timedelta(days=300))

    assert round(site.quota.automatic_per_day) == 27


def test_a_slow_check_names_the_hourly_limit_and_its_ceiling(start):
    site = start("serpapi", {"ask_above_pages": 8}, per_month=250, per_hour=4)
    site.postgres.run("INSERT INTO workers VALUES ('interactive.1', 'p', 'infinity')")

    site.look_up("ads-50000.example")

    page = site.page("ads-50000.example")
    assert "This site may use 4 searches an hour" in page
    assert "It waits until the hour has room. The next search can be sent at" in page
    assert "It may use another" in page
    assert "not enough to finish" not in page


def test_a_top_up_ends_a_stretched_frequency_with_the_next_sweep(start):
    site = start(per_month=10)
    site.watch([f"ads-{number}.example" for number in range(1, 9)])
    site.schedule()
    assert site.next_check().is_stretched

    set_plan(site.emulator, per_month=15_000)
    site.read_account(force=True)
    site.schedule()

    assert not site.next_check().is_stretched


@pytest.mark.soak
def test_details_that_the_provider_failed_to_get_still_count_as_lacking(start):
    site = start()
    site.look_up("ads-1.example")
    [(advertiser,)] = site.postgres.run("SELECT advertiser_id FROM ads")

    site.site.services.content.request_many_details(advertiser, [f"CR{1:020}"], site.ada.id)
    site.worker.work()

    assert site.postgres.run("SELECT FROM ad_details") == []
    assert site.postgres.run("SELECT state FROM jobs WHERE kind = 'countries'") == [("done",)]


def test_evidence_says_that_all_details_failed_and_sends_no_search_for_an_hour(start):
    site = start()
    site.look_up("ads-1.example")
    [(advertiser,)] = site.postgres.run("SELECT advertiser_id FROM ads")
    site.emulator.calls.archive.remove("ads-1.example")
    address = f"/advertisers/{advertiser}/evidence"

    for _ in range(7):
        site.ada.post(address, priced_ads=1)
        site.worker.work()

    jobs = site.postgres.run("SELECT state, searches FROM jobs WHERE kind = 'countries'")
    assert jobs == [("done", 1)]
    assert "The countries of 1 ad could not be read." in site.ada.get(address).text
    site.worker.passes(2 * HOUR)
    assert 'name="priced_ads" value="1"' in site.ada.get(address).text


@pytest.mark.ci_cases("serpapi")
@pytest.mark.parametrize("source", ["serpapi", "emulator"])
def test_an_operator_is_shown_what_a_retry_may_cost_at_a_provider(start, source):
    site = start(source)
    for domain in ("ads-1.example", "ads-2.example"):
        site.ada.post(f"/domains/{domain}/refresh")
    site.postgres.run("UPDATE jobs SET max_searches = 80 WHERE subject = 'ads-1.example'")
    site.postgres.run("INSERT INTO jobs (kind, pool, subject) VALUES ('previews', 'bulk', 'x')")
    site.postgres.run("UPDATE jobs SET state = 'dead', finished_at = now(), error = 'no'")
    servers = {
        "PPCFETCH_DATABASE_URL": site.postgres.url,
        "PPCFETCH_REDIS_URL": site.product.redis_url,
    }

    page = Person(site.site, "olga", operator=True).get("/ops/dead/retry").text
    listed, retried = (
        CliRunner().invoke(dead, command, env=servers, catch_exceptions=False)
        for command in (["list"], ["retry", "--all", "--json"])
    )

    assert "Retry 3 jobs" in page
    assert len(json.loads(retried.stdout)) == 3
    for said in (page, listed.output, retried.stderr):
        assert ("may use up to 100 searches" in said) is (source == "serpapi")


def test_a_country_that_the_provider_does_not_list_is_neither_offered_nor_sent(start):
    site = start()
    site.look_up("ads-1.example")

    refused = site.ada.post("/domains/ads-1.example/placements", countries="DE, RS")

    assert "SerpApi cannot search in Serbia." in refused.text
    assert "Serbia" not in site.page("ads-1.example")
    assert "Germany" in site.page("ads-1.example")
    with pytest.raises(ConfigurationError, match="cannot search in RU"):
        site.start(countries="US,RU")
