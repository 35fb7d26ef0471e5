"""When a notification is due."""

from datetime import UTC, datetime, timedelta

import pytest

from ppcfetch.notifications.due_rule import (
    MAX_WAIT,
    QUIET_AFTER,
    REMIND_EVERY,
    Candidate,
    DueAction,
    SubscriptionFacts,
    decide,
    is_quiet,
)
from ppcfetch.notifications.frequency import BATCHING_DELAY, Frequency

NOW = datetime(2026, 3, 2, 8, tzinfo=UTC)
SECOND = timedelta(seconds=1)
NOTHING_NEW = SubscriptionFacts(has_domains=True)
UNTOLD = SubscriptionFacts(
    has_domains=True, has_unreported_changes=True, first_check_at=NOW, last_check_at=NOW
)
BEING_READ = UNTOLD._replace(is_being_read=True)
CHECKING = SubscriptionFacts(has_domains=True, has_running_checks=True)
MISSING_A_CHECK = CHECKING._replace(would_miss_checks=True)

periodic = pytest.mark.parametrize("frequency", [Frequency.DAILY, Frequency.WEEKLY])


def candidate(frequency=Frequency.AT_ONCE, **facts):
    return Candidate(1, "1/1", NOW, 0, frequency, next_at=NOW, notified_until=NOW)._replace(**facts)


def step(news, frequency=Frequency.AT_ONCE, *, has_stopped=False, **facts):
    return decide(candidate(frequency, **facts), news, has_stopped=has_stopped)


@pytest.mark.parametrize(
    ("news", "expected"),
    [
        (NOTHING_NEW, DueAction.NOTHING),
        (UNTOLD, DueAction.SEND),
        (SubscriptionFacts(has_findings=True), DueAction.SEND),
        (UNTOLD._replace(has_running_checks=True, would_miss_checks=True), DueAction.SEND),
    ],
)
def test_at_once_is_sent_when_something_is_new(news, expected):
    assert step(news) is expected


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        ({}, DueAction.NOTHING),
        ({"has_findings": True}, DueAction.NOTHING),  # They come with the news.
        ({"first_check_at": NOW - BATCHING_DELAY}, DueAction.NOTHING),
        ({"first_check_at": NOW - BATCHING_DELAY - SECOND}, DueAction.SEND),
        ({"last_check_at": NOW + SECOND}, DueAction.SEND),  # The clock was set back.
        ({"first_check_at": None, "last_check_at": None}, DueAction.NOTHING),
    ],
)
def test_at_once_waits_briefly_for_ads_to_be_read(facts, expected):
    assert step(BEING_READ._replace(**facts)) is expected


@pytest.mark.parametrize("news", [SubscriptionFacts(), BEING_READ])
def test_a_notice_about_a_watch_is_sent_at_once(news):
    assert step(news, has_watch_notices=True) is DueAction.SEND
    assert step(news, has_watch_notices=False) is DueAction.NOTHING


@pytest.mark.parametrize(
    ("news", "sent_at", "expected"),
    [
        (NOTHING_NEW, None, DueAction.SEND),
        (NOTHING_NEW, NOW - REMIND_EVERY, DueAction.SEND),
        (NOTHING_NEW, NOW - REMIND_EVERY + SECOND, DueAction.NOTHING),
        (UNTOLD, NOW, DueAction.SEND),
        (SubscriptionFacts(has_domains=False), None, DueAction.NOTHING),
    ],
)
def test_who_follows_a_domain_is_reminded_daily_that_checks_have_stopped(news, sent_at, expected):
    assert step(news, has_stopped=True, sent_at=sent_at) is expected


@pytest.mark.parametrize("frequency", Frequency)
def test_a_disabled_account_and_new_rules_hold_everything_back(frequency):
    urgent = {"has_watch_notices": True, "has_stopped": True}

    assert step(UNTOLD, frequency, **urgent) is DueAction.SEND
    assert step(UNTOLD, frequency, **urgent, is_disabled=True) is DueAction.NOTHING
    assert step(UNTOLD._replace(awaits_new_rules=True), frequency, **urgent) is DueAction.NOTHING


@periodic
@pytest.mark.parametrize(
    ("news", "late", "expected"),
    [
        (NOTHING_NEW, timedelta(), DueAction.SEND),
        (NOTHING_NEW, BATCHING_DELAY + SECOND, DueAction.SEND),
        (MISSING_A_CHECK, timedelta(), DueAction.BEGIN_WAITING),
        (CHECKING, BATCHING_DELAY, DueAction.SEND),
        (
            CHECKING,
            BATCHING_DELAY + SECOND,
            DueAction.BEGIN_WAITING,
        ),  # The workers are catching up.
    ],
)
def test_a_check_is_waited_for_only_if_it_would_be_missed(frequency, news, late, expected):
    assert step(news, frequency, next_at=NOW - late) is expected


@periodic
@pytest.mark.parametrize(
    ("news", "waited", "expected"),
    [
        (MISSING_A_CHECK, MAX_WAIT - SECOND, DueAction.NOTHING),
        (MISSING_A_CHECK, MAX_WAIT, DueAction.SEND),
        (NOTHING_NEW, SECOND, DueAction.SEND),
        (CHECKING, 2 * BATCHING_DELAY, DueAction.SEND),  # Waiting does not make it late.
    ],
)
def test_a_wait_ends_with_the_checks_or_after_an_hour(frequency, news, waited, expected):
    assert step(news, frequency, next_at=NOW - waited, waiting_since=NOW - waited) is expected


def test_a_wait_that_began_late_goes_on_for_any_check():
    times = {"next_at": NOW - 2 * BATCHING_DELAY, "waiting_since": NOW - SECOND}

    assert step(CHECKING, Frequency.DAILY, **times) is DueAction.NOTHING


@pytest.mark.parametrize("since", [NOW - 2 * MAX_WAIT, NOW + SECOND])
def test_a_wait_for_an_earlier_notification_or_in_the_future_does_not_count(since):
    assert step(MISSING_A_CHECK, Frequency.DAILY, waiting_since=since) is DueAction.BEGIN_WAITING


@pytest.mark.parametrize(
    ("facts", "news", "expected"),
    [
        ({}, NOTHING_NEW, True),
        ({"is_disabled": True}, NOTHING_NEW, True),
        ({"notified_until": NOW - QUIET_AFTER}, NOTHING_NEW, False),
        ({"frequency": Frequency.WEEKLY}, NOTHING_NEW, False),
        ({}, BEING_READ, False),
        ({}, SubscriptionFacts(has_findings=True), False),
    ],
)
def test_only_a_day_without_any_news_is_skipped(facts, news, expected):
    one = candidate(**{"notified_until": NOW - QUIET_AFTER - SECOND, **facts})

    assert is_quiet(one, news) is expected
