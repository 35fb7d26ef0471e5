"""Who may see the check of an advertiser, and what later becomes of it."""

from datetime import timedelta

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.support.site import ADA, ADVERTISER, DOMAIN, NAME, a_fetch, an_ad

pytestmark = pytest.mark.proof

TARGET = DomainName(ADVERTISER)
PAGE = f"/advertisers/{ADVERTISER}"
PARTS = ("", "/ads", "/ads.csv", "/progress?content=old", "/new.atom", "/fetches/42")


def store(site, *ads):
    site.store(a_fetch(id=42, domain=TARGET, found=len(ads), new=len(ads)), ads=ads)


def test_strangers_learn_nothing_of_looked_up_domains_by_any_of_its_addresses(site):
    site.store(a_fetch(), ads=[an_ad(1)])
    store(site, an_ad(1))
    site.join_team()
    private = site.variant(public=False)

    for part in PARTS:
        assert private.signed_in().get(PAGE + part).status_code == 200
        assert private.visitor().get(PAGE + part).location.startswith("/login")
        assert DOMAIN.name not in private.visitor().get(f"/domains/{ADVERTISER}{part}").text
    assert private.visitor().get(f"/api/v1{PAGE}/ads").status_code == 401


@pytest.mark.quick
@pytest.mark.parametrize("path", [PAGE.lower(), f"/domains/{ADVERTISER}"])
def test_it_has_one_address(site, path):
    assert site.visitor().get(f"{path}?shown=new").location == f"{PAGE}?shown=new"


def test_its_name_stays_text(site):
    store(site, an_ad(1, advertiser_name="<b onclick=x>"))

    for part in PARTS:
        response = site.visitor().get(PAGE + part)
        assert response.mimetype == "text/csv" or "<b onclick" not in response.text


def test_an_ad_shows_what_was_read_under_its_domain_after_a_later_check_of_its_advertiser(site):
    site.store(a_fetch(), ads=[an_ad(1)])
    site.say(an_ad(1), headline="Warm jackets")
    store(site, an_ad(1))

    assert "Warm jackets" in site.visitor().get(f"/ads/{ADVERTISER}/{an_ad(1).creative_id}").text


def test_one_without_ads_stays_known_as_long_as_its_check(site):
    store(site)

    def prune(age):
        Pruner(site.engine, RetentionPolicy(age, age, age)).prune(timedelta(0))

    prune(timedelta(days=1))
    assert "knows this advertiser, but lists no ads" in site.visitor().get(PAGE).text
    prune(timedelta(0))
    assert site.run("SELECT 1 FROM advertisers UNION SELECT 1 FROM domains") == []


@pytest.mark.parametrize(
    ("age", "subject"), [(1, f"1 new ad by {NAME}"), (20, "Your week: 1 company")]
)
def test_a_notification_does_not_call_it_a_domain_or_a_newcomer(site, age, subject):
    store(site, an_ad(age))
    site.run(
        "INSERT INTO watches (user_id, domain) VALUES (:user, :id)", user=ADA.id, id=ADVERTISER
    )
    site.services.subscriptions.add(ADA.id, SubscriptionOptions(), "https://program.example/hook")
    [subscription] = site.services.subscriptions.of(ADA.id)

    assert prepare_notification(site.engine, subscription, is_test=True).notice.subject == subject


def test_ads_that_all_vanish_may_have_been_taken_down(site):
    site.store(a_fetch(domain=TARGET, found=0, shrunk=True), ads=[an_ad(1)], count=30)

    assert "they were taken down, or the archive has a fault" in site.visitor().get(PAGE).text
