"""The start page of a visitor."""

import re

import pytest

from ppcfetch.accounts.users import add_user
from ppcfetch.days import PACIFIC
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.fetching.refresh.fetch import FetchState
from ppcfetch.wiring.addresses import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from tests.contract.web.test_lists import words
from tests.support.shops import store_shops
from tests.support.site import NAME, PASSWORD, a_fetch, an_ad


def test_advertisers_with_equal_names_are_told_apart(site):
    twin = an_ad(1, advertiser_id="AR004711", advertiser_name=NAME)
    site.store(a_fetch(), ads=[twin, an_ad(20)], count=2, advertisers=2)

    assert f"{NAME} (ID …004711)" in words(site.visitor().get("/domains"), "tbody")


def test_the_busiest_and_the_latest_domains_stand_unfolded_below_the_search(site):
    store_shops(site, 14, without_ads=2)

    page = site.visitor().get("/")

    assert "Who advertises" in words(page, "h1")
    busiest = re.findall(r'<li data-rests-on="shop-(\d+)', page.text)
    assert busiest == ["13", "6", "12", "5", "11", "4"]
    assert re.findall(r"shop-(\d+)", words(page, "#latest + ul")) == list("123456")
    assert "16 Advertisers 14 Ads 140" in words(page, "#stored + ul")


def age_counts(site, days, *, from_running_ads):
    """Move the checks of the shops with at least so many running ads into the past."""
    site.run(
        """
        WITH aged AS (
            UPDATE domain_activity
            SET checked_on = checked_on - :days, tracked_from = tracked_from - :days
            WHERE running_ads >= :ads RETURNING domain, checked_on
        )
        UPDATE domains SET checked_at = (checked_on + time '0:00') AT TIME ZONE :zone
        FROM aged WHERE aged.domain = domains.domain
        """,
        days=days,
        ads=from_running_ads,
        zone=PACIFIC.key,
    )


@pytest.mark.parametrize(
    ("days", "from_running_ads", "shops"),
    [
        (14, 4, "13 6 12 5 11 4"),
        (15, 4, "10 3 2 9 1 8"),
        (200, 2, "1 8 13 6 12 5"),
        (400, 0, "13 6 12 5 11 4"),
    ],
)
def test_outdated_counts_only_fill_empty_places(site, days, from_running_ads, shops):
    store_shops(site, 14)
    age_counts(site, days, from_running_ads=from_running_ads)

    page = site.visitor().get("/").text

    assert re.findall(r'<li data-rests-on="shop-(\d+)', page) == shops.split()
    assert "The charts show a year." in page
    assert "No ads in the archive" not in page
    assert ("No figures for these days" in page) is (days > 365)


@pytest.mark.parametrize(("public", "title"), [(True, "No domain"), (False, "With an account")])
def test_a_new_and_a_closed_site_say_how_to_begin(site, public, title):
    assert title in words(site.variant(public=public).visitor().get("/"), "#begin")


def test_the_demo_waits_for_its_rivals_only_while_one_is_being_checked(site):
    demo = site.variant(invented=True)
    assert not words(demo.visitor().get("/"), "#browse[hx-get]")

    site.store(a_fetch(FetchState.ACTIVE, domain=DomainName(DEMO_RIVALS[0])))

    assert words(demo.visitor().get("/"), "#browse[hx-get]")


def test_the_demo_waits_for_counts_and_previews_but_not_for_ocr(site):
    visitor, rival = site.variant(invented=True).visitor(), DEMO_RIVALS[0]
    site.store(a_fetch(domain=DomainName(rival)), ads=[an_ad(1)], count=1)
    site.run("DELETE FROM event_queue")
    site.run("INSERT INTO event_queue VALUES (:rival, 'activity', now(), now())", rival=rival)
    assert words(visitor.get("/"), "#browse[hx-get]")

    site.run("UPDATE event_queue SET task = 'past'")  # That task waits for all words.
    assert not words(visitor.get("/"), "#browse[hx-get]")

    site.run("INSERT INTO preview_backlog VALUES (:rival, 1, 1, 0, 0)", rival=rival)
    assert words(visitor.get("/"), "#browse[hx-get]")


def test_the_demo_is_offered_while_its_account_has_the_list_and_needs_the_password(site):
    demo, services = site.variant(invented=True), site.services
    user = add_user(DEMO_EMAIL, PASSWORD, users=services.users, passwords=services.passwords)
    assert "Open the demo" not in demo.visitor().get("/").text

    services.lists.create(user.id, DEMO_LIST)

    page = demo.visitor().get("/")
    assert "Open the demo" in words(page, '#demo-sign-in[action="/login"]:has([type=password])')
    assert "Open the demo" not in site.variant(invented=False).visitor().get("/").text
