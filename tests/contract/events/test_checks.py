"""What a complete check writes, and what is filled in afterwards."""

from datetime import timedelta

import pytest
from sqlalchemy import text

from ppcfetch.catalogue.figures import read_as_of, read_figures
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_AD_IDS
from ppcfetch.events.past import backfill_events
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from ppcfetch.watches.domain_status import read_domain_statuses
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import fetched, row, rows

pytestmark = pytest.mark.proof

WHO = "kind, advertiser_id, day, away_since"
DAY = timedelta(days=1)


@pytest.mark.quick
def test_a_first_check_reports_the_last_week_and_fills_in_the_year(shop):
    owner = [shop.ad(1, -500, 0), shop.ad(2, -7, 0), shop.ad(3, -6, 0)]
    paused = [shop.ad(4, -300, -250, "AR02"), shop.ad(5, -40, 0, "AR02")]
    undated = [shop.ad(7, None, 0, "AR04"), shop.ad(8, -1, 0, "AR04")]
    shop.check(0, *owner, *paused, shop.ad(6, -1, 0, "AR03"), *undated)
    assert shop.news(columns=WHO) == [
        ("new_ads", "AR01", -6, None),
        ("advertiser_active", "AR03", -1, None),
        ("new_ads", "AR03", -1, None),
        ("new_ads", "AR04", -1, None),
        ("tracking_began", None, 0, None),
    ]

    shop.sweep()

    assert shop.events(columns=f"{WHO}, creative_ids, position") == [
        ("advertiser_active", "AR02", -300, None, [], None),
        ("new_ads", "AR02", -300, None, [4], None),
        ("advertiser_quiet", "AR02", -220, -250, [], None),
        ("advertiser_active", "AR02", -40, -250, [], None),
        ("new_ads", "AR02", -40, None, [5], None),
    ]
    assert row(shop.engine, "SELECT sum(ads) FROM events WHERE kind = 'new_ads'")["sum"] == 6


@pytest.mark.soak
def test_every_new_ad_is_counted_and_belongs_to_the_next_complete_check(shop):
    old = shop.ad(1, -90, 0)
    shop.check(-1, old)
    shop.events()
    many = [shop.ad(number, 0, 0) for number in range(10, 11 + MAX_AD_IDS)]
    shop.check_halfway(shop.ad(2, -1, 0, "AR02"), *many[:3])
    shop.sweep()
    assert shop.news() == []

    check = shop.check(0, old, *many)

    assert shop.news(columns="kind, advertiser_id, ads, cardinality(creative_ids), fetch_id") == [
        ("advertiser_active", "AR02", 1, 0, check),
        ("new_ads", "AR02", 1, 1, check),
        ("new_ads", "AR01", MAX_AD_IDS + 1, MAX_AD_IDS, check),
    ]
    shop.check(0, old, *many)
    shop.sweep()
    assert shop.events() == []


@pytest.mark.soak
def test_an_old_ad_that_is_found_late_is_filled_in_once(shop):
    ads = [shop.ad(1, -90, 0)]
    for number in (2, 3):
        shop.check(0, *ads)
        shop.sweep()
        shop.events()
        ads.append(shop.ad(number, -90, 0))
        shop.check(0, *ads)
        shop.sweep()

        assert shop.events(columns="kind, ads, creative_ids, is_news") == [
            ("new_ads", 1, [number], False)
        ]


def test_an_advertiser_goes_quiet_and_comes_back_once_although_the_clock_is_set_back(shop):
    told = []
    for day, last in ((-60, -60), (-31, -60), (-30, -60), (-33, -60), (-32, -60), (-9, -10)):
        shop.check(day, shop.ad(1, -400, day), shop.ad(2, -400, last, "AR02"))
        told.append(shop.news("advertiser%", WHO))

    quiet, back = ("advertiser_quiet", "AR02", -30, -60), ("advertiser_active", "AR02", -10, -60)
    assert told == [[], [], [quiet], [], [], [back]]


@pytest.mark.soak
def test_an_ad_is_news_although_the_check_before_was_dated_a_month_ahead(shop):
    shop.check(-1, shop.ad(1, -90, -1))
    shop.check(20, shop.ad(1, -90, -1))
    shop.events()

    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, 0, 0))

    assert shop.news() == [("new_ads", 0)]


@pytest.mark.ci_cases("none left")
@pytest.mark.parametrize("left", [0, 1], ids=["none left", "one left"])
def test_a_takedown_lasts_through_checks_and_retention_until_ads_return(shop, left):
    ads = [shop.ad(number, -400, -201, f"AR0{min(number, 2)}") for number in range(1, 41)]
    lasting = "SELECT ads FROM takedowns"
    shop.check(-201, *ads)
    shop.check(-200, *ads[:left])
    assert rows(shop.engine, lasting) == [], "the archive may be at fault"
    shop.events()

    for day in (-199, -198, -197, -100, -1):
        shop.check(day, *ads[:left])
        Pruner(shop.engine, RetentionPolicy(DAY, DAY, DAY)).prune(DAY)
        assert rows(shop.engine, lasting) == [{"ads": 40 - left}]
    assert shop.news(columns="kind, day") == [
        ("taken_down", -200),
        *[("advertiser_quiet", -171)] * left,
    ]

    shop.check(0, *ads[:left], shop.ad(40, -400, 0, "AR02"))
    assert rows(shop.engine, lasting) == []
    assert shop.news(columns=WHO) == [
        ("ads_back", None, 0, -200),
        ("advertiser_active", "AR02", 0, -201),
    ]


@pytest.mark.ci_cases("3-0-lost0")
@pytest.mark.parametrize(("old", "young", "lost"), [(3, 0, []), (40, 0, []), (40, 2, [(2,)])])
def test_ads_that_aged_out_are_no_takedown(shop, old, young, lost):
    ads = [shop.ad(number, -400, -366 if number < old else -300) for number in range(old + young)]
    shop.check(-9, *ads)

    for day in (-1, 0):
        shop.check(day)

    assert shop.news("taken_down", "ads") == lost
    assert rows(shop.engine, "SELECT FROM incomplete_checks") == []


@pytest.mark.soak
@pytest.mark.parametrize("number", [0, 200], ids=["an ad returns", "an ad starts"])
def test_only_those_who_lost_their_ads_can_end_a_takedown(shop, number):
    shop.check(-6, *(shop.ad(one, -90, -6) for one in range(150)))
    shop.check(-5)
    shop.check(-4)
    shop.events()
    stranger = shop.ad(500, -3, -1, "AR07")

    shop.check(-2, stranger)
    shop.check(-1, stranger)

    assert shop.news(columns="kind") == [("advertiser_active",), ("new_ads",)]
    with shop.engine.connect() as connection:
        [status] = read_domain_statuses(connection, [DomainName(SHOES)], shop.at(-3))
    assert status.active == 1

    shop.check(0, stranger, shop.ad(number, -90, 0))
    assert shop.news("ads_back", "ads") == [(1,)]


@pytest.mark.soak
@pytest.mark.parametrize("number", [0, 200], ids=["an ad returns", "an ad starts"])
def test_removed_ads_count_again_only_when_most_of_them_return(shop, number):
    def active():
        with shop.engine.connect() as connection:
            domain = DomainName(SHOES)
            [status] = read_domain_statuses(connection, [domain], shop.at(-3))
            figures = read_figures(connection, domain, read_as_of(connection, domain))
        return status.active, sum(one.active for one in figures.values())

    old = [shop.ad(one, -90, -6) for one in range(40)]
    for day, ads in ((-6, old), (-5, ()), (-4, ()), (-2, [shop.ad(number, -90, -2)])):
        shop.check(day, *ads)
    assert (rows(shop.engine, "SELECT FROM takedowns"), active()) == ([], (1, 1))

    shop.check(0, shop.ad(number, -90, 0), *old[not number :])

    assert active() == (40 + bool(number),) * 2


@pytest.mark.soak
def test_a_second_takedown_is_told_while_the_first_lasts(shop):
    shop.check(-6, shop.ad(1, -90, -6), shop.ad(2, -90, -6))
    for day, ads in ((-5, ()), (-4, ()), (-3, [shop.ad(3, -3, -3, "AR07")]), (-2, ()), (-1, ())):
        shop.check(day, *ads)

    assert shop.news("taken_down", "day, ads") == [(-5, 2), (-2, 1)]


def test_the_past_of_a_large_domain_is_filled_in_steps_that_others_pass(shop):
    shop.check(0, shop.ad(1, -20, 0), shop.ad(2, -30, 0))
    shop.run("UPDATE ad_days SET started = 25000 WHERE started > 0")
    fetched(shop.engine, shop.ad(3, -25, 0), domain="hats.example")
    shop.events()
    steps = []

    while backfill_events(shop.engine, timedelta(0)):
        steps.append(shop.events("new_ads", "day, ads"))

    assert steps == [[(-20, 25_000)], [(-25, 1)], [(-30, 25_000)], []]


def test_positions_are_in_the_order_of_commits(shop):
    shop.check(0)
    add = text(
        "INSERT INTO events (domain, kind, fetch_id, day) VALUES ('shoes.example', :kind, 1, now())"
    )
    with shop.engine.begin() as slow:
        slow.execute(add, {"kind": "slow"})
        with shop.engine.begin() as quick:
            quick.execute(add, {"kind": "quick"})
        seen = row(shop.engine, "SELECT last_position()")["last_position"]

    after = "SELECT kind FROM events WHERE position > :seen"
    assert rows(shop.engine, after, seen=seen) == [{"kind": "slow"}]


@pytest.mark.soak
def test_every_advertiser_of_a_crowded_domain_gets_its_past(shop):
    shop.check(0, *(shop.ad(number, -50, -40, f"AR{number:03}") for number in range(251)))
    shop.sweep()

    assert shop.events("advertiser%") == [
        *[("advertiser_active", -50)] * 251,
        *[("advertiser_quiet", -10)] * 251,
    ]
