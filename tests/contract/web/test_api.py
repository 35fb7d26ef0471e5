"""The API: keys, errors, caches, and a script that checks a domain and reads its ads."""

from typing import Any

import pytest
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.domains.domain_name import DomainName
from tests.contract.database_rig import stop_at_ceiling
from tests.contract.web.test_routes import everything
from tests.support.routes import AD, KEY, ROUTES, store_examples
from tests.support.site import ADA, ADDRESS, ADVERTISER, DOMAIN, NAME, Site, a_fetch, an_ad

pytestmark = pytest.mark.proof

API = "/api/v1"


@pytest.fixture(autouse=True)
def _stored(site: Site) -> None:
    store_examples(site)


def body(answer: TestResponse) -> Any:
    """Return what an answer says."""
    return answer.json


class Script:
    """A program that has nothing but a key."""

    def __init__(self, site: Site, *, may_request: bool = True) -> None:
        key = site.services.keys.create(ADA.id, "script", may_request=may_request)
        self.headers = {"Authorization": f"Bearer {key}"}
        self.client: FlaskClient = site.visitor()

    def get(self, path: str, **headers: str) -> TestResponse:
        return self.client.get(API + path, headers=self.headers | headers)

    def post(self, path: str, question: object = None) -> TestResponse:
        return self.client.post(API + path, json=question, headers=self.headers)


def test_every_operation_names_an_unknown_query_parameter_and_does_nothing(site: Site) -> None:
    routes = [route for name, route in ROUTES.items() if name.startswith("api.")]
    before = {**everything(site), "api_keys": None}

    for route in routes:
        address = f"{route.address}{'&' if '?' in route.address else '?'}period=week"
        refused = site.visitor().open(
            address,
            method=route.method,
            json=route.question,
            headers={"Authorization": f"Bearer {KEY}"},
        )
        assert refused.status_code == 422, route
        assert [error["name"] for error in body(refused)["errors"]] == ["period"], route

    assert {**everything(site), "api_keys": None} == before


def test_a_script_requests_a_check_waits_and_reads_the_ads(site: Site) -> None:
    script = Script(site)

    asked = script.post("/domains/www.new.example/checks")
    again = script.post("/domains/new.example/checks")
    address = asked.headers["Location"].removeprefix(API)
    running = script.get(address)

    assert [answer.status_code for answer in (asked, again, running)] == [202, 202, 200]
    assert body(asked) == body(again) == body(running)
    assert (body(running)["state"], body(running)["domain"]) == ("active", "new.example")

    new = DomainName("new.example")
    site.store(
        a_fetch(id=body(asked)["id"], domain=new), ads=[an_ad(number) for number in range(7)]
    )

    assert body(script.get(address))["state"] == "done"
    ads: list[str] = []
    after: str | None = ""
    while after is not None:
        page = body(script.get(f"/domains/new.example/ads?limit=3{after}"))
        ads += [ad["ad_id"] for ad in page["ads"]]
        after = f"&after={page['next']}" if page["next"] else None
    assert ads == [an_ad(number).creative_id for number in range(7)]
    fresh = script.post("/domains/new.example/checks")
    assert (fresh.status_code, body(fresh)["state"]) == (200, "done")


def test_a_script_keeps_a_list_and_reads_what_is_new(site: Site) -> None:
    script = Script(site)
    domains = [f"https://www.{DOMAIN}/shop", "new.example", "NEW.example"]

    wrong = script.post("/lists", {"name": "Clients", "domains": [*domains, "no domain"]})
    made = script.post("/lists", {"name": "Clients", "domains": domains})
    rows = {row["domain"]: row for row in body(made)["rows"]}
    site.services.lists.watch(body(made)["id"], ADA.id)
    news = body(script.get("/news?since=2020-01-01"))

    assert (wrong.status_code, body(wrong)["errors"][0]["name"]) == (422, "domains.3")
    assert made.status_code == 201
    assert {name: row["state"] for name, row in rows.items()} == {
        str(DOMAIN): "active",
        "new.example": "unread",
    }
    assert rows[str(DOMAIN)]["advertiser"] == NAME
    assert body(script.get(made.headers["Location"].removeprefix(API)))["name"] == "Clients"
    assert "Clients" in [one["name"] for one in body(script.get("/lists"))["lists"]]
    assert news["watched"] >= len(rows)
    for nobody in ("7777", "x", "9" * 40):
        assert script.get(f"/lists/{nobody}").status_code == 404


@pytest.mark.quick
def test_a_check_that_needs_agreement_does_not_let_scripts_wait_for_ever(site: Site) -> None:
    script = Script(site)
    asked = script.post("/domains/new.example/checks")
    address = asked.headers["Location"].removeprefix(API)
    stop_at_ceiling(site.engine, "new.example")

    asking = body(script.get(address))["state"]
    script.post("/domains/new.example/checks")

    assert asking == "asking"
    assert body(script.get(address))["state"] == "active"


def test_a_domain_has_its_numbers_payers_and_wordings(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(1), an_ad(2)], count=2)
    site.say(an_ad(1), headline="Tents for two", landing_url=f"https://{DOMAIN}/tents?x=1")

    found = body(site.visitor().get(f"{API}{ADDRESS}"))

    assert (found["active"], found["new"], found["ads"]) == (2, 2, 2)
    assert (found["is_outdated"], found["active_check"]) == (False, None)
    [payer] = found["advertisers"]
    assert (payer["advertiser_id"], payer["advertiser"]) == (ADVERTISER, NAME)
    [said] = found["wordings"]
    assert (said["headline"], said["landing_page"], said["ads"]) == ("Tents for two", "/tents", 1)


def test_many_domains_are_looked_up_in_their_order(site: Site) -> None:
    given = [f"https://www.{DOMAIN}/x", "192.0.2.1", "never.example", DOMAIN.name]

    found = body(site.visitor().post(f"{API}/lookup", json={"domains": given}))["domains"]

    assert [one["given"] for one in found] == given
    assert [one["ads"] for one in found] == [231, None, None, 231]
    assert "is an IP address" in found[1]["problem"]


@pytest.mark.parametrize(
    ("request_line", "question", "status", "words"),
    [
        ("GET /nothing", None, 404, "no page at this address"),
        ("GET /domains/never.example", None, 404, "nobody has looked up never.example"),
        ("GET /domains/never.example/checks/41", None, 404, "no check 41 of never.example"),
        (f"GET {ADDRESS}/checks/x", None, 404, f"no check x of {DOMAIN}"),
        ("GET /domains/192.0.2.1", None, 400, "is an IP address"),
        ("GET /advertisers/AR1", None, 404, "AR and 20 digits"),
        (f"DELETE {ADDRESS}", None, 405, "does not support"),
        (f"GET {ADDRESS}/ads?limit=101&colour=red", None, 422, "limit colour"),
        (f"GET {ADDRESS}/ads?after=x", None, 422, "after"),
        (f"GET {ADDRESS}/ads?limit=1&limit=2", None, 422, "limit"),
        ("GET /search", None, 422, "q"),
        ("POST /lookup", {"domains": ["x.example"] * 1001}, 422, "domains"),
        ("POST /lookup", None, 422, "body"),
    ],
)
def test_every_error_is_written_for_programs(
    site: Site, request_line: str, question: object, *, status: int, words: str
) -> None:
    method, path = request_line.split(" ")

    answer = site.visitor().open(API + path, method=method, json=question)

    assert (answer.status_code, answer.mimetype) == (status, "application/problem+json")
    assert body(answer)["status"] == status
    if status == 422:
        assert [one["name"] for one in body(answer)["errors"]] == words.split()
        assert all(f"{name}: " in body(answer)["detail"] for name in words.split())
    else:
        assert words in body(answer)["detail"]


def test_only_a_key_that_may_request_checks_does_and_cookies_never_do(site: Site) -> None:
    path = f"{API}/domains/new.example/checks"
    before = site.run("SELECT id FROM fetches")

    by_cookie = site.signed_in().post(path)
    by_reader = Script(site, may_request=False).post("/domains/new.example/checks")
    by_nobody = site.visitor().post(path, headers={"Authorization": "Bearer made-up"})

    assert (by_cookie.status_code, by_cookie.headers["WWW-Authenticate"]) == (401, "Bearer")
    assert (by_reader.status_code, "may only read" in body(by_reader)["detail"]) == (403, True)
    assert (by_nobody.status_code, "not valid" in body(by_nobody)["detail"]) == (401, True)
    assert site.run("SELECT id FROM fetches") == before


@pytest.mark.parametrize("sent", ["Bearer", "Bearer made-up", "Basic YTpi", "x"])
def test_a_wrong_key_is_refused_even_where_none_is_needed(site: Site, sent: str) -> None:
    answer = site.visitor().get(API + ADDRESS, headers={"Authorization": sent})

    assert answer.status_code == 401


def test_the_limit_of_active_checks_is_that_of_the_page(site: Site) -> None:
    script = Script(site.variant(checks_at_once=1))

    answer = script.post("/domains/new.example/checks")

    assert (answer.status_code, "the maximum" in body(answer)["detail"]) == (409, True)


def test_each_key_has_a_rate_limit_of_its_own(site: Site) -> None:
    first, second = Script(site), Script(site)
    question = {"domains": ["x.example"]}

    statuses = [first.post("/lookup", question).status_code for _ in range(31)]
    limited = first.post("/lookup", question)

    assert statuses == [200] * 30 + [429]
    assert 0 < int(limited.headers["Retry-After"]) <= 60
    assert limited.mimetype == "application/problem+json"
    assert second.post("/lookup", question).status_code == 200


def test_unchanged_answers_are_not_sent_again(site: Site) -> None:
    script = Script(site)
    first = script.get(ADDRESS)

    again = script.get(ADDRESS, **{"If-None-Match": first.headers["ETag"]})
    site.store(a_fetch(), a_fetch(CheckState.FAILED, id=40), count=5)
    changed = script.get(ADDRESS, **{"If-None-Match": first.headers["ETag"]})

    assert [one.status_code for one in (first, again, changed)] == [200, 304, 200]
    assert first.headers["Cache-Control"] == "private, no-cache"


def test_every_operation_is_documented_for_people(site: Site) -> None:
    page = site.visitor().get("/api").text
    paths = body(site.visitor().get(f"{API}/openapi.json"))["paths"]

    assert len(paths) > 5
    for path, methods in paths.items():
        for method, described in methods.items():
            section = page.partition(f"{method.upper()} {path}<")[2].partition("</section>")[0]
            asked = [one["name"] for one in described["parameters"] if one["in"] == "query"]
            assert section
            assert all(f"<dt><code>{name}</code></dt>" in section for name in asked)


def test_an_ad_and_its_advertiser_have_addresses(site: Site) -> None:
    browser = site.visitor()

    ad = body(browser.get(API + AD))
    advertiser = body(browser.get(f"{API}/advertisers/{ad['advertiser_id']}"))
    found = body(browser.get(f"{API}/search?q=bluebird"))

    assert ad["domain"] == DOMAIN.name == advertiser["domains"][0]["domain"]
    assert found["domains"][0]["domain"] == DOMAIN.name
