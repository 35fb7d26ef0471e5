"""On a site that is not public, only the team learns which domains other people have looked up.

Ada is a guest. The operator's private client, secret-orchard.example, shares an advertiser and some
ads with Ada's domain, and was checked later.
"""

import re
from datetime import timedelta
from urllib.parse import urlsplit

import pytest
from bs4 import BeautifulSoup

from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import EXPECTED_CHECKS_SQL, WANTED_DOMAINS_SQL
from ppcfetch.infrastructure.database.sql import run_sql
from tests.contract.web.test_competitor_report import FORM, link_of, store_month
from tests.contract.web.test_offers import texts
from tests.support.routes import AD, ADDRESSES, BUSY, CHECKED, KEY, ROUTES, store_examples
from tests.support.site import (
    ADA,
    ADDRESS,
    ADVERTISER,
    DOMAIN,
    OPERATOR,
    Browser,
    a_fetch,
    an_ad,
    send,
    token_in,
)
from web import create_app
from web.http.visitor import FILES_FOR_KEYS

pytestmark = pytest.mark.proof

SECRET = DomainName("secret-orchard.example")
SHARED = "shared.example"
NAMESAKE = {"advertiser_id": f"AR{5:020}", "advertiser_name": "Secret Orchard Ltd"}
KNOWN_TO_ADA = {DOMAIN.name, BUSY, SHARED, "unread.example", "new.example", "empty.example"}
KNOWN_TO_ADA |= {"x.example", "secret-orchrd.example", "bluebird.example"}
"""The domains that Ada has in her lists, is given in a shared list, or types during the walk."""
NOT_LOOKED_UP = {"mail.example", "archive.example", "pictures.example", "shop.example"}
NOT_LOOKED_UP |= {"one.example", "two.example"}
"""The hosts of mail, the archive and pictures, and the examples in the site's own sentences."""
MORE_ADDRESSES = (
    "/?all=decisions",
    "/domains/empty.example",
    "/lists/6",
    "/lists/6/review",
    "/search?q=secret",
    "/search?q=secret-orchrd.example",
    "/suggest?q=secret",
    "/api/v1/search?q=secret",
    f"{ADDRESS}?all=payers",
    f"{ADDRESS}/verdicts/{NAMESAKE['advertiser_id']}",
    f"/compare?domains={DOMAIN}",
    f"/advertisers/{ADVERTISER}/ads.csv",
    f"/advertisers/{CHECKED}/history",
)
KEY_HEADER = {"Authorization": f"Bearer {KEY}"}


def follow_database(site, **config):
    """Return a variant of the site that, like a real one, records whether it is public."""
    variant = site.variant(**config)
    variant.app = create_app(site.services, variant.config, follows_origin=True)
    variant.app.test_client_class = Browser
    variant.visitor().get("/login")
    return variant


@pytest.fixture
def private(site):
    store_examples(site)
    theirs = an_ad(3, creative_id=f"CR{77:020}", **NAMESAKE)
    site.store(a_fetch(found=26), ads=[*map(an_ad, range(25)), theirs], advertisers=2)
    secret_check = a_fetch(id=43, domain=SECRET, asked_by=OPERATOR.id, found=3)
    site.store(secret_check, ads=[an_ad(1), an_ad(40), theirs], advertisers=2)
    site.store(a_fetch(id=44, domain=DomainName("empty.example"), found=0))
    site.say(an_ad(40), domain=SECRET.name, headline="Blue Apples", search="'blue':1")
    site.run(
        """
        INSERT INTO domains (domain) VALUES ('shared.example');
        INSERT INTO lists (id, user_id, name, shared)
        VALUES (6, 9, 'Shared', true), (7, 9, 'Private', false);
        INSERT INTO list_domains VALUES (6, 'shared.example'), (7, 'secret-orchard.example');
        UPDATE list_domains SET is_rival = false;
        INSERT INTO brand_findings (alert_id, target, named, found_at, check_every)
        SELECT id, 'secret-orchard.example', 'Bluebird', now(), '1 day' FROM brand_alerts
        """
    )
    site.run("INSERT INTO watches (user_id, domain) VALUES (:ada, :id)", ada=ADA.id, id=CHECKED)
    return follow_database(site, public=False, signed_in_only=True, examples=())


def reset_rate_limits(site):
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()


def open_as_ada(site, address, **request):
    reset_rate_limits(site)
    if address.startswith(("/api/v1/", "/mcp")):
        request.setdefault("headers", KEY_HEADER)
    response = site.signed_in().open(address, follow_redirects=True, **request)
    assert response.status_code < 500, address
    return response


def read_every_page(site):
    """Return the response to each address that can be read, by address."""
    addresses = [route.address for route in ROUTES.values() if route.changes is None]
    addresses += [*ADDRESSES, *MORE_ADDRESSES]
    responses = {address: open_as_ada(site, address) for address in dict.fromkeys(addresses)}
    files = [ROUTES[name].address for name in FILES_FOR_KEYS]
    for address in (*files, f"/advertisers/{CHECKED}/ads.csv"):
        responses[f"{address} by key"] = site.visitor().get(address, headers=KEY_HEADER)
    return responses


def send_every_form(site):
    """Return the response to each form and each change by the API. Deletions come last."""
    names = [name for name, route in ROUTES.items() if route.changes is not None]
    names.sort(key=lambda name: (name == "own_account.delete", "delete" in name))
    responses = {}
    for name in names:
        route = ROUTES[name]
        if route.is_for_programs:
            response = open_as_ada(site, route.address, method=route.method, json=route.question)
        else:
            reset_rate_limits(site)
            ada = site.signed_in()
            form = {"csrf_token": token_in(ada.get("/account").text), **route.fields}
            response = ada.post(route.address, data=form, follow_redirects=True)
        responses[name] = response
    return responses


def unknown_domains(responses):
    """Return the domains that Ada does not know, for each response that names any."""
    leaks = {}
    for address, response in responses.items():
        text = response.data.decode(errors="replace").lower()
        if response.request.path.startswith(("/help", "/api/v1/openapi")):
            text = SECRET.name * (SECRET.name in text)  # The manual has many invented examples.
        named = set(re.findall(r"(?<![%\w-])[a-z][a-z-]*\.example\b", text))
        if unknown := named - KNOWN_TO_ADA - NOT_LOOKED_UP:
            leaks[address] = unknown
    return leaks


def offered(responses, selector, attribute):
    """Return the site's own addresses that the pages offer, each with a page that offers it."""
    addresses = {}
    for address, response in responses.items():
        if response.mimetype == "text/html":
            for element in BeautifulSoup(response.text, "lxml").select(selector):
                target = element.get(attribute, "").partition("#")[0]
                if target.startswith("/"):
                    addresses.setdefault(target, address)
    return addresses


def test_no_route_names_a_domain_that_a_guest_does_not_know_or_offers_a_refusal(private):
    pages = read_every_page(private)
    links = offered(pages, "a", "href") | offered(pages, "form:not([method=post])", "action")
    # One link for each path is enough, because no query string changes who may open a page.
    by_path = {urlsplit(link).path: link for link in links}
    linked = {link: open_as_ada(private, link) for link in by_path.values() if link not in pages}
    pages |= linked
    forms = send_every_form(private)

    assert unknown_domains(pages) == {}
    assert unknown_domains(forms) == {}
    assert pages[f"/advertisers/{CHECKED}/ads.csv by key"].status_code == 403
    for name in ("domains.show", "lists.load_domains", "lists.show", "reports.compose", "pages.ad"):
        assert DOMAIN.name in pages[ROUTES[name].address].text, name
    assert DOMAIN.name in pages["/lists/5/domains.csv by key"].text
    refused = {address for address, page in pages.items() if page.status_code == 403}
    assert {link: links[link] for link in refused & links.keys()} == {}
    refused_forms = {name for name, page in forms.items() if "Only the team can use" in page.text}
    assert {"brands.save", "lists.attach_alert", "pages.mark_advertiser"} <= refused_forms
    routes = private.app.url_map.bind("localhost")
    for action, page in offered(pages, "form[method=post]", "action").items():
        endpoint, _arguments = routes.match(urlsplit(action).path, "POST")
        assert endpoint not in refused_forms, page
        assert not action.startswith("/advertisers/") or endpoint == "domains.unwatch", page


def test_the_same_walk_shows_the_secret_to_a_colleague(private):
    private.join_team()

    pages = read_every_page(private)

    assert {
        *("/domains", "/sitemap-first.xml", "/search?q=secret", "/suggest?q=secret"),
        *("/search?q=secret-orchrd.example", "/api/v1/search?q=secret", "/domains/empty.example"),
        *(AD, f"/api/v1{AD}", f"/advertisers/{ADVERTISER}", f"/brands/{DOMAIN}"),
        *(f"{ADDRESS}?all=payers", f"{ADDRESS}/verdicts/{NAMESAKE['advertiser_id']}"),
        *(f"/compare?domains={DOMAIN}", "/lists/5/review", "/?all=decisions", "/account/data.json"),
    } - unknown_domains(pages).keys() == set()


def test_a_guest_is_told_why_the_index_is_refused_and_opens_a_domain_by_its_name(private):
    ada = private.signed_in()

    refusal = ada.get("/domains")

    assert refusal.status_code == 403
    assert "ask an operator to make you a colleague" in refusal.text
    assert ada.get("/api/v1/search?q=secret", headers=KEY_HEADER).status_code == 403
    assert ada.get(f"/search?q={SECRET}", follow_redirects=True).status_code == 200
    assert SHARED in ada.get("/lists/6").text
    assert SECRET.name in private.signed_in(OPERATOR).get("/domains").text


@pytest.mark.quick
def test_an_ad_of_several_domains_names_only_those_that_the_guest_knows(private):
    assert DOMAIN.name in private.signed_in().get(AD).text
    private.run("UPDATE fetches SET asked_by = NULL; DELETE FROM watches; DELETE FROM lists")
    private.run("INSERT INTO lists (id, user_id, name) VALUES (8, :ada, 'New')", ada=ADA.id)
    ada = private.signed_in()

    pages = [ada.get(AD), ada.get(f"{AD}/save"), ada.get(f"/api/v1{AD}", headers=KEY_HEADER)]

    assert [page.status_code for page in pages] == [200, 200, 200]
    assert not any(name in page.text for page in pages for name in (SECRET.name, DOMAIN.name))
    assert "first add its domain" in send(ada, f"{AD}/save", "/account", list="8").text


def wanted_by_ada(site):
    query = t"""
        SELECT domain FROM ({WANTED_DOMAINS_SQL}) wanted WHERE user_id = {ADA.id}
        UNION SELECT domain FROM ({EXPECTED_CHECKS_SQL}) expected WHERE user_id = {ADA.id}
    """
    with site.engine.connect() as connection:
        return set(run_sql(connection, query).scalars())


@pytest.mark.parametrize("remedy", ["colleague", "public"])
def test_a_guests_brand_alerts_and_advertisers_are_paused_until_a_remedy(private, remedy):
    private.run("DELETE FROM watches WHERE domain = :domain", domain=DOMAIN.name)
    update_alerts(private.engine, timedelta(0))

    assert wanted_by_ada(private) == set()
    assert private.run("SELECT FROM suggestion_requests") == []
    [note] = texts(private.signed_in(), "/", "#paused")
    assert note.startswith("Your brand alerts and watched advertisers are paused:")
    assert DOMAIN.name in note

    site = private
    if remedy == "colleague":
        site.join_team()
    else:
        site = follow_database(private, public=True)
    update_alerts(site.engine, timedelta(0))

    assert wanted_by_ada(site) >= {DOMAIN.name, SECRET.name, CHECKED}
    assert len(site.run("SELECT FROM suggestion_requests")) == 1
    assert texts(site.signed_in(), "/", "#paused") == []
    assert SECRET.name in site.signed_in().get(f"/brands/{DOMAIN}").text


@pytest.mark.proof
def test_the_console_and_the_feed_say_that_an_alert_is_paused(private):
    private.join_team()
    feed = private.services.visits.note(ADA.id).feed
    operator, person = private.signed_in(OPERATOR), f"/ops/people/{ADA.id}"

    def pauses_in_feed():
        items = private.visitor().get(f"/watch/{feed}.json").json["items"]
        return [item["id"] for item in items if "is paused" in item["title"]]

    assert pauses_in_feed() == []
    assert "watched advertisers are paused" in operator.get(person).text
    send(operator, person, person, change="remove colleague")

    assert "1 brand alert is paused" in operator.get("/ops/people").text
    [entry_id] = pauses_in_feed()
    update_alerts(private.engine, timedelta(0))
    assert pauses_in_feed() == [entry_id]


def test_pausing_an_alert_keeps_its_findings_in_a_sent_report_but_out_of_a_new_one(site):
    store_month(site)
    link = link_of(site.signed_in())
    sent = texts(site.visitor(), link, "body")

    private = follow_database(site, public=False, examples=())

    assert "Better Than FIR" in sent[0]
    assert texts(private.visitor(), link, "body") == sent
    assert "Better Than FIR" not in private.signed_in().get(FORM).text


def test_a_guest_can_end_the_paused_watch_of_an_advertiser(private):
    send(private.signed_in(), f"/advertisers/{CHECKED}/unwatch", "/")

    assert private.run("SELECT domain FROM watches") == [(DOMAIN.name,)]


def test_a_guest_can_delete_a_paused_brand_alert(private):
    ada = private.signed_in()
    [action] = offered({"/": ada.get("/")}, "form[action$=delete]", "action")

    deleted = send(ada, action, "/")

    assert deleted.location == "/"
    assert private.run("SELECT FROM brand_alerts") == []


def test_a_guest_cannot_watch_or_check_an_advertiser_through_the_inbox(private):
    for action in ("/watch", "/watch/checks"):
        assert send(private.signed_in(), action, "/", domains=ADVERTISER).status_code == 403

    assert private.run("SELECT FROM watches WHERE domain = :id", id=ADVERTISER) == []


def test_sharing_and_inviting_say_what_guests_see(site, private):
    operator = private.signed_in(OPERATOR)

    assert "Share with everybody, including guests" in texts(operator, "/lists/7/edit", "button")
    assert "Share with everybody" in texts(site.signed_in(OPERATOR), "/lists/7/edit", "button")
    assert "A guest sees only shared lists" in texts(operator, "/ops/people", "#roles")[0]
