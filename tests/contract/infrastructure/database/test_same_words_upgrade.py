"""After an upgrade, stored ads are found by today's rules, and alerts announce none of them."""

from datetime import timedelta

import pytest
from sqlalchemy import create_engine, text

from ppcfetch.brand_alerts.maintenance import update_alerts
from ppcfetch.catalogue.search.ads import find_ads
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.infrastructure.database import migrate

pytestmark = pytest.mark.proof

STORED = """
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@mail.example', '');
INSERT INTO brand_alerts (user_id, domain, words, searches, scan_after, planned_at)
VALUES (1, 'brand.example', '{Pike & Perch}', '{pikeperch}', NULL, now());
INSERT INTO domains (domain, ads) VALUES ('a.example', 4);
INSERT INTO advertisers (advertiser_id) VALUES ('AR1'), ('AR2');
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id, first_shown, last_shown)
SELECT 'a.example', 'AR' || 1 + n / 4, 'CR' || n, 1, 0, 1, 1, now(), now()
FROM generate_series(1, 4) n;
INSERT INTO ad_content (domain, advertiser_id, creative_id, source, headline, search, countries)
VALUES ('a.example', 'AR1', 'CR1', 'script', 'Pike and Perch', 'pike:1 and:2 perch:3', '{DE}'),
    ('a.example', 'AR1', 'CR2', 'script', 'Möwenhof Zip-Zap', 'mowenhof:1 zip:2 zap:3', '{DE}'),
    ('a.example', 'AR1', 'CR3', NULL, NULL, NULL, NULL),
    ('a.example', 'AR2', 'CR4', 'script', 'Rods', 'rods:1', NULL);
INSERT INTO ad_details (advertiser_id, creative_id, details) VALUES ('AR1', 'CR1', '{"countries": {
    "US": {"platforms": null},
    "DE": {"platforms": {"search": {"lower": 1000}, "maps": {"lower": null, "upper": 1000}}}
}}');
DELETE FROM brand_queue;
"""
REWORDED = """
UPDATE ad_content SET headline = 'PikeAndPerch rods',
    earlier = jsonb_build_array(jsonb_build_object('headline', headline, 'until', now()))
WHERE creative_id = 'CR4'
"""


def test_an_upgrade_indexes_stored_words_and_keeps_what_details_said(empty_database_url):
    migrate.upgrade(empty_database_url, to="0022")
    engine = create_engine(empty_database_url, isolation_level="AUTOCOMMIT")
    with engine.connect() as connection:
        connection.exec_driver_sql(STORED)

        migrate.upgrade(empty_database_url)
        connection.exec_driver_sql(REWORDED)
        update_alerts(engine, timedelta(hours=1))

        def rows(statement):
            return [tuple(row) for row in connection.execute(text(statement))]

        for typed in ("moewenhof", "zipzap", '"pike & perch"'):
            assert find_ads(connection, SearchWords.parse(typed), 9).count == 1
        found = rows("SELECT creative_id, is_new FROM brand_ads ORDER BY 1")
        assert found == [("CR1", False), ("CR4", True)]
        assert rows("SELECT target FROM brand_findings WHERE said_at > 'epoch'") == [("AR2",)]
        assert rows("SELECT 'pikeandperch' = ANY(searches) FROM brand_alerts") == [(True,)]
        known = rows("SELECT platforms, looked_up FROM ad_content ORDER BY creative_id LIMIT 2")
        assert known == [(["search"], ["*"]), (None, [])]
    engine.dispose()
