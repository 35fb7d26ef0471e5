"""A backup in which 0.6.0 has invented price changes opens with the true ones, and sends no others.

That release wrote it on 2 January 2024. tables.example had shown "Theo Side Table - £71", "Darcy
Sofa Bed - £206" and "Theo Side Table - £68", which Ann was told as a cut from £206 to £68. She had
made two report links, the second without both price changes and without "30% Off Boots".

Three cuts at tents.example were still owed to her: "Tents From $80" to $60, "Free Shipping With $50
Purchase" to $30, and "Stoves - $59" to "Hammocks - $29".
"""

import csv
from datetime import UTC, datetime
from pathlib import Path

import pytest
from lxml import html

from tests.contract.over_time.conftest import product  # noqa: F401 - a fixture
from tests.contract.over_time.year.installation import DEFAULTS, Person
from tests.support.logins import as_login
from tests.support.restoring import restore_and_open

pytestmark = pytest.mark.proof

BACKUP = Path(__file__).with_name("0.6.0-offers.backup").read_bytes()
_EVENTS = "SELECT id, position FROM events WHERE id <= :last ORDER BY id"


@pytest.fixture
def site(product):  # noqa: F811
    product.begin(DEFAULTS)
    product.run("DROP SCHEMA public CASCADE")
    product.run("CREATE SCHEMA public")
    product.run("GRANT USAGE ON SCHEMA public TO PUBLIC")
    restore_and_open(product.postgres.url, BACKUP)
    for part in ("site", "workers"):
        as_login(product.postgres.url, part)
    then = datetime(2024, 1, 2, 20, tzinfo=UTC)
    product.run("UPDATE simulated.clock SET ahead = :then - pg_catalog.now()", then=then)
    product.run("UPDATE event_queue SET queued_at = now()")
    product.run("UPDATE subscriptions SET address = :to", to=product.webhook("ann"))
    return product


def rows_of_links(site):
    secrets = site.run("SELECT secret FROM reports ORDER BY id")
    pages = (html.fromstring(site.site.visitor().get(f"/reports/{one}").text) for [one] in secrets)
    return [
        [" ".join(row.text_content().split()) for row in page.xpath("//*[@id='changes']//li")]
        for page in pages
    ]


def test_old_links_and_files_have_the_true_change_and_no_unticked_row(site):
    site.judge_wordings()

    whole, unticked = rows_of_links(site)
    [change] = [row for row in whole if "£68" in row]
    assert "said “Theo Side Table - £68”" in change, "£71 had ended over a week before"
    assert "earlier said “Theo Side Table - £71”" in change
    assert any("began to advertise: “Darcy Sofa Bed - £206”" in row for row in whole)
    assert any("30% Off Boots" in row for row in whole)
    assert [row for row in unticked if any(map(row.count, ("£68", "£206", "Boots")))] == []
    [secret] = site.run("SELECT secret FROM reports ORDER BY id")[1]
    assert "£68" not in site.site.visitor().get(f"/reports/{secret}").text, "nor in a later table"

    ben = Person(site.site, "ben", operator=False)
    site.run("UPDATE lists SET user_id = :ben", ben=ben.id)
    file = ben.get("/lists/1/offers.csv?from=2023-12-07&to=2024-01-01").text
    offers = [row for row in csv.DictReader(file.splitlines()) if row["role"] == "rival"]
    assert {(row["headline"], row["old_headline"]) for row in offers if "£" in row["headline"]} == {
        ("Theo Side Table - £68", "Theo Side Table - £71"),
        ("Theo Side Table - £71", ""),
        ("Darcy Sofa Bed - £206", ""),
    }


def test_only_what_is_owed_and_still_holds_is_sent_and_nothing_is_deleted(site):
    [(last, position)] = site.run("SELECT max(id), max(position) FROM events")
    stored = site.run(_EVENTS, last=last)
    assert site.deliver() == [], "what is owed waits for the new rules"

    site.judge_wordings()

    [(_, notification)] = site.deliver()
    assert "cut a price from $80 to $60" in notification["text"]
    assert "now says “Free Shipping With $30 Purchase”" in notification["text"]
    assert "now advertises: “Hammocks - $29”" in notification["text"]
    assert [one for one in ("$59", "£", "Kayaks") if one in notification["text"]] == []
    assert (site.run(_EVENTS, last=last), site.position()) == (stored, position)
    site.wait(1)
    assert site.send_messages() == []
