"""A restore says what it has brought back, ends all access by token, and loses no later news."""

import json
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from io import BytesIO

import pytest

from ppcfetch.accounts.users import EmailAddress
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database.backup import back_up, restore
from ppcfetch.infrastructure.database.restored import RestoreNotice, is_drill, record_restore
from tests.contract.database_rig import RealRig
from tests.contract.notifications.messages_rig import Reader, new_ad
from tests.support.servers.mail import mailbox
from tests.support.site import ADA, OPERATOR, open_test_site
from tests.support.source import ROOT

pytestmark = pytest.mark.proof

OF_0_9_0 = (ROOT / "tests/contract/releases/0.9.0.backup").read_bytes()
TOPICS = (
    "accounts",
    "passwords",
    "keys",
    "subscriptions",
    "links",
    "Hide names",
    "unlist",
    "forget DOMAIN",
    "joined later",
    "sent again",
)
SHOP = "shop.example"


def mark_restored(engine, *, as_drill=False):
    """Do what a restore does after it has loaded a backup of three days ago."""
    made_at = datetime.now(UTC) - timedelta(days=3)
    with engine.begin() as connection:
        record_restore(
            connection,
            made_at,
            OperatorAction("ann", AuditAction.RESTORE).record,
            as_drill=as_drill,
        )


def backup_of(url):
    file = BytesIO()
    back_up(url, file)
    return file.getvalue()


@pytest.fixture
def site(commands):
    with open_test_site(commands.database_url, commands.redis_url) as site:
        site.clear()
        yield site


def test_the_command_prints_the_checklist_and_records_the_restore(commands, empty_database_url):
    copy = replace(commands, database_url=empty_database_url)

    result = copy.run("restore", "-", content=OF_0_9_0)

    assert result.exit_code == 0
    assert "A backup of 2026-12-31 04:05 UTC was restored on" in result.stdout
    assert [topic for topic in TOPICS if topic not in result.stdout] == []
    with closing(RealRig(empty_database_url)) as database:
        assert database.run("SELECT 1 FROM sessions UNION SELECT 1 FROM password_links") == []
        assert database.run("SELECT target FROM audit WHERE action = 'restore'") == [
            ("backup of 2026-12-31 04:05 UTC",)
        ]
        assert not is_drill(database.engine)
    assert copy.run("restore", "--check", "--drill", "-", content=OF_0_9_0).exit_code == 2


def test_sessions_and_links_end(site):
    ada, link = site.signed_in(), f"/password/{site.services.links.create(ADA.id)}"
    site.services.address_changes.request(ADA.id, EmailAddress("new@mail.example"))
    assert (ada.get("/account").status_code, ada.get(link).status_code) == (200, 200)

    mark_restored(site.engine)

    assert "/login" in ada.get("/account").location
    assert ada.get(link).status_code == 410
    assert site.run("SELECT 1 FROM address_changes UNION SELECT 1 FROM account_mail") == []


def test_doctor_repeats_the_notice_until_it_is_dismissed(commands):
    mark_restored(commands.database.engine)
    doctor = commands.run("doctor")

    assert (doctor.exit_code, "nobody gets in" in doctor.stdout) == (1, True)
    said = str(commands.findings()["restore"])
    assert [topic for topic in (*TOPICS, "3 days old") if topic not in said] == []

    commands.run("db", "dismiss-restore")

    assert "restore" not in commands.findings()


@pytest.mark.soak
def test_a_backup_does_not_bring_back_the_failure_that_it_has_ended(commands, empty_database_url):
    commands.run("db", "record-backup", "--failed", "the disk is full")
    copy = replace(commands, database_url=empty_database_url)

    copy.run("restore", "-", content=backup_of(commands.database_url))

    assert "the disk is full" in commands.run("status").stdout
    assert "the disk is full" not in copy.run("status").stdout


def test_the_console_of_a_drill_asks_for_no_worker(site):
    drill = site.variant(is_drill=True)

    assert "Start one with" in site.signed_in(OPERATOR).get("/ops").text
    assert "Start one with" not in drill.signed_in(OPERATOR).get("/ops").text


@pytest.mark.quick
def test_a_drill_outlasts_its_notice_and_going_live_brings_that_back(commands):
    mark_restored(commands.database.engine, as_drill=True)

    assert [commands.json("db", "dismiss-restore")["changed"] for _ in range(2)] == [True, False]
    assert commands.findings().keys() & {"drill", "restore", "alarm"} == {"drill"}
    assert [commands.json("db", "go-live")["was_drill"] for _ in range(2)] == [True, False]
    assert commands.findings().keys() & {"drill", "restore"} == {"restore"}


def test_a_backup_from_the_future_is_blamed_on_a_clock():
    now = datetime.now(UTC)

    assert "a clock is wrong" in RestoreNotice(now + timedelta(days=1), now).summary


@pytest.mark.parametrize("as_drill", [False, True])
def test_going_live_passes_the_positions_of_a_later_restore(commands, engine, as_drill):
    mark_restored(commands.database.engine, as_drill=as_drill)
    mark_restored(engine)
    with engine.begin() as connection:
        given_out = connection.exec_driver_sql("SELECT next_position()").scalar_one()

    commands.run("db", "go-live")

    assert given_out < commands.database.run("SELECT next_position()")[0][0] < 10**15


def next_numbers(database):
    """Take the next number of each sequence."""
    return dict(
        database.run("SELECT sequencename, nextval(CAST(sequencename AS text)) FROM pg_sequences")
    )


def test_no_number_from_after_the_backup_or_an_earlier_restore_is_given_away(commands, databases):
    backup = backup_of(commands.database_url)
    given_out = next_numbers(commands.database)

    for _restore in range(2):
        url = databases.empty()
        replace(commands, database_url=url).run("restore", "-", content=backup)
        with closing(RealRig(url)) as copy:
            numbers = next_numbers(copy)
        databases.drop(url)

        assert [name for name in given_out if numbers[name] <= given_out[name]] == []
        assert max(numbers.values()) < 2**53
        given_out = numbers


def test_going_live_advances_our_numbers_but_not_those_of_another_program(commands):
    commands.database.run("CREATE TABLE invoices (id integer GENERATED ALWAYS AS IDENTITY)")
    try:
        commands.run("db", "go-live")
        numbers = next_numbers(commands.database)
    finally:
        commands.database.run("DROP TABLE invoices")

    assert numbers.pop("invoices_id_seq") == 1
    assert min(numbers.values()) > 10**14
    job = commands.database.queued()
    assert f" {job} " in commands.run("jobs").stdout


def test_the_backup_of_a_drill_is_restored_for_real(commands, empty_database_url):
    mark_restored(commands.database.engine, as_drill=True)
    copy = replace(commands, database_url=empty_database_url)

    said = copy.json("restore", "-", content=backup_of(commands.database_url))

    assert (said["drill"], len(said["checklist"])) == (False, 8)
    assert "drill" not in copy.findings()


def tell_of_a_stranger(url, redis_url, name, after):
    """Return the API's news after a position, and the IDs of feed entries and mails."""
    with (
        closing(RealRig(url)) as database,
        open_test_site(url, redis_url) as site,
        mailbox() as box,
    ):
        database.run("DELETE FROM subscriptions")
        reader = Reader(database, box.port)
        reader.checked(SHOP, 10, new_ad(1, "Shop", 20, shown=10))
        reader.subscribed()
        reader.checked(SHOP, 0, new_ad(1, "Shop", 20), new_ad(2, name))
        reader.comes_due()
        reader.works()
        key = {"Authorization": f"Bearer {site.services.keys.create(1, 'ours', may_request=False)}"}
        answer = site.visitor().get(f"/api/v1/news?after={after}", headers=key)
        entries = site.visitor().get(f"/domains/{SHOP}/new.json").json["items"]
        return (
            json.loads(answer.text, parse_int=float),
            entries[0]["id"],
            box.mails[0]["Message-ID"],
        )


@pytest.mark.ci_cases("this")
@pytest.mark.parametrize("release", ["this", "0.9.0"])
def test_no_reader_misses_news_however_often_a_backup_is_restored(commands, databases, release):
    content = OF_0_9_0 if release == "0.9.0" else backup_of(commands.database_url)
    drill, first, second = (databases.empty() for _ in range(3))
    restore(drill, BytesIO(content), as_drill=True)
    position, ids = 1000, set()

    for url, stranger in ((first, "Alder"), (second, "Birch"), (drill, "Cedar")):
        if url == drill:
            replace(commands, database_url=drill).run("db", "go-live")
        else:
            restore(url, BytesIO(content))
        replace(commands, database_url=url).run("db", "dismiss-restore", "--keep")
        news, *given = tell_of_a_stranger(url, commands.redis_url, stranger, position)

        assert stranger in str(news["events"])
        assert position < news["position"] < 2**53
        assert ids.isdisjoint(given)
        position, ids = int(news["position"]), {*ids, *given}
