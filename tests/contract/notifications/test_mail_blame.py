"""A refused mail account is the site's problem, and a refused address is its owner's."""

import pytest

from ppcfetch.notifications.subscriptions import SubscriptionOptions
from ppcfetch.operations.alarms.people import failing_mail
from ppcfetch.queue.outcome import ATTEMPTS_IN_OUTAGE
from tests.contract.notifications.messages_rig import new_ad

pytestmark = pytest.mark.proof

PAUSED = "554 Message rejected: Sending paused for this account."
ODD = "550 Administrative prohibition"


@pytest.fixture(autouse=True)
def two_messages_wait(reader):
    reader.subscribed(SubscriptionOptions(even_if_nothing=True))
    reader.subscriptions.add(
        reader.postgres.person(2), SubscriptionOptions(even_if_nothing=True), None
    )
    reader.checked("shop.example", 20, new_ad(1, "Shop Ltd", 200))
    reader.postgres.run("INSERT INTO watches (user_id, domain) VALUES (2, 'shop.example')")
    assert reader.comes_due() == 2


def alarm_after_retry(reader):
    reader.works()
    reader.works()
    reader.postgres.run(
        "UPDATE subscriptions SET mail_failing_since = mail_failing_since - interval '11 minutes'"
    )
    return failing_mail(reader.postgres.engine)


def try_for_last_time(reader):
    reader.postgres.run("UPDATE jobs SET attempts = :last", last=ATTEMPTS_IN_OUTAGE - 1)
    reader.works()


@pytest.mark.soak
@pytest.mark.parametrize("refusal", [PAUSED, ODD])
def test_a_refusal_of_all_mail_is_an_alarm_and_everybody_gets_theirs_later(reader, box, refusal):
    box.refusal = refusal
    assert refusal in str(alarm_after_retry(reader))

    box.refusal = ""

    assert (alarm_after_retry(reader), len(set(box.recipients))) == (None, 2)


def test_a_quota_that_lasts_for_some_of_the_mail_is_an_alarm(reader, box):
    box.refusal, box.refused_address = "552 Quota exceeded", reader.subscription.address

    assert "Quota exceeded" in str(alarm_after_retry(reader))


@pytest.mark.soak
def test_one_oddly_refused_address_is_no_alarm_and_is_paused_in_the_end(reader, box):
    box.refusal, box.refused_address = ODD, reader.subscription.address
    assert (alarm_after_retry(reader), len(box.mails)) == (None, 1)

    try_for_last_time(reader)

    assert (reader.subscription.next_at, ODD in reader.subscription.problem) == (None, True)


@pytest.mark.soak
def test_after_a_day_without_any_mail_an_odd_refusal_is_an_alarm_and_pauses_nobody(reader, box):
    box.refusal, box.refused_address = ODD, reader.subscription.address
    reader.works()
    reader.postgres.run("UPDATE jobs SET created_at = created_at - interval '25 hours'")
    reader.postgres.run("UPDATE subscriptions SET sent_at = sent_at - interval '25 hours'")
    assert ODD in str(alarm_after_retry(reader))

    try_for_last_time(reader)

    assert reader.subscription.next_at is not None
