"""An address that is nearly right leads to its page, which says so if it covers more."""

import pytest

from tests.support.site import ADDRESS, Site, a_fetch, an_ad, send

DOMAIN = "bluebird-outdoor.example"
NOTE = "The archive lists ads by whole domain"


def test_a_slash_or_punctuation_after_a_link_is_removed(site: Site) -> None:
    locations = {
        "/domains/": "/domains",
        f"{ADDRESS}/?format=text": f"{ADDRESS}?format=text",
        f"{ADDRESS})": ADDRESS,
        f"{ADDRESS}/).": ADDRESS,
        f"{ADDRESS}/history,": f"{ADDRESS}/history",
        "/domains/bücher.example]": "/domains/b%C3%BCcher.example",
    }
    under_path = site.variant(address="http://localhost/ppc")
    for prefix, visitor in (("", site.visitor()), ("/ppc", under_path.visitor())):
        for path, location in locations.items():
            response = visitor.get(prefix + path)
            assert (response.status_code, response.location) == (301, prefix + location)


def test_other_wrong_addresses_keep_their_errors(site: Site) -> None:
    visitor = site.visitor()
    for path in ("/nothing/", "/\\other.example/", f"{ADDRESS}/refresh/", f"/api/v1{ADDRESS}/"):
        assert visitor.get(path).status_code == 404
    assert visitor.get("/domains/a)b.example").status_code == 400
    assert visitor.post(f"{ADDRESS}/").location is None


@pytest.mark.proof
@pytest.mark.parametrize("is_public", [True, False])
def test_only_the_visitor_who_typed_a_subdomain_is_told_and_only_once(
    site: Site, *, is_public: bool
) -> None:
    site.store(a_fetch(), ads=[an_ad(1)])
    site = site.variant(public=is_public)
    visitor = site.visitor()
    for path in (f"/search?q=https://Help.{DOMAIN}/faq", f"/domains/help.{DOMAIN}"):
        page = visitor.get(path, follow_redirects=True)

        assert f"{NOTE}, so this page covers all of {DOMAIN}, not only help.{DOMAIN}." in page.text
        for response in (*page.history, page):
            assert response.headers["Cache-Control"] == "private, no-store"
        assert NOTE not in site.visitor().get(ADDRESS).text
        assert NOTE not in visitor.get(ADDRESS).text


@pytest.mark.proof
def test_another_spelling_of_the_same_site_needs_no_note(site: Site) -> None:
    for typed in (f"WWW.{DOMAIN}.", "bücher.example", "shop.github.io", "AR" + "1" * 20):
        response = site.visitor().get("/search", query_string={"q": typed})
        assert (response.status_code, response.headers.get("Set-Cookie")) == (303, None)


@pytest.mark.proof
def test_a_form_cannot_pass_on_a_note_that_the_site_did_not_write(site: Site) -> None:
    response = send(site.signed_in(), f"{ADDRESS}/refresh", ADDRESS, visit="yes", note="Hello")

    assert response.location == ADDRESS
    assert "note=" not in " ".join(response.headers.getlist("Set-Cookie"))
