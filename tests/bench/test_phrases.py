"""What judging costs: one new ad of a large domain, and headlines that differ only in their price.

Buffers are PostgreSQL's own counts for our tables and their indexes. The CPU time is that of the
worker's Python and of its PostgreSQL process together. Memory is the peak of what that Python
allocates. The sweeps have a worker's login and timeouts. The site has another domain, since the
indexes of a small domain alone have fewer levels, so that each lookup would cost a buffer less.
"""

import tracemalloc
from collections import Counter
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path
from statistics import median
from time import perf_counter, thread_time

import pytest
from sqlalchemy import text

from ppcfetch.ad_copy.postgres.wording_queue import process_wording_queue
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.settings import Settings
from tests.bench.test_news import LETTERS, check, say
from tests.contract.over_time.conftest import product  # noqa: F401 - a fixture
from tests.contract.over_time.year.installation import DEFAULTS
from tests.contract.over_time.year.model import Ad

DOMAIN, LIMIT, USUAL = "tents.example", 12, Settings()
NEIGHBOUR = 4_000
SMALL, LARGE, DAYS = 360, 36_000, 6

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
_EDIT_APART = """
UPDATE ad_content SET headline = 'Tents From $' || price, wording = 'tents from ' || price
FROM (SELECT creative_id, 100000 + CAST(substr(creative_id, 3) AS integer) AS price FROM ads) own
WHERE domain = :domain AND ad_content.creative_id = own.creative_id
"""
_SAY_IN_PICTURES = """
WITH said AS (
    SELECT *, sha256(CAST(creative_id AS bytea)) AS hash
    FROM unnest(CAST(:ids AS text[]), CAST(:headlines AS text[])) AS said (creative_id, headline)
), stored AS (INSERT INTO pictures SELECT hash, 'x', 1, 1 FROM said)
INSERT INTO ad_content (
    domain, advertiser_id, creative_id, state, source, headline, wording, picture, read_by,
    tried_version, tried_models
)
SELECT domain, advertiser_id, creative_id, 'read', 'picture', headline, lower(headline), hash,
    'latin/1', 1, '{latin}'
FROM said JOIN ads USING (creative_id)
"""
_NEWS = "SELECT count(*) FROM events WHERE domain = :domain AND move IS NOT NULL AND is_news"


@dataclass(frozen=True)
class Cost:
    """What the sweeps took until both queues were empty."""

    buffers: dict[str, int]
    cpu: float
    seconds: float
    memory: int
    """In bytes, if it was traced."""

    def __str__(self):
        return f"{sum(self.buffers.values()):,} buffers, {self.cpu:.2f} of {self.seconds:.2f} s CPU"


def buffers_by_table(engine):
    with engine.begin() as connection:
        connection.execute(text("SELECT pg_stat_force_next_flush()"))
    with engine.begin() as connection:
        return dict(connection.execute(_BUFFERS).all())


def cpu_seconds(backend):
    return thread_time() + int(Path(f"/proc/{backend}/schedstat").read_text().split()[0]) / 1e9


def sweep(site, *, traces_memory=False):
    site.run("ANALYZE")
    for other in (site.postgres.engine, site.engine):
        other.dispose()  # A connection reports its counts when it ends.
    lease = timedelta(seconds=USUAL.lease_seconds)
    engine = make_engine(site.worker.url, application="bench", pool_size=1, lease=lease)
    with engine.connect() as connection:
        backend = connection.scalar(text("SELECT pg_backend_pid()"))
    before, began, cpu = buffers_by_table(engine), perf_counter(), cpu_seconds(backend)
    if traces_memory:
        tracemalloc.start()
    while process_wording_queue(engine, USUAL.sweep_every / 4) or site.run(_LEFT):
        pass
    spent = cpu_seconds(backend) - cpu, perf_counter() - began, tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    buffers = {table: count - before[table] for table, count in buffers_by_table(engine).items()}
    engine.dispose()
    return Cost(buffers, *spent)


def add_neighbour(site):
    others = [Ad(100_000 + number, "Ridge", -400, 0) for number in range(NEIGHBOUR)]
    check(site, "neighbour.example", others)
    say(site, others, [f"Boots From ${one.number - 99_999}" for one in others])
    site.judge_wordings()


def costs(site, count, *, is_news):
    """Return the cost of finding so many prices, of a day without news, and of changing all."""
    site.begin(DEFAULTS)
    add_neighbour(site)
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
        excess = Counter({one: n - 10 * few[case].buffers[one] for one, n in cost.buffers.items()})
        print(f"\n{10 * count:,} prices against {count:,}, {case}:")
        print(f"  {ratios[-1]:.1f} times the buffers, {cost.cpu / few[case].cpu:.1f} times the CPU")
        print(f"  {cost} against {few[case]}; beyond ten times: {excess.most_common(3)}")
    assert max(ratios) <= LIMIT


def cost_of_editing_apart(site, count):
    site.begin(DEFAULTS)
    add_neighbour(site)
    ads = [Ad(number, "Summit", -400, 0) for number in range(count)]
    check(site, DOMAIN, ads)
    say(site, ads, ["Tents From $99000"] * count)
    site.judge_wordings()
    site.wait(1)
    check(site, DOMAIN, [replace(one, last=1) for one in ads])
    site.run(_EDIT_APART, domain=DOMAIN)
    cost = sweep(site)
    assert site.run(_NEWS, domain=DOMAIN) == [(count,)]
    return cost


@pytest.mark.parametrize("count", [200, 1_000])
def test_one_price_is_edited_into_ten_times_as_many(product, count):  # noqa: F811
    few, many = (cost_of_editing_apart(product, size) for size in (count, 10 * count))

    print(f"\none price edited into {10 * count:,} against {count:,}:")
    print(f"  {many.cpu / few.cpu:.1f} times the CPU; {many} against {few}")
    assert many.cpu <= LIMIT * few.cpu


def say_prices(site, ads, lowest=100):
    """Give each product four ads, of which two are pictures."""

    def headline(ad):
        number = ad.number // 4
        name = f"{number:06}".translate(LETTERS).title()
        return f"{name} Boots From ${lowest + number % 800} - Made to Last"

    exact, pictures = ([one for one in ads if one.number % 2 == odd] for odd in (0, 1))
    say(site, exact, list(map(headline, exact)))
    ids = [f"CR{one.number:04}" for one in pictures]
    site.run(_SAY_IN_PICTURES, ids=ids, headlines=list(map(headline, pictures)))


def test_one_new_ad_costs_the_same_on_a_hundred_times_the_ads(product):  # noqa: F811
    """Half of the ads run. Each day's check lists those again, and finds an ad with a new offer."""
    product.begin(DEFAULTS)
    running, spent = {}, {SMALL: [], LARGE: []}
    for size in spent:
        numbers = range(10 * size, 11 * size)
        ads = [Ad(one, "Summit", -400, -(one // 4 % 2) * (10 + one // 8 % 350)) for one in numbers]
        running[size] = [one for one in ads if one.last == 0]
        check(product, f"shop-{size}.example", ads)
        say_prices(product, ads)
        product.judge_wordings()
    for day in range(1, DAYS + 1):
        product.wait(1)
        for size, own in spent.items():
            new = Ad(12 * size + 5 * day, "Summit", day, day)
            running[size] = [replace(one, last=day) for one in (new, *running[size])]
            check(product, f"shop-{size}.example", running[size])
            say_prices(product, [new], lowest=1_000)
            own.append(sweep(product, traces_memory=day == DAYS))
            assert product.run(_NEWS, domain=f"shop-{size}.example") == [(day,)]

    few, many = (median(one.cpu for one in own[:-1]) for own in spent.values())
    low, high = (own[-1].memory for own in spent.values())
    print(f"\none new ad among {LARGE:,} against {SMALL:,}:")
    print(f"  {many / few:.2f} times the CPU ({many * 1000:.0f} and {few * 1000:.0f} ms)")
    print(f"  {high / low:.2f} times the memory ({high // 1024:,} and {low // 1024:,} KiB)")
    print(f"  {spent[LARGE][-2]} against {spent[SMALL][-2]}")
    assert max(many / few, high / low) <= 2
