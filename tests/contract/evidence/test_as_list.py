"""An advertiser's downloads, imported as a list, give only the domains that its ads lead to."""

import pytest

from tests.contract.ad_content.content_rig import text_ad
from tests.contract.evidence.test_download import ADVERTISER
from tests.unit.list_import.test_list_forms import Read

pytestmark = pytest.mark.proof


@pytest.mark.parametrize("name", ["Summit", "Summit.com"])
def test_unread_ads_give_neither_the_archive_nor_the_advertisers_name(
    site, content, download, name
):
    content.walked(text_ad(1, advertiser_name=name), domain=ADVERTISER)
    ads = f"/advertisers/{ADVERTISER}/ads"
    files = [
        site.visitor().get(path).data for path in (f"{ads}.csv", f"{ads}.jsonl", f"/api/v1{ads}")
    ]

    for file in (download()["ads.csv"], *files):
        assert name.encode() in file
        assert Read(file).domains == []
