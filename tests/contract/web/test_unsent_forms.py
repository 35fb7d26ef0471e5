"""A long form keeps its text through an error and an ended session, and only for its author."""

from dataclasses import replace
from datetime import timedelta
from http import HTTPStatus

import pytest
from bs4 import BeautifulSoup
from werkzeug.datastructures import MultiDict

from ppcfetch.errors import DatabaseUnavailable
from tests.contract.web.test_competitor_report import FORM, OAK, SALE
from tests.contract.web.test_offers import CLIENT, RIVAL, store_agency
from tests.support.site import ADA, BOB
from tests.support.stored_once import store_once

pytestmark = pytest.mark.proof

OWN_PAGE = {"Origin": "http://localhost"}
FORMS = {
    "report": (FORM, "comment", "Hold <b>prices</b>\nfor now."),
    "new list": ("/lists/new", "domains", "ash.example\nyew.example"),
    "roles": ("/lists/5/edit", "domains", RIVAL),
    "note": (f"/ads/{OAK}/{SALE}/save", "note", "Worth </textarea> copying"),
    "brand": (f"/brands/{CLIENT}/settings", "words", "Firwood, Fir & Co"),
}
STORED = """
SELECT (SELECT count(*) FROM report_drafts), (SELECT count(*) FROM saved_ads),
    (SELECT count(*) FROM brand_alerts), (SELECT count(*) FROM list_domains)
"""


class Tab:
    """A page with one long form, which a browser without scripts sends."""

    def __init__(self, site, path, field, text):
        self.site, self.field, self.text = site, field, text
        self.browser = site.signed_in()
        self._show(self.browser.get(path))

    def sign_in(self, user):
        token = self.site.services.sessions.begin(user.id, timedelta(days=1))
        self.browser.set_cookie("session", token)

    def send(self, headers=OWN_PAGE, **typed):
        form = self.page.select_one("[name=author]").find_parent("form")
        fields = MultiDict(
            (one["name"], one.get("value", one.text))
            for one in form.select("[type=checkbox][checked], input:not([type=checkbox]), textarea")
        )
        for one in form("select"):
            fields[one["name"]] = one.option["value"]
        for name, value in typed.items():
            fields[name] = value
        self._show(self.browser.post(form.get("action", self.path), data=fields, headers=headers))
        return self.status

    def send_text(self, headers=OWN_PAGE):
        return self.send(headers, **{self.field: self.text})

    @property
    def shown(self):
        return [one.text for one in self.page.select(f"#unsent textarea[name={self.field}]")]

    def _show(self, response):
        self.page, self.path = BeautifulSoup(response.text, "lxml"), response.request.path
        self.status, self.headers = response.status_code, response.headers


@pytest.fixture(params=FORMS)
def tab(site, request):
    store_once(site, store_agency)
    return Tab(site, *FORMS[request.param])


@pytest.mark.quick_cases("brand")
def test_text_survives_signing_in_again(site, tab):
    before = site.run(STORED)
    site.run("DELETE FROM sessions")

    assert (tab.send_text(), tab.shown) == (HTTPStatus.FORBIDDEN, [tab.text])
    assert "You are signed out" in tab.page.text
    assert "no-store" in tab.headers["Cache-Control"]
    tab.sign_in(ADA)
    assert (tab.send(), tab.shown) == (HTTPStatus.BAD_REQUEST, [tab.text])
    assert site.run(STORED) == before

    assert tab.send() < HTTPStatus.BAD_REQUEST
    assert site.run(STORED) != before or "yew.example" in tab.page.text


def test_text_survives_a_database_that_is_down(site, tab):
    class Down:
        def find(self, _token):
            raise DatabaseUnavailable("down")

    site.app.extensions["ppcfetch.services"] = replace(site.services, sessions=Down())
    try:
        assert (tab.send_text(), tab.shown) == (HTTPStatus.SERVICE_UNAVAILABLE, [tab.text])
    finally:
        site.app.extensions["ppcfetch.services"] = site.services

    assert tab.send() < HTTPStatus.BAD_REQUEST


def test_another_account_can_neither_see_nor_send_the_text(site, tab):
    site.run("UPDATE lists SET shared = true")
    before = site.run(STORED)
    tab.sign_in(BOB)

    assert (tab.send_text(), tab.shown) == (HTTPStatus.FORBIDDEN, [])
    assert (tab.send(), tab.shown) == (HTTPStatus.FORBIDDEN, [])
    assert "under another account" in tab.page.text
    assert site.run(STORED) == before

    tab.sign_in(ADA)
    assert (tab.send(), tab.shown) == (HTTPStatus.BAD_REQUEST, [tab.text])


@pytest.mark.parametrize(
    "headers", [{"Origin": "https://other.example"}, {"Sec-Fetch-Site": "same-site"}, {}]
)
def test_a_form_that_may_be_from_another_site_gets_no_token(site, headers):
    store_agency(site)
    tab = Tab(site, *FORMS["note"])

    assert tab.send(headers, note=tab.text, csrf_token="") >= HTTPStatus.BAD_REQUEST

    assert tab.page.select("main [name=csrf_token]") == []
    assert tab.shown == ([] if headers else [tab.text])
    assert site.run("SELECT FROM saved_ads") == []


def test_text_survives_a_rate_limit_and_a_deleted_list(site):
    store_agency(site)
    tab = Tab(site, *FORMS["note"])
    site.run("DELETE FROM lists")

    assert (tab.send_text(), tab.shown) == (HTTPStatus.NOT_FOUND, [tab.text])
    assert HTTPStatus.TOO_MANY_REQUESTS in (tab.send() for _attempt in range(130))
    assert tab.shown == [tab.text]
