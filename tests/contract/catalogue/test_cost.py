"""The cost of a page does not grow with the number of ads. It is counted in blocks, not seconds."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime
from typing import Any

import pytest
from sqlalchemy import Engine, event, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.figures import Shown
from ppcfetch.catalogue.page_token import PageToken
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.results import run_search, suggest
from ppcfetch.catalogue.views import AdQuery, AdSort, DomainQuery
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.engine import make_engine
from tests.support.told import read_told

pytestmark = pytest.mark.proof

HUGE = DomainName("huge.example")
ADS = 40_000
LIMIT = 12
DEEP = {
    AdSort.LAST_SHOWN: datetime(2026, 10, 15, tzinfo=UTC),
    AdSort.FIRST_SHOWN: datetime(2025, 12, 15, tzinfo=UTC),
}
"""Dates in the middle of the huge domain's ads."""
BLOCKS = 200
"""Far more than any page reads, and far less than a scan of the huge domain."""

# One advertiser owns nearly everything. Rare advertisers, rare formats and ads without a date come
# last in every order.
FILL = f"""
INSERT INTO domains (domain, ads, text_ads, advertisers)
VALUES ('huge.example', {ADS}, {ADS}, 2), ('small.example', 10, 10, 1);
INSERT INTO advertisers SELECT 'AR' || n, 'Name ' || n FROM generate_series(1, 2) n;
INSERT INTO ads (domain, advertiser_id, creative_id, format, first_shown, last_shown, preview_kind,
    first_fetch_id, last_fetch_id)
SELECT 'huge.example', CASE WHEN n > {ADS - 20} THEN 'AR2' ELSE 'AR1' END, 'CR' || n,
    CASE WHEN n > {ADS - 5} THEN 3 ELSE 1 + mod(n, 2) END,
    CASE WHEN n < {ADS - 50} THEN timestamptz '2026-01-01' - n * interval '1 minute' END,
    CASE WHEN n < {ADS - 50} THEN timestamptz '2026-11-01' - n * interval '1 minute' END, 0,
    CASE WHEN n < 5000 THEN 2 ELSE 1 END, 2
FROM generate_series(1, {ADS}) n;
INSERT INTO ads (domain, advertiser_id, creative_id, format, preview_kind, first_fetch_id,
    last_fetch_id)
SELECT 'small.example', 'AR1', 'CR' || n, 1, 0, 1, 1 FROM generate_series(1, 10) n;
INSERT INTO fetches (domain, state, reason, finished_at, new) VALUES
    ('huge.example', 'done', 'person', '2025-12-30', 35000),
    ('huge.example', 'done', 'person', '2026-01-02', 5000);
INSERT INTO events (domain, kind, fetch_id, known_at, day, advertiser_id, ads, creative_ids)
VALUES ('huge.example', 'new_ads', 2, '2026-01-02', '2025-12-31', 'AR1', 5000, '{{CR1,CR2}}');
INSERT INTO domain_advertisers (domain, advertiser_id, ads)
SELECT domain, advertiser_id, count(*) FROM ads GROUP BY 1, 2;
INSERT INTO ad_days (domain, advertiser_id, format, day, started, ended)
SELECT 'huge.example', advertiser_id, format, date '2026-11-30' - n, 1, 1
FROM generate_series(0, 1500) n, generate_series(1, 3) format,
    (VALUES (''), ('AR1')) either (advertiser_id);
"""  # noqa: S608 -- our own numbers


@dataclass
class Watched:
    """A catalogue, and every statement that it sends."""

    catalogue: Catalogue
    engine: Engine
    sent: list[tuple[str, Any]] = field(default_factory=list)

    def plans(self, look: Callable[[Catalogue], object]) -> list[dict[str, Any]]:
        """Read something, run its statements again and return their plans."""
        self.sent.clear()
        look(self.catalogue)
        found = []
        with self.engine.connect() as connection:
            for statement, values in list(self.sent):
                if statement.startswith("SET "):
                    connection.exec_driver_sql(statement)
                    continue
                explain = f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {statement}"
                (plan,) = connection.exec_driver_sql(explain, values).one()
                found.append(plan[0]["Plan"])
        return found


@pytest.fixture
def watched(database_url: str) -> Iterator[Watched]:
    engine = make_engine(database_url, application="test", pool_size=2)
    with engine.begin() as connection:
        connection.exec_driver_sql(FILL)
    with engine.connect().execution_options(isolation_level="AUTOCOMMIT") as connection:
        connection.execute(text("VACUUM ANALYZE"))
    reader = make_engine(database_url, application="test", pool_size=1, read_only=True)
    found = Watched(Catalogue(reader, window=LIMIT), engine)

    @event.listens_for(reader, "before_cursor_execute")
    def remember(*sent: Any) -> None:
        found.sent.append((sent[2], sent[3]))

    yield found
    reader.dispose()
    engine.dispose()


def blocks(plan: dict[str, Any]) -> int:
    return int(plan["Shared Hit Blocks"] + plan["Shared Read Blocks"])


def nodes(plan: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield plan
    for below in plan.get("Plans", []):
        yield from nodes(below)


def lists(catalogue: Catalogue) -> None:
    """Read beginning, middle and end of lists, in both orders and with every kind of filter."""
    for sort in AdSort:
        deep = PageToken(sort, DEEP[sort], "AR1", "CR1").encoded()
        catalogue.ads(AdQuery(HUGE, sort=sort, before=deep), LIMIT)
        for query in (
            AdQuery(HUGE, sort=sort),
            AdQuery(HUGE, sort=sort, format=AdFormat.VIDEO),
            AdQuery(HUGE, sort=sort, format=AdFormat.UNKNOWN),
            AdQuery(HUGE, sort=sort, advertiser_id="AR2"),
            AdQuery(HUGE, sort=sort, advertiser_id="AR2", format=AdFormat.VIDEO),
        ):
            first = catalogue.ads(query, LIMIT)
            if first.older:
                second = catalogue.ads(replace(query, after=first.older), LIMIT)
                catalogue.ads(replace(query, before=second.newer), LIMIT)


def domains(catalogue: Catalogue) -> None:
    """Read the domain's page with every kind of filter."""
    for shown in Shown:
        for query in (
            DomainQuery(HUGE, shown),
            DomainQuery(HUGE, shown, format=AdFormat.VIDEO),
            DomainQuery(HUGE, shown, advertiser_id="AR2"),
            DomainQuery(HUGE, shown, advertiser_id="AR2", format=AdFormat.TEXT),
            DomainQuery(HUGE, shown, on=date(2026, 5, 1)),
        ):
            assert catalogue.domain_page(query).ads == ADS


def pages(catalogue: Catalogue) -> None:
    """Read everything else."""
    catalogue.progress(HUGE)
    catalogue.summary(HUGE)
    assert catalogue.ad("AR1", "CR7").sightings
    assert catalogue.advertiser("AR1").domain_count == 2
    catalogue.read(run_search, SearchWords.parse("hug"), 8)
    catalogue.read(suggest, "name")
    assert catalogue.counts().ads == ADS + 10


def news(catalogue: Catalogue) -> None:
    """Read what is new since each of its checks."""
    for since, is_news in (("2025-12-31", True), ("2026-01-03", False)):
        day = datetime.fromisoformat(f"{since}T00:00Z")
        assert bool(catalogue.read(read_told, HUGE, day).events) is is_news


@pytest.mark.ci_cases("lists")
@pytest.mark.parametrize("look", [lists, domains, pages, news])
def test_no_page_reads_more_than_it_shows(
    watched: Watched, look: Callable[[Catalogue], None]
) -> None:
    plans = watched.plans(look)

    assert len(plans) > 8
    assert max(blocks(plan) for plan in plans) < BLOCKS
    for plan in plans:
        scans = [n for n in nodes(plan) if n["Node Type"] == "Seq Scan"]
        assert "ads" not in {n["Relation Name"] for n in scans}


@pytest.mark.soak
def test_the_bound_notices_a_scan(watched: Watched) -> None:
    scan = "SELECT sum(days_shown) FROM ads"

    plans = watched.plans(lambda _: watched.sent.append((scan, ())))

    assert blocks(plans[0]) > 2 * BLOCKS
