"""An upgrade hides takedowns that were only expiry, and sends no backlog of a wider scope."""

import pytest

from ppcfetch.infrastructure.database import migrate
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import read_subscription
from tests.contract.database_rig import RealRig
from tests.contract.pages_rig import ad, fetched
from tests.support.stored_events import store_event

pytestmark = pytest.mark.proof

# Each domain lost its three ads. Those of `returned` are back, and `aged` has had a new one since.
TAKEDOWNS = """
CREATE TEMPORARY TABLE given AS SELECT name || '.example' AS domain, days, seen_in
FROM (VALUES ('aged', 370, 1), ('expired', 370, 1), ('returned', 0, 4), ('shoes', 9, 1))
    AS one (name, days, seen_in);
INSERT INTO domains (domain, checked_at, walked_at, ads) SELECT domain, now(), now(), 3 FROM given;
INSERT INTO advertisers (advertiser_id) VALUES ('AR01');
INSERT INTO domain_advertisers (domain, advertiser_id, ads, is_removed, state)
SELECT domain, 'AR01', 3, true, 'removed' FROM given;
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind, last_shown,
    first_fetch_id, last_fetch_id)
SELECT domain, 'AR01', 'CR000' || n, 1, 0, now() - days * interval '1d', 1, seen_in
FROM given, generate_series(1, 3) AS n;
SELECT setval(pg_get_serial_sequence('fetches', 'id'), 4);
INSERT INTO events (domain, kind, fetch_id, day, ads)
SELECT domain, kind, id, now(), 3
FROM given, (VALUES ('tracking_began', 1), ('taken_down', 3), ('ads_back', 4)) AS one (kind, id)
WHERE id < 4 OR domain IN ('aged.example', 'returned.example')
"""
FOLLOWED = """
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@a.example', '');
INSERT INTO domains (domain, checked_at) SELECT name || '.example', now()
FROM unnest(ARRAY['watched', 'brand', 'daily']) AS name;
INSERT INTO watches (user_id, domain) VALUES (1, 'watched.example');
INSERT INTO brand_alerts (user_id, domain, words, searches)
VALUES (1, 'brand.example', '{x}', '{}');
INSERT INTO lists (user_id, name, refresh_every) VALUES (1, 'Daily', '1d');
INSERT INTO list_domains (list_id, domain) VALUES (1, 'daily.example'), (1, 'watched.example');
INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token, told_until, chosen_at)
VALUES (1, 'mail', '', 'weekly', 'a', now() - interval '5d', NULL)
"""


@pytest.fixture
def earlier(empty_database_url):
    migrate.upgrade(empty_database_url, to="0042")
    postgres = RealRig(empty_database_url)
    yield postgres
    postgres.close()


def run(postgres, script):
    with postgres.engine.begin() as connection:
        connection.exec_driver_sql(script)


def test_only_real_takedowns_stay_and_can_end(earlier):
    def told():
        query = "SELECT domain, kind FROM events WHERE kind IN ('taken_down', 'ads_back')"
        return sorted(f"{domain} {kind}" for domain, kind in earlier.run(query))

    run(earlier, TAKEDOWNS)
    migrate.upgrade(earlier.url)
    real = ["returned.example ads_back", "returned.example taken_down", "shoes.example taken_down"]

    fetched(earlier.engine, ad(7, advertiser_id="AR07"))
    assert told() == real
    fetched(earlier.engine, ad(7, advertiser_id="AR07"), ad(1))
    assert told() == sorted([*real, "shoes.example ads_back"])


def test_domains_that_come_into_scope_bring_only_later_news(earlier):
    def told():
        with earlier.engine.connect() as connection:
            subscription = read_subscription(connection, 1)
        notice = prepare_notification(earlier.engine, subscription, is_test=False).notice
        return {one["domain"].partition(".")[0]: one["new_ads"] for one in notice.data}

    def all_get_new_ads(ads):
        for name in ("watched", "brand", "daily"):
            store_event(earlier.engine, f"{name}.example", "new_ads", ads=ads)

    run(earlier, FOLLOWED)
    run(earlier, "UPDATE subscriptions SET even_if_nothing = true")  # New ads alone send no mail.
    all_get_new_ads(10)
    migrate.upgrade(earlier.url)
    assert told() == {"watched": 10}

    all_get_new_ads(1)
    assert told() == {"watched": 11, "brand": 1, "daily": 1}
