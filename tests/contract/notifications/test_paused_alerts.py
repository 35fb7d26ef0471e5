"""Whoever got the findings of a brand alert hears once that the alert is paused."""

import psycopg
import pytest

from ppcfetch.accounts.administration import change_user
from ppcfetch.accounts.users import EmailAddress
from ppcfetch.guests import record_whether_public
from ppcfetch.infrastructure.audit import AuditAction, OperatorAction
from ppcfetch.infrastructure.database import migrate
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.notifications.messages_rig import new_ad
from tests.support.servers.embedded import libpq

pytestmark = pytest.mark.proof

BRAND = "oak.example"
PAUSED = "A brand alert is paused"
CHAT = "https://chat.example/hook#slack"
AT_ONCE = SubscriptionOptions(frequency=Frequency.AT_ONCE)


@pytest.fixture
def colleague(reader):
    """Person 1, who has an alert for Oak. List 1 has that domain, and list 2 has another."""
    reader.postgres.person(2)
    reader.postgres.run("UPDATE users SET colleague = true")
    reader.postgres.run("INSERT INTO domains (domain) VALUES ('oak.example'), ('elm.example')")
    reader.postgres.run(
        "INSERT INTO brand_alerts (id, user_id, domain, words, searches)"
        " VALUES (1, 1, 'oak.example', '{Oak}', '{oak}')"
    )
    reader.postgres.run("INSERT INTO lists (id, user_id, name) VALUES (1, 1, 'A'), (2, 1, 'B')")
    reader.postgres.run(
        "INSERT INTO list_domains (list_id, domain) VALUES (1, 'oak.example'), (2, 'elm.example')"
    )
    record_whether_public(reader.postgres.engine, is_public=False)
    return reader


def change(reader, action, user_id=1):
    [[email]] = reader.postgres.run("SELECT email FROM users WHERE id = :id", id=user_id)
    change_user(reader.postgres.engine, EmailAddress(email), OperatorAction("root", action, None))


def new_subjects(reader, box):
    """Send what is due, and return the subjects of those e-mails."""
    earlier_count = len(box.mails)
    reader.comes_due()
    assert reader.works() == []
    return [mail["Subject"] for mail in box.mails[earlier_count:]]


def next_notice(reader, subscription):
    return prepare_notification(reader.postgres.engine, subscription, is_test=False).notice


@pytest.mark.parametrize("options", [AT_ONCE, SubscriptionOptions()], ids=["at once", "weekly"])
def test_somebody_with_only_an_alert_gets_one_notice_for_each_pause(colleague, box, options):
    colleague.subscribed(options)
    assert new_subjects(colleague, box) == []

    change(colleague, AuditAction.REMOVE_COLLEAGUE)
    assert new_subjects(colleague, box) == [PAUSED]
    assert BRAND in box.mails[0].get_body(("plain",)).get_content()
    assert new_subjects(colleague, box) == []

    change(colleague, AuditAction.MAKE_COLLEAGUE)
    assert new_subjects(colleague, box) == []
    change(colleague, AuditAction.REMOVE_COLLEAGUE)
    assert new_subjects(colleague, box) == [PAUSED]


def test_neither_a_test_nor_a_failed_delivery_uses_up_the_notice(colleague, box):
    subscription = colleague.subscribed(AT_ONCE)
    colleague.comes_due()
    change(colleague, AuditAction.REMOVE_COLLEAGUE)
    colleague.subscriptions.test(colleague.person, subscription.id)
    colleague.works()
    colleague.comes_due()
    assert colleague.works(mail=None)

    assert new_subjects(colleague, box) == [PAUSED]


def test_other_news_comes_with_the_notice(colleague):
    colleague.checked("fir.example", 10, new_ad(1, "Fir Ltd", 200))
    chat = colleague.subscribed(AT_ONCE, CHAT)
    colleague.checked("fir.example", 0, new_ad(1, "Fir Ltd", 200), new_ad(2, "Summit Resale"))
    colleague.comes_due()

    change(colleague, AuditAction.REMOVE_COLLEAGUE)

    notice = next_notice(colleague, chat)
    assert "Summit Resale" in notice.subject
    assert sum("paused" in note and BRAND in note for note in notice.notes) == 1


def test_only_the_chat_of_the_brands_list_is_told_and_the_brand_is_not_named(colleague):
    of_brand = colleague.subscribed(SubscriptionOptions(list_id=1), CHAT)
    of_other_list = colleague.subscribed(SubscriptionOptions(list_id=2), CHAT)
    colleague.comes_due()

    change(colleague, AuditAction.REMOVE_COLLEAGUE)

    notice = next_notice(colleague, of_brand)
    assert notice.lead == "A brand alert is paused, so its findings no longer arrive here."
    assert notice.subject == f"[A] {PAUSED}"
    assert not any("alert" in note for note in notice.notes)
    assert next_notice(colleague, of_other_list) is None


def test_a_subscription_that_never_had_the_alert_is_not_told(colleague, box):
    change(colleague, AuditAction.REMOVE_COLLEAGUE)
    colleague.subscribed(AT_ONCE)

    assert new_subjects(colleague, box) == []


def test_a_site_that_stops_being_public_pauses_alerts_too(colleague, box):
    record_whether_public(colleague.postgres.engine, is_public=True)
    colleague.subscribed(AT_ONCE)
    colleague.comes_due()
    change(colleague, AuditAction.REMOVE_COLLEAGUE)
    assert new_subjects(colleague, box) == []

    record_whether_public(colleague.postgres.engine, is_public=False)

    assert new_subjects(colleague, box) == [PAUSED]


@pytest.mark.parametrize("action", [AuditAction.REMOVE_COLLEAGUE, AuditAction.DISABLE_USER])
def test_the_team_hears_that_an_attached_alert_is_paused(colleague, box, action):
    colleague.postgres.run("UPDATE brand_alerts SET user_id = 2")
    colleague.postgres.run("UPDATE lists SET for_team = true")
    colleague.postgres.run("INSERT INTO list_alerts (list_id, alert_id) VALUES (1, 1)")
    colleague.subscribed(AT_ONCE)
    assert new_subjects(colleague, box) == []

    change(colleague, action, user_id=2)

    assert new_subjects(colleague, box) == [PAUSED]
    assert new_subjects(colleague, box) == []


def test_an_alert_that_was_paused_before_the_upgrade_is_still_to_be_reported(empty_database_url):
    migrate.upgrade(empty_database_url, to="0092")
    with psycopg.connect(libpq(empty_database_url), autocommit=True) as connection:
        connection.execute("""
            INSERT INTO users (id, email, password_hash)
            VALUES (1, 'ada@mail.example', 'x'), (2, 'bob@mail.example', 'x');
            INSERT INTO domains (domain) VALUES ('oak.example');
            INSERT INTO brand_alerts (id, user_id, domain, words, searches)
            VALUES (7, 1, 'oak.example', '{Oak}', '{oak}');
            INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token)
            SELECT id, 'mail', '', 'weekly', email FROM users
        """)

        migrate.upgrade(empty_database_url)

        relied_on = connection.execute("SELECT alert_ids FROM subscriptions ORDER BY user_id")
        assert relied_on.fetchall() == [([7],), ([],)]
