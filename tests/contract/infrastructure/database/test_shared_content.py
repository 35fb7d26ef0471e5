"""An upgrade merges the copies of an ad that were read apart, and loses nothing of either."""

import psycopg
import pytest
from psycopg.rows import dict_row

from ppcfetch.infrastructure.database import migrate
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

READ_APART = """
INSERT INTO domains (domain) VALUES ('a.example'), ('AR1');
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id)
SELECT domain, 'AR1', creative, 1, 2, 1, 1
FROM domains, unnest('{only-domain,only-advertiser,reworded,failed,picture}'::text[]) creative;
INSERT INTO pictures (hash, body, width, height) VALUES ('old', '', 1, 1), ('new', '', 1, 1);
INSERT INTO ad_content (advertiser_id, creative_id, domain, state, read_at, source, headline,
    display_url, picture, look, countries, earlier)
SELECT 'AR1', creative, domain, state, at::timestamptz, source, headline, url, picture::bytea,
    look, countries::text[], coalesce(earlier, '[]')::jsonb
FROM (VALUES
    ('only-domain', 'a.example', 'read', '2026-01-01Z', 'script', 'Tents', 'a.example/tents',
        NULL, NULL, NULL, NULL),
    ('only-advertiser', 'AR1', 'read', '2026-01-01Z', 'script', 'Boots', NULL,
        NULL, NULL, '{DE}', NULL),
    ('only-advertiser', 'a.example', 'waiting', NULL, NULL, NULL, NULL, NULL, NULL, '{GB}', NULL),
    ('reworded', 'a.example', 'read', '2026-01-05Z', 'script', 'Second', NULL, 'old', 1, NULL,
        '[{"headline": "First", "description": null, "until": "2026-01-05T00:00:00+00:00"}]'),
    ('reworded', 'AR1', 'read', '2026-02-01Z', 'script', 'Third', NULL, 'new', 2, NULL,
        '[{"headline": "First", "description": null, "until": "2026-01-09T00:00:00+00:00"}]'),
    ('failed', 'a.example', 'read', '2026-01-01Z', 'script', 'Caps', NULL, NULL, NULL, NULL, NULL),
    ('failed', 'AR1', 'gone', '2026-02-01Z', NULL, NULL, NULL, NULL, NULL, NULL, NULL),
    ('picture', 'AR1', 'read', '2026-01-01Z', 'picture', 'Hats', 'a.exarnple', 'new', 2,
        NULL, NULL),
    ('picture', 'a.example', 'read', '2026-02-01Z', 'picture', 'Hats', 'a.example', 'new', 2,
        NULL, NULL)
) said (creative, domain, state, at, source, headline, url, picture, look, countries, earlier);
DELETE FROM brand_queue;
"""


def test_an_upgrade_merges_the_copies_of_an_ad(empty_database_url):
    migrate.upgrade(empty_database_url, to="0022")
    with psycopg.connect(libpq(empty_database_url), autocommit=True, row_factory=dict_row) as db:
        db.execute(READ_APART)

        migrate.upgrade(empty_database_url)

        rows = db.execute("SELECT * FROM ad_content").fetchall()
        replaced = db.execute("SELECT creative_id, picture FROM earlier_pictures").fetchall()
        assert db.execute("SELECT FROM brand_queue").fetchall() == []
    copies = {"a.example": {}, "AR1": {}}
    for row in rows:
        copies[row.pop("domain")][row["creative_id"]] = row
    ads = copies["AR1"]
    assert ads == copies["a.example"]
    assert ads["only-domain"]["named_domain"] == "a.example"
    assert ads["only-advertiser"]["headline"] == "Boots"
    assert sorted(ads["only-advertiser"]["countries"]) == ["DE", "GB"]
    assert (ads["reworded"]["headline"], ads["reworded"]["picture"]) == ("Third", b"new")
    assert [said["headline"] for said in ads["reworded"]["earlier"]] == ["First", "Second"]
    assert replaced == [{"creative_id": "reworded", "picture": b"old"}]
    failed, picture = ads["failed"], ads["picture"]
    assert (failed["state"], failed["headline"]) == ("gone", "Caps")
    assert failed["captured_at"] == picture["read_at"] < failed["read_at"]
    assert (picture["display_url"], picture["earlier"]) == ("a.example", [])
