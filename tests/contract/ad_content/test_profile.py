"""An advertiser's profile is read after its check or a look at one of its ads, and seldom again."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from ppcfetch.ad_content.profile import read_profile
from ppcfetch.ad_content.request import PROFILE
from ppcfetch.archive.ad import Advertiser
from ppcfetch.checks.paging.fetch_page import ArchiveAccess
from tests.contract.ad_content.content_rig import Content, text_ad
from tests.support.stage import StageClock, StageRateLimiter

AD = text_ad(1)
FOUND = Advertiser(AD.advertiser_id, "Shop", "DE", "Shop GmbH", is_verified=True)
AGE = "UPDATE advertisers SET profile_at = profile_at - :by"


@pytest.fixture
def content(postgres):
    return Content(postgres, in_line=True)


def read(content, found):
    archive = SimpleNamespace(advertiser=lambda _id, **_via: found)
    access = ArchiveAccess(archive, StageRateLimiter(), StageClock(), timedelta(seconds=60))
    list(read_profile(content.leased(PROFILE), access=access, steps=content.steps))
    return content.postgres.run("SELECT legal_name, country, verified FROM advertisers")


@pytest.mark.proof
def test_a_check_of_an_advertiser_asks_once_a_month_and_forgets_nothing(content):
    content.walked(AD, domain=AD.advertiser_id)
    assert read(content, FOUND) == [("Shop GmbH", "DE", True)]

    for days, jobs in ((29, 0), (2, 1)):
        content.postgres.run(AGE, by=timedelta(days=days))
        content.walked(AD, domain=AD.advertiser_id)
        assert len(content.queued(PROFILE)) == jobs

    assert read(content, None) == [("Shop GmbH", "DE", True)]
    content.walked(AD, domain=AD.advertiser_id)
    assert content.queued(PROFILE) == []


def test_a_check_of_a_domain_asks_for_none_but_the_details_of_its_ads_ask_once(content):
    content.walked(AD, text_ad(2))
    assert content.queued(PROFILE) == []

    for ad in (AD, text_ad(2)):
        content.requests.request_details(ad.advertiser_id, ad.creative_id, 7)

    assert [job["subject"] for job in content.queued(PROFILE)] == [AD.advertiser_id]
