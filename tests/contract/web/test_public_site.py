"""What strangers read on a public site and in the demo."""

import pytest

from ppcfetch.domains.domain_name import DomainName
from tests.contract.web.test_lists import words
from tests.support.site import ADA, ADDRESS, ADVERTISER, BOB, OPERATOR, a_fetch, an_ad


@pytest.mark.proof
def test_the_demo_does_not_claim_that_a_real_domain_has_no_ads(site):
    demo, path = site.variant(invented=True), "/domains/boots.com"
    site.store(a_fetch(id=40), ads=[an_ad(1)], count=1)
    before = demo.visitor().get(path)
    site.store(a_fetch(domain=DomainName("boots.com"), found=0))

    for page in (before, demo.visitor().get(path)):
        assert "only invented domains" in words(page)
        assert "make setup" in words(page)
        assert f'href="{ADDRESS}"' in page.text
        assert "archive lists no ads" not in page.text
    assert "archive lists no ads" in site.visitor().get(path).text


@pytest.mark.proof
@pytest.mark.parametrize("path", [ADDRESS, f"{ADDRESS}?all=payers", f"/advertisers/{ADVERTISER}"])
def test_only_those_who_can_review_read_that_nobody_has(site, path):
    reseller = an_ad(1, advertiser_name="Summit Resale")
    site.store(a_fetch(), ads=[reseller], count=1)

    assert "Not reviewed" in site.signed_in().get(path).text
    assert "Not reviewed" not in site.visitor().get(path).text


def test_the_contact_is_in_the_footer_and_on_the_page_about_privacy(site):
    page = site.variant(contact="mailto:ops@site.example").visitor().get("/privacy")

    assert words(page, 'footer [href="mailto:ops@site.example"]') == "Contact"
    assert "ops@site.example" in words(page)
    assert "Contact" not in site.visitor().get("/privacy").text


@pytest.mark.proof
def test_the_status_says_when_it_has_stopped_counting(site):
    site.run("INSERT INTO domains (domain) SELECT n || '.example' FROM generate_series(0, 10000) n")
    site.run("INSERT INTO fetches (domain, reason) SELECT domain, 'import' FROM domains")

    assert "Waiting or running 10,000+" in words(site.visitor().get("/status"))


@pytest.mark.proof
def test_the_list_of_a_disabled_account_is_offered_only_to_its_team_and_watchers(site):
    lists = site.services.lists
    list_id = lists.create(BOB.id, "Cheap pills")
    site.run("UPDATE lists SET shared = true, for_team = true")

    def is_offered(user):
        return "Cheap pills" in site.signed_in(user).get("/lists").text

    assert is_offered(ADA)
    site.run("UPDATE users SET disabled_at = now() WHERE id = :user", user=BOB.id)
    assert (is_offered(ADA), is_offered(OPERATOR)) == (False, True)
    lists.watch(list_id, ADA.id)
    assert is_offered(ADA)
