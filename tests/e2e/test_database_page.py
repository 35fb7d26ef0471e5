"""The statements in docs/database.md do what the page says."""

import io
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import psycopg
import pytest
from bs4 import BeautifulSoup
from psycopg.rows import TupleRow

from ppcfetch.infrastructure.database.backup import back_up, restore
from ppcfetch.infrastructure.database.migrate import upgrade
from ppcfetch.wiring.demo_shops import DEMO_RIVALS
from tests.e2e.deployment import Deployment
from tests.support.partitioning import STEPS, take_step
from tests.support.servers.embedded import libpq
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

PAGE = (Path(__file__).parents[2] / "docs/database.md").read_text("utf-8")
*QUERIES, PRICE_CHANGES, PAST_DAYS, CREATE_LOGIN = re.findall(r"```sql\n(.*?)```", PAGE, re.DOTALL)
GRANT = "".join(re.findall(r"GRANT [^;]*;", CREATE_LOGIN))
AD_TABLES = {
    "domains",
    "advertisers",
    "domain_advertisers",
    "ads",
    "ad_content",
    "events",
    "phrases",
}
DOMAIN = DEMO_RIVALS[0]

SELECT_READABLE = """
SELECT relname FROM pg_class
WHERE relnamespace = 'public'::regnamespace AND has_any_column_privilege(oid, 'SELECT')
"""
SELECT_WRITABLE = """
SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND (
    has_table_privilege(oid, 'DELETE, TRUNCATE, TRIGGER')
    OR has_any_column_privilege(oid, 'INSERT, UPDATE')
)
UNION SELECT proname FROM pg_proc WHERE prosecdef AND has_function_privilege(oid, 'EXECUTE')
"""
WRITE_THROUGH_TRIGGER = """
CREATE TEMPORARY TABLE own (id int, domain text);
CREATE TRIGGER own AFTER INSERT ON own FOR EACH ROW EXECUTE FUNCTION note_revised_event('event:')
"""
SELECT_UNFINISHED = """
SELECT 1 FROM jobs WHERE state IN ('queued', 'running')
UNION SELECT 1 FROM preview_backlog WHERE due_at <= now()
"""


def as_owner(url: str, statements: str) -> None:
    with psycopg.connect(libpq(url)) as connection:
        connection.execute(statements.encode())


def as_analyst(url: str, query: str) -> list[TupleRow]:
    with psycopg.connect(libpq(url), user="analyst", password="any") as connection:
        return connection.execute(query.encode()).fetchall()


def readable_tables(url: str) -> set[str]:
    return {name for (name,) in as_analyst(url, SELECT_READABLE)}


@pytest.fixture(autouse=True)
def _analyst(database_url: str) -> Iterator[None]:
    as_owner(database_url, f"{CREATE_LOGIN} ALTER ROLE analyst PASSWORD 'any'")
    yield
    as_owner(database_url, "DROP OWNED BY analyst; DROP ROLE analyst")


def check_a_demo_shop_and_its_advertiser(deployment: Deployment) -> None:
    deployment.start_archive("--demo")
    deployment.add_ad(DOMAIN, "Boots for Any Day", days_ago=1)  # a new ad, whatever the date
    deployment.settings |= {"PPCFETCH_PREVIEWS": "40", "PPCFETCH_SWEEP_SECONDS": "0.2"}
    deployment.start_worker("interactive")
    deployment.start_worker("bulk")
    deployment.ask(DOMAIN)
    deployment.wait_for_end(DOMAIN)
    advertiser = deployment.one("SELECT advertiser_id FROM domain_advertisers ORDER BY ads LIMIT 1")
    deployment.ask(advertiser)
    deployment.wait_for_end(advertiser)
    wait_until(lambda: not deployment.query(SELECT_UNFINISHED), describe="the words are read")


@pytest.mark.soak
def test_the_queries_give_an_analyst_the_figures_of_the_site(deployment: Deployment) -> None:
    check_a_demo_shop_and_its_advertiser(deployment)
    headers = {"Authorization": f"Bearer {deployment.visitor().create_key()}"}

    def from_site(path: str = "", **query: str) -> Any:
        address = f"{deployment.site}/api/v1/domains/{DOMAIN}{path}"
        return httpx.get(address, params=query, headers=headers, timeout=60).json()

    def ads_on_site(shown: str, **query: str) -> list[dict[str, Any]]:
        page = from_site("/ads", shown=shown, **query)
        return [*page["ads"], *(ads_on_site(shown, after=page["next"]) if page["next"] else [])]

    payers, new_ads, headlines, domains = (as_analyst(deployment.database, sql) for sql in QUERIES)

    site = from_site()
    assert deployment.one("SELECT count(*) FROM ads") > site["ads"]  # some are stored twice
    assert domains == [(DOMAIN, site["ads"], len(site["advertisers"]))]
    running = Counter(ad["advertiser_id"] for ad in ads_on_site("running"))
    assert running.total() == site["running_ads"] > 0
    assert sorted(payers) == sorted(
        (payer["advertiser_id"], payer["advertiser"], payer["ads"], running[payer["advertiser_id"]])
        for payer in site["advertisers"]
    )
    assert len(new_ads) == site["new"] > 0
    assert {(ad, str(day), headline) for ad, day, headline in new_ads} == {
        (ad["ad_id"], ad["first_shown"], ad["headline"]) for ad in ads_on_site("new")
    }
    active_ads = ads_on_site("active")
    assert len(active_ads) == site["active"]
    assert headlines
    assert dict(headlines) == Counter(ad["headline"] for ad in active_ads if ad["headline"])

    page = BeautifulSoup(httpx.get(f"{deployment.site}/domains/{DOMAIN}", timeout=60).text, "lxml")
    weeks = page.select(".as-table tbody tr")
    charted = {
        tuple(re.findall(r"\b\w{1,3}", week.th.text)[:2]): int(week.td.text) for week in weeks
    }
    past_days = as_analyst(deployment.database, PAST_DAYS)
    counted = {(str(day.day), f"{day:%b}"): ads for day, ads in past_days}
    days = charted.keys() & counted.keys()
    assert len(days) >= 7
    assert [counted[day] for day in days] == [charted[day] for day in days]


def test_an_analyst_finds_a_price_cut_but_no_hidden_name(deployment: Deployment) -> None:
    ad = deployment.add_ad("oak.example", "Ann Oak Tents $80", days_ago=60, advertiser="Ann Oak")
    deployment.check("oak.example")
    deployment.edit_ad(ad, "Ann Oak Tents $60")
    deployment.check("oak.example")

    [change] = as_analyst(deployment.database, PRICE_CHANGES.replace(DOMAIN, "oak.example"))

    assert change[1:] == ("price_cut", "Ann Oak Tents $80", "Ann Oak Tents $60")
    assert "cut a price from $80 to $60" in deployment.latest("oak.example")
    deployment.execute("UPDATE advertisers SET hidden = true")
    assert "Ann" not in str([deployment.query(f"TABLE {table}") for table in ("events", "phrases")])


@pytest.mark.parametrize("owner", ["empty_database_url", "plain_url"])
def test_the_analyst_changes_nothing_also_after_a_restore(database_url, owner, request) -> None:
    """The owner of the first database is a superuser, and that of the second is not."""
    backup, url = io.BytesIO(), request.getfixturevalue(owner)
    back_up(database_url, backup)
    restore(url, io.BytesIO(backup.getvalue()))
    as_owner(url, GRANT)
    try:
        assert as_analyst(url, SELECT_WRITABLE) == []
        for statement in (
            "SELECT hide_in_drafts('AR1')",
            "SELECT note_revised_claim('oak.example', 'event:1')",
            WRITE_THROUGH_TRIGGER,
        ):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                as_analyst(url, statement)
    finally:
        as_owner(url, "REVOKE ALL ON ALL TABLES IN SCHEMA public FROM analyst")


def test_partitioning_names_what_it_would_strand(database_url: str) -> None:
    as_owner(
        database_url,
        """CREATE SCHEMA own CREATE VIEW newest AS SELECT * FROM ads CREATE TABLE notes (
            a text, b text, c text, CONSTRAINT of_ad FOREIGN KEY (a, b, c) REFERENCES ads
        )""",
    )
    take_step(database_url, "prepare")
    take_step(database_url, "copy")

    with pytest.raises(psycopg.Error, match=r"key of_ad of own\.notes, the view own\.newest"):
        take_step(database_url, "swap")

    as_owner(database_url, "DROP SCHEMA own CASCADE")
    take_step(database_url, "swap")


def test_the_analyst_reads_only_the_ads_also_after_an_upgrade(database_url: str) -> None:
    assert readable_tables(database_url) == AD_TABLES

    upgrade(database_url)  # applies ppcfetch's own grants again

    assert readable_tables(database_url) == AD_TABLES
    for statement in (
        "SELECT email FROM users",
        "SELECT asked_by FROM fetches",
        "SELECT requester FROM jobs",
        "SELECT only_warns FROM events",
        "DELETE FROM ads",
    ):
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            as_analyst(database_url, statement)


def test_the_grant_must_be_repeated_after_a_restore_but_not_after_partitioning(
    database_url: str, empty_database_url: str
) -> None:
    backup, restored = io.BytesIO(), empty_database_url
    back_up(database_url, backup)
    restore(restored, io.BytesIO(backup.getvalue()))
    try:
        assert readable_tables(restored) == set()
        as_owner(restored, GRANT)
        assert readable_tables(restored) == AD_TABLES

        for step in STEPS:
            take_step(restored, step)
        assert as_analyst(restored, "SELECT count(*) FROM ads") == [(0,)]
    finally:
        as_owner(restored, "DROP OWNED BY analyst")
