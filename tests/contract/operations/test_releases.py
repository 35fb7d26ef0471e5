"""Commands and alarms name the releases that run, and say what to do about the older ones."""

import psycopg
import pytest

from ppcfetch.accounts.account_mail import AccountMail
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.errors import ReleaseOutdated
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.infrastructure.database.releases import (
    THIS_RELEASE,
    read_oldest_release,
    with_release,
)
from ppcfetch.operations.alarms import Alarms
from ppcfetch.operations.idleness import skippable_alarms
from ppcfetch.operations.public_status import read_status
from ppcfetch.operations.running_releases import SITE_CONNECTION
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.postgres.sweep import register_worker, unregister_worker
from ppcfetch.queue.redis.consumers import this_process
from tests.contract.database_rig import LEASE
from tests.contract.operations.test_alarms import all_causes, problems
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

NEEDS_A_LATER_RELEASE = """
INSERT INTO facts VALUES ('oldest release', '{"version": "99.0.0", "revision": "9999"}')
ON CONFLICT (name) DO UPDATE SET value = excluded.value
"""
NEEDS_0_17 = NEEDS_A_LATER_RELEASE.replace("99.0.0", "0.17.0").replace("9999", "0084")
NEEDS_0_16 = NEEDS_A_LATER_RELEASE.replace("99.0.0", "0.16.3").replace("9999", "0083")
OLDER = "0.16.3 schema 0083"
OURS = LeaseHolder("bulk.1", this_process("alder"))


def worker_of(release):
    return LeaseHolder("bulk.2", f"birch pid 7 release {release} 0123abcd")


def start(commands, *workers):
    for worker in workers:
        register_worker(commands.database.engine, worker, LEASE)


def site(url, name=f"{SITE_CONNECTION} {OLDER} birch"):
    """Connect as a site does; by default, as one of an older release."""
    return psycopg.connect(libpq(url), application_name=name)


def test_the_schema_needs_0_17_0(databases):
    url = databases.migrated()
    with maintenance_engine(url).connect() as connection:
        assert read_oldest_release(connection).version == "0.17.0"
    databases.drop(url)


@pytest.mark.soak
def test_one_release_is_no_problem_whatever_folder_it_is_in(commands):
    start(commands, OURS, worker_of(f"{THIS_RELEASE.version}-a b schema {THIS_RELEASE.revision}"))
    with site(commands.database_url, with_release(SITE_CONNECTION)):
        assert commands.findings()["releases"]["found"] == f"only {THIS_RELEASE} runs"
        assert "releases" not in commands.run("status").stderr
        assert commands.run("db", "upgrade").stderr == ""
        assert "mixed_releases" in skippable_alarms(commands.database.engine)


def test_a_rollback_of_all_processes_is_not_mixed(commands):
    commands.database.run(NEEDS_0_16)
    start(commands, worker_of("0.16.3-342f52e3 schema 0083"))
    with site(commands.database_url):
        assert commands.findings()["releases"]["verdict"] == "good"


def test_status_and_doctor_name_an_old_site_beside_new_workers(commands):
    start(commands, OURS)
    with site(commands.database_url):
        status, finding = commands.run("status"), commands.findings()["releases"]

    assert (status.exit_code, finding["verdict"]) == (0, "warn")
    for said in (status.stderr, finding["found"]):
        assert f"{OLDER} (site on birch" in said
        assert f"{THIS_RELEASE} (worker bulk.1 on alder pid " in said


def test_mixed_releases_become_an_alarm_after_a_day(commands):
    database, old = commands.database, worker_of(OLDER)
    database.run(NEEDS_0_16)
    alarms = Alarms(database.engine, all_causes(commands), grace_period=LEASE)
    start(commands, OURS, old)
    assert list(problems(commands)) == ["mixed_releases"]

    def after(time):
        database.run("UPDATE alarms SET since = since - CAST(:time AS interval)", time=time)
        alarms.watch()
        return [alarm.message for alarm in alarms.current()]

    assert after("0 hours") == after("23 hours") == []
    [message] = after("1 hour")
    assert f"{OLDER} (worker bulk.2 on birch pid 7)" in message
    with database.engine.connect() as connection:
        assert not read_status(connection).has_alarm, "checks take no longer"

    unregister_worker(database.engine, old)
    assert after("0 hours") == []


@pytest.mark.quick_cases("too old")
@pytest.mark.parametrize(
    ("needs", "release", "advice", "is_alarm"),
    [
        (NEEDS_0_16, OLDER, f"keep working on this schema: {OLDER} (worker bulk.2", False),
        (NEEDS_0_17, OLDER, "Workers wait and sites answer 503", True),
    ],
    ids=["previous", "too old"],
)
def test_an_upgrade_says_what_to_do_about_a_process(commands, needs, release, *, advice, is_alarm):
    commands.database.run(needs)
    start(commands, worker_of(release))

    upgrade = commands.run("db", "upgrade")

    assert upgrade.exit_code == 0
    assert advice in upgrade.stderr
    assert ("outdated_release" in problems(commands)) == is_alarm


def test_an_outdated_site_neither_sends_nor_deletes_mail_about_accounts(commands):
    database = commands.database
    queue, sent = AccountMail(database.engine), []
    queue.request(EmailAddress("ada@mail.example"), is_new=True)
    database.run("UPDATE account_mail SET created_at = now() - interval '2 days'")
    queue.request(EmailAddress("eve@mail.example"), is_new=True)
    database.run(NEEDS_A_LATER_RELEASE)

    for chore in (queue.send_due, queue.work):
        with pytest.raises(ReleaseOutdated):
            chore(sent.append, "http://localhost")
    assert (sent, database.run("SELECT attempts FROM account_mail")) == ([], [(0,), (0,)])

    database.run(NEEDS_0_17)
    queue.work(sent.append, "http://localhost")
    assert (len(sent), database.run("SELECT attempts FROM account_mail")) == (1, [])


@pytest.mark.parametrize("command", [("import", "-"), ("fetch", "oak.example")])
def test_commands_of_an_outdated_release_queue_nothing(commands, command):
    commands.database.run(NEEDS_A_LATER_RELEASE)

    result = commands.run(*command, content=b"oak.example")

    assert result.exit_code == 1
    assert "needs release 99.0.0" in str(result.exception)
    assert commands.database.run("SELECT id FROM jobs") == []
