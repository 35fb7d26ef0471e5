"""Requests about many domains take turns, and an assistant's answer costs what it shows."""

import pytest

from ppcfetch.days import archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.inbox import watched
from ppcfetch.lists.choice import RowChoice, Sort
from ppcfetch.reports import list_records
from ppcfetch.reports.offer_links import ListFile
from ppcfetch.reports.period import ReportPeriod
from ppcfetch.reports.report import MAX_COMPARED
from tests.support.assistant import Assistant
from tests.support.followed import store_followed
from tests.support.long_lists import store_long_list
from tests.support.site import ADA, ADDRESS, ADVERTISER, BOB, a_fetch, an_ad, token_in
from web.assistants import search
from web.assistants.answers import MAX_ITEMS
from web.http.long_lists import MAX_SHORT_BODY_BYTES, MAX_SHORT_LIST
from web.http.slots import Slots

BUSY = "The site is busy with long lists or downloads. Please try again in 10 seconds."
COSTLY_SLOTS = "ppcfetch.costly_slots"
NEVER_WAITING = {
    "api.delete_list",
    "lists.attach_alert",
    "lists.cancel",
    "lists.change",
    "lists.change_client_address",
    "lists.delete",
    "lists.edit",
    "lists.judge",
    "lists.replace_address",
    "lists.revoke_address",
    "lists.set_for_team",
    "lists.set_role",
    "lists.show_mentions",
    "reports.revoke",
}
"""These read no rows of the list. Most of them stop something, which must work in a flood too."""


class Owner:
    """Ada, who watches list 1, with her browser, her key and her secret URLs."""

    def __init__(self, site, size):
        store_long_list(site, 1, size, ADA)
        site.services.lists.watch(1, ADA.id)
        site.join_team()
        self.browser = site.signed_in()
        self.token = token_in(self.browser.get("/lists/new").text)
        self.assistant = Assistant.of(site, ADA, may_request=True)

        links = site.services.offer_links
        links.replace(1, ADA.id)
        links.add_client_url(1, ADA.id, DomainName("shop1x1.example"))
        secrets = links.secrets_of(1, ADA.id)
        self.sheet = f"/reports/{secrets.of_files[ListFile.DOMAINS]}/domains.csv"
        self.paths = [
            self.sheet,
            f"/reports/{secrets.of_files[ListFile.OFFERS]}/offers.csv",
            f"/reports/{secrets.of_clients['shop1x1.example']}/table.csv",
            f"/watch/{site.services.visits.note(ADA.id).feed}.atom",
            "/",
            "/?list=1",
            "/watch",
            "/watch.csv",
            "/watch.csv?list=1",
            "/search?q=tents+list:1",
            "/api/v1/search?q=tents+list:1",
            "/api/v1/news",
            "/api/v1/news?list=1",
        ]

    def send(self, method, path, **fields):
        if path.startswith("/api/"):
            body = None if method == "GET" else fields
            return self.browser.open(path, method=method, json=body, headers=self.assistant.headers)
        form = None if method == "GET" else {"csrf_token": self.token, **fields}
        return self.browser.open(path, method=method, data=form)


@pytest.fixture
def fill_slots(site, monkeypatch):
    return lambda: monkeypatch.setitem(site.app.extensions, COSTLY_SLOTS, Slots(places=0))


@pytest.fixture
def one_place(site, monkeypatch):
    monkeypatch.setitem(site.app.extensions, COSTLY_SLOTS, Slots(places=1))


def requests_about_list(site):
    """Return the method and path of each route with a list's ID that must wait for a slot."""
    urls, requests = site.app.url_map.bind("localhost"), []
    for rule in site.app.url_map.iter_rules():
        if "list_id" in rule.arguments and rule.endpoint not in NEVER_WAITING:
            [method] = rule.methods - {"HEAD", "OPTIONS"}
            values = {"list_id": 1, "file_format": "csv"}
            path = urls.build(rule.endpoint, {name: values[name] for name in rule.arguments})
            requests.append((method, path))
    return requests


@pytest.mark.proof
def test_without_a_slot_every_request_about_a_long_list_is_refused(site, fill_slots):
    ada = Owner(site, MAX_SHORT_LIST + 1)
    fill_slots()

    for method, path in [*requests_about_list(site), *(("GET", path) for path in ada.paths)]:
        response = ada.send(method, path)

        assert (response.status_code, response.headers["Retry-After"]) == (429, "10"), path
        assert BUSY in (response.json["detail"] if path.startswith("/api/") else response.text)
    assert ada.assistant.refusal("get_list", list_id=1) == BUSY
    assert ada.assistant.refusal("get_news") == BUSY
    assert ada.assistant.refusal("search", query="list:1") == BUSY
    assert site.signed_in(BOB).get("/lists/1").status_code == 404


@pytest.mark.proof
def test_a_refusal_does_not_count_the_advertisers_to_review(site, fill_slots, monkeypatch):
    Owner(site, MAX_SHORT_LIST + 1)
    fill_slots()
    monkeypatch.setattr("web.inbox.menu.read_pending_decisions", None)

    for path in ("/lists/1", "/"):
        assert site.signed_in().get(path).status_code == 429


@pytest.mark.proof
def test_a_short_list_needs_no_slot(site, fill_slots):
    ada = Owner(site, MAX_SHORT_LIST)
    fill_slots()

    for path in ada.paths:
        assert ada.send("GET", path).status_code == 200, path
    for method, path in requests_about_list(site):
        assert ada.send(method, path).status_code != 429, path
    assert "It has 100 domains" in ada.assistant.ask("get_list", list_id=1)


@pytest.mark.proof
def test_a_refused_change_is_not_made(site, fill_slots):
    ada = Owner(site, 1)
    domains = [f"new{number}.example" for number in range(MAX_SHORT_LIST + 1)]
    text = "new.example".ljust(MAX_SHORT_BODY_BYTES)
    fill_slots()

    responses = [
        ada.send("POST", "/api/v1/lists", name="New", domains=domains),
        ada.send("PATCH", "/api/v1/lists/1", add_rivals=domains),
    ]
    for path in ("", "/preview", "/1/add", "/1/remove", "/1/roles"):
        responses.append(ada.send("POST", f"/lists{path}", name="New", domains=text))

    assert {response.status_code for response in responses} == {429}
    assert [listed.domains for listed in site.services.lists.visible_to(ADA.id)] == [1]


def test_a_flooded_secret_address_does_not_keep_its_owner_from_her_list(site):
    ada = Owner(site, MAX_SHORT_LIST + 1)

    with site.visitor().get(ada.sheet, buffered=False):
        assert ada.send("GET", "/lists/1").status_code == 200


@pytest.mark.proof
@pytest.mark.usefixtures("one_place")
def test_a_slot_is_held_until_the_response_is_closed_also_after_an_error(site, monkeypatch):
    ada = Owner(site, MAX_SHORT_LIST + 1)

    with site.visitor().get(ada.sheet, buffered=False):  # A client that leaves without reading.
        assert ada.send("GET", ada.sheet).status_code == 429
    assert ada.send("GET", f"{ada.sheet}?from=never").status_code in {400, 409}
    with monkeypatch.context() as broken:
        broken.setattr("web.lists.spreadsheet.domains_file", None)
        assert ada.send("GET", ada.sheet).status_code == 500
    assert ada.send("HEAD", ada.sheet).status_code == 200
    ada.assistant.ask("get_news")
    assert ada.send("GET", ada.sheet).status_code == 200


def test_a_process_streams_two_downloads_at_once(site):
    site.store(a_fetch(), ads=[an_ad(1)])
    site.join_team()
    browser = site.signed_in()
    ads, evidence = f"{ADDRESS}/ads.csv", f"/advertisers/{ADVERTISER}/evidence.zip"

    with browser.get(ads, buffered=False) as first, browser.get(evidence, buffered=False) as second:
        third = browser.get(ads)

    assert [response.status_code for response in (first, second, third)] == [200, 200, 429]
    assert third.headers["Retry-After"] == "10"
    assert browser.get(evidence).status_code == 200


def count_passed(monkeypatch, module, name):
    """Record the length of the second argument, the domains or rows, in each call of a reader."""
    counts, reader = [], getattr(module, name)

    def counting(connection, items, *args, **kwargs):
        counts.append(len(items))
        return reader(connection, items, *args, **kwargs)

    monkeypatch.setattr(module, name, counting)
    return counts


@pytest.mark.proof
def test_a_page_of_a_list_has_the_same_records_and_reads_no_others(site, monkeypatch):
    size = MAX_COMPARED + 2 * MAX_ITEMS
    store_followed(site, size, ADA)
    names = [DomainName(f"shop{size}x{number + 1}.example") for number in range(size)]
    list_id = site.services.lists.create(ADA.id, "Long", names[-170:], names[:-170])
    read, period = site.services.catalogue.read, ReportPeriod.until(archive_today())
    whole = read(
        list_records.read_list_records, RowChoice(list_id, sort=Sort.DOMAIN), ADA.id, period
    )
    records = sorted(whole, key=lambda record: record.row.is_rival)
    assert any(record.changes for record in records[:MAX_ITEMS])

    for start in (0, 160, MAX_COMPARED, size - 1, size):
        page = read(
            list_records.read_page_of_records,
            *(list_id, ADA.id, period),
            is_over=False,
            start=start,
            count=MAX_ITEMS,
        )
        assert page == records[start:][:MAX_ITEMS], start

    rows = count_passed(monkeypatch, list_records, "read_countries")
    counted = count_passed(monkeypatch, list_records, "read_period_counts")
    compared = count_passed(monkeypatch, list_records, "read_offer_coverage")
    assistant = Assistant.of(site, ADA)
    assistant.ask("get_list", list_id=list_id, start=MAX_COMPARED - 1)
    assert (rows, counted, compared) == ([MAX_ITEMS], [MAX_ITEMS], [1])
    assert "There are only 300 items" in assistant.ask("get_list", list_id=list_id, start=10**30)


@pytest.mark.proof
def test_an_assistant_s_news_has_details_only_for_the_domains_that_it_may_show(site, monkeypatch):
    store_followed(site, 300, ADA)  # Every third domain has up to three rows of news.
    detailed = count_passed(monkeypatch, watched, "with_details")
    statuses = count_passed(monkeypatch, watched, "read_domain_statuses")
    assistant = Assistant.of(site, ADA)

    assert "on 300 followed domains" in assistant.ask("get_news")
    assert "New advertiser" in assistant.ask("get_news", domain="shop300x6.example")

    [of_all, of_one] = detailed
    assert of_all <= MAX_ITEMS * of_one
    assert of_one <= 3
    assert statuses == [300, 1]


@pytest.mark.proof
def test_an_assistant_s_search_reads_only_the_domains_that_it_may_show(site, monkeypatch):
    store_followed(site, 401, ADA)
    site.run("UPDATE ad_content SET search = to_tsvector('simple', headline)")
    site.join_team()
    names = [DomainName(f"shop401x{number + 1}.example") for number in range(401)]
    list_id = site.services.lists.create(ADA.id, "Long", names)
    extents = count_passed(monkeypatch, search, "read_extents")
    assistant = Assistant.of(site, ADA)

    first = assistant.ask("search", query=f"tents list:{list_id}")
    last = assistant.ask("search", query=f"tents list:{list_id}", start=400)

    assert extents == [400, 1]
    for answer in (first, last):
        assert answer.count("that are known. ") == answer.count("no match found") > 0
