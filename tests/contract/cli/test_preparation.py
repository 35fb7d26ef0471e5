"""What a start of `ppcfetch up` leaves in a new, an interrupted, a used and a real data folder."""

import os
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path

import pytest
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError

from ppcfetch.accounts.first_operator import set_up_operator
from ppcfetch.accounts.passwords import Passwords
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.cli.preparation import _prepare
from ppcfetch.cli.terminal import audit_entry
from ppcfetch.cli.up import DEMO_LOGIN
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable, PpcFetchError
from ppcfetch.infrastructure.audit import AuditAction
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.busy import retry_while_busy
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers import running
from ppcfetch.notifications.subscriptions import SubscriptionOptions, Subscriptions
from ppcfetch.settings import Settings
from ppcfetch.wiring.demo_shops import DEMO_CLIENT, DEMO_EMAIL, DEMO_LIST, DEMO_RIVALS
from tests.contract.ad_content.content_rig import Bell
from tests.contract.cli.commands_rig import Commands

pytestmark = pytest.mark.proof

NOWHERE = "http://127.0.0.1:1"
WATCHED = """
SELECT email, name, domain, is_rival FROM lists JOIN list_domains ON list_id = lists.id
JOIN list_watches USING (list_id, user_id) JOIN users ON users.id = user_id
ORDER BY is_rival, domain
"""
DEMO = [(DEMO_EMAIL, DEMO_LIST, one, one != DEMO_CLIENT) for one in (DEMO_CLIENT, *DEMO_RIVALS)]


@dataclass
class Folder:
    path: Path
    commands: Commands

    def start(self, *, is_real=False):
        servers = (self.commands.database_url, self.commands.redis_url, NOWHERE)
        addresses = running.Addresses(*servers, not is_real, "google" if is_real else None)
        running.announce(self.path, addresses)
        _prepare(Settings(data_dir=self.path))

    def run(self, statement):
        return [tuple(row) for row in self.commands.database.run(statement)]

    def assert_ready(self):
        email, password = (self.path / DEMO_LOGIN).read_text().split()
        [(stored, password_hash)] = self.run("SELECT email, password_hash FROM users")
        assert (email, Passwords().verify(password_hash, password)) == (stored, True)
        assert self.run(WATCHED) == DEMO
        assert {(row[2],) for row in DEMO} < set(self.run("SELECT domain FROM fetches"))
        assert [one.name for one in self.path.glob(f"{DEMO_LOGIN}*")] == [DEMO_LOGIN]


@pytest.fixture
def folder(commands, tmp_path):
    lock = files.lock(tmp_path)
    yield Folder(tmp_path, commands)
    os.close(lock)


def test_a_new_folder_gets_a_watched_list_once_and_no_news_but_from_checks(folder):
    folder.start()
    folder.assert_ready()
    assert folder.run("SELECT FROM events") == []

    folder.run("DELETE FROM lists RETURNING id")
    folder.start()

    assert folder.run("SELECT FROM lists") == []


@pytest.mark.ci_cases("list_watches")
@pytest.mark.parametrize("table", ["users", "list_domains", "list_watches"])
def test_the_next_start_finishes_one_that_was_interrupted(folder, table):
    database = folder.commands.database
    database.run(f"ALTER TABLE {table} ADD CONSTRAINT interrupted CHECK (false)")
    try:
        with pytest.raises((DBAPIError, PpcFetchError)):
            folder.start()
    finally:
        database.run(f"ALTER TABLE {table} DROP CONSTRAINT interrupted")
    assert not (folder.path / DEMO_LOGIN).exists()

    folder.start()

    folder.assert_ready()


@pytest.mark.parametrize(
    "account",
    [(DEMO_EMAIL, "--operator"), ("ann@mail.example", "--operator"), ("ann@mail.example",)],
)
def test_a_folder_that_somebody_has_used_gets_no_list(folder, account):
    folder.commands.run("user", "add", *account, "--link")

    folder.start()

    assert folder.run("SELECT FROM lists") == []
    assert (DEMO_CLIENT,) not in folder.run("SELECT domain FROM fetches")


def test_a_folder_for_real_ads_gets_nothing_even_if_it_is_started_with_the_emulator(folder):
    folder.start(is_real=True)
    folder.run("DELETE FROM users RETURNING id")
    (folder.path / DEMO_LOGIN).unlink()

    folder.start()

    assert folder.run("SELECT FROM lists UNION ALL SELECT FROM fetches") == []


@pytest.mark.parametrize("added", [[], ["shop.com"]])
def test_a_demo_that_becomes_real_before_its_first_ads_keeps_only_added_domains(folder, added):
    folder.start()
    database, owner = folder.commands.database, EmailAddress("ann@agency.example")
    [(list_id, user_id)] = folder.run("SELECT id, user_id FROM lists")
    database.lists.add(list_id, user_id, list(map(DomainName, added)))
    action = audit_entry(AuditAction.ADD_USER, "ppcfetch setup")
    set_up_operator(database.engine, owner, "a plain sentence of words", action, demo=DEMO_EMAIL)
    (folder.path / DEMO_LOGIN).unlink()

    folder.start(is_real=True)

    assert folder.run(WATCHED) == [(owner.text, DEMO_LIST, one, False) for one in added]
    assert len(folder.run("SELECT FROM lists")) == len(added)
    assert not (folder.path / DEMO_LOGIN).exists()


@pytest.mark.parametrize("added", [[], ["shop.com"]])
def test_a_list_without_the_demos_client_loses_the_invented_rivals_too(folder, added):
    folder.start()
    lists = folder.commands.database.lists
    [(list_id, user_id)] = folder.run("SELECT id, user_id FROM lists")
    lists.remove(list_id, user_id, [DomainName(DEMO_CLIENT)])
    lists.add(list_id, user_id, list(map(DomainName, added)))

    folder.start(is_real=True)

    assert folder.run("SELECT domain FROM list_domains") == [(one,) for one in added]
    assert len(folder.run("SELECT FROM lists")) == len(added)


@pytest.mark.ci_cases("saved ad")
@pytest.mark.parametrize(
    "work",
    [
        "UPDATE lists SET name = 'My client'",
        "INSERT INTO offer_links (list_id, user_id) SELECT id, user_id FROM lists",
        "INSERT INTO saved_ads SELECT 1, id, 'shop.com', 'AR1', 'CR1' FROM lists",
        None,
    ],
    ids=["name", "link", "saved ad", "subscription"],
)
def test_an_emptied_list_stays_if_it_has_something_of_its_owners(folder, work):
    folder.start()
    database = folder.commands.database
    [(list_id, user_id)] = folder.run("SELECT id, user_id FROM lists")
    if work:
        database.run(work)
    else:
        Subscriptions(database.engine, Bell(), window=8).add(
            user_id, SubscriptionOptions(list_id=list_id)
        )

    folder.start(is_real=True)

    assert folder.run("SELECT id FROM lists") == [(list_id,)]
    assert folder.run("SELECT FROM list_domains") == []


def test_a_lock_is_waited_for_and_said_and_the_demo_is_set_up_once(folder):
    said = []
    with folder.commands.database.engine.connect() as holder:
        holder.execute(text("LOCK list_domains"))

        def release(line):
            said.append(line)
            holder.rollback()

        retry_while_busy(folder.start, timeout=timedelta(minutes=5), say=release)

    folder.assert_ready()
    assert said[0] == (
        "Waiting for the database, for up to 5 minutes in all. The cause: the database gave no"
        " answer: canceling statement due to lock timeout (55P03)"
    )


@pytest.mark.parametrize(
    ("limit", "statement", "cause"),
    [("lock_timeout", "LOCK users", "55P03"), ("statement_timeout", "SELECT pg_sleep(9)", "57014")],
)
@pytest.mark.quick
def test_waiting_ends_with_the_cause(commands, limit, statement, cause):
    engine, said = commands.database.engine, []

    def step():
        with translate_db_errors(), engine.begin() as connection:
            connection.execute(text(f"SET LOCAL {limit} = 10; {statement}"))

    with engine.begin() as holder:
        holder.execute(text("LOCK users"))
        with pytest.raises(DatabaseUnavailable, match=f"still slow or locked after .*{cause}"):
            retry_while_busy(step, timeout=timedelta(0), say=said.append)

    assert said == []


@pytest.mark.quick
def test_a_database_that_refuses_connections_is_not_waited_for():
    step = partial(migrate.revision, "postgresql://ppcfetch@127.0.0.1:1/ppcfetch")

    with pytest.raises(DatabaseUnavailable, match="Connection refused"):
        retry_while_busy(step, timeout=timedelta(minutes=5), say=pytest.fail)
