"""Ada's brand alert with a reseller, a look-alike, a namesake and a domain without ads."""

from datetime import timedelta

from ppcfetch.archive.ad import AdFormat
from ppcfetch.domains.domain_name import DomainName
from tests.support.site import ADA, DOMAIN, NOW, a_fetch, an_ad

RESELLER, OUTLET, BAKERY = (f"AR{number:020}" for number in (1, 2, 3))
LOOK_ALIKE = "bluebird-outlet.example"
_COMPANIES = (
    (RESELLER, "Summit Resale", "summit.example", 20, ["Bluebird tents, half price"] * 2),
    (OUTLET, "Harbour Peak", LOOK_ALIKE, 9, ["Genuine Bluebird parkas"]),
    (BAKERY, "Bluebird Bakery", "bluebird-bakery.example", 900, ["Bluebird buns"] * 3),
)
_ALERT = """
INSERT INTO brand_alerts (id, user_id, domain, words, searches, scan_after)
VALUES (1, :user, :domain, '{Bluebird}', '{}', NULL)
"""
_FINDING = """
INSERT INTO brand_findings (alert_id, target, named, found_at, said_at)
VALUES (1, :target, :named, clock_timestamp(), CASE WHEN :target LIKE 'AR%' THEN now() END)
"""
_AD = """
INSERT INTO brand_ads VALUES (1, :advertiser, :creative, 'Bluebird', :quote, false, now(), false)
"""


def store_suspects(site):
    site.run(_ALERT, user=ADA.id, domain=DOMAIN.name)
    for place, (advertiser, name, domain, age, headlines) in enumerate(_COMPANIES, 1):
        facts = {"advertiser_id": advertiser, "advertiser_name": name, "format": AdFormat.TEXT}
        began = NOW - timedelta(days=age)
        ads = [
            an_ad(1, creative_id=f"CR{place}{number:019}", first_shown=began, **facts)
            for number in range(len(headlines) + 1)
        ]
        site.store(a_fetch(id=60 + place, domain=DomainName(domain)), ads=ads, count=len(ads))
        site.say(ads[-1], domain=domain, headline="Open on Sundays")
        store_finding(site, advertiser, name)
        if "bluebird" in domain:
            store_finding(site, domain, domain)
        for ad, headline in zip(ads, headlines, strict=False):
            site.say(ad, domain=domain, headline=headline, description="Order today.")
            site.run(_AD, advertiser=advertiser, creative=ad.creative_id, quote=headline)
    store_finding(site, "bluebird.example", "bluebird")


def store_finding(site, target, name):
    site.run(_FINDING, target=target, named="Bluebird" if "bluebird" in name.lower() else None)
