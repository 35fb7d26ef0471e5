"""Fixtures: a site on a database whose ads are walked and read as workers do it."""

import pytest

from tests.contract.ad_content.content_rig import Content, text_ad
from tests.support.evidence import files_in
from tests.support.site import open_test_site

ADVERTISER = text_ad(1).advertiser_id


@pytest.fixture
def site(postgres, redis_url):
    with open_test_site(postgres.url, redis_url) as opened:
        opened.clear()
        yield opened


@pytest.fixture
def content(site, postgres):
    return Content(postgres)


@pytest.fixture
def download(site):
    def files(page=f"/advertisers/{ADVERTISER}"):
        response = site.signed_in().get(f"{page}/evidence.zip")
        assert response.status_code == 200
        return files_in(response.data)

    return files
