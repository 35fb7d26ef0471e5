"""A notification says that checks or mail have stopped, also when there is no news."""

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.lists.lists import Lists
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.preparation import prepare_notification
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.alarms import build_alarm_causes
from ppcfetch.operations.idleness import skippable_alarms
from tests.contract.notifications.messages_rig import DAY, new_ad
from tests.contract.notifications.test_messages import SHOP, body
from tests.support.stoppages import CAUSES, stop_checks

pytestmark = pytest.mark.proof

OLD = new_ad(1, "Shop Ltd", 200)


def said(mail):
    return " ".join(body(mail).split())


def one_round(reader):
    return reader.comes_due(), reader.works()


@pytest.mark.quick_cases("key")
@pytest.mark.parametrize("cause", CAUSES)
def test_a_week_without_checks_is_not_silent(reader, box, cause):
    reader.checked(SHOP, 20, OLD)
    reader.subscribed()
    one_round(reader)
    assert box.mails == []

    stop_checks(reader.postgres.engine, cause)
    one_round(reader)

    (mail,) = box.mails
    assert said(mail).startswith("Checks have stopped.")
    assert CAUSES[cause] in said(mail)
    assert "The operator of this site can fix that." in said(mail)


def test_news_comes_with_the_stoppage(reader, box):
    reader.checked(SHOP, 20, OLD)
    reader.checked(SHOP, 1, OLD, new_ad(2, "Summit Resale", 2))
    reader.subscribed()
    stop_checks(reader.postgres.engine, "used up")

    one_round(reader)

    (mail,) = box.mails
    assert "Summit Resale" in mail["Subject"]
    assert "Checks have stopped." in said(mail)


def test_who_is_notified_after_each_check_is_reminded_once_a_day(reader, box):
    reader.checked(SHOP, 20, OLD)
    reader.subscribed(SubscriptionOptions(frequency=Frequency.AT_ONCE))
    stop_checks(reader.postgres.engine, "key")

    queued = [one_round(reader)[0] for _ in range(2)]
    reader.postgres.run("UPDATE subscriptions SET sent_at = sent_at - interval '25 hours'")
    queued.append(one_round(reader)[0])

    assert (queued, len(box.mails)) == ([1, 0, 1], 2)


@pytest.mark.parametrize(("refusal", "is_ours"), [("451 down", True), ("450 mailbox busy", False)])
def test_a_dead_mail_server_is_an_alarm_and_the_late_notification_says_so(
    reader, box, commands, *, refusal, is_ours
):
    engine = reader.postgres.engine
    alarm = build_alarm_causes(engine, commands.redis.general, lease=DAY, egresses=[])["mail_fails"]
    reader.checked(SHOP, 20, OLD)
    reader.subscribed(SubscriptionOptions(even_if_nothing=True))
    box.refusal = refusal
    one_round(reader)
    assert alarm() is None
    reader.postgres.run(
        "UPDATE subscriptions SET mail_failing_since = mail_failing_since - interval '11 minutes'"
    )

    assert (refusal in str(alarm())) is is_ours
    assert ("mail_fails" not in skippable_alarms(engine)) is is_ours

    box.refusal = ""
    reader.works()
    one_round(reader)
    assert ["could not send you e-mail" in said(one) for one in box.mails] == [is_ours, False]
    assert alarm() is None


@pytest.mark.parametrize("cause", ["mail", "key"])
def test_a_channel_for_one_list_is_given_no_address_of_an_operator(reader, cause):
    engine, run = reader.postgres.engine, reader.postgres.run
    reader.checked(SHOP, 20, OLD)
    reader.postgres.person(2)
    run("UPDATE users SET colleague = id = 1, operator = id = 2")
    [(operator,)] = run("SELECT email FROM users WHERE operator")
    list_id = Lists(engine, engine).create(1, "Shop", [DomainName(SHOP)])
    reader.subscribed()
    if cause == "mail":
        run("UPDATE subscriptions SET mail_failing_since = now()")
    else:
        stop_checks(engine, cause)
    channels = [
        reader.subscribed(SubscriptionOptions(chosen), "https://chat.example/hook#slack")
        for chosen in (None, list_id)
    ]
    run(
        "INSERT INTO watch_notices (user_id, domain, kind, payer, since)"
        " VALUES (1, :domain, 'stopped', 1, now())",
        domain=SHOP,
    )

    own, clients = (
        str(prepare_notification(engine, channel, is_test=False)) for channel in channels
    )

    assert (operator in own, operator in clients) == (True, False)
    assert ("mail is not working" in own, "mail is not" in clients) == (cause == "mail", False)
    assert ("Checks have stopped" in clients) is (cause == "key")
