"""Reading only the biggest moves gives the same first rows as reading and merging all."""

from random import Random

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.biggest_moves import read_biggest_moves
from ppcfetch.tracking.events.ranking import is_feed, is_minor, merge
from ppcfetch.tracking.events.reach import reach_of
from ppcfetch.tracking.events.selection import Span, read_events
from tests.contract.tracking.events.events_rig import SHOES

THINGS = "Tents Stoves Kayaks Lamps Boots Ropes Knives Flasks Gloves Hammocks Paddles Socks"
PATHS = ([100, 70], [100, 98], [100, 60, 100], [100, 120, 90], [100], [100, 103], [None, 100, 80])


def market(draw):
    """Yield the headline, first day and last day of each ad."""
    for place, thing in enumerate(THINGS.split() * 2):
        path, price = PATHS[place % len(PATHS)], 1_000 + 137 * place
        days = [-200, *sorted(draw.sample(range(-28, -12, 4), len(path) - 1)), draw.choice([1, -8])]
        for percent, first, after in zip(path, days, days[1:], strict=False):
            if percent:
                words = f"{thing} From" if place < 12 else f"Hire {thing} for"
                yield f"{words} £{price * percent // 100}", first, after - 1
    for town in ("Hull", "Leeds", "York"):
        yield f"Repairs in {town} From £90", -200, -10
        yield f"Repairs in {town} From £50", -9, 0
    yield from (("Free Delivery", -6, 0), ("Wide Feet Welcome", -5, 0))


def outline(row):
    return row.id, row.move.kind, row.count, tuple(one.id for one in row.steps)


@pytest.mark.parametrize("seed", [1, 2])
def test_every_cut_has_whole_rows_in_order_and_counts_the_rest(shop, seed):
    shown = dict(enumerate(market(Random(seed))))
    shop.check(0, *(shop.ad(number, *one[1:]) for number, one in shown.items()))
    for number, one in shown.items():
        shop.says(one[0], number)
    shop.sweep()
    first, last = shop.at(-29).date(), shop.at(0).date()

    with shop.engine.connect() as connection:
        every = merge(read_events(connection, [SHOES], Span(first_day=first, with_move=True)))
        asked = connection, {DomainName(SHOES): first}, last, None
        major = [one for one in every if not is_minor(one)]
        cuts = {most: read_biggest_moves(*asked, of_each=most) for most in range(1, len(major) + 1)}
        assert merge(read_biggest_moves(*asked, of_each=0, in_all=1).events) == every

    [feed] = filter(is_feed, every)
    assert feed.count > 3
    assert any(one.steps for one in major)
    assert any(one.parts for one in major)
    for most, cut in cuts.items():
        rows = merge(cut.events)
        first = [one for one in rows if not is_minor(one)]
        assert list(map(outline, first)) == list(map(outline, major[:most]))
        assert len(first) + cut.further.total() == len(major)
        [counted] = filter(is_feed, rows)
        assert (counted.count, reach_of(counted)) == (feed.count, pytest.approx(reach_of(feed)))


def test_endings_that_a_stop_explains_take_no_place_and_are_not_counted(shop):
    shop.check(0, *(shop.ad(number, -200, -20, days_shown=181) for number in range(8)))
    for number, thing in enumerate(THINGS.split()[:8]):
        shop.says(f"{thing} From £{100 + number}", number)
    shop.sweep()

    with shop.engine.connect() as connection:
        asked = connection, {DomainName(SHOES): shop.at(-29).date()}, shop.at(0).date(), None
        cuts = [read_biggest_moves(*asked, of_each=2, with_explained=one) for one in (False, True)]

    assert [(len(one.events), one.further.total()) for one in cuts] == [(0, 0), (8, 0)]
