"""Shops that change nothing make no launch, cutback or stop, whatever the archive does."""

from datetime import date, timedelta
from random import Random

import pytest

from fixtures.emulator.market.steady import Quirk, SteadyShop
from ppcfetch.ad_volume.comparison import compare
from ppcfetch.ad_volume.store import read_activity
from tests.support.replay.player import open_player
from tests.support.tiers import sample

pytestmark = pytest.mark.soak

ACTS = "SELECT domain, kind, day, act FROM events WHERE act IS NOT NULL ORDER BY domain, day"
LONG_TAIL, HALVED = "long-tail.example", "halved.example"


def check_days(turn, cut_on, random):
    """Return weekly days, with a fortnight left out, and the days around the cut list."""
    first = turn - timedelta(random.randint(15, 21))
    days = [first + timedelta(weeks=week) for week in range(10)]
    days = sorted({*days, cut_on, cut_on + timedelta(1)})
    off = random.choice([day for day in days[1:-3] if not 0 <= (cut_on - day).days < 14])
    return [day for day in days if not 0 <= (day - off).days < 14]


def change_of_a_month(player, domain, day):
    with player.site.engine.connect() as connection:
        activity = read_activity(connection, [domain])[domain]
    return compare(activity, day - timedelta(29), day)


@pytest.mark.parametrize("seed", range(sample(1, soak=20)))
def test_only_the_shop_that_halves_its_ads_shows_a_change(empty_database_url, redis_url, seed):
    random, turn = Random(seed), date(2025, 1 + seed % 12, 1)
    quirks = {f"{quirk}.example": [quirk] for quirk in Quirk} | {
        "stalled-replacement.example": [Quirk.STALL, Quirk.REPLACEMENT],
        "everything.example": list(Quirk),
    }
    sizes = {domain: random.choice((8, 20, 45)) for domain in quirks} | {LONG_TAIL: 300}
    shops = [SteadyShop(one, seed, quirks=quirks[one], ads=sizes[one], turn=turn) for one in quirks]
    days = check_days(turn, shops[0].cut_on, random)
    halving = {"ads": 300, "turn": turn, "halved_on": days[-1] - timedelta(18)}

    with open_player(empty_database_url, redis_url) as player:
        unchanged = []
        for day in days:
            if day == days[-2]:
                shops.append(SteadyShop(HALVED, seed, quirks=[Quirk.LONG_TAIL], **halving))
            player.play_day(day, [shop.listing(day) for shop in shops])
            unchanged.append(change_of_a_month(player, LONG_TAIL, day))
        halved, acts = change_of_a_month(player, HALVED, days[-1]), player.site.run(ACTS)

    assert [one for one in acts if one[:2] != (HALVED, "ads_cut_back")] == []
    assert {numbers.difference for numbers in unchanged} == {0}
    assert halved.direction == -1
    assert 0.35 <= halved.ads / halved.before <= 0.65
