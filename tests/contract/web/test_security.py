"""Security headers, permissions, private pages, and which requests are refused."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from structlog.testing import capture_logs

import web
from ppcfetch.accounts.sessions import Sessions
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.infrastructure import counts
from ppcfetch.infrastructure.database.engine import make_engine
from tests.support.routes import ADDRESSES
from tests.support.site import ADDRESS, SITE, Site, a_fetch, an_ad, token_in

pytestmark = pytest.mark.proof

NOWHERE = "postgresql+psycopg://user:secret@127.0.0.1:1/none"


@pytest.fixture(autouse=True)
def _stored(site: Site) -> None:
    site.store(a_fetch(), ads=[an_ad(number) for number in range(25)])


@pytest.fixture
def disconnected(site: Site) -> Iterator[Site]:
    """The site without its database."""
    engine = make_engine(NOWHERE, application="test", pool_size=1)
    services = replace(
        site.services, catalogue=Catalogue(engine), sessions=Sessions(engine, engine)
    )
    yield site.variant(services)
    engine.dispose()


GUARDS = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';"
        " connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Permissions-Policy": "camera=(), geolocation=(), microphone=(), payment=(), usb=()",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
    "X-Frame-Options": "DENY",
}


def assert_guarded(headers: dict[str, str]) -> None:
    stricter = {"Referrer-Policy": "no-referrer"} if "X-Robots-Tag" in headers else {}
    assert {name: headers.get(name) for name in GUARDS} == GUARDS | stricter


def test_a_proxy_that_the_settings_do_not_mention_is_counted(site: Site) -> None:
    counts.take()
    for made in (site, site.variant(proxy_hops=1)):
        made.visitor().get("/", headers={"X-Forwarded-For": "192.0.2.1"})

    assert counts.take()[counts.UNKNOWN_PROXY_METRIC] == 1


@pytest.mark.parametrize("method", ["GET", "HEAD"])
def test_every_answer_has_the_security_headers(site: Site, method: str) -> None:
    for path in ADDRESSES:
        assert_guarded(dict(site.visitor().open(path, method=method).headers))


def test_static_files_have_the_security_headers_and_can_be_cached_forever(site: Site) -> None:
    for address in site.app.extensions["ppcfetch.assets"].values():
        answer = site.visitor().get(address)
        assert answer.status_code == 200
        assert_guarded(dict(answer.headers))
        assert ("immutable" in answer.headers["Cache-Control"]) == ("LICENSE" not in address)


def test_over_https_browsers_are_told_to_keep_using_it(site: Site) -> None:
    secure = site.variant(https=True).visitor().get("/")

    assert "max-age=31536000" in secure.headers["Strict-Transport-Security"]
    assert "Strict-Transport-Security" not in site.visitor().get("/").headers


def test_under_a_path_the_other_site_decides_whether_its_host_needs_https(site: Site) -> None:
    file = site.app.extensions["ppcfetch.assets"]["site.css"]
    for prefix in ("", "/ppc"):
        visitor = site.variant(https=True, address=f"https://localhost{prefix}").visitor()
        for path in ("/", "/nothing", file):
            headers = visitor.get(prefix + path).headers
            assert ("Strict-Transport-Security" in headers) == (not prefix)


def test_public_pages_set_no_cookie_and_look_up_no_session(site: Site, disconnected: Site) -> None:
    """The second site cannot look up sessions, and still serves visitors."""
    services = replace(site.services, sessions=disconnected.services.sessions)
    without_sessions = site.variant(services)

    for path in ADDRESSES:
        answer = without_sessions.visitor().get(path)
        assert answer.status_code < 500, path
        assert ("Set-Cookie" in answer.headers) == (path in {"/login", "/register"}), path


def test_unchanged_public_pages_are_not_sent_again(site: Site) -> None:
    browser = site.visitor()
    first = browser.get(ADDRESS)

    again = browser.get(ADDRESS, headers={"If-None-Match": first.headers["ETag"]})

    assert (first.status_code, again.status_code) == (200, 304)
    assert first.headers["Cache-Control"] == "public, max-age=0, must-revalidate"


def test_a_route_without_permissions_is_closed(site: Site) -> None:
    other = site.variant()
    other.app.add_url_rule("/new", "new", lambda: "open")

    assert other.visitor().get("/new").status_code == 403
    assert other.signed_in().get("/new").status_code == 403


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({}, 303),
        ({"Origin": "http://localhost", "Sec-Fetch-Site": "same-origin"}, 303),
        ({"Sec-Fetch-Site": "none"}, 303),
        # behind a proxy that passes on another host name
        ({"Origin": "http://localhost:8443", "Sec-Fetch-Site": "same-origin"}, 303),
        ({"Sec-Fetch-Site": "cross-site"}, 403),
        ({"Sec-Fetch-Site": "same-site"}, 403),
        ({"Origin": "http://evil.example"}, 403),
        ({"Origin": "http://localhost.evil.example"}, 403),
        ({"Origin": "http://localhost:8443"}, 403),
        ({"Origin": "http://["}, 403),
        ({"Origin": "null"}, 403),
    ],
)
def test_forms_sent_by_other_sites_are_refused_and_the_log_says_what_was_expected(
    site: Site, headers: dict[str, str], status: int
) -> None:
    browser = site.signed_in()
    data = {"csrf_token": token_in(browser.get("/account").text)}

    with capture_logs() as events:
        answer = browser.post("/domains/other.example/refresh", data=data, headers=headers)

    assert answer.status_code == status
    refused = [event for event in events if event["event"] == "form.foreign"]
    assert [event["expected_host"] for event in refused] == ["localhost"] * (status == 403)
    assert len(site.run("SELECT FROM fetches WHERE state = 'active'")) == (status == 303)


def test_forms_without_the_browsers_own_token_are_refused(site: Site) -> None:
    browser, other = site.signed_in(), site.signed_in()
    foreign = token_in(other.get("/account").text)

    for token in ("", "made up", foreign):
        answer = browser.post("/domains/other.example/refresh", data={"csrf_token": token})
        assert answer.status_code == 400
        assert "Please send it again" in answer.text
    assert site.run("SELECT FROM fetches WHERE state = 'active'") == []


def test_every_form_that_posts_has_a_token() -> None:
    for template in (Path(web.__file__).parent / "templates").rglob("*.html"):
        text = template.read_text()
        tokens = text.count('name="csrf_token"') + text.count("{{ form_fields(")
        forms = text.count('method="post"') + text.count("{% macro form_fields(")
        assert forms == tokens, template.name


def test_other_host_names_are_refused(site: Site) -> None:
    answer = site.visitor().get("/", base_url="http://evil.example")

    assert answer.status_code == 400
    assert "evil.example" not in answer.text


def test_forwarded_headers_count_only_behind_a_proxy(site: Site) -> None:
    forwarded = {"X-Forwarded-For": "203.0.113.9, 198.51.100.7", "X-Forwarded-Host": "evil.example"}

    answers = [
        made.visitor().get("/", headers=forwarded).status_code
        for made in (site, site.variant(proxy_hops=1))
    ]

    assert answers == [200, 400]


@pytest.mark.quick
def test_large_submissions_are_refused(site: Site) -> None:
    browser = site.visitor()
    token = token_in(browser.get("/login").text)
    parts = {f"part{number}": "x" for number in range(60)}

    long = browser.post("/login", data={"csrf_token": token, "email": "x" * 70_000})
    many = browser.post("/login", data=parts, content_type="multipart/form-data")

    assert (long.status_code, many.status_code) == (413, 413)
    assert_guarded(dict(long.headers))


def test_without_its_database_the_site_says_so_and_reveals_nothing(
    site: Site, disconnected: Site
) -> None:
    visitor = disconnected.visitor().get(ADDRESS)
    browser = disconnected.visitor()
    browser.set_cookie("session", site.services.sessions.begin(7, timedelta(days=1)))

    signed_in = browser.get("/nothing/here")

    assert (visitor.status_code, visitor.headers["Retry-After"]) == (503, "10")
    assert "Back in a moment" in visitor.text
    assert "secret" not in visitor.text
    assert_guarded(dict(visitor.headers))
    assert signed_in.status_code == 404


def test_an_error_of_ours_is_a_page_with_a_reference_and_no_details(site: Site) -> None:
    broken = site.variant()

    def fail() -> str:
        raise RuntimeError("secret detail")

    broken.app.view_functions["pages.home"] = fail

    answer = broken.visitor().get("/")

    assert answer.status_code == 500
    assert answer.headers["X-Request-ID"] in answer.text
    assert "secret" not in answer.text
    assert answer.headers["Cache-Control"] == "private, no-store"


@pytest.mark.parametrize(
    ("given", "kept"), [("abcdef-0123456789", True), ("short", False), ("x\ty" * 5, False)]
)
def test_a_request_keeps_a_usable_id_from_the_proxy(site: Site, given: str, *, kept: bool) -> None:
    answer = site.visitor().get("/livez", headers={"X-Request-ID": given})

    assert (answer.headers["X-Request-ID"] == given) is kept


def test_settings_do_not_show_secrets() -> None:
    assert SITE.secret_key not in repr(SITE)
