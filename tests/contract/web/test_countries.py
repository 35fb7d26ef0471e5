"""A person asks whether a domain is active in a country, and gets an answer."""

import re

import pytest

from tests.support.site import ADDRESS, a_fetch, an_ad, send


@pytest.mark.parametrize(
    ("there", "heading"),
    [
        (3, "Germany: 3 of 5 ads shown in the last 30 days"),
        (0, "Germany: none of 5 ads shown in the last 30 days"),
    ],
)
def test_a_country_offers_its_look_up_and_then_gives_the_answer(site, there, heading):
    ads = [an_ad(number) for number in range(5)]
    site.store(a_fetch(), ads=ads, count=5)
    ada, address = site.signed_in(), f"{ADDRESS}?country=DE"
    assert '<option value="DE">Germany<' in ada.get(ADDRESS).text
    before = ada.get(address).text
    assert "Germany: not looked up yet" in before
    assert re.search(r"Look up Germany</button>\s+up to 2 searches", before)

    sent = send(ada, f"{ADDRESS}/placements", ADDRESS, countries="Germany", count="5")
    site.run("DELETE FROM jobs")
    for number, ad in enumerate(ads):
        site.say(ad, countries=["DE"] if number < there else [], looked_up=["DE"])

    after = ada.get(sent.location).text
    assert sent.location == f"{address}#ads"
    assert f"{heading}</h2>" in after
    assert "Look up Germany" not in after
    assert ("Germany (3)" in ada.get(f"{ADDRESS}?shown=active").text) is bool(there)


def test_a_country_in_an_address_is_understood_or_refused_by_name(site):
    site.store(a_fetch(), ads=[an_ad(0)], count=1)
    site.say(an_ad(0), countries=["GB"])
    browser = site.visitor()

    assert "United Arab Emirates: not looked up" in browser.get(f"{ADDRESS}?country=UAE").text
    assert an_ad(0).creative_id in browser.get(f"{ADDRESS}/ads.csv?country=UK").text
    for path in ("/ads.csv", "/ads", ""):
        refused = browser.get(f"{ADDRESS}{path}?country=Turky&platform=search")
        assert refused.status_code == 400
        assert "Turky&#39; is not a country" in refused.text
    assert 'name="platform" value="search"' in refused.text
