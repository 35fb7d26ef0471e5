"""Days are the archive's: in Python, in SQL and in counters of earlier releases."""

import os
import subprocess
import sys
from datetime import UTC, date, datetime, timedelta

import psycopg
import pytest

from ppcfetch.days import archive_day, archive_day_sql, end_of, start_of, start_of_sql
from ppcfetch.formatting import shown_day
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.sql import render_sql
from tests.support.servers.embedded import libpq

COUNTED_IN_UTC = """
INSERT INTO domains (domain, ads) VALUES ('a.example', 2);
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id, first_shown, last_shown)
VALUES ('a.example', 'AR1', 'CR1', 1, 0, 1, 1, '2023-07-01 07:00Z', '2023-11-28 07:01Z'),
    ('a.example', 'AR1', 'CR2', 1, 0, 1, 1, NULL, '2023-11-28 08:00Z');
INSERT INTO ad_days (domain, advertiser_id, format, day, started, ended)
SELECT 'a.example', advertiser, 1, day::date, started, ended
FROM unnest(ARRAY['', 'AR1']) advertiser,
    (VALUES ('-infinity', 1, 0), ('2023-07-01', 1, 0), ('2023-11-28', 0, 2))
        counted (day, started, ended);
"""
COUNTERS = (
    "SELECT day::text, started, ended FROM ad_days WHERE advertiser_id = %s ORDER BY ad_days.day"
)
IN_PACIFIC_TIME = [
    ("-infinity", 1, 0),
    ("2023-07-01", 1, 0),
    ("2023-11-27", 0, 1),
    ("2023-11-28", 0, 1),
]


@pytest.mark.proof
def test_an_upgrade_moves_the_counters_to_pacific_days(empty_database_url):
    migrate.upgrade(empty_database_url, to="0012")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute(COUNTED_IN_UTC)

        migrate.upgrade(empty_database_url)

        for advertiser in ("", "AR1"):
            assert connection.execute(COUNTERS, [advertiser]).fetchall() == IN_PACIFIC_TIME


def test_python_and_sql_agree_on_every_midnight_of_a_year(empty_database_url):
    query = t"""
        SELECT day, start, {archive_day_sql(t"start")},
            {archive_day_sql(t"start - interval '1 microsecond'")}
        FROM (SELECT date '2026-01-01' + n AS day FROM generate_series(0, 365) n) days,
            LATERAL (SELECT {start_of_sql(t"day")} AS start) midnight
    """
    with psycopg.connect(libpq(empty_database_url)) as connection:
        for day, start, same, before in connection.execute(*render_sql(query)):
            assert start == start_of(day) == end_of(before) + timedelta(microseconds=1)
            assert same == day == archive_day(start)


def test_a_recorded_instant_has_the_day_that_the_archive_gave_it():
    instant = datetime.fromtimestamp(1701154861, UTC)

    assert archive_day(instant) == date(2023, 11, 27)
    assert shown_day(instant) == "27 Nov 2023"


def test_the_beginning_of_the_records_is_not_stated_as_a_fact():
    assert shown_day(datetime.fromtimestamp(1635145200, UTC)) == "25 Oct 2021 or earlier"
    assert shown_day(datetime.fromtimestamp(1635145201, UTC)) == "25 Oct 2021"


@pytest.mark.proof
def test_days_need_no_time_zone_database_of_the_system():
    code = "from ppcfetch.days import *; print(start_of(date(2026, 7, 1)))"
    bare = {**os.environ, "PYTHONTZPATH": ""}

    printed = subprocess.check_output([sys.executable, "-c", code], env=bare, text=True)

    assert printed == "2026-07-01 07:00:00+00:00\n"
