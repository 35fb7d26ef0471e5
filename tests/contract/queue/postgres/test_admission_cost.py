"""Admission stays cheap however many jobs wait, and exact however many processes admit."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest
from sqlalchemy import text

from ppcfetch.infrastructure.database.driver import borrow_raw
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.pool import Pool
from ppcfetch.queue.postgres.admission import ADMIT, HAS_WAITING_JOBS
from tests.contract.database_rig import RealRig

WAITING = 200_000
BLOCKS = 1_500
"""Far above what admitting 32 jobs needs, far below what reading all waiting jobs would need."""

FILL = """
INSERT INTO jobs (kind, pool, subject, requester, turn, admitted, due_at)
SELECT 'walk', 'bulk', 'a.example', 'import:' || (n % :lines), 1 + n / :lines, false,
    now() - interval '1 hour'
FROM generate_series(1, :count) AS n
"""


@pytest.fixture(autouse=True)
def new_table(postgres: RealRig) -> Iterator[None]:
    """Leave no deleted rows behind, which later statements would read."""
    yield
    postgres.run("TRUNCATE jobs")


def blocks_read(postgres: RealRig, statement: bytes) -> int:
    """Run a statement, roll it back, and return how many blocks it read."""
    explain = b"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) "
    with borrow_raw(postgres.engine) as raw, raw.transaction(force_rollback=True):
        [(plans,)] = raw.execute(explain + statement, {"window": 32}).fetchall()
    plan = plans[0]["Plan"]
    return int(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])


@pytest.mark.soak
@pytest.mark.parametrize("requesters", [1, WAITING])
def test_admission_reads_only_what_it_admits_however_many_wait(
    postgres: RealRig, requesters: int
) -> None:
    # An automatic ANALYZE during the INSERT would see a table without rows.
    postgres.run("ALTER TABLE jobs SET (autovacuum_enabled = off)")
    with maintenance_engine(postgres.url).begin() as connection:
        connection.execute(text(FILL), {"count": WAITING, "lines": requesters})
    postgres.run("ALTER TABLE jobs RESET (autovacuum_enabled)")
    unanalysed = [blocks_read(postgres, statement) for statement in (HAS_WAITING_JOBS, ADMIT)]
    postgres.run("ANALYZE jobs")
    analysed = [blocks_read(postgres, statement) for statement in (HAS_WAITING_JOBS, ADMIT)]

    assert max(unanalysed + analysed) < BLOCKS


def test_concurrent_admissions_admit_no_job_twice_and_no_more_than_the_window(
    postgres: RealRig,
) -> None:
    postgres.run(FILL, count=100, lines=1)
    postgres.let_in(window=20)
    barrier = Barrier(6)

    def admit(_: int) -> list[tuple[int, Pool]]:
        barrier.wait()
        return list(postgres.due.admit())

    with ThreadPoolExecutor(6) as threads:
        admitted = [one for jobs in threads.map(admit, range(6)) for one in jobs]

    ready = postgres.run("SELECT id FROM jobs WHERE admitted AND state = 'queued'")
    assert len(admitted) == len(set(admitted)) == len(ready) == 20
