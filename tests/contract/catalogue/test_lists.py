"""The rows of a list: stored summaries say what would be found out, in a few statements."""

from datetime import timedelta
from functools import partial

import pytest
from sqlalchemy import Engine, event, text

from ppcfetch.ad_content.summary import finish_check
from ppcfetch.catalogue.overview import read_domain_overviews
from ppcfetch.catalogue.reader import Catalogue
from ppcfetch.checks.paging.postgres.page_write import PostgresPages
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.rows import ListedDomain, Standing, read_list_rows
from ppcfetch.verdicts import Verdict
from tests.contract.database_rig import stop_at_ceiling
from tests.contract.pages_rig import NOON, ad, lease_of, page, rows, write

AGES: dict[str, dict[str, tuple[int, ...]]] = {
    "shoes": {"AR01": (0, 1, 2), "AR02": (0, 40, 41, 42)},
    "quiet": {"AR01": (40,)},
    "none": {},
}
"""How many days before its check each ad was last shown, by domain and advertiser."""


@pytest.fixture
def _stored(engine: Engine) -> None:
    """Check domains to their end, and put them into list 5 with one that nobody has checked."""
    pages = PostgresPages(engine, partial(finish_check, previews=0, with_countries=False))
    for domain, advertisers in AGES.items():
        now = rows(engine, "SELECT clock_timestamp() AS now")[0]["now"]
        ads = [
            ad(
                number,
                advertiser_id=one,
                advertiser_name=f"{name} Ltd",
                first_shown=NOON,
                last_shown=now - timedelta(days=age),
            )
            for one, name in (("AR01", "Shoes"), ("AR02", "Resale"))
            for number, age in enumerate(advertisers.get(one, ()))
        ]
        write(pages, lease_of(engine, f"{domain}.example"), page(*ads, cursor=None))
    with engine.begin() as connection:
        connection.execute(
            text("INSERT INTO users (id, email, password_hash) VALUES (7, 'a', 'x')")
        )
        connection.execute(text("INSERT INTO lists (id, user_id, name) VALUES (5, 7, 'Shops')"))
        connection.execute(
            text("""
            INSERT INTO list_domains SELECT 5, name || '.example'
            FROM unnest(ARRAY['shoes', 'quiet', 'none', 'unread']) name
        """)
        )


def read(catalogue: Catalogue) -> dict[str, ListedDomain]:
    """Return the rows by the names of their domains."""
    found = catalogue.read(read_list_rows, 5).rows
    return {row.domain.name.removesuffix(".example"): row for row in found}


@pytest.mark.proof
@pytest.mark.usefixtures("_stored")
def test_the_end_of_a_check_stores_what_lists_show(engine: Engine, catalogue: Catalogue) -> None:
    stored = read(catalogue)
    summaries = rows(engine, "SELECT * FROM domain_summaries")
    [overview] = catalogue.read(read_domain_overviews, [DomainName("shoes.example")])
    with engine.begin() as connection:
        connection.execute(text("DELETE FROM domain_summaries"))

    assert len(summaries) == 3
    assert read(catalogue) == stored
    shoes = stored["shoes"]
    assert (shoes.active, shoes.ads, shoes.active_advertiser_count, shoes.advertiser) == (
        4,
        7,
        2,
        "Shoes Ltd",
    )
    assert shoes.verdict is Verdict.OWN
    assert overview.largest_advertiser == "Shoes Ltd"
    assert {name: row.standing for name, row in stored.items()} == {
        "shoes": Standing.ACTIVE,
        "quiet": Standing.QUIET,
        "none": Standing.NONE,
        "unread": Standing.UNREAD,
    }


@pytest.mark.usefixtures("_stored")
def test_somebody_else_who_pays_is_named_first_until_they_have_gone_quiet(
    engine: Engine, catalogue: Catalogue
) -> None:
    with engine.begin() as connection:
        connection.execute(
            text("""
            INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator)
            VALUES ('shoes.example', 'AR02', 'other', 7, true),
                ('quiet.example', 'AR01', 'other', 7, true)
        """)
        )

    found = read(catalogue)

    assert (found["shoes"].advertiser, found["shoes"].is_warning) == ("Resale Ltd", True)
    assert (found["shoes"].active_of_other, found["shoes"].active) == (1, 4)
    assert (found["quiet"].verdict, found["quiet"].is_warning) == (Verdict.OTHER, False)


@pytest.mark.proof
@pytest.mark.usefixtures("_stored")
def test_a_check_that_waits_for_agreement_is_not_running(
    engine: Engine, catalogue: Catalogue
) -> None:
    for name in ("unread", "quiet"):
        lease_of(engine, f"{name}.example")
    stop_at_ceiling(engine, "unread.example")

    found = read(catalogue)

    assert (found["unread"].is_being_checked, found["unread"].awaits_agreement) == (False, True)
    assert (found["quiet"].is_being_checked, found["quiet"].awaits_agreement) == (True, False)


@pytest.mark.soak
@pytest.mark.usefixtures("_stored")
def test_a_long_list_takes_as_many_statements_as_a_short_one(
    engine: Engine, catalogue: Catalogue
) -> None:
    sent: list[str] = []

    def note(_connection: object, _cursor: object, statement: str, *_: object) -> None:
        sent.append(statement)

    event.listen(Engine, "before_cursor_execute", note)
    counts = []
    for size in (0, 3000):
        with engine.begin() as connection:
            connection.execute(
                text("INSERT INTO list_domains SELECT 5, 'x' || generate_series(1, :n)"),
                {"n": size},
            )
        sent.clear()
        assert len(read(catalogue)) == 4 + size
        counts.append(len(sent))

    event.remove(Engine, "before_cursor_execute", note)
    assert counts[0] == counts[1] <= 3
