"""A copy change that waits for a launch or a stop is mailed once, whether or not one follows."""

from datetime import date, timedelta

import pytest

from fixtures.emulator.listings import DomainListing, ListedAd
from tests.support.replay.output import mail_text
from tests.support.replay.player import open_player

pytestmark = pytest.mark.proof

MONDAY = date(2025, 6, 2)
MESSAGE, OFFER = "Winter Collection Arrives", "Boots From £80"


@pytest.fixture
def player(empty_database_url, redis_url):
    with open_player(empty_database_url, redis_url) as player:
        yield player


def mail_of(player, day, *groups):
    """Check some groups of ads, each as headline, first day, last day and number of copies."""
    ads = [
        ListedAd(
            number=100 * place + copy,
            advertiser="Fernhill Ltd",
            headline=words,
            first_day=MONDAY + timedelta(first),
            last_day=MONDAY + timedelta(min(last, day)),
        )
        for place, (words, first, last, count) in enumerate(groups)
        for copy in range(count * (first <= day))
    ]
    listing = DomainListing(domain="fernhill.example", ads=tuple(ads))
    mails = player.play_day(MONDAY + timedelta(day), [listing])
    return " ".join(" ".join(map(mail_text, mails)).split())


@pytest.mark.soak
@pytest.mark.parametrize(
    ("old_ads_end", "sentence"), [(7, "has a new message"), (99, "launched 6 text ads")]
)
def test_a_message_is_mailed_once_with_or_without_a_launch(player, old_ads_end, sentence):
    ads = ("Good Shoes", -200, old_ads_end, 6), (MESSAGE, 6, 99, 6)

    mails = [mail_of(player, day, *ads) for day in (0, 7, 14, 21)]

    assert [MESSAGE in one for one in mails] == [False, False, True, False]
    assert sentence in mails[2]
    assert player.site.run("SELECT held_events FROM subscriptions") == [([],)]


@pytest.mark.soak
@pytest.mark.parametrize(
    ("later", "is_told"),
    [
        ([(OFFER, -200, -1, 3), ("Shoes", 9, 99, 3)], True),
        ([(OFFER, -200, 99, 3)], False),
        ([(OFFER, -200, -1, 3), (OFFER, 9, 99, 3)], False),
    ],
)
def test_an_ending_is_mailed_if_other_ads_begin_but_not_after_a_pause(player, later, is_told):
    assert not any(OFFER in mail_of(player, day, (OFFER, -200, -1, 3)) for day in (0, 7))

    mails = [mail_of(player, day, *later) for day in (14, 21)]

    assert [f"no longer advertises: “{OFFER}”" in one for one in mails] == [is_told, False]


@pytest.mark.soak
def test_a_message_without_a_launch_reaches_a_subscription_for_at_once(player):
    ads = ("Good Shoes", -200, 7, 6), (MESSAGE, 6, 99, 6)
    mail_of(player, 0, *ads)
    player.site.run("UPDATE subscriptions SET rhythm = 'at once'")

    mails = [mail_of(player, day, *ads) for day in (8, 15, 17)]

    assert ["has a new message" in one for one in mails] == [False, True, False]


@pytest.mark.soak
@pytest.mark.parametrize(("days", "is_told"), [(29, True), (31, False)])
def test_an_ending_is_held_for_30_days_and_stays_in_the_history(player, days, is_told):
    ended = (OFFER, -200, -1, 3)
    for day in (0, 7):
        mail_of(player, day, ended)
    player.site.run("UPDATE events SET known_at = known_at - :age", age=timedelta(days))

    mail = mail_of(player, 14, ended, ("Shoes", 9, 99, 3))

    assert ("no longer advertises" in mail) is is_told
    assert "no longer advertises" in player.person.get("/domains/fernhill.example/history").text
    assert player.site.run("SELECT held_events FROM subscriptions") == [([],)]


@pytest.mark.ci_cases("again0")
@pytest.mark.parametrize("again", [[], [(OFFER, 8, 99, 1)]])
def test_one_ad_on_one_day_is_mailed_only_if_its_words_are_shown_again(player, again):
    ads = ("Good Shoes", -200, 99, 6), (OFFER, 2, 2, 1), *again

    mails = [mail_of(player, day, *ads) for day in (0, 7, 14, 21)]

    assert [OFFER in one for one in mails] == [False, False, bool(again), False]
    assert (f"now advertises: “{OFFER}”" in mails[2]) is bool(again)


@pytest.mark.soak
@pytest.mark.parametrize(
    ("old_ads_end", "sentence"), [(6, "has a new message"), (99, "launched 12 text ads")]
)
def test_ads_that_begin_on_the_day_of_a_check_are_mailed_once(player, old_ads_end, sentence):
    ads = ("Good Shoes", -200, old_ads_end, 12), (MESSAGE, 7, 99, 12)
    mail_of(player, 0, *ads)
    player.site.run("UPDATE subscriptions SET rhythm = 'at once'")

    mails = [mail_of(player, day, *ads) for day in (7, 11, 15)]

    assert [MESSAGE in one for one in mails] == [False, True, False]
    assert sentence in mails[1]
