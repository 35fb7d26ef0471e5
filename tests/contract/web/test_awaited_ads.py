"""News of wordings waits for exactly the month of ads that workers read."""

from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.ad_content.window import SCREEN_ADS, due_ads
from ppcfetch.ad_copy.postgres.older_ads import read_active_ads
from tests.contract.pages_rig import ad, fetched

pytestmark = pytest.mark.proof

SHOP = "stopped.example"


def test_reading_and_waiting_agree_at_the_edge_of_a_stopped_domains_last_month(site):
    newest = datetime(2025, 8, 20, 20, tzinfo=UTC)
    edge, hour = newest - timedelta(days=31), timedelta(hours=1)
    ends = [*[newest] * SCREEN_ADS, edge + 24 * hour, edge + hour, edge, edge - hour]
    ads = [ad(n, first_shown=end - hour, last_shown=end) for n, end in enumerate(ends, 1)]
    fetched(site.engine, *ads, domain=SHOP)

    with site.engine.connect() as connection:
        due, awaited = due_ads(connection, SHOP, 100), read_active_ads(connection, SHOP)

    assert (
        len(due)
        == awaited.active_count
        == sum(end >= awaited.active_from for end in ends)
        == SCREEN_ADS + 2
    )
