"""What is read about a domain, on the real database."""

from collections import Counter
from collections.abc import Sequence
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import pytest
from sqlalchemy import Engine, event, text

from ppcfetch.archive.ad import Ad, AdFormat, TotalRange
from ppcfetch.catalogue.figures import AsOf, Figures, Shown
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.views import DomainQuery, DomainSummary, Facet
from ppcfetch.checks.lifecycle.check import CheckState
from ppcfetch.days import PACIFIC, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import NotFound
from ppcfetch.infrastructure.database.engine import make_engine
from tests.contract.pages_rig import NOON, ad, fetched, lease_of, page, row, walk

pytestmark = pytest.mark.proof

DAY = timedelta(days=1)
SHOES = DomainName("shoes.example")


def run(engine: Engine, statement: str, **values: object) -> None:
    with engine.begin() as connection:
        connection.execute(text(statement), values)


@pytest.mark.quick
def test_an_unknown_domain_has_an_empty_page(catalogue: Catalogue) -> None:
    found = catalogue.domain_page(DomainQuery(SHOES))

    assert not found.is_looked_up
    assert (found.ads, found.figures, found.latest, found.payers) == (0, {}, None, ())
    for read in (partial(catalogue.progress, SHOES), partial(catalogue.check, 7)):
        with pytest.raises(NotFound):
            read()


def test_a_page_has_counters_and_advertisers(engine: Engine, catalogue: Catalogue) -> None:
    lease = lease_of(engine)
    other = {"advertiser_id": "AR02", "advertiser_name": None}
    ads = [ad(1), ad(2, format=AdFormat.VIDEO), ad(3, **other, format=AdFormat.UNKNOWN)]
    walk(engine, lease, [page(*ads, cursor=None, total=TotalRange(2, 4))])

    found = catalogue.domain_page(DomainQuery(SHOES))

    assert found.is_looked_up
    assert (found.ads, found.total, found.advertiser_count) == (3, TotalRange(2, 4), 2)
    assert {one: figures.total for one, figures in found.figures.items()} == {
        AdFormat.TEXT: 1,
        AdFormat.VIDEO: 1,
        AdFormat.UNKNOWN: 1,
    }
    assert [(one.advertiser_id, one.name, one.ads) for one in found.payers] == [
        ("AR01", "Shoes Ltd", 2),
        ("AR02", None, 1),
    ]
    assert found.payers[0].first_shown == NOON - 10 * DAY
    assert found.latest is not None
    assert found.latest == found.last_complete == catalogue.check(lease.job.task["fetch"])
    assert found.freshness.checked_at == found.latest.finished_at
    assert not found.freshness.is_stale(found.now, DAY)
    summary = catalogue.summary(SHOES)
    assert summary == DomainSummary(3, [("AR01", "Shoes Ltd", 2), ("AR02", None, 1)])


def test_a_page_lists_the_newest_checks_and_the_last_complete_one(
    engine: Engine, catalogue: Catalogue
) -> None:
    complete = fetched(engine, ad(1))
    run(
        engine,
        "INSERT INTO fetches (domain, state, reason) SELECT 'shoes.example', 'failed', 'person'"
        " FROM generate_series(1, 12)",
    )

    found = catalogue.domain_page(DomainQuery(SHOES))

    ids = [check.id for check in found.checks]
    assert ids == sorted(ids, reverse=True)
    assert len(ids) == 10
    assert complete not in ids
    assert found.last_complete is not None
    assert found.last_complete.id == complete
    assert found.latest is not None
    assert found.latest.state is CheckState.FAILED


DAYS_AGO = (0, 1, 6, 7, 8, 29, 30, 31, 36, 37, 38, 400)


def some_ads(today: datetime) -> Sequence[Ad]:
    """Return ads around every limit, of three formats and advertisers, one of them new."""
    windows = [(first, last) for first in DAYS_AGO for last in DAYS_AGO if last <= first]
    return [
        ad(
            number,
            first_shown=today - first * DAY if number % 11 else None,
            last_shown=today - last * DAY,
            advertiser_id="AR2" if first == 1 else f"AR{number % 2}",
            format=list(AdFormat)[number % 3],
        )
        for number, (first, last) in enumerate(windows)
    ]


@pytest.mark.ci_cases("None")
@pytest.mark.parametrize("on", [None, 1, 9, 35])
def test_counters_agree_with_the_ads_on_every_day(
    engine: Engine, catalogue: Catalogue, on: int | None
) -> None:
    today = row(engine, "SELECT now() AS now")["now"].astimezone(PACIFIC).replace(hour=12)
    ads = some_ads(today)
    fetched(engine, *ads)
    day = None if on is None else archive_day(today) - on * DAY

    found = catalogue.domain_page(DomainQuery(SHOES, on=day))

    as_of = found.as_of
    assert as_of == (AsOf(archive_day(today)) if day is None else AsOf.past(day))
    total = sum(found.figures.values(), Figures())

    def kinds(one):
        is_running = day is None and one.last_shown and not as_of.has_ended(one.last_shown)
        return [*as_of.categories(one), *([Shown.RUNNING] if is_running else [])]

    by_rows = Counter(kind for one in ads for kind in kinds(one))
    assert {kind: total.of(kind) for kind in Shown if total.of(kind)} == by_rows
    assert total.before + total.new - total.quiet == total.active
    active = {one.advertiser_id for one in ads if Shown.ACTIVE in as_of.categories(one)}
    assert found.active_payers == len(active)
    for payer in found.payers:
        own = [one for one in ads if one.advertiser_id == payer.advertiser_id]
        counted = Counter(kind for one in own for kind in kinds(one))
        figures = payer.figures
        assert {kind: figures.of(kind) for kind in Shown if figures.of(kind)} == counted


@pytest.mark.ci_cases("chosen4")
@pytest.mark.parametrize(
    "chosen",
    [
        {},
        {"shown": Shown.NEW},
        {"shown": Shown.QUIET, "format": AdFormat.TEXT},
        {"shown": Shown.EARLIER, "advertiser_id": "AR1"},
        {"shown": Shown.ALL, "format": AdFormat.IMAGE, "advertiser_id": "AR0"},
    ],
)
def test_a_large_domain_has_the_same_numbers_beside_its_filters_as_a_small_one(
    engine: Engine, catalogue: Catalogue, chosen: dict[str, Any]
) -> None:
    """The numbers of a large domain come from counters, those of a small one from its ads."""
    today = row(engine, "SELECT now() AS now")["now"].astimezone(PACIFIC).replace(hour=12)
    fetched(engine, *some_ads(today))
    query = DomainQuery(SHOES, **chosen)

    small = catalogue.domain_page(query).matches
    large = Catalogue(engine, window=9).domain_page(query).matches

    assert small.has_every_match
    assert set(large.ads) <= set(small.ads)
    assert large.has_every_match is (len(large.ads) == len(small.ads))
    for facet in (Facet.SHOWN, Facet.FORMAT, Facet.ADVERTISER):
        known = {value: count for value, count in small.counts[facet].items() if count}
        assert {value: count for value, count in large.counts[facet].items() if count} == known


def test_a_domain_that_was_never_read_to_its_end_has_only_minimums(
    engine: Engine, catalogue: Catalogue
) -> None:
    lease = lease_of(engine)
    walk(engine, lease, [page(ad(1), ad(2, last_shown=NOON - 9 * DAY))])

    found = catalogue.domain_page(DomainQuery(SHOES))

    assert (found.last_complete, found.months) == (None, {})
    assert found.extent.reason == "unfinished"


def test_the_figures_of_a_domain_are_about_its_last_complete_check(
    engine: Engine, catalogue: Catalogue
) -> None:
    """What nobody has looked for since has not gone quiet."""
    fetched(engine, ad(1, last_shown=NOON))
    run(engine, "UPDATE fetches SET finished_at = :then", then=NOON + DAY)

    found = catalogue.domain_page(DomainQuery(SHOES))

    assert found.as_of == AsOf((NOON + DAY).date())
    assert found.figures[AdFormat.TEXT].active == 1


@pytest.mark.soak
def test_the_listed_ads_are_the_counted_ones(engine: Engine, database_url: str) -> None:
    fetched(engine, ad(1))
    reader = make_engine(database_url, application="test", pool_size=1, read_only=True)
    at_statement: list[int] = []

    def meanwhile(*_statement: object) -> None:
        at_statement.append(len(at_statement))
        fetched(engine, *map(ad, range(len(at_statement) + 1)))

    Catalogue(reader).counts()
    event.listen(reader, "after_cursor_execute", meanwhile)
    found = Catalogue(reader).domain_page(DomainQuery(SHOES))
    reader.dispose()

    assert len(at_statement) > 3
    counted = sum(figures.total for figures in found.figures.values())
    assert (found.ads, len(found.newest), counted) == (1, 1, 1)
