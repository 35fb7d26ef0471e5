"""Finding domains and advertisers by their names, on the real database."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from sqlalchemy import Connection, Engine, text

from ppcfetch.catalogue.search.names import find_advertisers, find_domains, similar_domains
from ppcfetch.catalogue.search.query import SearchWords
from ppcfetch.catalogue.search.results import run_search
from ppcfetch.checks.lifecycle.check import CheckReason
from ppcfetch.checks.lifecycle.postgres.bulk_request import BulkChecks, BulkRequest
from ppcfetch.checks.lifecycle.postgres.checks import PostgresChecks
from ppcfetch.checks.lifecycle.request import CheckRequest
from ppcfetch.domains.domain_name import DomainName

pytestmark = pytest.mark.proof

STORED = """
INSERT INTO domains (domain, title, ads) VALUES
    ('bluebird-outdoor.example', NULL, 1200), ('bluebird.example', NULL, 3),
    ('xn--bcherstube-9db.example', 'bücherstube.example', 40), ('nike.example', NULL, 900),
    ('nine.example', NULL, 0), ('nike-shoes.example', NULL, 5000);
INSERT INTO advertisers (advertiser_id, name) VALUES
    ('AR1', 'Summit & Sons Resale'), ('AR2', '楽天グループ株式会社'), ('AR3', NULL),
    ('AR4', 'Resale Rebels');
INSERT INTO domain_advertisers (domain, advertiser_id, ads) VALUES
    ('bluebird.example', 'AR4', 3), ('bluebird-outdoor.example', 'AR1', 14),
    ('nike.example', 'AR1', 20);
INSERT INTO ad_content (domain, advertiser_id, creative_id, headline, search) VALUES
    ('nike.example', 'AR1', 'CR1', 'Free Returns!', to_tsvector('simple', 'free returns'));
"""


@pytest.fixture
def stored(engine: Engine) -> Iterator[Connection]:
    with engine.connect() as connection:
        connection.execute(text(STORED))
        yield connection


@pytest.mark.parametrize(
    ("words", "found"),
    [
        ("outdoor", ["bluebird-outdoor.example"]),
        ("Blue", ["bluebird-outdoor.example", "bluebird.example"]),
        ("bluebird", ["bluebird.example", "bluebird-outdoor.example"]),
        ("bluebird outdoor", ["bluebird-outdoor.example"]),
        ("büch", ["xn--bcherstube-9db.example"]),
        ("xn--bch", ["xn--bcherstube-9db.example"]),
        ("ni", ["nike-shoes.example", "nike.example", "nine.example"]),
        ("%", []),
    ],
)
def test_domains_are_found_by_any_part_of_their_name(
    stored: Connection, words: str, found: list[str]
) -> None:
    assert [hit.domain.name for hit in find_domains(stored, words, 8)] == found


@pytest.mark.parametrize(
    ("words", "found"),
    [
        ("resale", [("AR1", 34, 2), ("AR4", 3, 1)]),
        ("& sons", [("AR1", 34, 2)]),
        ("su", [("AR1", 34, 2)]),
        ("楽天", [("AR2", 0, 0)]),
        ("株式", [("AR2", 0, 0)]),
    ],
)
def test_advertisers_are_found_by_any_part_of_their_name(
    stored: Connection, words: str, found: list[tuple[str, int, int]]
) -> None:
    hits = find_advertisers(stored, words, 8)

    assert [(hit.advertiser_id, hit.ads, hit.domains) for hit in hits] == found


@pytest.mark.quick_cases("bluebrid-outdor-bluebird-outdoor.example")
@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("blubird-outdoor.example", "bluebird-outdoor.example"),
        ("bluebrid-outdor", "bluebird-outdoor.example"),
        ("bluebird-outdoor,example", "bluebird-outdoor.example"),
        ("bücherstub", "xn--bcherstube-9db.example"),
        ("nkie.com", "nike.example"),
        ("shoes.com", None),
    ],
)
def test_a_misspelled_domain_is_recognized(
    stored: Connection, typed: str, meant: str | None
) -> None:
    found = [hit.domain.name for hit in similar_domains(stored, typed, 1)]

    assert found == ([meant] if meant else [])


@pytest.mark.ci_cases("sumit resale-summit resale")
@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("sumit resale", "summit resale"),
        ("free retvrns", "free returns"),
        ("resale rebles", "resale rebels"),
        ("free returns", None),
        ("zebra 'quotes' !", None),
    ],
)
def test_misspelled_words_of_ads_and_names_are_corrected(
    stored: Connection, typed: str, meant: str | None
) -> None:
    assert run_search(stored, SearchWords.parse(typed), 8).rephrased == meant


def test_a_requested_domain_is_stored_with_the_name_that_people_write(engine: Engine) -> None:
    domains = [DomainName("xn--bcherstube-9db.example"), DomainName("shop.example")]

    for domain in domains:
        PostgresChecks(engine, 10).request(CheckRequest(domain, CheckReason.COMMAND))
    more = [DomainName("xn--mnchen-3ya.example")]
    BulkChecks(engine, 10).request_checks(
        more, BulkRequest(CheckReason.IMPORT, timedelta(0), "list")
    )

    with engine.connect() as connection:
        titles = connection.execute(text("SELECT title FROM domains ORDER BY domain")).scalars()
        assert list(titles) == [None, "bücherstube.example", "münchen.example"]
