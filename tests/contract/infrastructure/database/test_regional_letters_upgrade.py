"""After an upgrade, stored words are found in each regional spelling, and lists are summed anew."""

import pytest
from sqlalchemy import create_engine, text

from ppcfetch.catalogue.search.ads import find_ads
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.infrastructure.database import migrate
from ppcfetch.lists.summary import store_missing_summaries

pytestmark = pytest.mark.proof

PERSIAN, ARABIC = "\u06a9\u06cc\u0627", "\u0643\u064a\u0627"
STORED = f"""
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@mail.example', '');
INSERT INTO brand_alerts (user_id, domain, words, searches, scan_after, planned_at)
VALUES (1, 'tern.example', '{{{ARABIC}}}', '{{}}', NULL, now());
INSERT INTO domains (domain, ads, checked_at, attempted_at, complete_fetch_id)
VALUES ('tern.example', 2, now(), now(), 1);
INSERT INTO advertisers (advertiser_id, name) VALUES ('AR1', 'Tern Ltd');
INSERT INTO domain_advertisers VALUES ('tern.example', 'AR1', 2, now(), now());
INSERT INTO domain_summaries (domain, fetch_id, active, payers, own, attempted_at, namesakes)
VALUES ('tern.example', 1, 2, 1, true, now(), '{{AR1}}');
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id, first_shown, last_shown)
SELECT 'tern.example', 'AR1', 'CR' || n, 1, 0, 1, 1, now(), now() FROM generate_series(1, 3) n;
INSERT INTO ad_content (domain, advertiser_id, creative_id, source, headline, search)
VALUES ('tern.example', 'AR1', 'CR1', 'script', '{PERSIAN}', '{PERSIAN}:1'),
    ('tern.example', 'AR1', 'CR2', 'script', 'Rods \u0662\u0664', 'rods:1 \u0662\u0664:2'),
    ('tern.example', 'AR1', 'CR3', 'script', 'Reels', 'reels:1');
DELETE FROM brand_queue;
"""  # noqa: S608 -- our own text


def test_an_upgrade_indexes_regional_forms_and_judges_names_again(empty_database_url):
    migrate.upgrade(empty_database_url, to="0034")
    engine = create_engine(empty_database_url)
    with engine.begin() as connection:
        connection.exec_driver_sql(STORED)

    migrate.upgrade(empty_database_url)
    store_missing_summaries(engine)

    with engine.connect() as connection:
        for typed in (PERSIAN, ARABIC, "rods 24", "reels"):
            assert find_ads(connection, SearchWords.parse(typed), 9).count == 1
        queued = connection.execute(text("SELECT creative_id, is_quiet FROM brand_queue"))
        assert sorted(queued) == [("CR1", True), ("CR2", True)]
        assert connection.scalar(text("SELECT strangers FROM domain_summaries")) == ["AR1"]
    engine.dispose()
