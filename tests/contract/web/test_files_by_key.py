"""A program downloads files with an API key, and never gets the sign-in page instead."""

import pytest

from tests.support.routes import KEY, store_examples
from tests.support.site import ADDRESS, BOB

pytestmark = pytest.mark.proof

FILES = (
    *(f"{ADDRESS}/ads.csv", f"{ADDRESS}/ads.jsonl", f"{ADDRESS}/running-ads.csv"),
    *("/lists/5/domains.csv", "/lists/5/domains.jsonl", "/lists/5/offers.csv", "/watch.csv"),
)


@pytest.fixture
def closed(site):
    """A site on which every page needs signing in, as it does with real ads."""
    store_examples(site)
    return site.variant(signed_in_only=True, public=False)


def bearer(key):
    return {"Authorization": f"Bearer {key}"}


def test_a_key_gets_the_same_files_as_its_owner_and_no_cache_keeps_them(closed):
    ada, program = closed.signed_in(), closed.visitor()

    for path in FILES:
        file = program.get(path, headers=bearer(KEY))

        assert (file.status_code, file.data) == (200, ada.get(path).data), path
        assert file.headers["Cache-Control"] == "private, no-store", path
        assert program.get(path).status_code == 303, "a browser is still asked to sign in"


@pytest.mark.parametrize("header", ["Bearer ppcfetch_deleted", "Bearer ", KEY])
def test_a_key_that_fails_gets_401_even_where_none_is_needed(site, closed, header):
    for program in (site.visitor(), closed.visitor()):
        for path in FILES:
            refusal = program.get(path, headers={"Authorization": header})

            assert (refusal.status_code, refusal.mimetype) == (401, "application/problem+json")


def test_a_key_has_only_its_owners_rights_whatever_cookie_comes_with_it(closed):
    closed.signed_in(BOB)
    bobs = bearer(closed.services.keys.create(BOB.id, "script", may_request=False))
    ada = closed.signed_in()

    assert ada.get("/lists/5/domains.csv", headers=bobs).status_code == 404
    assert ada.get("/lists/5/offers.csv", headers=bobs).status_code == 404
    closed.run("UPDATE users SET disabled_at = now() WHERE id = :id", id=BOB.id)
    assert ada.get(f"{ADDRESS}/ads.csv", headers=bobs).status_code == 401


def test_a_key_opens_no_page_nor_the_accounts_export_nor_the_console(closed):
    closed.run("UPDATE users SET operator = true")

    for path in ("/lists/5", ADDRESS, "/account", "/account/data.json", "/ops"):
        refusal = closed.visitor().get(path, headers=bearer(KEY))

        assert refusal.status_code == 403, path
        assert "An API key does not open" in refusal.json["detail"]


@pytest.mark.parametrize("header", ["Basic YTpi", "Bearer token-of-a-proxy"])
def test_the_header_of_a_proxy_does_not_sign_a_browser_out(closed, header):
    ada = closed.signed_in()

    assert ada.get("/watch.csv", headers={"Authorization": header}).status_code == 200


@pytest.mark.quick_cases("Bearer token-of-a-proxy")
@pytest.mark.parametrize("header", ["Negotiate YTpi", "Bearer token-of-a-proxy"])
def test_a_signed_out_browser_behind_such_a_proxy_is_asked_to_sign_in(closed, header):
    headers = {"Authorization": header, "Accept": "text/html,*/*;q=0.8"}

    for path in ("/", "/lists/5", "/watch.csv"):
        response = closed.visitor().get(path, headers=headers, follow_redirects=True)

        assert (response.status_code, response.mimetype) == (200, "text/html"), path
