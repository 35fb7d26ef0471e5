"""The site under a path, and over another scheme than its settings say."""

import re

import pytest
from structlog.testing import capture_logs

from tests.support.routes import AD, KEY, ROUTES, store_examples
from tests.support.site import ADA, ADDRESS, OPERATOR, PASSWORD, token_in

OWN_ADDRESS = re.compile(r"""(?:="|http://localhost|Disallow: |"url": ?")(/[^"<\s]*)""")


@pytest.fixture
def under_path(site):
    store_examples(site)
    return site.variant(address="http://localhost/ads")


@pytest.mark.soak
def test_every_route_keeps_to_the_path(under_path):
    """Forms are sent by a visitor, so that each leads somewhere and none deletes an example."""
    operator, visitor = under_path.signed_in(OPERATOR), under_path.visitor()
    ada, token = under_path.signed_in(), token_in(visitor.get("/ads/login").text)
    answers = [operator.get(f"/ads/ops{page}") for page in ("", "/jobs", "/people", "/workers")]
    # The API's request that deletes the example list comes last.
    for route in sorted(ROUTES.values(), key=lambda route: route.method == "DELETE"):
        key = {"Authorization": f"Bearer {KEY}"} if route.is_for_programs else {}
        if route.changes is None or key:
            options = {"method": route.method, "json": route.question}
            answers.append(ada.open(f"/ads{route.address}", headers=key | route.headers, **options))
        elif route.is_private:
            sender = {"Referer": f"http://localhost/ads{ADDRESS}"}
            form = {"csrf_token": token, **route.fields}
            answers.append(visitor.post(f"/ads{route.address}", data=form, headers=sender))

    texts = [f'{one.data.decode("latin-1")} ="{one.location or ""}"' for one in answers]
    addresses = {found for text in texts for found in OWN_ADDRESS.findall(text)}
    in_openapi = set(ada.get("/ads/api/v1/openapi.json").json["paths"])
    unknown_style = f"/ads{ROUTES['reports.show_style'].address}"
    assert [one.request.path for one in answers if one.status_code >= 400] == [unknown_style]
    assert len(addresses) > 100
    assert {one for one in addresses - in_openapi if not one.startswith("/ads/")} == set()


@pytest.mark.proof
@pytest.mark.ci_cases("proxy keeps it")
@pytest.mark.parametrize("kept", ["/ads", ""], ids=["proxy keeps it", "proxy removes it"])
def test_a_proxy_may_keep_the_path_or_remove_it(under_path, kept):
    visitor = under_path.visitor()
    style = re.search(r'"/ads(/static/site[^"]+css)"', visitor.get(f"{kept}/").text)[1]

    for path in (AD, ADDRESS, style, "/readyz"):
        assert visitor.get(kept + path).status_code == 200, path


@pytest.mark.proof
@pytest.mark.parametrize(
    ("wanted", "reached"), [("/ads/lists?a=1", "/ads/lists?a=1"), ("/blog/", "/ads/")]
)
def test_signing_in_sets_a_cookie_for_the_path_and_stays_below_it(under_path, wanted, reached):
    browser = under_path.variant(https=True).visitor()
    page = "https://localhost/ads/login"
    form = {"email": ADA.email, "password": PASSWORD, "next": wanted}

    answer = browser.post(page, data={"csrf_token": token_in(browser.get(page).text), **form})

    assert answer.location == reached
    assert browser.get_cookie("__Secure-session", path="/ads").secure


def test_a_prefix_that_only_a_header_names_is_logged_and_not_used(site):
    with capture_logs() as events:
        page = site.variant(proxy_hops=1).visitor().get("/", headers={"X-Forwarded-Prefix": "/x"})

    assert '"/x/' not in page.text
    assert "PPCFETCH_SITE_URL" in str([one for one in events if one["log_level"] == "warning"])


@pytest.mark.quick_cases("https-False-/logout")
@pytest.mark.parametrize("path", ["/login", "/logout"])
@pytest.mark.parametrize(("scheme", "is_named"), [("http", True), ("https", False)])
def test_a_form_over_plain_http_names_the_setting(site, path, scheme, is_named):
    secure = site.variant(https=True)
    browser = secure.app.test_client(use_cookies=False)
    sender = {"Origin": f"{scheme}://localhost", "Referer": f"{scheme}://localhost/login"}

    with capture_logs() as events:
        answer = browser.post(path, headers=sender)

    assert ("PPCFETCH_HTTPS" in answer.text) is is_named
    assert ("PPCFETCH_HTTPS" in str(events)) is is_named
