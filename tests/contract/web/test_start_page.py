"""The start page of a visitor."""

from tests.contract.web.test_lists import words
from tests.support.site import NAME, a_fetch, an_ad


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
