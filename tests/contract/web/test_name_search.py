"""Asking the archive by name, from the form and the API through a worker to the emulator."""

from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from fixtures.emulator.added import NewAd
from fixtures.emulator.behaviour import Behaviour
from fixtures.emulator.calls import QUESTIONS
from ppcfetch.accounts.tokens import token_hash
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.suggestions import SUGGESTION_LIMIT
from ppcfetch.checks.billing.user_limits import checks_left
from ppcfetch.errors import NotAllowedNow
from ppcfetch.name_search.request import MAX_WAITING_SEARCHES, request_suggestions
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.archive.paced_rig import PacedWorker
from tests.contract.at_once import blocked, waiting_behind
from tests.contract.database_rig import RealRig
from tests.support.archives.emulated import advertiser_of
from tests.support.site import ADA, BOB, OPERATOR, send
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

FORM, PAGE = "/search/archive", "/search?q=Bluebird"
BAKERY = advertiser_of("bluebird-bakery.example")


@pytest.fixture
def worker(site, valkey_server):
    postgres = RealRig(site.engine.url.render_as_string(hide_password=False))
    made = PacedWorker(postgres, valkey_server.url)
    with made.stack:
        made.stack.callback(postgres.engine.dispose)
        yield made.start()


def ask(browser, name="Bluebird"):
    return send(browser, FORM, "/account", q=name)


def ask_in_bulk(worker):
    with worker.engine.begin() as connection:
        return request_suggestions(connection, "Bluebird", user_id=BOB.id)


def pools(site):
    return [row.pool for row in site.run("SELECT pool FROM jobs")]


def days_pass(site, days):
    ago = timedelta(days)
    site.run("UPDATE suggestion_requests SET asked_at = asked_at - :ago", ago=ago)
    site.run("UPDATE suggestions SET read_at = read_at - :t, wanted_at = wanted_at - :t", t=ago)


def test_search_offers_the_archive_and_each_suggestion_can_be_checked(site, worker):
    ada = site.signed_in()
    assert "Ask the archive</button>" in ada.get(PAGE).text
    assert pools(site) == []

    waiting = ada.get(ask(ada).location).text
    assert "Asking the archive" in waiting
    assert 'http-equiv="refresh"' in waiting
    assert pools(site) == ["interactive"]
    worker.work()

    page = ada.get(PAGE).text
    assert "New Zealand · 22 ads" in page
    assert "United States · 500 to 600 ads" in page
    for target in (f"/advertisers/{BAKERY}", "/domains/bluebird-outlet.example"):
        assert f'action="{target}/refresh"' in page
        assert send(ada, f"{target}/refresh", PAGE).location.startswith(target)
    worker.start(previews=0).work()
    assert ada.get(PAGE).text.count(" ads stored") == 2


@pytest.mark.ci_cases("HALFMOON Boots Ltd.")
@pytest.mark.parametrize("name", ["Halfmoon Boots", "HALFMOON Boots Ltd.", "Half Moon"])
def test_the_name_of_a_company_leads_to_its_domain(site, worker, name):
    ada = site.signed_in()
    for browser in (ada, site.visitor(), site.variant(public=False).visitor()):
        assert "valid domain" not in browser.get("/search", query_string={"q": name}).text

    address = ask(ada, name).location
    assert len(pools(site)) == 3
    worker.finish()

    page = ada.get(address).text
    assert 'action="/domains/halfmoon-boots.example/refresh"' in page
    assert "Halfmoon Boot Company" in page
    assert "Ask again" not in page


def test_an_answer_is_shared_but_shown_only_to_those_who_asked(site, worker):
    bob = site.signed_in(BOB)
    ask(site.signed_in())
    assert "Asking the archive" not in bob.get(PAGE).text
    worker.work()
    assert BAKERY not in bob.get(PAGE).text + site.visitor().get(PAGE).text
    assert "bluebird" not in site.run("SELECT CAST(jobs AS text) FROM jobs")[0][0]

    ask(bob, "  BLUEBIRD ")

    assert BAKERY in bob.get(PAGE).text
    assert len(pools(site)) == len(worker.emulator.requests) == 1


def test_requests_at_the_same_moment_make_one_job(site):
    def request(user):
        site.services.suggestions.request("wren", user.id, pages_per_day=None)

    with ThreadPoolExecutor(6) as threads:
        list(threads.map(request, [ADA, BOB, OPERATOR] * 2))

    assert pools(site) == ["interactive"]


def test_a_person_takes_a_waiting_search_out_of_the_bulk_pool(site, worker):
    assert [ask_in_bulk(worker), ask_in_bulk(worker)] == [True, False]

    ask(site.signed_in())

    assert pools(site) == ["interactive"]


@pytest.mark.quick
def test_so_does_a_person_who_waits_for_the_commit_of_that_search(site):
    ada = site.signed_in()

    with (
        ThreadPoolExecutor(1) as threads,
        waiting_behind(site, threads, lambda: ask(ada)) as (sweep, start),
    ):
        request_suggestions(sweep, "Bluebird", user_id=BOB.id)
        response = start()
        sweep.commit()
        response.result()

    assert pools(site) == ["interactive"]


def test_a_search_costs_a_page_and_a_kept_answer_nothing(site, worker):
    ada = site.variant(pages_per_day=1).signed_in()
    ask(ada)
    worker.work()

    assert ask(ada).status_code == 303
    assert "the maximum" in ask(ada, "wren").text
    assert [site.services.catalogue.read(checks_left, one.id, 5) for one in (ADA, BOB)] == [4, 5]
    days_pass(site, 1)
    assert ask(ada, "wren").status_code == 303


def test_only_a_few_searches_of_a_person_wait(site):
    ada = site.signed_in()

    answers = [ask(ada, f"name{number}") for number in range(MAX_WAITING_SEARCHES + 1)]

    assert "of your searches are waiting" in answers[-1].text
    assert len(pools(site)) == MAX_WAITING_SEARCHES


def test_a_search_that_is_leaving_the_bulk_pool_counts_as_waiting(site):
    def request(name):
        site.services.suggestions.request(name, ADA.id, pages_per_day=None)

    with site.engine.begin() as sweep:
        request_suggestions(sweep, "Bluebird", user_id=BOB.id)
    for number in range(MAX_WAITING_SEARCHES - 1):
        request(f"name{number}")

    with (
        ThreadPoolExecutor(2) as threads,
        waiting_behind(site, threads, lambda: request("Bluebird")) as (admission, start),
    ):
        admission.exec_driver_sql("SELECT FROM jobs WHERE pool = 'bulk' FOR UPDATE")
        last = start()
        extra = threads.submit(request, "wren")
        wait_until(lambda: extra.done() or blocked(site) == 2, describe="both have begun")
        admission.commit()
        last.result()

    assert pools(site) == ["interactive"] * MAX_WAITING_SEARCHES
    assert isinstance(extra.exception(), NotAllowedNow)


def test_a_text_that_is_no_name_is_refused(site):
    ada = site.signed_in()
    for name in ("", " a ", "\0\u200b\0", "a" * 101, "a" * 5000):
        answer = ask(ada, name)
        assert (answer.status_code, "2 to 100 characters" in answer.text) == (400, True)


@pytest.mark.ci_cases("bad_request_400-The search failed", "unavailable_503-It will be repeated")
@pytest.mark.parametrize(
    ("fault", "sentence"),
    [
        ("captcha_redirect", "We leave it alone and try again on"),
        ("unavailable_503", "It will be repeated"),
        ("bad_request_400", "The search failed"),
    ],
)
def test_a_failure_is_shown_beside_the_older_answer(site, worker, fault, sentence):
    ada = site.signed_in()
    ask(ada)
    worker.work()
    days_pass(site, 2)
    worker.emulator.calls.behave(QUESTIONS, Behaviour(fault=fault))

    ask(ada)
    worker.work()

    page = ada.get(PAGE).text
    assert sentence in page
    assert BAKERY in page
    assert not ask_in_bulk(worker)
    job = site.run("SELECT max(id) FROM jobs")[0][0]
    assert "suggestions" in site.signed_in(OPERATOR).get(f"/ops/jobs/{job}").text
    worker.emulator.calls.behave_well()
    ask(ada)
    worker.finish()
    assert sentence not in ada.get(PAGE).text


@pytest.mark.soak
def test_names_stay_text_and_a_cut_list_says_so(site, worker):
    for number in range(SUGGESTION_LIMIT + 1):
        new = NewAd(domain="x.example", advertiser=f'"><img src=wren{number}>', headline="Hats")
        worker.emulator.calls.archive.add(new)
    ada = site.signed_in()
    address = ask(ada, '"><img src=wren').location
    worker.work()

    page = ada.get(address).text

    assert "&lt;img src=wren7" in page
    assert "<img src=wren" not in page
    assert "There may be more" in page


def test_a_name_known_only_from_suggestions_can_be_hidden_for_good(site, worker):
    ada = site.signed_in()
    ask(ada)
    worker.work()

    send(site.signed_in(OPERATOR), "/ops/names", "/account", advertiser=BAKERY, reason="asked")
    ask(ada, "bakery")
    worker.work()

    kept = str(site.run("SELECT advertisers FROM suggestions"))
    assert "Bluebird Outdoor, Inc." in kept
    assert "Bakery" not in kept


def test_searches_go_after_a_month_or_with_the_account(site, worker):
    def kept_after(days):
        days_pass(site, days)
        Pruner(worker.engine, RetentionPolicy(*[timedelta(365)] * 3)).prune(timedelta(0))
        return [row.text for row in site.run("SELECT text FROM suggestions")]

    ask(site.signed_in(), "wren")
    ask(site.signed_in(BOB), "robin")
    assert [one["text"] for one in site.services.read_own_data(BOB.id)["name_searches"]] == [
        "robin"
    ]
    site.services.delete_user(EmailAddress.parse(BOB.email))

    assert kept_after(1) == kept_after(28) == ["wren"]
    assert kept_after(2) == []
    assert worker.work() is None
    assert worker.emulator.requests == []


@pytest.mark.quick
def test_a_program_requests_suggestions_and_polls_them(site, worker):
    site.run(
        "INSERT INTO api_keys (user_id, name, prefix, key_hash, may_request)"
        " VALUES (:user, 'names', 'ppcfetch_key', :hash, false)",
        user=ADA.id,
        hash=token_hash("ppcfetch_key"),
    )
    program, key = site.visitor(), {"Authorization": "Bearer ppcfetch_key"}

    def request():
        return program.post("/api/v1/suggestions", json={"q": "Bakery"}, headers=key)

    assert request().status_code == 403
    site.run("UPDATE api_keys SET may_request = true")
    accepted = request()
    assert (accepted.status_code, accepted.json["state"]) == (202, "waiting")
    worker.work()

    found = program.get(accepted.location, headers=key).json
    assert (found["state"], found["domains"]) == ("done", ["bluebird-bakery.example"])
    assert list(found["advertisers"][0].values()) == [BAKERY, "Bluebird Bakery Ltd", "NZ", 22, 22]
    again = request()
    assert (again.status_code, again.json) == (200, found)
