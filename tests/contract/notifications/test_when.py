"""Notifications after the workers were away, the clock was set back, or the product upgraded."""

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from ppcfetch.notifications.due import MAX_PER_ROUND, queue_due
from ppcfetch.notifications.due_rule import MAX_WAIT
from ppcfetch.notifications.frequency import Frequency
from ppcfetch.notifications.subscriptions import SubscriptionOptions
from tests.contract.at_once import waiting_behind
from tests.contract.database_rig import stop_at_ceiling
from tests.contract.notifications.messages_rig import DAY, new_ad
from tests.contract.notifications.test_messages import SHOP, body

pytestmark = pytest.mark.proof

OWN = new_ad(1, "Shop Ltd", 100)
STORED_BY_0_4 = {
    "subject": "Another advertiser is paying for ads to shop.example",
    "lead": "Since Monday, another advertiser has been paying for ads to shop.example:",
    "name": "Early, 1 ad",
    "is_warning": False,
    "ad": None,
    "links": [{"words": "See the 1 ad", "path": "/domains/shop.example"}],
    "heading": "Also new since Monday",
    "rows": [
        {
            "domain": {"words": "lamps.example", "path": "/domains/lamps.example"},
            "news": [
                {
                    "event": "New wording:",
                    "pieces": [{"text": "Half Price", "was": True, "now": True}],
                    "rest": ", 2 ads",
                }
            ],
        }
    ],
    "notes": ["Nothing new on your other domain."],
    "reason": "Because.",
    "data": [],
    "findings": [],
}


def was_due(reader, ago):
    reader.postgres.run("UPDATE subscriptions SET next_at = now() - :ago", ago=ago)
    return queue_due(reader.postgres.engine)


@pytest.mark.parametrize(
    ("checked_days_ago", "late", "waits"),
    [(1, timedelta(hours=19), True), (9, timedelta(), True), (1, timedelta(), False)],
)
def test_a_check_under_way_is_waited_for_only_if_it_is_missed(
    reader, checked_days_ago, late, waits
):
    reader.checked(SHOP, checked_days_ago, OWN)
    reader.subscribed()
    reader.postgres.ask(SHOP)

    assert was_due(reader, late) == (0 if waits else 1)


def test_a_check_that_waits_for_read_all_is_not_waited_for(reader):
    reader.checked(SHOP, 9, OWN)
    reader.subscribed()
    reader.postgres.ask(SHOP)
    stop_at_ceiling(reader.postgres.engine, SHOP)

    assert was_due(reader, timedelta()) == 1


def test_a_check_that_does_not_end_is_waited_for_an_hour(reader):
    reader.checked(SHOP, 9, OWN)
    reader.subscribed()
    reader.postgres.ask(SHOP)
    assert was_due(reader, DAY) == 0

    for queued in (0, 1):
        passes = "UPDATE subscriptions SET waiting_since = waiting_since - :time"
        reader.postgres.run(passes, time=MAX_WAIT * 0.6)
        assert queue_due(reader.postgres.engine) == queued


@pytest.mark.ci_cases("at once-longest0")
@pytest.mark.parametrize(
    ("frequency", "longest"),
    [(Frequency.AT_ONCE, DAY / 24), (Frequency.DAILY, DAY), (Frequency.WEEKLY, 7 * DAY)],
)
def test_after_the_clock_was_set_back_a_stranger_is_told_once(reader, box, frequency, longest):
    reader.checked(SHOP, 9, OWN)
    reader.subscribed(SubscriptionOptions(frequency=frequency), days_ago=0)
    reader.postgres.run(
        "UPDATE subscriptions SET told_until = now() + :ahead, next_at = now() + :ahead + :longest",
        ahead=3 * DAY,
        longest=longest,
    )
    reader.checked(SHOP, 0, OWN, new_ad(2, "Stranger"))

    queue_due(reader.postgres.engine)
    [planned] = reader.postgres.run("SELECT next_at - now() AS wait FROM subscriptions")
    for _ in range(2):
        reader.comes_due()
        assert reader.works() == []

    assert planned.wait <= longest
    assert ["Stranger" in body(mail) for mail in box.mails] == [True]


def test_what_an_earlier_release_has_queued_is_sent_and_the_rest_follows(reader, box):
    reader.checked(SHOP, 9, OWN)
    reader.subscribed()
    reader.checked(SHOP, 2, OWN, new_ad(2, "Early", 3))
    reader.comes_due()
    [(until,)] = reader.postgres.run("SELECT now() - :day", day=DAY)
    stored = {"notice": STORED_BY_0_4, "until": until.isoformat(), "id": "abc"}
    reader.postgres.run(
        "UPDATE jobs SET checkpoint = :stored WHERE kind = 'message'", stored=json.dumps(stored)
    )
    reader.checked(SHOP, 0, OWN, new_ad(2, "Early", 3), new_ad(3, "Late"))

    assert reader.works() == []
    reader.comes_due()
    assert reader.works() == []

    old, new = box.mails
    assert (old["Subject"], old["Message-ID"][:5]) == (STORED_BY_0_4["subject"], "<abc@")
    for words in ("Early, 1 ad", "lamps.example", "Half Price", "See the 1 ad"):
        assert words in body(old)
        assert words in body(old, "html")
    assert ("Late" in body(new), "Early" in body(new)) == (True, False)


def test_a_domain_that_is_watched_after_quiet_months_does_not_bring_their_news(reader, box):
    reader.checked("busy.example", 80, new_ad(1, "Busy", 400, shown=80), watched=False)
    reader.subscribed(SubscriptionOptions(frequency=Frequency.AT_ONCE), days_ago=70)
    reader.checked("busy.example", 60, new_ad(2, "Autumn Resale", 61, shown=60), watched=False)
    assert reader.comes_due() == 0

    reader.postgres.run("INSERT INTO watches (user_id, domain) VALUES (1, 'busy.example')")
    reader.checked("busy.example", 0, new_ad(3, "Winter Resale"))
    assert (reader.comes_due(), reader.works()) == (1, [])

    [mail] = box.mails
    assert "A new advertiser, Winter Resale" in body(mail)
    assert "A new advertiser, Autumn Resale" not in body(mail)


@pytest.mark.parametrize("even_if_nothing", [False, True])
def test_a_check_without_news_is_reported_at_once_only_on_request(reader, box, even_if_nothing):
    reader.checked(SHOP, 2, OWN)
    reader.subscribed(
        SubscriptionOptions(frequency=Frequency.AT_ONCE, even_if_nothing=even_if_nothing),
        days_ago=1,
    )
    reader.checked(SHOP, 0, OWN)

    for _ in range(2):
        reader.comes_due()
        assert reader.works() == []

    assert len(box.mails) == even_if_nothing


@pytest.mark.quick
@pytest.mark.parametrize("is_paused", [False, True])
def test_a_subscription_that_changes_while_it_is_judged_is_left_alone(reader, is_paused):
    subscription = reader.subscribed()

    with (
        ThreadPoolExecutor(1) as threads,
        waiting_behind(reader.postgres, threads, reader.comes_due) as (holder, start),
    ):
        holder.exec_driver_sql("LOCK TABLE phrase_rules")  # Only the news needs it.
        queued = start()
        if is_paused:
            reader.subscriptions.pause(reader.person, subscription.id)
        holder.rollback()

    assert queued.result() == (0 if is_paused else 1)
    assert (reader.subscription.next_at is None) is is_paused


def test_what_does_not_fit_into_a_round_is_queued_in_the_next(reader):
    reader.postgres.run(
        "INSERT INTO subscriptions (user_id, channel, address, rhythm, stop_token, next_at)"
        " SELECT 1, 'mail', '', 'daily', number, now() FROM generate_series(0, :most) number",
        most=MAX_PER_ROUND,
    )

    assert [queue_due(reader.postgres.engine) for _ in range(3)] == [MAX_PER_ROUND, 1, 0]


@pytest.mark.parametrize(("country", "note"), [(None, "All countries."), ("DE", "in Germany at")])
def test_a_weekly_mail_says_once_which_countries_it_covers(reader, box, country, note):
    if country:
        reader.postgres.run("INSERT INTO facts VALUES ('only country', :code)", code=country)
    reader.checked(SHOP, 9, OWN)
    reader.subscribed(SubscriptionOptions(frequency=Frequency.WEEKLY))
    reader.checked(SHOP, 0, OWN, new_ad(2, "Stranger"))

    reader.comes_due()
    reader.works()

    for part in ("plain", "html"):
        assert box.mails[0].get_body([part]).get_content().count(note) == 1
