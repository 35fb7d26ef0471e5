"""What holds for every route: who may use it, what it changes, and who may store its answer."""

import re
from collections.abc import Mapping
from html import unescape
from urllib.parse import urlsplit

import pytest
import redis
from flask.testing import FlaskClient
from werkzeug.test import TestResponse

from ppcfetch.infrastructure.redis.keys import Keys
from tests.support.routes import ADDRESSES, KEY, PAGES, ROUTES, Route, store_examples
from tests.support.site import ADDRESS, ADVERTISER, Site, token_in
from tests.support.tiers import sample
from web.http.permissions import PUBLIC, SIGNED_IN

pytestmark = pytest.mark.proof

HOSTILE = (
    "_external=1&_scheme=javascript&_anchor=x&_method=POST&_host=evil.example&endpoint=x",
    "domain=x&fetch_id=x&advertiser_id=x&creative_id=x&self=x&next=//evil.example",
    "after=%00&before=%ff&shown=99999999999999999999&withdrawn=-1&q=%00&done=%F0&%00=%00&=&&",
)
"""Query strings that reach for the arguments of our own functions, or cannot be read."""

LINK = re.compile(r'(?:href|hx-get)="(/[^"#]*)')
WRITING = [name for name, route in ROUTES.items() if route.changes or route.notes]
MAX_PAGES = 4 * len(ADDRESSES)
PROBE = Keys().probe.encode()


@pytest.fixture(autouse=True)
def _stored(site: Site) -> None:
    store_examples(site)


def everything(site: Site) -> Mapping[str, str | None]:
    """Return a checksum of each table."""
    checksum = "SELECT '{0}', md5(string_agg(t::text, '|' ORDER BY t::text)) FROM {0} t"
    tables = site.run("SELECT tablename AS name FROM pg_tables WHERE schemaname = 'public'")
    return dict(site.run(" UNION ALL ".join(checksum.format(one.name) for one in tables)))


def use(browser: FlaskClient, route: Route) -> TestResponse:
    """Open the page, or send the form with the browser's token. Programs send a key."""
    is_signed_in = browser.get_cookie("session") is not None
    if route.is_for_programs and (route.is_private or route.changes):
        headers = {"Authorization": f"Bearer {KEY}"} if is_signed_in else {}
        return browser.open(
            route.address, method=route.method, json=route.question, headers=headers | route.headers
        )
    if route.changes is None:
        return browser.get(route.address, headers=route.headers)
    token = token_in(browser.get("/login").text)
    return browser.post(route.address, data={"csrf_token": token, **route.fields})


def test_every_route_has_a_row_and_a_permission(site: Site) -> None:
    """test_ops.py tries all routes below /ops."""
    rules = site.app.url_map.iter_rules()
    routes = {rule.endpoint for rule in rules if not rule.rule.startswith("/ops")}

    assert routes == set(ROUTES)
    assert {name for name, route in ROUTES.items() if route.is_private} == SIGNED_IN
    assert routes == PUBLIC | SIGNED_IN


def assert_kept_private(route: Route, answer: TestResponse, *, is_signed_in: bool) -> None:
    """Check that an answer that sets or needs a session is stored nowhere."""
    is_private = (
        route.is_private
        or (is_signed_in and answer.mimetype == "text/html" and not answer.location)
        or route.changes is not None
        or "Set-Cookie" in answer.headers
    )
    # A program may keep what it has read with its key; nobody between may.
    kept_by = "private" if route.is_for_programs else "no-store"
    is_safe = re.search(f"no-store|{kept_by}", answer.headers["Cache-Control"])
    assert is_safe or not is_private, (route, answer.headers)


def assert_as_its_row_says(site: Site, route: Route) -> None:
    """Use a route as a visitor, unless that would change something, and as Ada."""
    ada = site.signed_in()
    before = everything(site)

    if route.is_private or not route.changes:
        anonymous = use(site.visitor(), route)
        assert not route.is_private or anonymous.status_code in {303, 401, 403}, route
        assert_kept_private(route, anonymous, is_signed_in=False)
        assert everything(site) == before, route
    answer = use(ada, route)
    after = everything(site)

    assert answer.status_code in {200, 201, 202, 302, 303, route.status}, route
    assert_kept_private(route, answer, is_signed_in=True)
    changed = {table for table in after if after[table] != before[table]}
    assert changed == (route.changes or route.notes), route


@pytest.mark.quick_cases("assistants.serve")
@pytest.mark.parametrize("name", WRITING)
def test_a_route_changes_what_its_row_says_and_only_for_those_who_may(
    site: Site, name: str
) -> None:
    assert_as_its_row_says(site, ROUTES[name])


def test_the_other_routes_change_nothing_and_answer_only_those_who_may(site: Site) -> None:
    for name in sorted(ROUTES.keys() - WRITING):
        assert_as_its_row_says(site, ROUTES[name])


@pytest.mark.parametrize("name", [name for name in WRITING if not ROUTES[name].is_private])
def test_the_answer_to_a_visitors_form_is_stored_nowhere(site: Site, name: str) -> None:
    answer = use(site.visitor(), ROUTES[name])

    assert_kept_private(ROUTES[name], answer, is_signed_in=False)


def published(redis_url: str) -> Mapping[bytes, bytes]:
    """Return everything in Redis but what a health check writes for a moment."""
    with redis.from_url(redis_url) as client:
        return {key: client.dump(key) for key in client.scan_iter("*") if key != PROBE}


def crawl(browser: FlaskClient) -> set[str]:
    """Open every page that pages link to, by GET and by HEAD; return their addresses."""
    waiting, seen = list(ADDRESSES), set[str]()
    while waiting and len(seen) < MAX_PAGES:
        address = waiting.pop(0)
        if address in seen:
            continue
        seen.add(address)
        browser.head(address, headers={"Sec-Purpose": "prefetch"})
        page = browser.get(address)
        assert page.status_code < 500, address
        if page.mimetype == "text/html":
            waiting += map(unescape, LINK.findall(page.text))
    return seen


@pytest.mark.parametrize("signed_in", sample([True], soak=[False, True]))
def test_opening_pages_changes_no_row_and_publishes_nothing(
    site: Site, redis_url: str, *, signed_in: bool
) -> None:
    """Neither the examples nor what they link to, such as an outdated domain.

    The one exception is the visit of the watchlist, which is noted.
    """
    browser = site.signed_in() if signed_in else site.visitor()
    site.run("UPDATE domains SET checked_at = checked_at - interval '9 days'")
    before, messages = everything(site), published(redis_url)

    seen = crawl(browser)

    assert {ADDRESS, f"/advertisers/{ADVERTISER}", f"{ADDRESS}/fetches/41"} <= seen
    assert any("after=" in address for address in seen)
    after = everything(site)
    assert {table for table in after if after[table] != before[table]} <= {"visits"}
    assert published(redis_url) == messages


@pytest.mark.parametrize("query", HOSTILE)
def test_no_query_string_breaks_a_page_or_steers_where_it_leads(site: Site, query: str) -> None:
    paths = [route.address.partition("?")[0] for route in PAGES]

    for path in [*paths, "/domains/WWW.x.example", "/nothing"]:
        for browser in (site.visitor(), site.signed_in()):
            answer = browser.get(f"{path}?{query}")
            assert answer.status_code < 500, path
            leads_to = urlsplit(answer.headers.get("Location", ""))
            assert (leads_to.scheme, leads_to.netloc, leads_to.fragment) == ("", "", ""), path
