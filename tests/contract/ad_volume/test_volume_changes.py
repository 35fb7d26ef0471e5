"""Which volume changes a check stores, which of them are news, and whose they are."""

import pytest

from ppcfetch.archive.ad import AdFormat
from ppcfetch.events.kinds import VOLUME_CHANGE_KINDS
from ppcfetch.news_kinds import Kind
from tests.contract.ad_volume.rival import days
from tests.contract.events.events_rig import SHOES

pytestmark = pytest.mark.proof

VIDEO = AdFormat.VIDEO
AS_AFTER_AN_UPGRADE = "UPDATE event_queue SET news_from = NULL"


@pytest.mark.quick_cases("-6-True")
@pytest.mark.parametrize(("day", "is_news"), [(-6, True), (-7, False)])
def test_a_first_check_finds_the_past_and_tells_only_the_last_week(rival, day, is_news):
    rival.runs(20, days(-400, -250))
    rival.runs(4, days(-400, -200))
    rival.runs(8, days(-100))
    rival.runs(12, days(day))

    rival.checked(0, 0)

    assert rival.volume_changes() == [
        ("ads_cut_back", -250, 20, False),
        ("ads_stopped", -200, 4, False),
        ("ads_resumed", -100, 8, False),
        ("ads_launched", day, 12, is_news),
    ]
    on, archive = rival.date, "Google’s public archive"
    until = on(-100, with_year=rival.day(-200).year != rival.day(0).year)
    assert list(map(str, rival.lines())) == [
        f"Shoes cut back from 24 to 4 running ads after {on(-250)}, as far as {archive} shows",
        (
            f"Shoes appears to have paused its ads: {archive} shows no ad"
            f" between {on(-200)} and {until}; 4 had been running"
        ),
        f"Shoes came back with 8 ads on {on(-100)}, after 99 days without any in {archive}",
        f"Shoes launched 12 text ads on {on(day)}, and now runs 20 ads instead of 8",
    ]


def test_a_first_check_tells_a_stop_that_lasts_and_a_single_old_ad_ends_it(rival):
    rival.runs(5, days(-400, -200))
    rival.runs(1, days(-400, -200) + days(-2))

    rival.checked(-7)
    assert rival.volume_changes() == [("ads_stopped", -200, 6, True)]
    assert f"shows no ad since {rival.date(-200)};" in str(rival.lines()[0])

    rival.checked(0)
    assert rival.volume_changes() == [("ads_resumed", -2, 1, True)]


def test_a_stored_domain_gets_its_past_without_news(rival):
    rival.runs(6, days(-400, -20))
    rival.check(0, *rival.listed_on(0))
    rival.run(AS_AFTER_AN_UPGRADE)

    rival.sweep()

    assert rival.volume_changes() == [("ads_stopped", -20, 6, False)]


@pytest.mark.parametrize(("day", "is_news"), [(-14, True), (-15, False)])
def test_a_check_that_overtakes_the_upgrade_tells_only_what_is_new(rival, day, is_news):
    rival.runs(6, days(-400, day))
    rival.check(-1, *rival.listed_on(-1))
    rival.run(AS_AFTER_AN_UPGRADE)

    rival.checked(0)

    assert rival.volume_changes() == [("ads_stopped", day, 6, is_news)]


def test_a_check_after_months_stores_all_and_tells_the_recent(rival):
    rival.runs(6, days(-600))
    rival.runs(10, days(-61))
    rival.runs(30, days(-20))

    rival.checked(-150, 0)

    assert rival.volume_changes() == [
        ("ads_launched", -61, 10, False),
        ("ads_launched", -20, 30, True),
    ]


def test_ads_that_are_listed_late_join_their_launch_without_new_news(rival):
    rival.runs(6, days(-500))
    rival.runs(10, days(-20))
    late = rival.runs(5, days(-20), VIDEO)
    rival.checked(-15, without=late)
    assert rival.volume_changes() == [("ads_launched", -20, 10, True)]

    rival.checked(0)

    assert rival.volume_changes() == []
    assert rival.lines()[0].subject == "10 text and 5 video ads"


@pytest.mark.ci_cases("3-rows1")
@pytest.mark.parametrize(
    ("lasting", "rows"),
    [(0, ["Shoes had not stopped: the archive was late in listing 20 ads"]), (3, [])],
)
def test_ads_that_are_listed_late_take_a_false_fall_back(rival, lasting, rows):
    rival.runs(lasting, days(-500))
    rival.runs(20, days(-500, -21))
    late = rival.runs(20, days(-20))
    rival.checked(-5, without=late)
    assert len(rival.lines()) == 1

    rival.checked(0, 0)

    assert list(map(str, rival.lines())) == rows


@pytest.mark.ci_cases("-12-added1")
@pytest.mark.parametrize(("last", "added"), [(-23, []), (-12, [("ads_cut_back", False)])])
def test_a_late_ad_that_has_ended_moves_a_stop_without_news(rival, last, added):
    rival.runs(20, days(-500, -25))
    late = rival.runs(1, days(-24, last))
    rival.checked(-5, without=late)
    assert rival.volume_changes() == [("ads_stopped", -25, 20, True)]

    rival.checked(0, 0)

    assert [(kind, is_news) for kind, *_, is_news in rival.volume_changes()] == added
    assert f"shows no ad since {rival.date(last)};" in str(rival.lines()[-1])


def test_a_stop_that_proves_a_cutback_gets_one_correction_which_names_the_cutback(rival):
    rival.runs(20, days(-500, -25))
    rival.checked(-5, without=rival.runs(1, days(-24)))
    rival.volume_changes()

    rival.checked(0, 0)

    assert ("ads_cut_back", -25, 19, True) in rival.volume_changes()
    [line] = rival.lines()
    assert str(line).startswith("Shoes had not stopped, but cut back from 20 to 1 running ad after")


def test_a_return_ranks_before_its_stop_and_stands_for_the_own_account(rival):
    rival.runs(6, days(-500, -60) + days(-3))
    rival.checked(-7, 0)

    rows = rival.rows({*VOLUME_CHANGE_KINDS, Kind.ADVERTISER_ACTIVE})

    assert [one.kind for one in rows] == ["ads_resumed", "ads_stopped"]
    assert rival.news("advertiser_active")


def test_a_return_and_a_launch_of_one_week_are_one_row(rival):
    rival.runs(6, days(-500, -60))
    rival.runs(1, days(-8))
    rival.runs(20, days(-5))

    rival.checked(-7, 0)

    assert [act[0] for act in rival.volume_changes()] == [
        "ads_stopped",
        "ads_resumed",
        "ads_launched",
    ]
    assert [line.prefix for line in rival.lines()[1:]] == ["Shoes came back and launched"]


@pytest.mark.ci_cases("Bargain Barn-0-partner-True")
@pytest.mark.parametrize(
    ("name", "older_ads", "verdict", "is_credited"),
    [
        ("Shoes Ltd", 1, None, True),
        ("Shoes Direct Ltd", 1, None, True),
        ("Shoes Ltd", 1, "other", False),
        ("Shoes Ltd", 0, None, False),
        ("Bargain Barn", 0, None, False),
        ("Bargain Barn", 5, None, False),
        ("Bargain Barn", 0, "partner", True),
    ],
)
def test_a_launch_of_another_account(rival, name, older_ads, verdict, *, is_credited):
    rival.runs(10, days(-400))
    rival.runs(2, days(-5))
    rival.runs(older_ads, days(-400), by="AR02", name=name)
    rival.runs(40, days(-5), by="AR02", name=name)
    rival.checked(0)
    if verdict:
        rival.run(
            "INSERT INTO verdicts (domain, advertiser_id, verdict, set_by, by_operator)"
            " SELECT domain, 'AR02', :verdict, 1, true FROM domains",
            verdict=verdict,
        )

    [line] = rival.lines()
    if is_credited:
        assert (line.prefix, line.subject) == ("Shoes launched", "42 text ads")
    else:
        assert line.prefix.startswith(name)
        assert f" started 40 of 42 ads for {SHOES} on {rival.date(-5)}, taking the" in str(line)


def test_a_reseller_that_leaves_is_named_and_accounts_may_take_turns(rival):
    rival.runs(10, days(-400, -100))
    rival.runs(10, days(-99), by="AR03")
    rival.runs(30, days(-400, -30), by="AR02", name="Bargain Barn")

    rival.checked(0)

    assert list(map(str, rival.lines())) == [
        (
            f"The ads for {SHOES} fell from 40 to 10 running ads after {rival.date(-30)}, as far as"
            " Google’s public archive shows; Bargain Barn had paid for 30 of the ads that ended"
        )
    ]


def test_a_stranger_ends_a_stop_but_not_in_the_name_of_the_owner(rival):
    rival.runs(10, days(-400, -100))
    rival.runs(2, days(-2), by="AR02", name="Bargain Barn")

    rival.checked(0)

    assert str(rival.lines()[1]).startswith(f"Bargain Barn began to run 2 ads for {SHOES} on")


@pytest.mark.soak
def test_a_stop_hides_only_the_endings_that_it_explains(rival):
    last = rival.runs(5, days(-500, -40))
    earlier = rival.runs(2, days(-500, -60))
    other = rival.runs(1, days(-500, -60), by="AR02", name="Bargain Barn")
    rival.checked(-70)
    rival.says("Boots From £89", *last)
    rival.says("Socks: 20% Off", *earlier, *other)
    for day in (-70, 0):
        rival.checked(day)
        rival.sweep()

    rows = " ".join(
        map(str, rival.lines({*VOLUME_CHANGE_KINDS, Kind.ADVERTISER_QUIET, Kind.WORDING_ENDED}))
    )

    assert all(words in rows for words in ("no ad since", "Socks", "Bargain Barn"))
    assert not any(words in rows for words in ("Boots", "Shoes Ltd"))
    assert {("advertiser_quiet", -40), ("wording_ended", -40)} <= {
        *rival.events(columns="kind, away_since")
    }


@pytest.mark.ci_cases("headlines3-Among them")
@pytest.mark.parametrize(
    ("headlines", "evidence"),
    [
        (["Winter Sale"] * 6, "Most say “Winter Sale”"),
        (["Winter Sale"] * 3, "Among them"),
        (
            [f"Winter Sale: {one}" for one in ("Beds", "Rugs", "Lamps", "Cots")],
            "Most say “Winter Sale…”",
        ),
        ([f"Shoes | {one}" for one in ("Boots", "Clogs", "Mules", "Pumps")], "Among them"),
        (["겨울 세일 시작"] * 4, "Most say “겨울 세일 시작”"),
    ],
)
def test_a_launch_shows_three_distinct_ads_and_what_most_say(rival, headlines, evidence):
    launched = rival.runs(6, days(-5))
    rival.checked(0)
    for number, headline in zip(launched, headlines, strict=False):
        rival.says(headline, number)

    [line] = rival.lines()

    assert line.evidence.startswith(evidence)
    assert len(line.ads) == min(3, len(set(headlines)))


def test_what_one_account_says_is_not_what_most_of_a_shared_launch_says(rival):
    first = rival.runs(4, days(-5))
    rival.runs(4, days(-5), by="AR02")
    rival.checked(0)
    rival.says("Winter Sale", *first)

    assert rival.lines()[0].evidence == "Among them: “Winter Sale”"


def test_gone_quiet_still_tells_of_a_stop_that_an_upgrade_has_found(rival):
    rival.runs(6, days(-400, -31))
    rival.check(-10, *rival.listed_on(-10))
    rival.run(AS_AFTER_AN_UPGRADE)
    rival.sweep()

    rival.checked(0)

    assert [line.label for line in rival.lines({Kind.ADVERTISER_QUIET})] == ["Gone quiet"]
