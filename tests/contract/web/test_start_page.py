"""The start page of a visitor."""

import re
from datetime import timedelta

import pytest

from ppcfetch.accounts.users import add_user
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.days import PACIFIC, archive_today
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import day
from ppcfetch.wiring.demo_shops import DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from tests.contract.web.test_lists import words
from tests.contract.web.test_shown_payers import ACCOUNTS, OWNER, RESELLER, judge, store_rival
from tests.support.routes import store_list
from tests.support.shops import store_shops
from tests.support.site import NAME, OPERATOR, PASSWORD, a_fetch, an_ad, send

pytestmark = pytest.mark.proof


def test_advertisers_with_equal_names_are_told_apart(site):
    twin = an_ad(1, advertiser_id="AR004711", advertiser_name=NAME)
    site.store(a_fetch(), ads=[twin, an_ad(20)], count=2, advertisers=2)

    assert f"{NAME} (ID …004711)" in words(site.visitor().get("/domains"), "tbody")


@pytest.mark.quick
def test_the_busiest_and_the_latest_domains_stand_unfolded_below_the_search(site):
    store_shops(site, 14, without_ads=2)

    page = site.visitor().get("/")

    assert "Whose Google ads lead to" in words(page, "h1")
    busiest = re.findall(r"shop-(\d+)", words(page, ".domain-cards"))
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

    page = site.visitor().get("/")

    cards = words(page, ".domain-cards")
    assert re.findall(r"shop-(\d+)", cards) == shops.split()
    assert "Charts show the last 12 months" in page.text
    assert ("No figures for the last 12 months" in cards) is (days > 365)
    if "13" in shops:
        assert f"6 running ads on {day(archive_today() - timedelta(days))}" in cards


def test_a_card_has_one_count_its_change_a_chart_in_words_and_two_ads_with_their_payers(site):
    store_list(site)
    store_rival(site, (OWNER, 6, "Tents", 400, 0), (OWNER, 9, "Stoves", 20, 0))

    page = site.visitor().get("/")

    assert words(page, ".running") == "15 running ads"
    assert words(page, ".remark") == "up from about 6 (a month or two ago)"
    assert f"{archive_today() - timedelta(90):%b %Y}: 6." in words(page, "svg[role=img] title")
    assert words(page, ".samples") == f"Stoves {OWNER} Tents {OWNER}"


def test_a_card_drops_a_hidden_name_and_shows_no_ad_of_a_possible_impostor(site):
    store_list(site)
    store_rival(site, (OWNER, 6, "Tents", 400, 0), (RESELLER, 9, "Codes", 20, 0))
    visitor, operator = site.visitor(), site.signed_in(OPERATOR)
    assert words(visitor.get("/"), ".samples") == f"Tents {OWNER}"

    judge(operator, "partner", ACCOUNTS[RESELLER])
    judge(operator, "other", ACCOUNTS[OWNER])
    assert words(visitor.get("/"), ".samples") == f"Codes {RESELLER}"

    send(operator, "/ops/names", advertiser=ACCOUNTS[RESELLER], reason="asked")
    assert words(visitor.get("/"), ".samples") == f"Codes {ACCOUNTS[RESELLER]}"
    assert RESELLER not in visitor.get("/").text


@pytest.mark.parametrize(("public", "title"), [(True, "No domain"), (False, "With an account")])
def test_a_new_and_a_closed_site_say_how_to_begin(site, public, title):
    assert title in words(site.variant(public=public).visitor().get("/"), "#begin")


@pytest.mark.quick
def test_the_demo_waits_for_its_rivals_only_while_one_is_being_checked(site):
    demo = site.variant(invented=True)
    assert not words(demo.visitor().get("/"), "#browse[hx-get]")

    site.store(a_fetch(CheckState.ACTIVE, domain=DomainName(DEMO_RIVALS[0])))

    assert words(demo.visitor().get("/"), "#browse[hx-get]")


def test_the_demo_s_page_asks_again_if_a_check_ends_after_the_cards_were_read(site, monkeypatch):
    site.store(a_fetch(CheckState.ACTIVE, domain=DomainName(DEMO_RIVALS[0])))

    def read_cards_slowly(_today):
        site.run("DELETE FROM fetches")
        return ""

    monkeypatch.setattr("web.pages.home._read_cards", read_cards_slowly)

    assert words(site.variant(invented=True).visitor().get("/"), "#browse[hx-get]")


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
