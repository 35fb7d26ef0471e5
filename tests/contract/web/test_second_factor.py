"""Authenticator codes, recovery codes, requiring and resetting them, and the log of sign-ins."""

import hmac
import re
import time
from base64 import b32decode
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from io import BytesIO

import pytest
from structlog.testing import capture_logs

from ppcfetch.errors import NotAllowedNow
from ppcfetch.infrastructure.database.backup import back_up, restore
from tests.support.routes import FEED, KEY, NEW_PASSWORD, ROUTES, store_examples
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD, open_test_site, send, token_in

pytestmark = pytest.mark.proof

SETUP, CHANGE = "/account/second-factor", "/account/second-factor/change"
SECRET = "GEZDGNBVGY3TQOJQ" * 2
WRONG = "wrong"


def app_code(secret=SECRET, *, steps=0, at=None):
    """Return what an app shows, as RFC 6238 says and without the product's library."""
    step = int(at or time.time()) // 30 + steps
    digest = hmac.digest(b32decode(secret), step.to_bytes(8), "sha1")
    return f"{(int.from_bytes(digest[digest[-1] & 15 :][:4]) & 0x7FFFFFFF) % 10**6:06}"


def give_factor(site, user=ADA):
    """Give somebody a second factor as if long ago, and return the recovery codes."""
    codes = site.services.second_factors.add(user.id, SECRET, app_code())
    site.run("UPDATE second_factors SET last_step = 0")
    return codes


def after_password(site, user=ADA, **fields):
    browser = site.visitor()
    answer = send(browser, "/login", email=user.email, password=PASSWORD, **fields)
    assert answer.location.startswith("/login/code")
    return browser


def with_code(site, code, user=ADA):
    browser = after_password(site, user)
    send(browser, "/login/code", code=code)
    return browser


def is_signed_in(browser):
    return browser.get("/account").status_code == 200


def set_up(browser, **fields):
    secret = re.search(r'name="secret" value="(\w+)"', browser.get(SETUP).text)[1]
    form = {"secret": secret, "code": app_code(secret), "current": PASSWORD} | fields
    return secret, send(browser, SETUP, **form)


def codes_in(page):
    return re.search('id="codes">([^<]+)', page.text)[1].split()


def logged(site):
    return [tuple(row) for row in site.run("SELECT action, reason FROM audit ORDER BY id")]


def test_the_tests_app_follows_the_standard():
    assert app_code(at=1111111109) == "081804"


def test_turning_it_on_needs_password_and_code_and_ends_other_sessions(site):
    ada, elsewhere = site.signed_in(), site.signed_in()

    for mistake in ({"current": WRONG}, {"code": WRONG}):
        secret, refused = set_up(ada, **mistake)
        assert (refused.status_code, f'value="{secret}"' in refused.text) == (422, True)
    assert "<svg " in refused.text
    assert set_up(ada, secret="AAAA")[1].status_code == 400
    assert site.run("SELECT FROM second_factors") == []
    with capture_logs() as events:
        secret, done = set_up(ada)
    codes = codes_in(done)

    assert len(set(codes)) == 10
    assert (is_signed_in(ada), is_signed_in(elsewhere)) == (True, False)
    again = send(ada, SETUP, secret=SECRET, code=app_code(), current=PASSWORD)
    assert "already have a second factor" in again.text
    own_data = ada.get("/account/data.json")
    assert set(own_data.json["second_factor"][0]) == {
        *("created_at", "failures", "last_step", "locked_until")
    }
    assert secret not in again.text + own_data.text + str(events)
    assert codes[0].replace("-", "") not in str(site.run("SELECT * FROM second_factors"))


def test_a_reload_shows_the_same_key_but_no_other_session_or_later_setup_does(site):
    def key_of(browser):
        return re.search(r'name="secret" value="(\w+)"', browser.get(SETUP).text)[1]

    ada = site.signed_in()
    scanned = key_of(ada)
    assert key_of(site.signed_in()) != scanned

    secret, done = set_up(ada)
    send(ada, CHANGE, SETUP, current=PASSWORD, code=codes_in(done)[0], turn_off="")

    assert secret == scanned != key_of(ada)


def test_turning_it_off_ends_a_session_that_gave_only_the_password(site):
    codes = give_factor(site)
    thief, ada, bob = after_password(site), with_code(site, codes[0]), site.signed_in(BOB)

    send(ada, CHANGE, SETUP, current=PASSWORD, code=codes[1], turn_off="")

    assert [*map(is_signed_in, (thief, ada, bob))] == [False, True, True]


def test_a_password_alone_opens_nothing(site):
    give_factor(site)
    site.run("UPDATE users SET operator = true")
    browser = after_password(site)
    form = {"csrf_token": token_in(browser.get("/login/code").text), "current": PASSWORD}

    for route in ROUTES.values():
        if route.is_private and not route.is_for_programs:
            answer = browser.open(route.address, method=route.method, data=form)
            assert answer.status_code == 403 or answer.location.startswith("/login?"), route
    assert browser.get("/ops").location == "/login?next=/ops"
    [(length,)] = site.run("SELECT expires_at - created_at FROM sessions")
    assert length < timedelta(hours=1)


def test_a_session_that_gave_only_the_password_gets_the_sign_in_form(site):
    give_factor(site)

    page = after_password(site).get("/account", follow_redirects=True)

    assert (page.status_code, page.request.path) == (200, "/login")


def test_a_code_signs_in_once_and_leads_to_the_page_that_was_asked_for(site):
    give_factor(site)
    browser, code = site.visitor(), app_code()

    asked = send(browser, "/login", email=ADA.email, password=PASSWORD, next="/lists?a=b")
    waiting = browser.get_cookie("session").value
    page = re.search('name="next" value="([^"]+)"', browser.get(asked.location).text)[1]
    answer = send(browser, "/login/code", code=f"{code[:3]} {code[3:]}", next=page)

    assert (answer.location, is_signed_in(browser)) == ("/lists?a=b", True)
    assert site.services.sessions.find(waiting) is None
    for refused in (code, app_code(steps=-3), app_code(steps=9), "\0٣" * 999):
        assert not is_signed_in(with_code(site, refused))
    send(browser, "/account/password", "/account", current=PASSWORD, password=NEW_PASSWORD)
    assert is_signed_in(browser)


@pytest.mark.quick
def test_of_many_requests_with_one_code_one_succeeds(site):
    def use(code):
        try:
            return site.services.second_factors.use_code(ADA.id, code)
        except NotAllowedNow:
            return None

    codes = [give_factor(site)[0], app_code()] * 3
    with ThreadPoolExecutor(6) as pool:
        used = sorted(filter(None, pool.map(use, codes)))

    assert used == ["authenticator code", "recovery code"]


def test_guessing_is_locked_by_account_and_a_recovery_code_still_works_once(site):
    recovery = give_factor(site)[0]
    guesser = after_password(site)

    answers = [send(guesser, "/login/code", code=WRONG).text for _ in range(5)]
    assert ["Too many wrong codes" in page for page in answers] == [False] * 4 + [True]
    site.run("UPDATE second_factors SET locked_until = now()")
    assert "in 2 min" in send(guesser, "/login/code", code=WRONG).text
    site.run("UPDATE second_factors SET locked_until = now(), failures = 5000")
    assert re.search("in (1 day|24 h)", send(guesser, "/login/code", code=WRONG).text)

    assert not is_signed_in(with_code(site, app_code()))
    assert "Recovery codes left: 9" in with_code(site, recovery.upper()).get("/").text
    assert not is_signed_in(with_code(site, recovery))
    assert is_signed_in(with_code(site, app_code()))


def test_a_password_link_changes_nothing_without_a_code(site):
    give_factor(site)
    link, browser = f"/password/{site.services.links.create(ADA.id)}", site.visitor()
    before = site.run("SELECT * FROM users ORDER BY id")

    assert 'name="code"' in browser.get(link).text
    assert send(browser, link, password=NEW_PASSWORD).status_code == 422
    assert (site.run("SELECT * FROM users ORDER BY id"), is_signed_in(browser)) == (before, False)
    code = app_code()
    assert "at least 12" in send(browser, link, password="short", code=code).text
    send(browser, link, password=NEW_PASSWORD, code=code)
    assert is_signed_in(browser)
    assert logged(site)[-1] == ("sign in", "password link and authenticator code")


def test_new_recovery_codes_and_turning_off_need_password_and_code(site):
    old = give_factor(site)
    ada = with_code(site, old[0])

    assert send(ada, CHANGE, SETUP, current=WRONG, code=old[1], turn_off="").status_code == 422
    new = codes_in(send(ada, CHANGE, SETUP, current=PASSWORD, code=old[1]))
    assert send(ada, CHANGE, SETUP, current=PASSWORD, code=old[2], turn_off="").status_code == 422
    send(ada, CHANGE, SETUP, current=PASSWORD, code=new[0], turn_off="")

    assert send(site.visitor(), "/login", email=ADA.email, password=PASSWORD).location == "/"


def test_once_required_existing_sessions_can_only_set_it_up_and_programs_go_on(site):
    store_examples(site)
    ada, operator = site.signed_in(), site.signed_in(OPERATOR)
    assert send(operator, "/ops/second-factor", "/account", current=WRONG).status_code == 422
    send(operator, "/ops/second-factor", "/account", current=PASSWORD)

    assert {ada.get(path).location for path in ("/", "/lists/5", "/account")} == {SETUP}
    assert operator.get("/ops").location == SETUP
    assert send(ada, "/account/keys", SETUP, name="new").location == SETUP
    assert len(site.services.keys.of(ADA.id)) == 1
    program = site.visitor()
    for path in ("/api/v1/lists", f"/watch/{FEED}.json", "/reports/secret"):
        assert program.get(path, headers={"Authorization": f"Bearer {KEY}"}).status_code == 200
    page = set_up(ada)[1].text
    assert ("API keys work without a code" in page, is_signed_in(ada)) == (True, True)
    ada.post("/logout", data={"csrf_token": token_in(page)})
    assert not is_signed_in(ada)

    set_up(operator)
    bob = site.signed_in(BOB)
    assert not is_signed_in(bob)
    send(operator, "/ops/second-factor", "/account", current=PASSWORD, undo="")
    assert is_signed_in(bob)


@pytest.mark.parametrize(
    ("owner", "password", "is_reset"),
    [(ADA, PASSWORD, True), (ADA, WRONG, False), (OPERATOR, PASSWORD, False)],
)
def test_an_operator_resets_only_anothers_second_factor(site, owner, password, is_reset):
    phone = with_code(site, give_factor(site, owner)[0], owner)
    operator = phone if owner is OPERATOR else site.signed_in(OPERATOR)

    send(operator, f"/ops/people/{owner.id}", change="reset second factor", current=password)

    assert is_signed_in(phone) != is_reset
    assert (site.run("SELECT FROM second_factors") == []) == is_reset


def test_sign_ins_are_audited_without_crowding_out_other_actions(site):
    recovery = give_factor(site)[0]
    for email in (ADA.email, ADA.email, "nobody@mail.example"):
        send(site.visitor(), "/login", email=email, password=WRONG)
    with_code(site, WRONG)
    ada = with_code(site, recovery)
    operator = site.visitor()
    send(operator, "/login", email=OPERATOR.email, password=PASSWORD)

    assert logged(site) == [
        ("turn on second factor", None),
        ("failed sign-in", "wrong password (logged once an hour)"),
        ("failed sign-in", "wrong code"),
        ("sign in", "password and recovery code"),
        ("sign in", "password"),
    ]
    assert f"Sign in: {ADA.email}" in operator.get("/ops/audit?action=sign+in").text
    assert "password and recovery code" in operator.get(f"/ops/people/{ADA.id}").text
    assert "Sign in:" not in operator.get("/ops").text
    assert len(ada.get("/account/data.json").json["sign_ins_and_changes"]) == 4


def test_a_backup_keeps_second_factors_and_the_requirement(site, empty_database_url, redis_url):
    recovery, file = give_factor(site)[0], BytesIO()
    site.services.users.set_inviter(ADA.id, OPERATOR.id)
    send(site.signed_in(OPERATOR), "/ops/second-factor", "/account", current=PASSWORD)

    back_up(site.engine.url.render_as_string(hide_password=False), file)
    restore(empty_database_url, BytesIO(file.getvalue()))

    with open_test_site(empty_database_url, redis_url) as restored:
        assert all(is_signed_in(with_code(restored, code)) for code in (app_code(), recovery))
        assert not is_signed_in(restored.signed_in(BOB))
