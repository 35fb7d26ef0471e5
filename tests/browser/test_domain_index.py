"""The index of domains on a phone."""

import pytest

from tests.browser.accessibility import violations
from tests.support.shops import store_shops

pytestmark = pytest.mark.proof


def test_the_links_of_the_index_are_far_enough_apart_to_tap(window, site, address):
    store_shops(site, 25)
    # Names of every length, since the two links of a row are closest if they are equally wide.
    site.run("UPDATE advertisers SET name = repeat('n', CAST(right(advertiser_id, 2) AS integer))")
    page = window(390)

    page.goto(f"{address}/domains")

    assert violations(page, ["target-size"]) == []
