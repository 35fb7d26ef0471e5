"""Every one-time form is clicked twice, and the second click comes before the first answer."""

import re
import threading
from dataclasses import replace

import pytest
from flask import request
from playwright.sync_api import expect

from tests.contract.web.test_second_factor import app_code
from tests.support.routes import AD, BRAND, BUSY, NEW_PASSWORD, store_examples
from tests.support.site import ADA, BOB, OPERATOR, PASSWORD
from tests.support.waiting import PATIENCE, wait_until
from web.http.double_clicks import ONE_TIME_ENDPOINTS

pytestmark = pytest.mark.soak

CLICK_TWICE = """(button, fields) => {
  for (const [name, value] of Object.entries(fields)) button.form.elements[name].value = value;
  button.dataset.clicked = "";
  button.click();
  fetch("/livez?first-copy-is-answered").then(() => button.click());
}"""


class SlowLine:
    """Holds the answer to a first copy back until the browser has sent the second."""

    def __init__(self, app):
        self.repeated = set()
        self._is_answered, self._is_repeated = threading.Event(), threading.Event()
        self._is_armed = False
        app.after_request(self._hold)

    def click_twice(self, button, **fields):
        self._is_answered.clear()
        self._is_repeated.clear()
        self._is_armed = True
        button.evaluate(CLICK_TWICE, fields)
        expect(button.page.locator("[data-clicked]")).to_have_count(0)
        button.page.wait_for_load_state()
        assert self._is_repeated.is_set()

    def _hold(self, response):
        if "first-copy-is-answered" in request.args:
            self._is_answered.wait(PATIENCE)
        elif request.method == "POST" and self._is_armed:
            if self._is_answered.is_set():
                self._is_armed = False
                self.repeated.add(request.endpoint)
                self._is_repeated.set()
            else:
                self._is_answered.set()
                self._is_repeated.wait(PATIENCE)
        return response


@pytest.fixture
def mails():
    return []


@pytest.fixture
def site(site, mails):
    return site.variant(replace(site.services, send_mail=mails.append))


class Clicker:
    """Somebody who clicks every button twice."""

    def __init__(self, site, page, mails):
        self.site, self.page, self.mails, self.line = site, page, mails, SlowLine(site.app)

    def press(self, label, at=None, **fields):
        if at:
            self.page.goto(at)
        button = self.page.get_by_role("button", name=label, exact=True, include_hidden=True)
        self.line.click_twice(button.first, **fields)

    def post(self, action, at, **fields):
        self.page.goto(at)
        button = f"form[action='{action}'] button:not([type=button]), [formaction='{action}']"
        self.line.click_twice(self.page.locator(button).first, **fields)

    def sees(self, text):
        expect(self.page.locator("body")).to_contain_text(text)

    def only_link(self):
        wait_until(lambda: not self.site.run("SELECT FROM account_mail"), describe="mail is sent")
        link = re.search(r"/(password|account/address)/\S+", self.mails.pop().text)[0]
        assert self.mails == []
        return link

    def count(self, table):
        return len(self.site.run(f"SELECT FROM {table}"))


def manage_own_account(eve):
    email = "eve@mail.example"
    eve.press("Register", "/register", email=email)
    eve.press("Set password", eve.only_link(), password=PASSWORD)
    eve.press("Change password", "/account", current=PASSWORD, password=NEW_PASSWORD)
    eve.sees("Password changed.")
    eve.press("Create key", name="reports")
    eve.sees(eve.site.run("SELECT prefix FROM api_keys")[0].prefix)
    assert eve.count("api_keys") == 1
    eve.press("Delete reports")
    eve.sees("use the key “reports” lose their access for good")
    eve.press("Delete the key")
    eve.sees("The API key is deleted.")

    eve.page.goto("/account/second-factor")
    key = eve.page.locator("#key").inner_text().replace(" ", "")
    eve.press("Turn on", code=app_code(key), current=NEW_PASSWORD)
    codes = eve.page.locator("#codes").inner_text().split()
    eve.press("Sign out")
    eve.press("Sign in", "/login", email=email, password=NEW_PASSWORD)
    eve.press("Sign in", code=codes[0])
    eve.sees("Recovery codes left: 9")
    eve.press(
        "Get new recovery codes", "/account/second-factor", current=NEW_PASSWORD, code=codes[1]
    )
    codes = eve.page.locator("#codes").inner_text().split()
    eve.press("Turn off", "/account/second-factor", current=NEW_PASSWORD, code=codes[0])
    eve.sees("Your second factor is off.")

    eve.post("/password", "/password", email=email)
    eve.press("Set password", eve.only_link(), password=PASSWORD)
    eve.press("Send confirmation link", "/account", email="eve@new.example", current=PASSWORD)
    eve.press("Change address", eve.only_link())
    eve.sees("Your address has changed.")
    wait_until(lambda: eve.mails, describe="the old address is told").clear()
    eve.press("Delete account", current=PASSWORD)
    eve.sees("Your account was deleted.")


def manage_lists(ada):
    store_examples(ada.site)
    ada.press("Sign in", "/login", email=ADA.email, password=PASSWORD)
    ada.page.goto(f"{AD}/save")
    ada.line.click_twice(ada.page.locator("#save button").first)
    ada.post("/lists/5/offers/address", "/lists/5")
    assert ada.site.run("SELECT secret FROM offer_links")[0].secret in ada.page.content()
    ada.post("/lists/5/report/links", f"/lists/5/report?client={BUSY}")
    ada.post("/watch/feed", "/")
    ada.post("/messages/7/test", "/messages")
    ada.post("/messages/7/delete", "/messages")
    ada.line.click_twice(ada.page.locator("#accept-losses button"))
    ada.post("/messages", "/messages", channel="mail")
    assert [*map(ada.count, ("saved_ads", "reports", "subscriptions"))] == [1, 2, 1]
    ada.post(f"{BRAND}/delete", f"{BRAND}/settings")
    ada.post("/lists/5/delete", "/lists/5/edit")
    expect(ada.page).to_have_url(re.compile("/lists$"))
    ada.page.goto("/lists/new")
    ada.page.locator("textarea[name=domains]").fill("fir.example")
    ada.page.locator("form[action='/lists/preview'] button").first.click()
    ada.line.click_twice(ada.page.locator("form[action='/lists'] button").first, name="Trees")
    assert ada.count("lists") == 1


def manage_people(operator):
    operator.press("Sign in", "/login", email=OPERATOR.email, password=PASSWORD)
    operator.press("Send invitation", "/ops/people", email="kim@mail.example", current=PASSWORD)
    operator.sees("A link is on its way to kim@mail.example.")
    invitation = operator.only_link()
    operator.press("Disable", f"/ops/people/{BOB.id}")
    operator.sees("is disabled and was signed out")
    operator.press("Require it of everybody", "/ops/people", current=PASSWORD)
    operator.sees("This site requires a second factor.")
    operator.press("Set password", invitation, password=NEW_PASSWORD)
    operator.page.goto("/")
    operator.sees("kim@mail.example")


def test_every_one_time_form_works_when_it_is_clicked_twice(site, address, window, mails):
    clicker = Clicker(site, window(base_url=address), mails)

    manage_own_account(clicker)
    manage_lists(clicker)
    manage_people(clicker)

    assert clicker.line.repeated == ONE_TIME_ENDPOINTS
