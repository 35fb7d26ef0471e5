"""Each way to the outside is closed in a drill, and opens when the copy goes live."""

import pytest

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.archive.sources import EMULATOR
from ppcfetch.checks.lifecycle.postgres.auto_pause import GuardedPauses, ReleasePauses
from ppcfetch.pool import Pool
from ppcfetch.settings import load_settings
from ppcfetch.wiring.connections import make_alarms
from ppcfetch.wiring.drill import database_alarm_callback
from ppcfetch.wiring.site import open_site
from tests.contract.notifications.test_receivers import receiver
from tests.contract.operations.test_restore import mark_restored
from tests.support.servers.mail import mailbox
from tests.support.servers.raw_server import serving


@pytest.fixture
def drill(commands):
    mark_restored(commands.database.engine, as_drill=True)
    return commands.database.engine


def test_workers_hold_their_jobs_and_resume_does_not_free_them(drill, commands):
    def holds():
        views = GuardedPauses(drill, EMULATOR), ReleasePauses(drill)
        return {view.pause_of(pool) is not None for view in views for pool in Pool}

    commands.run("resume", "bulk")
    assert holds() == {True}
    commands.run("db", "go-live")
    assert holds() == {True}
    commands.run("db", "dismiss-restore")
    assert holds() == {False}


@pytest.mark.proof
def test_mail_about_accounts_waits(drill, commands):
    queue, sent = AccountMail(drill), []
    queue.request(EmailAddress("eve@mail.example"), is_new=True)

    queue.work(sent.append, "http://localhost")
    assert sent == []
    commands.run("db", "go-live")
    commands.run("db", "dismiss-restore")
    queue.work(sent.append, "http://localhost")
    assert len(sent) == 1


@pytest.mark.proof
def test_the_mail_server_is_not_asked_about_an_address(drill, commands):
    with mailbox(utf8=False) as box:
        settings = load_settings(
            database_url=commands.database_url,
            redis_url=commands.redis_url,
            mail_url=f"smtp://127.0.0.1:{box.port}",
            mail_from="ads@agency.example",
            site_url="http://localhost",
        )
        with open_site(settings, threads=1) as services:
            assert services.can_mail("zoë@mail.example")
            commands.run("db", "go-live")
            assert not services.can_mail("zoë@mail.example")


def test_alarms_are_shown_but_not_sent(drill, commands):
    commands.database.run("INSERT INTO facts VALUES ('last backup', '2020-01-01')")
    with receiver() as (url, received):
        alarms = make_alarms(drill, commands.redis, load_settings(alarm_url=url))

        alarms.watch()
        assert ([alarm.name for alarm in alarms.stored()], received) == (["backup_fails"], [])
        commands.run("db", "go-live")
        alarms.watch()
        assert len(received) == 2  # The second says that the site is closed.


def test_a_database_that_goes_away_is_remembered_as_a_drill(drill, commands):
    with receiver() as (url, received):
        settings = load_settings(alarm_url=url).model_copy(update={"lease_seconds": 0.001})
        note = database_alarm_callback(drill, commands.redis, settings)

        def go_away():
            note("it is down")
            commands.database.run("SELECT pg_sleep(0.002)")
            note("it is down")

        go_away()
        assert received == []
        commands.run("db", "go-live")
        note(None)
        go_away()
        assert len(received) == 1


@pytest.mark.quick_cases("archive verify")
@pytest.mark.parametrize(
    "command",
    [
        "archive probe shop.example",
        "archive verify",
        "archive record shop.example recording.json",
        "mail test ann@mail.example",
        "setup --no-input --email ann@mail.example",
        "doctor",
    ],
)
@pytest.mark.usefixtures("drill")
def test_no_command_connects_to_the_outside(commands, command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    connections = []
    with serving(connections.append) as server:
        place = server.address.removeprefix("http://")
        commands.settings |= {
            "PPCFETCH_SOURCE": "google",
            "PPCFETCH_SOURCE_URL": server.address,
            "PPCFETCH_MAIL_URL": f"smtp://{place}",
            "PPCFETCH_MAIL_FROM": "ads@agency.example",
            "PPCFETCH_SITE_URL": f"https://{place}",
            "PPCFETCH_HTTPS": "true",
        }

        result = commands.run(*command.split())
        assert "db go-live" in f"{result.stdout}{result.exception}"
        assert connections == []
        commands.run("db", "go-live")
        commands.run(*command.split())
        assert connections


@pytest.mark.proof
@pytest.mark.parametrize("command", ["go-live", "dismiss-restore"])
def test_a_database_without_tables_gets_advice(commands, empty_database_url, command):
    commands.database_url = empty_database_url

    assert "ppcfetch db upgrade" in str(commands.run("db", command).exception)
