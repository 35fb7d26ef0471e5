"""What sweeps read and compute for a domain whose headlines differ only in their price.

Buffers are PostgreSQL's own counts for our tables and their indexes. The CPU time is that of the
worker's Python. The sweeps have a worker's login and timeouts. The site has another domain, since
an index of 200 rows alone has one page, so that each lookup would cost a buffer less.
"""

from dataclasses import dataclass, replace
from datetime import timedelta
from time import perf_counter, thread_time

import pytest
from sqlalchemy import text

from ppcfetch.database.engine import make_engine
from ppcfetch.events.wording_queue import judge_wordings
from ppcfetch.settings import Settings
from tests.bench.test_news import check, say
from tests.contract.following.conftest import product  # noqa: F401 - a fixture
from tests.contract.following.year.installation import DEFAULTS
from tests.contract.following.year.model import Ad

DOMAIN, LIMIT, USUAL = "tents.example", 12, Settings()
NEIGHBOUR = 1_000

_BUFFERS = text("""
SELECT relname, heap_blks_hit + heap_blks_read + coalesce(idx_blks_hit + idx_blks_read, 0)
    + coalesce(toast_blks_hit + toast_blks_read + tidx_blks_hit + tidx_blks_read, 0)
FROM pg_statio_user_tables WHERE schemaname <> 'simulated'
""")
_LEFT = "SELECT FROM wording_queue UNION ALL SELECT FROM event_queue WHERE task = 'endings'"
_OFFERS = "SELECT count(DISTINCT topic) FROM phrases WHERE text LIKE 'Tents%' AND terms IS NOT NULL"
_EDIT = """
UPDATE ad_content SET headline = headline || '.50', wording = wording || ' 50'
WHERE headline LIKE 'Tents%'
"""


@dataclass(frozen=True)
class Cost:
    """What the sweeps took until both queues were empty."""

    buffers: dict[str, int]
    cpu: float
    seconds: float

    def __str__(self):
        return f"{sum(self.buffers.values()):,} buffers, {self.cpu:.2f} of {self.seconds:.2f} s CPU"


def buffers_by_table(engine):
    with engine.begin() as connection:
        connection.execute(text("SELECT pg_stat_force_next_flush()"))
    with engine.begin() as connection:
        return dict(connection.execute(_BUFFERS).all())


def sweep(site):
    site.run("ANALYZE")
    for other in (site.postgres.engine, site.engine):
        other.dispose()  # A connection reports its counts when it ends.
    lease = timedelta(seconds=USUAL.lease_seconds)
    engine = make_engine(site.worker.url, application="bench", pool_size=1, lease=lease)
    before, began, cpu = buffers_by_table(engine), perf_counter(), thread_time()
    while judge_wordings(engine, USUAL.sweep_every / 4):
        pass
    times = thread_time() - cpu, perf_counter() - began
    buffers = {table: count - before[table] for table, count in buffers_by_table(engine).items()}
    engine.dispose()
    assert not site.run(_LEFT)
    return Cost(buffers, *times)


def costs(site, count, *, is_news):
    """Return the cost of finding so many prices, of a day without news, and of changing all."""
    site.begin(DEFAULTS)
    others = [Ad(100_000 + number, "Ridge", -400, 0) for number in range(NEIGHBOUR)]
    check(site, "neighbour.example", others)
    say(site, others, [f"Boots From ${one.number % 997 + 1}" for one in others])
    site.judge_wordings()
    ads = [Ad(count + number, "Summit", -400, 0) for number in range(20 if is_news else 0)]
    if is_news:
        check(site, DOMAIN, ads)
        say(site, ads)
        site.judge_wordings()
    priced = [
        Ad(number, "Summit", 1 if is_news else -400 + number % 390, 1) for number in range(count)
    ]

    def check_on(day):
        site.wait(1)
        check(site, DOMAIN, [replace(one, last=day) for one in priced + ads])

    check_on(1)
    say(site, priced, [f"Tents From ${one.number + 1}" for one in priced])
    found = {"as news" if is_news else "at a first check": sweep(site)}
    assert site.run(_OFFERS) == [(count,)]
    check_on(2)
    found["on a day without news"] = sweep(site)
    check_on(3)
    site.run(_EDIT)
    found["all edited in place"] = sweep(site)
    assert site.run(_OFFERS) == [(2 * count,)]
    return found


@pytest.mark.parametrize("is_news", [False, True], ids=["first", "news"])
@pytest.mark.parametrize("count", [200, 1_000])
def test_ten_times_the_priced_headlines_of_one_shape(product, count, is_news):  # noqa: F811
    few, many = (costs(product, size, is_news=is_news) for size in (count, 10 * count))

    ratios = []
    for case, cost in many.items():
        ratios.append(sum(cost.buffers.values()) / sum(few[case].buffers.values()))
        most = max(cost.buffers, key=cost.buffers.get)
        print(f"\n{10 * count:,} prices against {count:,}, {case}:")
        print(f"  {ratios[-1]:.1f} times the buffers, {cost.cpu / few[case].cpu:.1f} times the CPU")
        print(f"  {cost} against {few[case]}; {cost.buffers[most]:,} in {most}")
    assert max(ratios) <= LIMIT
