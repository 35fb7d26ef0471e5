"""A form that is sent twice does what it does once, and a stranger gains nothing from that."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta

import pytest
import redis

from ppcfetch.infrastructure.redis.form_responses import FormResponseCache
from ppcfetch.infrastructure.redis.keys import Keys
from tests.contract.web.test_second_factor import (
    SECRET,
    SETUP,
    after_password,
    app_code,
    codes_in,
    give_factor,
    is_signed_in,
    with_code,
)
from tests.support.routes import ROUTES, store_examples
from tests.support.site import ADA, PASSWORD, send, token_in
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

FORMS = {
    name: route
    for name, route in ROUTES.items()
    if route.method == "POST" and not route.is_for_programs and route.status is None
}
KEY = b"the key of a form"


def twin_of(site, browser):
    """Return a browser that has the same cookies now, and misses the next answer."""
    twin = site.visitor()
    for name in ("session", "form"):
        if found := browser.get_cookie(name):
            twin.set_cookie(name, found.value)
    return twin


def turning_on(browser):
    token = token_in(browser.get(SETUP).text)
    return {"csrf_token": token, "secret": SECRET, "code": app_code(), "current": PASSWORD}


@pytest.fixture
def client(site, valkey_server):
    with redis.from_url(valkey_server.url) as made:
        yield made


@pytest.mark.ci_cases("messages.change")
@pytest.mark.parametrize("name", FORMS)
def test_the_second_copy_of_every_form_gets_the_first_answer_and_adds_nothing(site, name):
    def sent():
        answer = ada.post(FORMS[name].address, data=form)
        tables = sorted(FORMS[name].changes - {"audit"})
        rows = [site.run(f"SELECT count(*) FROM {table}") for table in tables]  # noqa: S608
        return answer.status_code, answer.location, rows

    store_examples(site)
    ada = site.signed_in()
    form = {"csrf_token": token_in(ada.get("/account").text), **FORMS[name].fields}

    assert sent() == sent()


@pytest.mark.quick
def test_copies_that_arrive_together_all_show_the_codes_that_work(site):
    ada = site.signed_in()
    form, twins = turning_on(ada), [twin_of(site, ada) for _ in range(3)]

    with ThreadPoolExecutor(3) as pool:
        answers = list(pool.map(lambda twin: twin.post(SETUP, data=form), twins))

    (codes,) = {tuple(codes_in(answer)) for answer in answers}
    assert {answer.headers["Cache-Control"] for answer in answers} == {"private, no-store"}
    assert all(map(is_signed_in, twins))
    assert len(site.run("SELECT FROM sessions")) == 1
    assert is_signed_in(with_code(site, codes[0]))


def test_only_the_same_form_from_the_same_browser_gets_the_answer(site):
    give_factor(site)
    ada, thief = after_password(site), after_password(site)
    other_page, foreign, twin = (twin_of(site, ada) for _ in range(3))
    form, later = (
        {"csrf_token": token_in(ada.get("/login/code").text), "code": app_code()} for _ in range(2)
    )

    ada.post("/login/code", data=form)
    thief.post("/login/code", data=form)
    other_page.post("/login/code", data=later)
    foreign.post("/login/code", data=form, headers={"Sec-Fetch-Site": "cross-site"})
    twin.post("/login/code", data=form)

    assert [*map(is_signed_in, (thief, other_page, foreign))] == [False] * 3
    assert is_signed_in(twin)


def test_a_repeated_answer_does_not_revive_a_session_that_has_ended(site):
    browser = site.visitor()
    token = token_in(browser.get("/login").text)
    form = {"csrf_token": token, "email": ADA.email, "password": PASSWORD}
    browser.post("/login", data=form)
    send(browser, "/logout", "/account")

    browser.post("/login", data=form)

    assert not is_signed_in(browser)


def test_redis_holds_no_secret_and_nothing_for_good(site, client):
    ada = site.signed_in()
    ada.post(SETUP, data=turning_on(ada) | {"current": "wrong"})
    assert client.keys() == []

    codes = codes_in(ada.post(SETUP, data=turning_on(ada)))

    (name,) = client.keys()
    assert 0 < client.ttl(name) <= 30
    for secret in (codes[0], ada.get_cookie("session").value):
        assert secret.encode() not in name + client.get(name)


def test_an_answer_is_forgotten_after_its_time(site, client):
    brief = FormResponseCache(client, Keys(), ttl=timedelta(milliseconds=50))
    ada = site.variant(replace(site.services, form_responses=brief)).signed_in()
    form = turning_on(ada)
    ada.post(SETUP, data=form)
    wait_until(lambda: not client.keys(), describe="the answer has expired")

    assert ada.post(SETUP, data=form).status_code == 400


def test_a_changed_answer_is_not_believed(client):
    answers = FormResponseCache(client, Keys())
    answers.keep(KEY, b"answer")
    assert answers.claim(KEY) == b"answer"

    client.append(*client.keys(), b"!")

    assert answers.claim(KEY) is None


def test_the_wait_for_a_first_copy_that_never_finishes_has_an_end(client):
    answers = FormResponseCache(client, Keys(), ttl=timedelta(days=1), timeout=timedelta(0))

    assert [answers.claim(KEY), answers.claim(KEY)] == [None, None]


def test_without_redis_people_still_sign_in(site, valkey_server):
    browser = site.visitor()
    valkey_server.stop()

    send(browser, "/login", email=ADA.email, password=PASSWORD)

    assert is_signed_in(browser)
