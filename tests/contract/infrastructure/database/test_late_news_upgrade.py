"""After an upgrade, wordings that were told keep the time of their check, and no other is lost."""

from datetime import timedelta

import pytest
from sqlalchemy import create_engine, text

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database import migrate
from ppcfetch.notifications.due import queue_due
from ppcfetch.watches.domain_status import read_now
from tests.support.told import read_told
from tests.support.wordings import judge_now

pytestmark = pytest.mark.proof

HOUR = timedelta(hours=1)
DOMAINS = ("told.example", "new-ad-unread.example", "old-ad-unread.example", "reread.example")
STORED = f"""
INSERT INTO users (id, email, password_hash) VALUES (1, 'ann@mail.example', '');
INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token, next_at)
VALUES (1, 'mail', '', 'daily', 'x', now());
INSERT INTO advertisers (advertiser_id) VALUES ('AR1');
INSERT INTO pictures (hash, body, width, height) VALUES ('a', 'a', 1, 1);
CREATE TEMPORARY TABLE ad AS SELECT domain, 'CR' || place || n AS creative, place * 10 + n AS id,
    (ARRAY[26, 2])[n] AS hours, (ARRAY['tents', 'boots'])[n] AS words
FROM unnest(ARRAY{list(DOMAINS)}) WITH ORDINALITY AS named (domain, place), generate_series(1, 2) n;
INSERT INTO domains (domain, checked_at) SELECT DISTINCT domain, now() - interval '2 hours' FROM ad;
INSERT INTO fetches (id, domain, state, reason, finished_at) OVERRIDING SYSTEM VALUE
SELECT id, domain, 'done', 'schedule', now() - interval '1 hour' * hours FROM ad;
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id, first_shown, last_shown)
SELECT domain, 'AR1', creative, 1, 0, id, id, now() - interval '1 day', now() FROM ad;
INSERT INTO ad_content (domain, advertiser_id, creative_id, source, headline, wording, picture)
SELECT domain, 'AR1', creative, 'picture', words, words, 'a' FROM ad WHERE id NOT IN (22, 31)
"""  # noqa: S608 - our own
READ_LATE = """
INSERT INTO ad_content (domain, advertiser_id, creative_id, state, source, headline, wording)
SELECT domain, 'AR1', creative, 'read', 'script', words, words FROM ad WHERE id IN (22, 31)
"""
CHECKED_AGAIN = """
INSERT INTO fetches (id, domain, state, reason, finished_at) OVERRIDING SYSTEM VALUE
VALUES (33, 'old-ad-unread.example', 'done', 'schedule', now() - interval '90 minutes');
UPDATE domains SET checked_at = now() - interval '90 minutes' WHERE domain = 'old-ad-unread.example'
"""
REREAD = "UPDATE ad_content SET tried_version = 1, read_by = 'latin/1' WHERE creative_id = :id"


@pytest.mark.parametrize("was_rereading", [False, True], ids=["0022", "0033"])
def test_an_upgrade_tells_no_wording_again_and_loses_none(empty_database_url, was_rereading):
    migrate.upgrade(empty_database_url, to="0033" if was_rereading else "0022")
    engine = create_engine(empty_database_url)
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:

        def worded(age):
            judge_now(engine)
            since = read_now(connection) - age
            found = (read_told(connection, DomainName(one), since).data for one in DOMAINS)
            return {data["domain"] for data in found if data["new_wordings"]}

        connection.exec_driver_sql(STORED)
        if was_rereading:
            connection.execute(text(REREAD), {"id": "CR42"})
        migrate.upgrade(empty_database_url)
        connection.execute(text(REREAD), {"id": "CR42"})
        withheld = {DOMAINS[3]} if was_rereading else set()

        assert queue_due(engine) == 0, "it would pass over wordings that are still to be stored"
        assert worded(3 * HOUR) == {DOMAINS[0], DOMAINS[3]} - withheld
        assert worded(HOUR) == set()
        assert queue_due(engine) == 1

        connection.exec_driver_sql(READ_LATE)
        connection.execute(text(REREAD), {"id": "CR41"})
        assert worded(HOUR) == {*DOMAINS[1:3], *withheld}
    engine.dispose()


def test_an_ad_listed_late_just_before_the_upgrade_repeats_no_earlier_wording(empty_database_url):
    migrate.upgrade(empty_database_url, to="0022")
    engine, told = create_engine(empty_database_url), [DomainName(DOMAINS[2])]
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.exec_driver_sql(STORED)
        connection.exec_driver_sql(CHECKED_AGAIN)
        migrate.upgrade(empty_database_url)
        judge_now(engine)
        connection.exec_driver_sql(READ_LATE)
        judge_now(engine)

        now = read_now(connection)
        found = [
            read_told(connection, *told, now - age).data["new_wordings"] for age in (HOUR, 3 * HOUR)
        ]
    engine.dispose()
    assert list(map(len, found)) == [0, 1]
