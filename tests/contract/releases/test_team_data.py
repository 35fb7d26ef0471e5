"""A team's backup and data folder of 0.5.0 open whole, and the news that was owed arrives.

That release wrote the backup on the third Sunday of the month in `tests/browser/test_agency.py`,
the evening before the weekly e-mails. Ben had also saved an ad and made two report links, and Ann
a CSV address.
"""

import csv
import gzip
from io import BytesIO

import psycopg
import pytest

from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import _copy_all
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.wiring.local_stack import free_port
from tests.contract.releases.test_data import assert_every_row_is_stored, tables
from tests.contract.releases.test_upgrade import ANY_CLOCK, FOLDER
from tests.e2e.deployment import Deployment
from tests.e2e.loopback import ask
from tests.e2e.test_up import up
from tests.e2e.visitor import Visitor
from tests.support.restoring import restore_and_open
from tests.support.servers.chosen import ChosenPostgres
from tests.support.servers.clocked import clocked_postgres
from tests.support.servers.embedded import libpq, short_folder
from tests.support.servers.mail import mailbox
from tests.support.site import PASSWORD
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

BACKUP = (FOLDER / "0.5.0-agency.backup").read_bytes()
ROWS = {
    name: [dict(zip(columns, row.split("\t"), strict=True)) for row in rows]
    for name, columns, rows in tables(BACKUP)
}
MADE_BY_PEOPLE = {
    *("users", "lists", "list_domains", "list_watches", "list_alerts", "verdicts"),
    *("saved_ads", "reports", "report_choices", "offer_links"),
}
ANN, BEN = "ann@agency.example", "ben@agency.example"
MONDAY = "2026-11-16 12:00:00"
PERIOD = {"from": "2026-11-01", "to": "2026-11-15"}
SALE, NOTE = "Spring Sale: 40% Off", "Their deepest discount so far"
OWED = ("£39", "£29", "ads removed", "rook-spokes.example", "Puffin Clogs Ltd")
TOLD = "Kestrel Deals Ltd"
"""A rival's new advertiser, of whom the e-mails of the week before told."""


def missing(text, *words):
    return [word for word in words if word not in text]


def assert_the_team_and_its_clients_see_everything(site):
    ben = Visitor(site)
    try:
        ben.log_in(BEN, PASSWORD)
        lists, tern = ben.get("/lists").text, ben.get("/lists/1").text
    finally:
        ben.close()
    assert missing(lists, "Tern Boots", "Dunlin Tea", "Avocet Bikes") == []
    assert missing(tern, "wren-wool.example", NOTE) == []

    first, second = (ask(f"{site}/reports/{row['secret']}").text for row in ROWS["reports"])
    assert missing(first, SALE, NOTE) == []
    assert missing(second, " cut", "from £39 to £29") == []

    [address] = ROWS["offer_links"]
    offers = ask(f"{site}/reports/{address['secret']}/offers.csv", params=PERIOD).text
    values = [(row["old_value"], row["value"]) for row in csv.DictReader(offers.splitlines())]
    assert ("39", "29") in values


def test_a_backup_opens_whole_and_the_news_that_was_owed_arrives_once(redis_url, tmp_path):
    with (
        short_folder() as folder,
        clocked_postgres(folder / "postgres", MONDAY) as server,
        mailbox() as box,
    ):
        restore_and_open(server.url, BACKUP)
        deployment = Deployment(tmp_path, server.url, redis_url, program=("-c", ANY_CLOCK))
        deployment.settings |= {
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": "http://127.0.0.1",
        }
        try:
            deployment.start_archive()
            deployment.start_worker()
            deployment.start_worker("bulk")
            deployment.start_site()
            sent = "SELECT bool_and(sent_at >= %s::timestamp AT TIME ZONE 'UTC') FROM subscriptions"
            wait_until(lambda: deployment.one(sent, MONDAY), describe="the weekly e-mails are sent")

            assert_the_team_and_its_clients_see_everything(deployment.site)
        finally:
            deployment.stop()

    assert sorted(mail["To"] for mail in box.mails) == [ANN, BEN]
    for mail in box.mails:
        text = mail.get_body(["plain"]).get_content()
        assert missing(text, *OWED) == []
        assert f"new advertiser, {TOLD}" not in text


def test_up_opens_a_data_folder_whole():
    """The pools are paused, because today's checks would find none of these ads."""
    port = free_port()
    with short_folder() as folder:
        with ChosenPostgres(folder / "var/postgres") as server:
            migrate.upgrade(server.url, to="0042")
            with (
                maintenance_engine(server.url).begin() as connection,
                gzip.GzipFile(fileobj=BytesIO(BACKUP)) as lines,
            ):
                lines.readline()
                _copy_all(connection, lines)
                connection.exec_driver_sql(
                    "INSERT INTO pauses (pool, paused_by) VALUES ('interactive', ''), ('bulk', '')"
                )

        with up(folder, port) as started:
            started.wait_until_ready()
            # So old a link has no stored page, and needs figures that a worker must first derive.
            link = f"http://127.0.0.1:{port}/reports/{ROWS['reports'][1]['secret']}"
            wait_until(
                lambda: "from £39 to £29" in ask(link).text,
                describe="the link has its cut",
                rest=2.5,
            )

            assert_the_team_and_its_clients_see_everything(f"http://127.0.0.1:{port}")
            with psycopg.connect(libpq(running.find(folder / "var").database)) as connection:
                others = ROWS.keys() - MADE_BY_PEOPLE - {"ads", "events"}
                assert_every_row_is_stored(connection, BACKUP, but=others, empty=others)
