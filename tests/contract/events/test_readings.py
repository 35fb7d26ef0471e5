"""Stored moves follow what later pictures and checks show about an amount."""

import pytest

from ppcfetch.news.queries.details import with_details
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events
from ppcfetch.news_kinds import CopyChangeKind
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof


def major_moves(shop):
    """Return each stored major move after a sweep: its kind, its phrase and its former phrase."""
    shop.sweep()
    with shop.engine.connect() as connection:
        events = read_events(connection, [SHOES], EventFilter(first_day=shop.at(-80).date()))
        moves = [one for one in events if one.copy_change and not one.copy_change.is_minor]
        moves = sorted(with_details(connection, moves), key=lambda one: (one.day, one.id))
    return [(one.copy_change.kind, one.phrase, one.old_phrase) for one in moves]


@pytest.mark.ci_cases("confirmed at once")
@pytest.mark.parametrize(
    "days",
    [
        [["589"], ["599"], ["599"]],
        [["589", "599"], ["599"]],
        [["589"], ["599", "599"]],
        [["599"], ["589"], ["599"]],
    ],
    ids=["one by one", "both at once", "confirmed at once", "right first"],
)
def test_a_change_quotes_the_reading_that_a_second_picture_confirms(shop, days):
    ads = [shop.ad(number, -90, -10) for number in (1, 2)]
    shop.check(-8, *ads)
    shop.says("Lamps From $420", 1, 2)
    shop.sweep()
    for day, prices in enumerate(days, -6):
        new = {len(ads) + 1 + place: price for place, price in enumerate(prices)}
        ads += (shop.ad(number, day, day) for number in new)
        shop.check(day, *ads)
        for number, price in new.items():
            shop.says(f"Lamps From ${price}", number, in_picture=f"picture {number}")
        shop.sweep()

    assert major_moves(shop) == [(CopyChangeKind.PRICE_RISE, "Lamps From $599", "Lamps From $420")]
    news = "SELECT is_doubted, CAST(move -> 'size' AS float) AS size FROM events"
    wanted = [{"is_doubted": False, "size": 0.4262}]
    assert rows(shop.engine, f"{news} WHERE move ->> 'kind' = 'price_rise'") == wanted


@pytest.mark.soak
def test_an_ad_that_resumes_with_an_unreadable_price_does_not_stop_judging(shop):
    shop.check(-12, shop.ad(1, -90, -12), shop.ad(2, -90, -12))
    shop.says("Tents From 80", 1, in_picture="a")
    shop.says("Tents From $80", 2)
    stopped = shop.ad(2, -90, -12)
    shop.check(-6, shop.ad(1, -90, -12), stopped, shop.ad(3, -10, -6))
    shop.says("Tents From $60", 3)
    cut = major_moves(shop)

    shop.check(0, shop.ad(1, -90, 0), stopped, shop.ad(3, -10, -5))

    assert (
        major_moves(shop) == cut == [(CopyChangeKind.PRICE_CUT, "Tents From $60", "Tents From $80")]
    )


@pytest.mark.soak
def test_an_old_price_returns_although_a_reseller_still_shows_the_lower_one(shop):
    shop.check(-12, shop.ad(1, -90, -12))
    shop.says("Tents From $80", 1)
    shop.check(-6, shop.ad(1, -90, -12), shop.ad(2, -10, -6), shop.ad(3, -9, -6, by="AR02"))
    shop.says("Tents From $60", 2, 3)
    shop.sweep()

    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -10, -5), shop.ad(3, -9, 0, by="AR02"))

    assert major_moves(shop)[-1][1:] == ("Tents From $80", "Tents From $60")


@pytest.mark.ci_cases("0--20")
@pytest.mark.parametrize("last_day", [-33, -24, -23, -22, -20])
@pytest.mark.parametrize("later", [None, -19, -8, -7, -3, -2, 0])
def test_a_check_notes_every_ad_that_has_stopped_or_resumed(shop, last_day, later):
    for day in (-21, -20):
        shop.check(day, shop.ad(1, -90, min(day, last_day)))
        if day == -21:
            shop.says("Tents From $80", 1)
        shop.sweep()
    last_day = last_day if later is None else later

    shop.check(0, shop.ad(1, -90, last_day))
    shop.sweep()

    until, stopped = (shop.at(last_day).date() if last_day <= by else None for by in (-3, -8))
    assert rows(shop.engine, "SELECT shown_until, ad_stopped_on FROM ad_versions") == [
        {"shown_until": until, "ad_stopped_on": stopped}
    ]
