"""A person asks whether a domain is active in a country, and gets an answer."""

import json
import re

import pytest

from ppcfetch.ad_content.countries import Placements, add_placements
from tests.support.site import ADDRESS, DOMAIN, a_fetch, an_ad, send


@pytest.mark.proof
@pytest.mark.parametrize(
    ("there", "heading"),
    [
        (3, "Germany, at some time: 3 of 5 ads shown in the last 30 days"),
        (0, "Germany, as of [^:]+: none of 5 ads shown in the last 30 days"),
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

    sent = send(
        ada, f"{ADDRESS}/placements", ADDRESS, countries="Germany", count="5", view="country=DE"
    )
    site.run("DELETE FROM jobs")
    found = {
        (ad.advertiser_id, ad.creative_id): Placements(["DE"] * (number < there), None, ["DE"])
        for number, ad in enumerate(ads)
    }
    with site.engine.begin() as connection:
        add_placements(connection, DOMAIN.name, found)

    after = ada.get(sent.location).text
    assert sent.location == f"{address}#ads"
    assert re.search(f"{heading}</h2>", after)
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


@pytest.mark.proof
@pytest.mark.ci_cases(
    "country=DE-DE-None-in Germany at a look-up of unknown date",
    "platform=youtube-youtube-2024-03-01T20:00Z-shown on YouTube by 1 Mar",
)
@pytest.mark.parametrize(
    ("query", "looked_up", "then", "words"),
    [
        ("country=DE", "DE", "2024-03-01T20:00Z", "Germany, as of 1 Mar 2024: none of 1 ad"),
        ("country=DE", "*", "2024-03-01T20:00Z", "1 ad had not been shown in Germany by 1 Mar"),
        ("country=DE", "DE", None, "in Germany at a look-up of unknown date"),
        ("platform=youtube", "youtube", "2024-03-01T20:00Z", "shown on YouTube by 1 Mar"),
    ],
)
def test_an_old_no_has_its_date_and_a_button(site, *, query, looked_up, then, words):
    site.store(a_fetch(), ads=[an_ad(0)], count=1)
    times = json.dumps({looked_up: then} if then else {})
    site.say(an_ad(0), countries=[], platforms=[], looked_up=[looked_up], looked_up_at=times)

    page = site.signed_in().get(f"{ADDRESS}?{query}").text

    assert words in page
    assert 'id="placements"' in page


@pytest.mark.proof
def test_a_site_for_one_country_neither_offers_nor_accepts_another(site):
    site.store(a_fetch(), ads=[an_ad(1)], count=1)
    ada, reason = site.variant(only_country="NL").signed_in(), "the Netherlands, so it looks up no"

    page = ada.get(f"{ADDRESS}?country=DE").text
    sent = send(ada, f"{ADDRESS}/placements", ADDRESS, countries="Germany", count="1")

    assert reason in page
    assert "Look up Germany" not in page
    assert "All countries" not in page
    assert reason in (ada.get(sent.location) if sent.location else sent).text
    assert not site.run("SELECT id FROM jobs WHERE kind = 'countries'")
