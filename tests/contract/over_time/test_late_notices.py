"""What watchers and operators are told about late watches is true, and is told once."""

import re

import pytest

from ppcfetch.notifications.frequency import Frequency
from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.shops import Account
from tests.contract.over_time.test_watches import (
    ROUND,
    SHOP,
    SMALL,
    grow,
    live,
    pause,
    watched,
)

pytestmark = pytest.mark.proof


def test_a_request_that_is_never_served_makes_no_second_stoppage(start):
    site = watched(start, Account(5, 5))
    site.worker.passes(3 * DAY)
    assert len(site.notifications()) == 1

    site.ada.post(f"/domains/{SHOP}/refresh")

    for _ in range(4):
        site.worker.passes(HOUR / 2)
        assert site.notifications() == []
    assert SHOP in site.late()


@pytest.mark.soak
def test_watches_that_stop_together_are_told_in_few_notifications_and_each_on_time(start):
    site = start(per_month=15_000, per_hour=3000)
    domains = [f"ads-{number}.example" for number in range(1, 9)]
    for domain in domains:
        site.look_up(domain)
        site.watch([domain])
        site.worker.passes(3 * HOUR)
    site.subscribe()
    site.notifications()
    pause(site)

    told = []
    for _ in range(50):
        site.worker.passes(HOUR)
        told += [text for _, text in site.notifications() if "Not checked since" in text]
        late = site.late()
        assert all(one in " ".join(told) for one in domains if one in late)

    assert [" ".join(told).count(one) for one in domains] == [1] * 8
    assert len(told) == 2


@pytest.mark.soak
def test_one_late_watch_takes_no_punctual_one_along(start):
    site = watched(start, Account(150, 120), plan=100)
    site.watch([SMALL])
    grow(site, 9000)

    told = live(site, 4)

    assert f"2026: {SHOP}. Its check has stopped" in told
    assert told.count("Not checked since") == 1


@pytest.mark.soak
def test_a_slowed_watch_that_has_been_checked_meanwhile_is_not_called_unchecked(start):
    site = watched(start, Account(250, 250), plan=30)
    live(site, 6)
    assert len(site.checks(SHOP)) >= 2
    site.postgres.run("DELETE FROM subscriptions")
    site.subscribe(frequency=Frequency.DAILY)

    told = live(site)

    assert "Not checked since 1 Nov" not in told
    assert re.search(rf"Now checked about every \d days: {SHOP}. The watcher’s share", told)


@pytest.mark.soak
def test_a_stopped_check_does_not_hide_that_nothing_runs(start):
    site = watched(start, Account(150, 120))
    grow(site, 500)
    site.worker.passes(ROUND)
    site.look_up(SHOP)
    pause(site)

    site.passes(DAY, step=DAY)

    assert f"{SHOP}. Automatic checks are paused." in site.late()


def test_a_timed_pause_is_told_to_late_watchers_but_is_no_alarm(start):
    site = watched(start, Account(5, 5))
    pause(site)
    site.worker.passes(3 * DAY)
    assert SHOP in site.alarms(["watches_stopped"])["watches_stopped"]

    site.postgres.run("UPDATE pauses SET ends_at = now() + interval '1 day'")

    assert site.alarms(["watches_stopped"]) == {}
    assert "Automatic checks are paused." in site.late()
    for minutes, alarms in (179, []), (181, ["watches_stopped"]):
        site.postgres.run(
            "UPDATE pauses SET paused_at = now() - interval '3 days', ends_at = now() - :ago",
            ago=minutes * HOUR / 60,
        )
        assert list(site.alarms(["watches_stopped"])) == alarms

    site.postgres.run(
        "INSERT INTO alarms (name, message, since, began_at)"
        " VALUES ('watches_stopped', 'late', now(), now())"
    )
    site.postgres.run("UPDATE pauses SET ends_at = now() + interval '1 minute'")
    assert site.alarms(["watches_stopped"]), "a pause ends no alarm that is already on"


@pytest.mark.soak
def test_a_domain_beyond_its_share_does_not_keep_the_alarm_from_telling_the_next_stoppage(start):
    site = watched(start, Account(150, 120), plan=100)
    site.watch([SMALL])
    grow(site, 9000)
    live(site, 2)
    assert SHOP in site.alarms(["watches_stopped"])["watches_stopped"]

    live(site, 2)

    assert site.alarms(["watches_stopped"]) == {}
    assert "ppcfetch_watches_stopped 1.0" in site.site.services.read_metrics().decode()
    site.worker.passes(9 * DAY)
    assert f"1, longest {SMALL}" in site.alarms(["watches_stopped"])["watches_stopped"]


def test_a_watcher_whose_check_had_stopped_before_the_upgrade_is_told_of_the_growth(start):
    site = watched(start, Account(150, 120))
    grow(site, 230)
    site.worker.passes(ROUND)
    site.look_up(SHOP)
    assert site.states() == {SHOP: "partial"}
    site.postgres.run("DELETE FROM watch_notices")

    assert live(site, 2).count("Watching has become dearer: ") == 1


@pytest.mark.soak
@pytest.mark.parametrize(
    ("is_paused", "reason"),
    [(False, "ppcfetch was not running, and is"), (True, "Automatic checks were paused, and are")],
)
def test_a_watch_that_waits_its_turn_afterwards_is_told_why_it_was_missed(start, is_paused, reason):
    site = watched(start, Account(5, 5))
    if is_paused:
        pause(site)
    site.worker.passes(63 * HOUR)
    site.schedule()
    site.postgres.run("DELETE FROM pauses")
    for _ in range(3):
        site.schedule()
        site.worker.passes(HOUR / 2)

    [(_, told)] = site.notifications()

    for text in (told, site.late()):
        assert f"{SHOP}. {reason} catching up." in text
        assert "can fix that" not in text


def test_the_notice_that_no_bulk_worker_runs_is_left_to_the_others(start):
    site = watched(start, Account(5, 5))
    site.postgres.run("UPDATE workers SET consumer = 'interactive.1'")
    site.worker.passes(3 * DAY)

    assert "No worker is running." in site.notifications()[0][1]
    assert site.postgres.run("SELECT pool FROM jobs ORDER BY id")[-1] == ("interactive",)


def test_a_stoppage_between_two_weekly_notifications_is_told_once_with_its_reason(start):
    site = watched(start, Account(5, 5))
    site.subscribe(frequency=Frequency.WEEKLY)
    live(site)
    pause(site)
    assert live(site, 2).count("Automatic checks are paused.") == 1
    site.postgres.run("DELETE FROM pauses")

    told = live(site, 10)

    assert told.count("Checked again, after a gap that began on") == 1
    assert f"{SHOP}. The reason then: Automatic checks are paused." in told
    assert site.postgres.run("SELECT kind FROM watch_notices") == [("cost",)]


def test_catching_up_is_not_blamed_on_a_share_that_is_a_little_short(start):
    site = watched(start, Account(250, 250), plan=75)
    assert site.next_check().is_stretched
    site.worker.passes(55 * HOUR)

    site.postgres.watches.record_current_standstill()

    assert site.late().endswith(f"{SHOP}. ppcfetch was not running, and is catching up.")


@pytest.mark.soak
def test_a_short_stop_while_catching_up_does_not_hide_the_weekend(start):
    site = watched(start, Account(5, 5))

    for wait in (63 * HOUR, HOUR / 6, 2 * HOUR):
        site.worker.passes(wait)
        site.postgres.watches.record_current_standstill()

    assert site.late().endswith(f"{SHOP}. ppcfetch was not running, and is catching up.")


def test_a_backlog_at_the_archive_s_pace_is_not_blamed_on_the_share(start):
    site = start("google")
    site.subscribe()
    site.watch([f"ads-{number}.example" for number in range(1, 41)])
    site.worker.passes(63 * HOUR)

    site.schedule()

    [(_, told)] = site.notifications()
    assert "Other checks came first, and ppcfetch is catching up." in told
    assert "share" not in told + site.late()


def test_a_later_notification_gives_the_same_day_as_the_notice_of_a_late_watch(start):
    site = watched(start, Account(5, 5))
    site.postgres.run("DELETE FROM subscriptions")
    site.subscribe(frequency=Frequency.DAILY, even_if_nothing=True)
    site.worker.passes(9 * DAY)
    assert f"Not checked since 1 Nov 2026: {SHOP}" in site.notifications()[0][1]

    site.worker.passes(DAY)

    assert f"Not checked since 1 November: {SHOP}" in site.notifications()[0][1]
