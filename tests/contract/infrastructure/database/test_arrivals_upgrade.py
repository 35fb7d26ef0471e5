"""An upgrade tells nobody old news, and loses none that was still to be told."""

from datetime import timedelta

import pytest
from sqlalchemy import text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database import migrate
from ppcfetch.watches.domain_status import read_now
from tests.contract.database_rig import RealRig
from tests.contract.pages_rig import ad, fetched
from tests.support.told import read_told

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
SHOP = DomainName("shoes.example")

# AR1 was always there. The second check found AR2, which was new, and AR3, which was not told.
EARLIER = """
INSERT INTO domains (domain, checked_at, attempted_at, complete_fetch_id, ads)
VALUES ('shoes.example', now() - interval '2 days', now() - interval '2 days', 2, 3);
INSERT INTO fetches (id, domain, state, reason, finished_at, pages, found) OVERRIDING SYSTEM VALUE
VALUES (1, 'shoes.example', 'done', 'person', now() - interval '9 days', 1, 1),
    (2, 'shoes.example', 'done', 'person', now() - interval '2 days', 1, 3);
CREATE TEMPORARY TABLE given AS
SELECT id, now() - days * interval '1 day' AS first, found
FROM (VALUES ('AR1', 60, 1), ('AR2', 4, 2), ('AR3', 50, 2)) given (id, days, found);
INSERT INTO advertisers (advertiser_id) SELECT id FROM given;
INSERT INTO domain_advertisers SELECT 'shoes.example', id, 1, first, now() FROM given;
INSERT INTO ads (domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
    first_fetch_id, last_fetch_id)
SELECT 'shoes.example', id, 'CR0001', 1, first, now(), 0, found, 2 FROM given;
INSERT INTO ad_days (domain, advertiser_id, format, day, ended)
SELECT 'shoes.example', id, 1, current_date, 1 FROM given;
SELECT setval(pg_get_serial_sequence('fetches', 'id'), 2)
"""


def test_only_those_advertisers_are_news_that_were_before(empty_database_url):
    migrate.upgrade(empty_database_url, to="0022")
    postgres = RealRig(empty_database_url)
    with postgres.engine.begin() as connection:
        for statement in EARLIER.split(";"):
            connection.execute(text(statement))
        now = read_now(connection)
    migrate.upgrade(empty_database_url)

    def came(since):
        with postgres.engine.connect() as connection:
            return [one["id"] for one in read_told(connection, SHOP, since).data["new_advertisers"]]

    assert came(now - 5 * DAY) == came(now - 30 * DAY) == ["AR2"]
    shown = {"first_shown": now - 60 * DAY, "last_shown": now}
    fetched(postgres.engine, *(ad(1, advertiser_id=f"AR{one}", **shown) for one in (1, 2, 3)))
    assert came(now) == []
    postgres.close()
