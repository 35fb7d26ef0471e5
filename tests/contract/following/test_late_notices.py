"""What watchers and operators are told about late watches is true, and is told once."""

from ppcfetch.messages.rhythm import Rhythm
from tests.contract.following.billed_rig import DAY, HOUR
from tests.contract.following.shops import Account
from tests.contract.following.test_watches import (
    ROUND,
    SHOP,
    SMALL,
    grow,
    live,
    pause,
    watched,
)


def test_a_request_that_is_never_served_makes_no_second_stoppage(start):
    site = watched(start, Account(5, 5))
    site.worker.passes(3 * DAY)
    assert len(site.notifications()) == 1

    site.ada.post(f"/domains/{SHOP}/refresh")

    for _ in range(4):
        site.worker.passes(HOUR / 2)
        assert site.notifications() == []
    assert SHOP in site.late()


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


def test_one_late_watch_takes_no_punctual_one_along(start):
    site = watched(start, Account(150, 120), plan=100)
    site.watch([SMALL])
    grow(site, 9000)

    told = live(site, 4)

    assert f"2026: {SHOP}. Its check has stopped" in told
    assert told.count("Not checked since") == 1


def test_a_slowed_watch_that_has_been_checked_meanwhile_is_not_called_unchecked(start):
    site = watched(start, Account(250, 250), plan=30)
    live(site, 6)
    assert len(site.checks(SHOP)) >= 2
    site.postgres.run("DELETE FROM subscriptions")
    site.subscribe(rhythm=Rhythm.DAILY)

    told = live(site)

    assert "Not checked since 1 Nov" not in told
    assert f"Checked less often than planned: {SHOP}. The watcher’s share" in told


def test_a_stopped_check_does_not_hide_that_nothing_runs(start):
    site = watched(start, Account(150, 120))
    grow(site, 500)
    site.worker.passes(ROUND)
    site.look_up(SHOP)
    pause(site)

    site.passes(DAY, step=DAY)

    assert f"{SHOP}. Automatic checks are paused." in site.late()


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
