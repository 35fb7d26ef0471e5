"""The start page of a visitor."""

from ppcfetch.accounts.users import add_user
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from tests.contract.web.test_lists import words
from tests.support.site import NAME, PASSWORD, a_fetch, an_ad


def test_advertisers_with_equal_names_are_told_apart(site):
    twin = an_ad(1, advertiser_id="AR004711", advertiser_name=NAME)
    site.store(a_fetch(), ads=[twin, an_ad(20)], count=2, advertisers=2)
    site.run(
        "INSERT INTO ad_content"
        " (domain, advertiser_id, creative_id, state, source, headline, wording)"
        " SELECT domain, advertiser_id, creative_id, 'read', 'script', 'Tents', 'tents' FROM ads"
        " WHERE advertiser_id = 'AR004711' ON CONFLICT DO NOTHING"
    )

    page = site.visitor().get("/")

    for part in ("td.said", "ul.ads"):
        assert f"{NAME} (ID …004711)" in words(page, part)


def test_what_is_stored_is_folded_away_below_what_the_site_is_for(site):
    site.store(a_fetch(), ads=[an_ad(1), an_ad(20)], count=2, advertisers=1)

    page = site.visitor().get("/")

    assert "your rivals" in words(page, "h1")
    for title in ("Recently checked", "Stored here", "Largest changes"):
        assert title in words(page, "main details:not([open])")


def test_the_demo_waits_for_its_rivals_only_while_one_is_being_checked(site):
    demo = site.variant(invented=True)
    assert words(demo.visitor().get("/"), "#demo") == ""

    site.store(a_fetch(FetchState.ACTIVE, domain=DomainName(DEMO_RIVALS[0])))

    assert "still being read" in words(demo.visitor().get("/"), "#demo [hx-get]")


def test_the_demo_is_offered_while_its_account_has_the_list_and_needs_the_password(site):
    demo, services = site.variant(invented=True), site.services
    user = add_user(DEMO_EMAIL, PASSWORD, users=services.users, passwords=services.passwords)
    assert "Open the demo" not in demo.visitor().get("/").text

    services.lists.create(user.id, DEMO_LIST)

    page = demo.visitor().get("/")
    assert "Open the demo" in words(page, '#demo-sign-in[action="/login"]:has([type=password])')
    assert "Open the demo" not in site.variant(invented=False).visitor().get("/").text
