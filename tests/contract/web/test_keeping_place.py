"""Every form on the page of a domain or an advertiser returns to the chosen filters and tab."""

from datetime import timedelta
from urllib.parse import parse_qsl, urlsplit

import pytest

from tests.contract.pages_rig import fetched
from tests.contract.web.test_adding_up import AGENCY, PAGE, RUNNING, check
from tests.contract.web.test_running_ads import select
from tests.support.site import OPERATOR, send

ADVERTISER_PAGE = f"/advertisers/{AGENCY}"
FILTERS = "format=image&country=DE&platform=youtube&from=2020-03-01&sort=last"


def place_of(url):
    parts = urlsplit(url)
    arguments = dict(parse_qsl(parts.query))
    arguments.pop("withdrawn", None)
    return parts.netloc, parts.path, arguments


def fields_of(form):
    fields = {field["name"]: field.get("value", "") for field in form.select("input[name]")}
    for menu in form.select("select"):
        fields[menu["name"]] = (menu.select_one("[selected]") or menu.option)["value"]
    return fields


def submit_every_form(browser, address):
    """Assert that each form returns to `address`, and return the last parts of the forms' URLs."""
    submitted = set()
    for form in select(browser, address, "main form:not([hx-post])"):
        if form.get("method") == "post":
            response = browser.post(form["action"], data=fields_of(form))
            assert place_of(response.location) == place_of(address), form["action"]
            submitted.add(form["action"].rpartition("/")[2])
        else:
            assert fields_of(form).items() >= place_of(address)[2].items()
    return submitted


@pytest.mark.proof
@pytest.mark.ci_cases("/domains/oak.example-payers")
@pytest.mark.parametrize("tab", ["payers", "wordings", "ads"])
@pytest.mark.parametrize("path", [PAGE, ADVERTISER_PAGE])
def test_every_form_returns_to_the_same_place(site, path, tab):
    check(site, *RUNNING)
    fetched(site.engine, *RUNNING[9:], domain=AGENCY)
    stale = site.variant(stale_window=timedelta(0))
    ada, address = stale.signed_in(), f"{path}?{FILTERS}&all={tab}"

    forms = submit_every_form(ada, address)
    assert forms >= {"watch", "refresh"}
    assert ("verdicts" in forms, "placements" in forms) == (tab == "payers", path == PAGE)
    assert submit_every_form(ada, address) >= {"unwatch", "stop"}
    send(ada, f"{path}/refresh", path)
    assert "stop" in submit_every_form(stale.signed_in(OPERATOR), address)


@pytest.mark.proof
def test_the_page_for_one_verdict_returns_to_the_same_place(site):
    check(site, *RUNNING)
    ada, address = site.signed_in(), f"{PAGE}?{FILTERS}&all=wordings"
    [link] = select(ada, address, "a.undecided")
    [form] = select(ada, link["href"], "main form")

    response = ada.post(form["action"], data=fields_of(form) | {"verdict": "partner"})

    assert place_of(response.location) == place_of(address)


@pytest.mark.proof
def test_filters_without_a_menu_and_the_default_order_are_kept(site):
    check(site, *RUNNING)
    visitor = site.variant(only_country="DE").visitor()

    filters, period = select(visitor, f"{PAGE}?shown=running&country=DE", ".filters form")

    assert fields_of(filters)["country"] == "DE"
    assert fields_of(period)["sort"] == "newest"


@pytest.mark.proof
def test_the_address_to_return_to_stays_on_the_page(site):
    check(site, *RUNNING)
    ada = site.signed_in()
    views = ("//other.example", "next=//other.example", "place=a%0d%0aX:+1", "from=never", "\0")

    for view in views:
        response = send(ada, f"{PAGE}/watch", PAGE, view=view)
        assert place_of(response.location)[:2] == ("", PAGE)


@pytest.mark.soak
def test_only_a_valid_page_that_was_just_opened_starts_a_check(site):
    check(site, *RUNNING)
    ada = site.variant(stale_window=timedelta(0)).signed_in()
    update = f"{PAGE}/progress?content="

    assert select(ada, PAGE, "[data-refresh]")
    assert select(ada, update, "#bar-button")
    assert not select(ada, update, "[data-refresh]")
    assert not select(ada, f"{PAGE}?country=Narnia", "[data-refresh]")


def test_a_poll_after_signing_out_opens_the_sign_in_page_in_the_whole_window(site):
    headers = {"HX-Request": "true", "Referer": f"http://localhost{PAGE}?format=video"}

    response = site.variant(signed_in_only=True).visitor().get(f"{PAGE}/progress", headers=headers)

    assert (response.status_code, response.location) == (204, None)
    assert response.headers["HX-Redirect"] == f"/login?next={PAGE}?format%3Dvideo"
