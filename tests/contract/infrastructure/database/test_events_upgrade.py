"""What an earlier release knew becomes events: nothing is told twice, and nothing is lost."""

import pytest
from sqlalchemy import create_engine

from ppcfetch.infrastructure.database import migrate
from tests.contract.events.events_rig import Shop
from tests.contract.pages_rig import row, rows

pytestmark = pytest.mark.proof

# The checks of 9, 5 and 2 days ago are complete, and one of yesterday is not. Ann was told all, Bob
# nothing since the second. AR02 arrived in the third check, where AR01 cut its price.
STORED = """
INSERT INTO users (id, email, password_hash)
VALUES (1, 'ann@a.example', ''), (2, 'bob@a.example', '');
INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token, told_until)
VALUES (1, 'mail', '', 'daily', 'a', now()), (2, 'mail', '', 'weekly', 'b', now() - interval '4d');
INSERT INTO visits (user_id, last_at, before)
VALUES (1, now() - interval '1h', NULL), (2, now(), now() - interval '4d');
INSERT INTO domains (domain, checked_at, complete_fetch_id, ads, walked_ads)
VALUES ('shoes.example', now() - interval '2d', 3, 5, 4), ('gone.example', now(), 7, 30, 0);
INSERT INTO fetches (id, domain, state, reason, finished_at, found, new, shrunk, lost)
OVERRIDING SYSTEM VALUE
SELECT id, name || '.example', state, 'schedule', now() - days * interval '1d', found, new,
    id = 6, lost
FROM (VALUES
    (1, 'shoes', 'done', 9, 1, 1, 0), (2, 'shoes', 'done', 5, 2, 1, 0),
    (3, 'shoes', 'done', 2, 4, 2, 0), (4, 'shoes', 'partial', 1, 1, 1, 0),
    (5, 'gone', 'done', 8, 30, 30, 0), (6, 'gone', 'done', 7, 0, 0, 0),
    (7, 'gone', 'done', 6, 0, 0, 30), (8, 'gone', 'done', 5, 0, 0, 0)
) given (id, name, state, days, found, new, lost);
SELECT setval(pg_get_serial_sequence('fetches', 'id'), 8);
INSERT INTO advertisers (advertiser_id) VALUES ('AR01'), ('AR02'), ('AR03');
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind, first_shown, last_shown,
    first_fetch_id, last_fetch_id)
SELECT 'shoes.example', 'AR0' || payer, 'CR000' || n, 1, 0, now() - days * interval '1d', now(),
    found, 4
FROM (VALUES (1, 1, 90, 1), (2, 1, 6, 2), (3, 1, 3, 3), (4, 2, 3, 3), (5, 3, 1, 4))
    given (n, payer, days, found);
INSERT INTO domain_advertisers (domain, advertiser_id, ads, first_shown, last_shown, arrived_in)
SELECT domain, advertiser_id, count(*), min(first_shown), now(), min(first_fetch_id) FROM ads
GROUP BY 1, 2;
INSERT INTO ad_days (domain, advertiser_id, format, day, started, ended)
SELECT domain, coalesce(advertiser_id, ''), 1, day, sum(started), sum(1 - started)
FROM ads, LATERAL (VALUES (first_shown, 1), (last_shown, 0)) one (at, started),
    CAST(at AT TIME ZONE 'America/Los_Angeles' AS date) AS day
GROUP BY domain, day, ROLLUP (advertiser_id);
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
SELECT domain, advertiser_id, creative_id, 'read', 'script', headline, wording
FROM ads JOIN (VALUES
    (1, 'Save 40%', 'save0'), (2, 'Tents', 'tents'), (3, 'Save 50%', 'save0'),
    (4, 'Tents', 'tents'), (5, 'Tents', 'tents')
) said (n, headline, wording) ON creative_id = 'CR000' || n;
DELETE FROM wording_queue;
INSERT INTO new_wordings VALUES
    ('shoes.example', 'AR01', 'CR0002', 2, now() - interval '119h'),
    ('shoes.example', 'AR01', 'CR0003', 3, now() - interval '47h')
"""
AFTER = """
SELECT kind, creative_ids, old_creative_id FROM events, subscriptions JOIN visits USING (user_id)
WHERE user_id = :user AND position > told_position AND seen_position = told_position
ORDER BY position, kind, advertiser_id
"""
FEED_IDS = """
SELECT fetch_id, known_at FROM new_wordings
UNION SELECT id, finished_at FROM fetches WHERE id IN (2, 3, 7) ORDER BY 2
"""
FEED_IDS_NOW = """
SELECT DISTINCT fetch_id, known_at FROM events WHERE is_news AND kind <> 'tracking_began' ORDER BY 2
"""


@pytest.fixture
def engine(empty_database_url):
    made = create_engine(empty_database_url)
    yield made
    made.dispose()


def test_an_upgrade_delivers_what_was_owed_and_fills_in_the_rest(engine, empty_database_url):
    shop = Shop(engine)
    migrate.upgrade(empty_database_url, to="0034")
    for statement in STORED.split(";"):
        shop.run(statement)
    served = rows(engine, FEED_IDS)

    migrate.upgrade(empty_database_url)
    shop.sweep()

    def unseen(user):
        return [tuple(one.values()) for one in rows(engine, AFTER, user=user)]

    assert unseen(1) == []
    assert unseen(2) == [
        ("advertiser_active", [], None),
        ("new_ads", ["CR0003"], None),
        ("new_ads", ["CR0004"], None),
        ("wording_changed", ["CR0003"], "CR0001"),
    ]
    assert rows(engine, FEED_IDS_NOW) == served
    changes = "SELECT is_news FROM events WHERE kind = 'wording_changed' AND NOT is_superseded"
    assert rows(engine, changes) == [{"is_news": False}], "a period has the change once"
    offer = row(engine, "SELECT creative_ids FROM events WHERE is_offer AND is_news")
    assert offer == {"creative_ids": ["CR0003"]}
    assert row(engine, "SELECT domain, ads FROM takedowns") == {"domain": "gone.example", "ads": 30}
    assert shop.events(columns="kind, creative_ids", where="NOT is_news") == [
        ("advertiser_active", []),
        ("new_ads", [1]),
        ("wording_new", [1]),
        ("wording_new", [2]),
        ("wording_changed", [3]),
    ]

    shop.check(0, shop.ad(1, -90, 0))
    assert unseen(1) == [("advertiser_active", [], None), ("new_ads", ["CR0005"], None)]
