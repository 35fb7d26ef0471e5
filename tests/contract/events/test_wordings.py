"""Wordings begin, change and end, each once."""

from datetime import timedelta

import pytest

from ppcfetch.news.grouping.ranking import merge
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.operations.retention import Pruner, RetentionPolicy
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

NAMED = "kind, day, creative_ids, old_creative_id"
DAY = timedelta(days=1)


def tracked(shop, headline, **read):
    """Begin with one ad that has run for long."""
    shop.check(-12, shop.ad(1, -90, -12))
    shop.says(headline, 1, **read)
    shop.sweep()
    shop.events()


@pytest.mark.ci_cases("Tents from $79-AR02-wanted1")
@pytest.mark.parametrize(
    ("headline", "by", "wanted"),
    [
        ("Tents from $79", "AR01", [("wording_changed", -1, [2], 1)]),
        ("Tents from $79", "AR02", [("wording_new", -1, [2], None)]),
        ("Tents from $79 a Pair", "AR01", [("wording_new", -1, [2], None)]),
        ("TENTS FROM $99!", "AR02", []),
    ],
)
def test_only_other_numbers_of_the_same_advertiser_are_a_change(shop, headline, by, wanted):
    tracked(shop, "Tents from $99")
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -1, 0, by))
    shop.says(headline, 2)
    shop.sweep()

    assert shop.news("wording%", NAMED) == wanted


@pytest.mark.quick
def test_a_change_names_the_latest_price_also_when_an_earlier_one_returns(shop):
    tracked(shop, "Save 40%")
    shop.check(-9, shop.ad(1, -90, -11), shop.ad(2, -10, -9))
    shop.says("Save 50%", 2)
    shop.check(0, shop.ad(1, -90, -11), shop.ad(2, -10, 0), shop.ad(3, -2, 0), shop.ad(4, 0, 0))
    shop.says("Save 40%", 3)
    shop.says("Save 60%", 4)
    shop.sweep()

    assert shop.news("wording_changed", "creative_ids, old_creative_id") == [
        ([2], 1),
        ([3], 2),
        ([4], 3),
    ]


@pytest.mark.ci_cases("None-c-0")
@pytest.mark.parametrize(
    ("old", "later", "remains"), [(None, "c", 0), (None, "b", 1), ("a", "c", 1)]
)
def test_a_number_is_doubted_while_only_one_picture_shows_it(shop, old, later, remains):
    tracked(shop, "Save 40%", in_picture=old)
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, 0, 0), shop.ad(3, 0, 0))
    shop.says("Save 46%", 2, in_picture="b")
    shop.sweep()
    assert shop.news("wording%", "kind, ads, is_doubted") == [("wording_changed", 1, True)]

    shop.says("Save 46%", 3, in_picture=later)
    shop.sweep()

    assert shop.events() == []
    changed = "SELECT ads, creative_ids, is_doubted FROM events WHERE kind = 'wording_changed'"
    assert rows(shop.engine, changed) == [
        {"ads": 2, "creative_ids": ["CR0002", "CR0003"], "is_doubted": remains}
    ]


@pytest.mark.soak
def test_a_wording_ends_once_when_none_of_its_ads_was_shown_for_seven_days(shop):
    ads = [shop.ad(1, -90, -12), shop.ad(2, -90, -12), shop.ad(3, -80, -12)]
    shop.check(-12, *ads)
    shop.says("Tents", 1, 2)
    shop.says("Boots", 3)
    ended = []
    for day in (-9, -4, -3, -6, 0):  # The clock is set back once.
        ads[1:] = shop.ad(2, -90, -10), shop.ad(3, -80, max(day, -9))
        shop.check(day, *ads)
        shop.sweep()
        ended.append(shop.news("wording%", "kind, day, away_since, creative_ids"))

    assert ended == [[], [], [("wording_ended", -3, -10, [1, 2])], [], []]


def test_a_wording_does_not_end_while_an_unread_ad_may_have_it(shop):
    tracked(shop, "Tents")
    shop.check(0, shop.ad(1, -90, -12), shop.ad(2, -11, 0))
    shop.sweep()
    shop.says("Tents", 2)
    shop.sweep()

    assert shop.events("wording%") == []
    assert rows(shop.engine, "SELECT FROM event_queue") == []


def test_a_picture_that_is_pruned_before_it_is_read_silences_no_wording(shop):
    shop.check(-1, shop.ad(1, -90, -1))
    shop.says("Tents", 1, in_picture="a")
    shop.run(
        "UPDATE ad_content SET source = NULL, headline = NULL, wording = NULL, to_transcribe = true"
    )
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, 0, 0))
    shop.says("Boots", 2)
    shop.sweep()
    assert shop.news("wording%") == [], "the picture may say the same"

    Pruner(shop.engine, RetentionPolicy(*[90 * DAY] * 3, picture_bytes=0)).prune(DAY)
    shop.sweep()

    assert shop.news("wording%") == [("wording_new", 0)]


def test_the_wordings_of_a_first_check_are_its_past(shop):
    spans = [(-500, 0), (-100, -20), (-21, 0), (-40, 0), (-2, 0), (-200, -150)]
    shop.check(0, *(shop.ad(number, *span) for number, span in enumerate(spans, 1)))
    shop.says("Tents", 1, 4)
    shop.says("Save 40%", 2)
    shop.sweep()
    assert shop.events("wording%") == [], "active ads are still unread"
    shop.says("Save 50%", 3)
    shop.says("Boots", 5)
    shop.sweep()

    assert shop.events("wording%", f"{NAMED}, position") == [
        ("wording_new", -100, [2], None, None),
        ("wording_changed", -21, [3], 2, None),
        ("wording_new", -2, [5], None, None),
    ]
    shop.says("Boots", 6)  # Somebody opens an old ad.
    shop.sweep()
    assert shop.events("wording%") == []


@pytest.mark.parametrize(("first_day", "is_news"), [(-6, True), (-7, False)])
def test_a_first_check_tells_the_offers_of_the_week_before_it(shop, first_day, is_news):
    shop.check(0, shop.ad(1, -90, first_day), shop.ad(2, first_day, 0))
    shop.says("Tents from $99", 1)
    shop.says("Tents from $79", 2)
    shop.sweep()

    assert shop.events("wording_changed", "is_news, move -> 'is_inferred'") == [(is_news, True)]


def test_an_ad_that_is_listed_late_does_not_silence_the_news_of_an_earlier_check(shop):
    shop.check(-20, shop.ad(1, -90, -20))
    shop.check(-18, shop.ad(1, -90, -18), shop.ad(2, -18, -18))
    shop.check(-1, shop.ad(1, -90, -1), shop.ad(2, -18, -1))
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -18, 0), shop.ad(3, -15, 0))
    shop.says("Boots", 2, 3)
    shop.says("Tents", 1)
    shop.sweep()

    assert shop.news("wording%", "day, ads") == [(-18, 2)]


@pytest.mark.ci_cases("2-sizes0")
@pytest.mark.parametrize(("count", "sizes"), [(2, [1, 1]), (3, [3]), (6, [6])])
def test_the_minor_wordings_of_a_first_check_share_one_row(shop, count, sizes):
    names = ["Boots", "Sandals", "Slippers", "Wellies", "Clogs", "Loafers"][:count]
    old = [shop.ad(number, -40, 0) for number in range(count + 1)]
    shop.check(-2, *old)
    for number, headline in enumerate(["Tents From $80", *names]):
        shop.says(headline, number)
    shop.sweep()
    shop.check(0, *old, shop.ad(9, 0, 0))
    shop.says("Sandals and Boots", 9)
    shop.sweep()

    with shop.engine.connect() as connection:
        events = read_events(connection, [SHOES], EventFilter(first_day=shop.at(-60).date()))
    offer, *minor = (one for one in merge(events) if one.copy_change)

    assert offer.copy_change.kind is CopyChangeKind.NEW_OFFER
    assert [one.count for one in minor if one.position] == [1], "what a check saw keeps its row"
    assert [one.count for one in minor if not one.position] == sizes
    assert sum(one.copy_change.kind is CopyChangeKind.EARLIER_PHRASES for one in minor) == (
        count > 2
    )
