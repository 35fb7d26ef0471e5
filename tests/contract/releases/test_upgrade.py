"""The data of an agency that used 0.3.0 opens whole, and nobody is told again what they know.

That release wrote the backup from the emulator of 2026-12-25, after it had sent every message. It
has a list, verdicts, a brand alert, a report link, two subscriptions, and a table of the operator.
The backup of a later release is the same data, after that release's workers have worked on it.
"""

import os
from importlib.metadata import version
from io import BytesIO
from pathlib import Path

import psycopg
import pytest

from ppcfetch.infrastructure.database.backup import back_up, restore, verify
from ppcfetch.wiring.local_stack import free_port
from tests.browser.test_brand_alerts import settle
from tests.contract.releases.test_data import assert_every_row_is_stored, tables
from tests.e2e.deployment import Deployment
from tests.e2e.visitor import PASSWORD
from tests.support.restoring import restore_and_open
from tests.support.servers.clocked import clocked_postgres
from tests.support.servers.embedded import Databases, libpq, short_folder, tune
from tests.support.servers.mail import mailbox
from tests.support.site import ADDRESS, open_test_site, send
from tests.support.waiting import wait_until

pytestmark = pytest.mark.proof

FOLDER = Path(__file__).parent
BACKUP = (FOLDER / "0.3.0.backup").read_bytes()
SINCE = sorted(set(FOLDER.glob("*.backup")) - {FOLDER / "0.2.0.backup"})
DERIVED = {"domain_summaries", "revisions"}
"""Tables that migrations mark to be computed again."""
SOON_AFTER = "2026-12-25 21:00:00"
"""The database's time. Later on, checks would be due and the backup's news would be too old."""
ANY_CLOCK = """
import datetime, runpy
from ppcfetch.operations.servers import finding
finding.MAX_OFFSET_TO_WORK_WITH = datetime.timedelta.max
runpy.run_module("ppcfetch", run_name="__main__")
"""
"""Workers go by the database's time, but refuse to start if it is far from their own."""


@pytest.fixture(scope="module")
def databases():
    with short_folder() as folder, clocked_postgres(folder / "postgres", SOON_AFTER) as server:
        tune(server)
        yield Databases(server)


@pytest.fixture
def restored(empty_database_url):
    made = restore_and_open(empty_database_url, BACKUP)
    assert made.left_out == ("my_notes", "my_notes_id_seq")
    return empty_database_url


def test_every_row_is_restored_and_shown(restored, redis_url):
    with psycopg.connect(libpq(restored)) as connection:
        assert_every_row_is_stored(connection, BACKUP, but={"my_notes", *DERIVED})
    with open_test_site(restored, redis_url) as site:
        ann = site.visitor()
        send(ann, "/login", email="ann@mail.example", password=PASSWORD)
        [report] = site.run("SELECT secret FROM reports")

        assert "tiny-teapot.example" in ann.get("/lists/1").text
        assert "Summit &amp; Sons Resale" in ann.get(ADDRESS).text
        assert "Harbour Peak" in ann.get("/brands/bluebird-outdoor.example").text
        assert ann.get("/messages").text.count("By e-mail") >= 2
        assert "Bluebird Outdoor" in site.visitor().get(f"/reports/{report.secret}").text
        entries = ann.get(f"{ADDRESS}/new.json").json["items"]
        assert entries
        assert all(entry["id"] == entry["url"] for entry in entries), "as readers know them"


def test_workers_finish_what_was_waiting_and_send_no_old_news(restored, redis_url, tmp_path):
    deployment, port = (
        Deployment(tmp_path, restored, redis_url, program=("-c", ANY_CLOCK)),
        free_port(),
    )
    deployment.archive = f"http://127.0.0.1:{port}"
    deployment.query("DELETE FROM pauses RETURNING 1")
    with mailbox() as box:
        deployment.settings |= {
            "PPCFETCH_MAIL_URL": f"smtp://127.0.0.1:{box.port}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": "http://127.0.0.1",
            "PPCFETCH_PREVIEWS": "3",
        }
        try:
            archive = deployment.command("archive", "serve", f"--port={port}", "--today=2026-12-25")
            wait_until(lambda: archive.events("emulator.ready"), describe="the emulator listens")
            deployment.start_worker()
            deployment.start_worker("bulk")
            deployment.wait_for_end("ads-3.example")
            settle(deployment)
            deployment.query("UPDATE subscriptions SET next_at = now() RETURNING 1")
            digest = "SELECT next_at > now() FROM subscriptions WHERE rhythm = 'daily'"
            wait_until(lambda: deployment.one(digest), describe="the daily message was due")
            settle(deployment)
            assert [mail["Subject"] for mail in box.mails] == []

            untold = "next_at = now(), told_until = told_until - interval '1 day'"
            deployment.query(f"UPDATE subscriptions SET {untold} RETURNING 1")  # noqa: S608 - our own
            wait_until(lambda: box.mails, describe="news that was not told is sent")

            named = deployment.one("SELECT max(advertiser_id) FROM advertisers WHERE name <> ''")
            assert deployment.run("hide", named)[0] == 0
        finally:
            deployment.stop()

    written = BytesIO()
    assert back_up(restored, written).rows == verify(BytesIO(written.getvalue())).rows
    ours = FOLDER / f"{version('ppcfetch')}.backup"
    if os.environ.get("RELEASE") and not ours.exists():
        ours.write_bytes(written.getvalue())


@pytest.mark.parametrize("file", SINCE, ids=lambda file: file.stem)
def test_the_backup_of_each_release_is_restored_whole(file, empty_database_url):
    content = file.read_bytes()
    empty = {name for name, _, rows in tables(content) if not rows}

    restore(empty_database_url, BytesIO(content))

    with psycopg.connect(libpq(empty_database_url)) as connection:
        assert_every_row_is_stored(
            connection, content, but={"my_notes", *DERIVED}, empty=empty, hidden="Velvet Badger Ltd"
        )
