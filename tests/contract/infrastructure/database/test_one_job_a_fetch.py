"""Revision 0005 gives every active fetch one job that continues it."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import psycopg
import pytest

from ppcfetch.archive.ad import ArchivePage
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.checks.lifecycle.reading import Reading
from ppcfetch.checks.paging.checkpoint import Checkpoint
from ppcfetch.infrastructure.database import migrate
from tests.contract.database_rig import RealRig, an_ad
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

NOON = datetime(2026, 11, 1, 12, tzinfo=UTC)
HOUR = timedelta(hours=1)

UNDER_WAY = """
INSERT INTO domains (domain, ads) VALUES
    ('split.example', 2), ('topped.example', 2), ('plain.example', 2), ('refresh.example', 2),
    ('partial.example', 2);
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind,
    first_fetch_id, last_fetch_id)
SELECT domain, 'AR1', creative_id, 1, 0, fetch_id, fetch_id FROM (VALUES
    (1, 'split.example'), (2, 'topped.example'), (3, 'plain.example'), (4, 'refresh.example'),
    (5, 'partial.example')
) held (fetch_id, domain), (VALUES ('CR1'), ('CR2')) ad (creative_id);

INSERT INTO fetches (domain, reason, state, kind, until, pages, found, new, start_mark, started_at)
VALUES
    ('split.example', 'person', 'active', 'full', NULL, 3, 2, 2, '2026-11-01 11:00Z', now()),
    ('topped.example', 'person', 'active', 'full', NULL, 6, 2, 2, '2026-11-01 09:00Z', now()),
    ('plain.example', 'person', 'active', 'full', NULL, 5, 2, 2, '2026-11-01 11:00Z', now()),
    ('refresh.example', 'person', 'active', 'refresh', '2026-11-01 08:00Z', 0, 0, 0, NULL, NULL),
    ('partial.example', 'person', 'partial', 'full', NULL, 3, 2, 2, '2026-11-01 11:00Z', now());

INSERT INTO jobs (fetch_id, kind, pool, domain, state, parent_id, format, first_day, last_day,
    pages, cursor, mark, oldest, newest, until, fence, starts, holder, incarnation, beat_at)
VALUES
    (1, 'walk', 'interactive', 'split.example', 'done', NULL, NULL, NULL, NULL,
        1, 'c', 'c', NULL, '2026-11-01 11:00Z', NULL, 1, 0, 'anna', 1, now()),
    (1, 'walk', 'bulk', 'split.example', 'done', 1, 1, NULL, NULL,
        1, NULL, NULL, NULL, NULL, NULL, 1, 0, 'anna', 1, now()),
    (1, 'walk', 'bulk', 'split.example', 'dead', 1, 2, NULL, NULL,
        0, NULL, NULL, NULL, NULL, NULL, 1, 0, 'anna', 1, now()),
    (1, 'walk', 'bulk', 'split.example', 'running', 1, 3, '2000-01-01', '2025-12-31',
        1, 'c', 'c', '2025-01-01Z', '2025-12-31Z', NULL, 1, 1, 'anna', 1, now()),
    (1, 'walk', 'bulk', 'split.example', 'queued', 1, 3, '2026-01-01', '2026-11-01',
        0, NULL, NULL, NULL, NULL, NULL, 0, 0, NULL, NULL, NULL),

    (2, 'walk', 'interactive', 'topped.example', 'done', NULL, NULL, NULL, NULL,
        3, NULL, 'c', '2026-10-01Z', '2026-11-01 09:00Z', NULL, 1, 0, 'anna', 1, now()),
    (2, 'top up', 'interactive', 'topped.example', 'done', NULL, NULL, NULL, NULL,
        2, 'c', 'c', '2026-10-01Z', '2026-11-01 10:00Z', '2026-11-01 09:00Z',
        1, 0, 'anna', 1, now()),
    (2, 'top up', 'interactive', 'topped.example', 'running', NULL, NULL, NULL, NULL,
        1, 'c2', 'c2', '2026-11-01 10:30Z', '2026-11-01 11:00Z', '2026-11-01 10:00Z',
        1, 0, 'anna', 1, now()),

    (3, 'walk', 'interactive', 'plain.example', 'running', NULL, NULL, NULL, NULL,
        5, 'c5', 'c4', '2026-10-05Z', '2026-11-01 11:00Z', NULL, 1, 0, 'anna', 1, now()),

    (4, 'walk', 'interactive', 'refresh.example', 'queued', NULL, NULL, NULL, NULL,
        0, NULL, NULL, NULL, NULL, '2026-11-01 08:00Z', 0, 0, NULL, NULL, NULL),

    (5, 'walk', 'interactive', 'partial.example', 'done', NULL, NULL, NULL, NULL,
        1, 'c', 'c', NULL, NULL, NULL, 1, 0, 'anna', 1, now()),
    (5, 'walk', 'bulk', 'partial.example', 'dead', 11, 1, NULL, NULL,
        1, 'c', 'c', NULL, NULL, NULL, 1, 0, 'anna', 1, now()),
    (5, 'walk', 'bulk', 'partial.example', 'dead', 11, 2, NULL, NULL,
        0, NULL, NULL, NULL, NULL, NULL, 1, 0, 'anna', 1, now());
"""
"""What release 0003 leaves when its workers are stopped."""


CONTINUES = {
    "split": Checkpoint(whole=True),
    "topped up": Checkpoint(
        cursor="c2",
        mark="c2",
        oldest=NOON - 1.5 * HOUR,
        newest=NOON - HOUR,
        until=NOON - 2 * HOUR,
        lap=2,
        lap_pages=1,
        whole=True,
    ),
    "plain": Checkpoint(
        cursor="c5",
        mark="c4",
        oldest=datetime(2026, 10, 5, tzinfo=UTC),
        newest=NOON - HOUR,
        lap_pages=5,
        whole=True,
    ),
    "refresh": Checkpoint(until=NOON - 4 * HOUR),
    "partial": Checkpoint(whole=True),
}
"""Where each fetch continues, in the order of their IDs."""


@pytest.fixture
def upgraded(empty_database_url: str) -> Iterator[RealRig]:
    """Upgrade a database with fetches of every kind."""
    migrate.upgrade(empty_database_url, to="0004")
    with psycopg.connect(libpq(empty_database_url)) as connection:
        connection.execute(UNDER_WAY.encode())
    migrate.upgrade(empty_database_url)
    rig = RealRig(empty_database_url)
    yield rig
    rig.close()


def test_every_check_continues_with_one_job_to_its_end(upgraded: RealRig) -> None:
    ads = [replace(an_ad(n), last_shown=NOON - 5 * n * HOUR) for n in (1, 2, 3)]
    for fetch_id, checkpoint in enumerate(CONTINUES.values(), 1):
        [unfinished] = upgraded.run(
            "SELECT id, state FROM jobs"
            " WHERE fetch_id = :fetch AND state IN ('queued', 'running', 'dead')",
            fetch=fetch_id,
        )
        job_id = int(unfinished.id)
        stored = Checkpoint.from_json(upgraded.row(job_id).checkpoint)
        assert replace(stored, reading=Reading(), rereading=Reading(), read_at=None) == checkpoint
        if unfinished.state == "dead":
            upgraded.dead.retry(job_id)

        while upgraded.checks.get(fetch_id).state is CheckState.ACTIVE:
            upgraded.passes(timedelta(minutes=5))
            lease = upgraded.lease(job_id, pool=upgraded.row(job_id).pool)
            upgraded.step(lease, ArchivePage(tuple(ads), None, None))

        assert upgraded.checks.get(fetch_id).state is CheckState.DONE
    assert upgraded.run("SELECT DISTINCT ads FROM domains") == [(3,)]


def job_of(rig: RealRig, fetch_id: int) -> int:
    """Return the job of a fetch, which must have one."""
    job_id = rig.checks.get(fetch_id).job_id
    assert job_id is not None
    return job_id


def read_to_its_end(rig: RealRig, fetch_id: int) -> None:
    """Take a lease on the fetch's job and store its only page."""
    job_id = job_of(rig, fetch_id)
    job = rig.row(job_id)
    assert rig.check_id(job_id) == fetch_id
    rig.step(rig.lease(job_id, pool=job.pool), ArchivePage((an_ad(1),), None, None))
    assert rig.checks.get(fetch_id).state is CheckState.DONE
