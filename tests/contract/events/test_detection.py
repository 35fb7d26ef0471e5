"""How far a batch of detection gets, and which of its events are news, as tables of examples."""

from datetime import timedelta

import pytest

from ppcfetch.ad_copy.postgres.detection import write_copy_changes
from ppcfetch.events.day_queue import Progress, QueuedDays
from tests.contract.events.events_rig import SHOES

pytestmark = pytest.mark.proof

CORRECTED = "UPDATE ad_versions SET pending = 'corrected'"
DUE = "UPDATE ad_versions SET review_on = '2020-01-01'"
NEW_RULES = "UPDATE phrase_rules SET rules = 0"
PENDING = "UPDATE ad_versions SET pending = 'past'"
UNREAD = "DELETE FROM ad_content WHERE creative_id = 'CR0002'"


@pytest.mark.ci_cases("statements4-2-Progress.UNFINISHED")
@pytest.mark.parametrize(
    ("statements", "limit", "expected"),
    [
        ([], 3, Progress.FINISHED),
        # The shop has two versions. A step that fills its batch may have more to do.
        ([PENDING], 3, Progress.FINISHED),
        ([PENDING], 2, Progress.UNFINISHED),
        ([CORRECTED], 3, Progress.FINISHED),
        ([CORRECTED], 2, Progress.UNFINISHED),
        ([DUE], 3, Progress.FINISHED),
        ([DUE], 2, Progress.UNFINISHED),
        ([NEW_RULES], 3, Progress.FINISHED),
        ([NEW_RULES], 2, Progress.UNFINISHED),
        # While an ad is unread, nothing is evaluated or reviewed.
        ([UNREAD, PENDING], 2, Progress.WAITING),
        ([UNREAD, DUE], 2, Progress.WAITING),
    ],
)
def test_how_far_a_batch_gets(shop, statements, limit, expected):
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -90, 0))
    shop.says("Boots From $80", 1, 2)
    shop.sweep()
    if {PENDING, CORRECTED} & {*statements}:
        shop.run("DELETE FROM sightings")
    for statement in statements:
        shop.run(statement)
    today = shop.at(0).date()
    queued = QueuedDays(SHOES, today - timedelta(days=1), today, news_from=None)

    with shop.engine.begin() as connection:
        assert write_copy_changes(connection, queued, limit) is expected


@pytest.mark.ci_cases("checks5-40% Off Tents-shown5-expected5")
@pytest.mark.parametrize(
    ("checks", "headline", "shown", "expected"),
    [
        # A check saw the ad begin, or the offer end.
        ((-20, 0), "40% Off Tents", (-3, 0), ("wording_new", True)),
        ((-20, 0), "Sleep Better Outdoors", (-3, 0), ("wording_new", True)),
        ((-20, 0), "40% Off Tents", (-60, -15), ("wording_ended", True)),
        # A first check makes news only of the offers of its last week.
        ((0,), "40% Off Tents", (-3, 0), ("wording_new", True)),
        ((0,), "Sleep Better Outdoors", (-3, 0), ("wording_new", False)),
        ((0,), "40% Off Tents", (-30, 0), ("wording_new", False)),
        ((0,), "40% Off Tents", (-60, -15), ("wording_ended", False)),
    ],
)
def test_which_events_are_news(shop, checks, *, headline, shown, expected):
    first, last = shown
    for day in checks:
        ads = [shop.ad(2, first, min(last, day))] if first <= day else []
        shop.check(day, shop.ad(1, -500, day), *ads)
        if day == checks[0]:
            shop.says("Boots", 1)
        if ads and (day == checks[0] or first > checks[0]):
            shop.says(headline, 2)
        shop.sweep()

    assert shop.events("wording%", "kind, is_news")[-1] == expected


@pytest.mark.soak
def test_an_inherited_ad_gets_no_position_after_the_news_of_its_check(shop):
    shop.check(-20, shop.ad(1, -500, -20))
    shop.says("Boots", 1)
    shop.sweep()
    shop.check(-2, shop.ad(1, -500, -2), shop.ad(2, -5, -2))
    sent = max(position for (position,) in shop.news(columns="position"))
    shop.says("40% Off Tents", 2)
    shop.run("UPDATE wording_queue SET is_inherited = true")
    shop.sweep()

    [(position,)] = shop.news("wording%", "position")
    assert position <= sent
