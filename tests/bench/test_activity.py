"""What running ads cost on a domain of two million ads, against one of 300.

A scheduled short check has found all running ads, and saves its last page of 100 as a worker does.
The sweep then counts the year. The times are medians, and the two domains take turns.
"""

from datetime import UTC, datetime, timedelta
from functools import partial
from statistics import median
from time import perf_counter

from sqlalchemy import text

from ppcfetch.ad_content.summary import finish_check, finish_queued
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.events.activity import count_queued
from ppcfetch.settings import Settings
from tests.bench.huge import HUGE, SMALL
from tests.contract.pages_rig import ad, lease_of, page, row

LIMIT, ROUNDS = 2, 7
EARLIER_PAGES = """
WITH found AS (
    UPDATE ads SET last_fetch_id = (SELECT id FROM fetches WHERE job_id = :job)
    WHERE format IN (1, 2, 3) AND domain = :domain AND last_shown >= :until
        AND advertiser_id <> 'AR01'
    RETURNING 1
)
UPDATE fetches SET kind = 'refresh', until = :until, found = (SELECT count(*) FROM found)
WHERE job_id = :job
"""
LAST = """
SELECT kind FROM complete_checks JOIN domain_activity ON fetch_id = id ORDER BY id DESC LIMIT 1
"""


def check(engine, domain):
    """Return the seconds of ending a short check, and of what the sweep does afterwards."""
    lease, now = lease_of(engine, domain), datetime.now(UTC)
    values = {"domain": domain, "job": lease.job.id, "until": now - timedelta(days=4)}
    with engine.begin() as connection:
        connection.execute(text(EARLIER_PAGES), values)
    previews = Settings.model_fields["previews"].default
    pages = PostgresPages(engine, partial(finish_check, previews=previews, with_countries=False))
    last = page(*(ad(number, last_shown=now) for number in range(100)))

    begun = perf_counter()
    pages.write_page(lease, last, Checkpoint(None, lap_pages=1, ended=True))
    ended = perf_counter()
    finish_queued(engine, timedelta(0), previews=previews)
    assert count_queued(engine, timedelta(0)) == 1
    return ended - begun, perf_counter() - ended


def test_ending_a_short_check_costs_about_the_same_for_any_domain(huge):
    rounds = [(*check(huge, HUGE), *check(huge, SMALL)) for _ in range(ROUNDS + 1)][1:]
    large, large_count, small, small_count = map(median, zip(*rounds, strict=True))

    print(f"\nending a short check: {large * 1000:.0f} ms against {small * 1000:.0f} ms,")
    print(f"{large / small:.2f} times; the sweep: {large_count:.2f} s against {small_count:.3f} s")
    assert row(huge, LAST)["kind"] == "refresh"
    assert large / small <= LIMIT
