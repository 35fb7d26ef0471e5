"""What the site's pages cost over two million ads beside what they cost over three hundred.

The figures are medians. The first view after a change passes an outline of every ad that was read,
here 2,000 against 300. The page without data is `/terms`.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import cycle
from statistics import median
from time import perf_counter

import psycopg
import pytest
import structlog

from ppcfetch.catalogue.export import ExportSelection, FileFormat, export_ads
from ppcfetch.catalogue.page_token import PageToken
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.results import run_search
from ppcfetch.catalogue.views import AdQuery, AdSort
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.activity import record_activity
from ppcfetch.infrastructure.database.engine import make_engine
from ppcfetch.infrastructure.local_servers.valkey import EmbeddedValkey
from tests.bench.huge import HUGE, SMALL
from tests.support.servers.embedded import libpq
from tests.support.site import ADA, Site, open_test_site
from web.domain_page.cache import PageCache

ROUNDS, ROUNDS_OF_EACH_PAGE = 30, 11
WARM_UP = 3
LIMIT = 48
DEPTHS = 50
MAX_GROWTH, MAX_OVER_BARE, MIN_EXPORT_RATE = 3, 5, 0.4
MAX_CHART_GROWTH = 1.3

type Look = Callable[[], object]


@pytest.fixture(scope="module")
def site(address: str, valkey_server: EmbeddedValkey) -> Iterator[Site]:
    """Return the site, with the chart on both pages."""
    with open_test_site(address, valkey_server.url) as opened:
        user = "INSERT INTO users (id, email, password_hash) VALUES (:id, :email, '')"
        opened.run(f"{user} ON CONFLICT DO NOTHING", id=ADA.id, email=ADA.email)
        for domain in (SMALL, HUGE):
            with opened.engine.begin() as connection:
                record_activity(connection, domain)
            assert 'class="levels"' in opened.visitor().get(f"/domains/{domain}").text
        yield opened


def test_pages_over_two_million_ads_against_pages_over_three_hundred(
    address: str, site: Site
) -> None:
    pairs = zip(looks(address, site, SMALL), looks(address, site, HUGE), strict=True)
    ratios = {}
    for (name, small), (_, huge) in pairs:
        few, many = map(median, times(small, huge, ROUNDS_OF_EACH_PAGE))
        ratios[name] = many / few
        print(f"\npages, {name}: {many / few:.2f} times ({many:.1f} against {few:.1f} ms)")
    assert {name: ratio for name, ratio in ratios.items() if ratio > MAX_GROWTH} == {}


def test_a_years_chart_as_data_for_two_million_ads_against_three_hundred(site):
    get = partial(open_page, site, site.visitor())
    small, huge = (partial(get, f"/api/v1/domains/{name}/running-ads") for name in (SMALL, HUGE))
    few, many = map(median, times(small, huge))

    print(f"\npages, a year's chart: {many / few:.2f} times ({many:.1f} against {few:.1f} ms)")
    assert many / few <= MAX_CHART_GROWTH


def test_a_strangers_view_against_a_page_without_data(site):
    get = partial(open_page, site, site.visitor(), headers={"Accept-Encoding": "gzip"})
    bare, full = map(median, times(partial(get, "/terms"), partial(get, f"/domains/{HUGE}")))

    print(f"\npages, a stranger's view: {full / bare:.2f} times ({full:.1f} against {bare:.1f} ms)")
    assert full / bare < MAX_OVER_BARE


def open_page(site, browser, path, **options):
    """Request a page. A refusal would be quick, and so must not count."""
    for limiter in site.app.extensions["limiter"]:
        limiter.reset()
    response = browser.get(path, **options)
    assert response.status_code == 200, path
    return response


def after_a_change(site, browser, path):
    """Open a page of which nothing can be remembered."""
    site.app.extensions["ppcfetch.pages"] = PageCache(site.services.catalogue)
    return open_page(site, browser, path)


def looks(address: str, site: Site, domain: str) -> Iterator[tuple[str, Look]]:
    """Return each kind of page with what looks at it; every look is at another place."""
    name, catalogue, browser = DomainName(domain), site.services.catalogue, site.visitor()
    largest, smallest = advertisers(address, domain)
    pages = {
        "the page as it is sent": "",
        "new ads, as sent": "?shown=new",
        "a past day, as sent": "?on=2026-02-01",
        "every card, as sent": "?all=ads",
    }
    for kind, arguments in pages.items():
        yield kind, partial(open_page, site, browser, f"/domains/{domain}{arguments}")
    yield "signed in, as sent", partial(open_page, site, site.signed_in(), f"/domains/{domain}")
    uncached = {
        "after a change": "",
        "earlier ads": "?shown=earlier",
        "one format": "?format=image",
        "the largest advertiser": f"?advertiser={largest}",
        "a small advertiser": f"?advertiser={smallest}",
    }
    for kind, arguments in uncached.items():
        yield kind, partial(after_a_change, site, browser, f"/domains/{domain}{arguments}")
    for sort in AdSort:
        deep = cycle(marks(address, domain, sort))
        listed = AdQuery(name, sort=sort)
        yield f"deep by {sort.value}", partial(older, catalogue, listed, deep)
        yield f"back by {sort.value}", partial(newer, catalogue, listed, deep)
    yield "progress", partial(catalogue.state, name)
    yield (
        "words in ads",
        partial(catalogue.read, run_search, SearchWords.parse(f"jackets domain:{domain}"), LIMIT),
    )


def older(catalogue: Catalogue, query: AdQuery, deep: Iterator[str]) -> object:
    """Page on from the next mark."""
    return catalogue.ads(replace(query, after=next(deep)), LIMIT)


def newer(catalogue: Catalogue, query: AdQuery, deep: Iterator[str]) -> object:
    """Page back from the next mark."""
    return catalogue.ads(replace(query, before=next(deep)), LIMIT)


def advertisers(address: str, domain: str) -> tuple[str, str]:
    """Return the advertiser with the most ads and one with the fewest."""
    query = "SELECT advertiser_id FROM domain_advertisers WHERE domain = %s ORDER BY ads DESC, 1"
    with psycopg.connect(libpq(address)) as connection:
        rows = connection.execute(query, [domain]).fetchall()
    return rows[0][0], rows[-1][0]


def marks(address: str, domain: str, sort: AdSort) -> Sequence[str]:
    """Return marks at all depths with a whole page on either side, deep and shallow in turn."""
    query = f"""
        SELECT {sort.value}, advertiser_id, creative_id FROM (
            SELECT {sort.value}, advertiser_id, creative_id, count(*) OVER () AS n,
                row_number() OVER (ORDER BY {sort.value} DESC) AS place
            FROM ads WHERE domain = %(domain)s
        ) ads
        WHERE place > 60 AND place < n - 60
            AND place %% greatest((n - 120) / %(depths)s, 1) = 0
        ORDER BY md5(creative_id)
    """  # noqa: S608 - our own names
    with psycopg.connect(libpq(address)) as connection:
        found = connection.execute(query.encode(), {"domain": domain, "depths": DEPTHS}).fetchall()
    return [PageToken(sort, *row).encoded() for row in found]


def times(small: Look, huge: Look, rounds: int = ROUNDS) -> tuple[list[float], list[float]]:
    """Return milliseconds of both, in turn, so that whatever slows the machine slows both."""
    structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
    pairs = [(spent(small), spent(huge)) for _ in range(WARM_UP + rounds)][WARM_UP:]
    return [few for few, _ in pairs], [many for _, many in pairs]


def spent(look: Look) -> float:
    """Return the milliseconds of one look."""
    begun = perf_counter()
    look()
    return (perf_counter() - begun) * 1000


def test_an_export_of_two_million_ads_against_copy(address: str) -> None:
    """One pair of times is noisy, so the median of three pairs counts."""
    engine = make_engine(address, application="bench", pool_size=1, read_only=True)
    rates, first, largest = [], 0.0, 0
    for _pair in range(3):
        with psycopg.connect(libpq(address)) as server, server.cursor() as cursor:
            start = perf_counter()
            with cursor.copy(
                "COPY (SELECT * FROM ads WHERE domain = %s) TO STDOUT", [HUGE]
            ) as rows:
                assert sum(map(len, rows))
            copied = perf_counter() - start
        start, first = perf_counter(), 0.0
        for part in export_ads(engine, ExportSelection(DomainName(HUGE)), FileFormat.CSV):
            first = first or perf_counter() - start
            largest = max(largest, len(part))
        rates.append(copied / (perf_counter() - start))
    engine.dispose()
    print(
        f"\npages, export: {median(rates):.2f} of the rate of COPY, first part after"
        f" {first * 1000:.0f} ms, {largest / 2**20:.1f} MiB held at most"
    )
    assert median(rates) > MIN_EXPORT_RATE
