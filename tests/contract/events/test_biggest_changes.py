"""Reading only the biggest moves gives the same first rows as reading and merging all.

SQL and Python may order rows of exactly equal impact differently, so the seeds give no such rows
where that matters.
"""

from dataclasses import replace
from functools import partial
from random import Random

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.events.kinds import MAX_EXPANDED
from ppcfetch.news.event import as_row
from ppcfetch.news.grouping.impact import impact_of
from ppcfetch.news.grouping.ranking import group_events, is_minor, is_price_feed, merge
from ppcfetch.news.queries.biggest_changes import read_biggest_changes
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.selection import read_events, read_events_by_id, read_volume_changes
from tests.contract.events.events_rig import SHOES
from tests.contract.pages_rig import rows

THINGS = "Tents Stoves Kayaks Lamps Boots Ropes Knives Flasks Gloves Hammocks Paddles Socks"
PATHS = ([100, 70], [100, 98], [100, 60, 100], [100, 120, 90], [100], [100, 103], [None, 100, 80])
# Each move gets another number of read ads, so that no two rows have exactly the same impact.
_PARTLY_READ = """
UPDATE events SET read_ads = :ads + id - (SELECT min(id) FROM events),
    move = move || jsonb_build_object('share', CAST(move -> 'share' AS float) / 10)
WHERE move IS NOT NULL
"""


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
    yield from (("Free Delivery", -6, 0), ("Wide Feet Welcome", -5, 0), ("70% Off Maps", -9, -9))


def launch():
    """Yield ads that begin together, each with an offer of its own."""
    for place in range(45):
        yield f"{THINGS.split()[place % 12]} Hut {place}: {11 + place}% Off", -11, 0


def show(shop, ads, read_ads=None):
    """Check and judge some ads, as if only about `read_ads` of ten times as many had been read."""
    days = enumerate((first, last, last - first + 1) for _words, first, last in ads)
    shop.check(0, *(shop.ad(n, first, last, days_shown=shown) for n, (first, last, shown) in days))
    for number, one in enumerate(ads):
        shop.says(one[0], number)
    shop.sweep()
    if read_ads:
        shop.run(_PARTLY_READ, ads=read_ads)
        shop.run("INSERT INTO event_queue SELECT domain, 'endings', now(), now() FROM domains")
        shop.sweep()


def outline(row):
    kind, under = (
        row.copy_change.kind if row.copy_change else row.kind,
        len(row.nested_rows) + row.unloaded_nested_rows,
    )
    return row.id, kind, row.count, tuple(one.id for one in row.steps), under


@pytest.mark.proof
@pytest.mark.ci_cases("2-False-None")
@pytest.mark.parametrize(
    ("seed", "with_act", "read_ads"),
    [(1, False, None), (2, False, None), (2, False, 30), (1, True, None), (4, True, 30)],
)
def test_every_cut_has_whole_rows_in_order_and_counts_the_rest(shop, seed, with_act, read_ads):
    show(shop, [*market(Random(seed)), *(launch() if with_act else ())], read_ads)
    first, last = shop.at(-29).date(), shop.at(0).date()

    with shop.engine.connect() as connection:
        acts = read_volume_changes(connection, [SHOES], first, last, viewer=None)
        moves = read_events(
            connection, [SHOES], EventFilter(first_day=first, with_copy_change=True)
        )
        every = merge([*acts, *moves])
        read = partial(read_biggest_changes, connection, {DomainName(SHOES): first}, last, None)
        major = [one for one in every if not is_minor(one)]
        cuts = {
            most: read(max_rows_per_domain=most, extra_events=acts)
            for most in range(1, len(major) + 1)
        }

    [feed] = filter(is_price_feed, every)
    assert feed.count > 3
    assert any(len(one.nested_rows) > MAX_EXPANDED for one in major) is with_act
    assert any(one.is_single_day for one in moves)
    assert any(one.steps for one in major)
    assert any(one.parts for one in major)
    for most, cut in cuts.items():
        merged = merge(cut.events)
        first = [one for one in merged if not is_minor(one)]
        unlimited = [one for one in major if one.volume_change or is_price_feed(one)]
        biggest = [one for one in major if one not in unlimited][:most]
        wanted = [one for one in major if one in (*unlimited, *biggest)]
        assert list(map(outline, first)) == list(map(outline, wanted))
        assert len(first) + cut.unloaded_row_counts.total() == len(major)
        [counted] = filter(is_price_feed, merged)
        assert (counted.count, impact_of(counted)) == (feed.count, pytest.approx(impact_of(feed)))


@pytest.mark.soak
@pytest.mark.parametrize("read_ads", [None, 30])
def test_the_runs_of_offers_give_a_move_the_same_reach_as_the_news(shop, read_ads):
    show(shop, list(market(Random(1))), read_ads)

    runs = rows(shop.engine, "SELECT jsonb_array_elements(moves) AS move FROM offer_runs")
    stored = {row["move"]["id"]: row["move"] for row in runs}
    with shop.engine.connect() as connection:
        moves = read_events_by_id(connection, stored)

    same_change = group_events(
        moves, lambda one: (one.copy_change.topic, one.copy_change.old_topic, one.day)
    ).values()
    assert {one["is_minor"] for one in stored.values()} == {False, True}
    for wordings in same_change:
        row = replace(as_row(wordings[0]), parts=[as_row(one) for one in wordings])
        in_runs = stored[row.id]["points"], stored[row.id]["is_minor"]
        assert in_runs == (pytest.approx(impact_of(row)), is_minor(row))


def test_endings_that_a_stop_explains_take_no_place_and_are_not_counted(shop):
    shop.check(0, *(shop.ad(number, -200, -20, days_shown=181) for number in range(8)))
    for number, thing in enumerate(THINGS.split()[:8]):
        shop.says(f"{thing} From £{100 + number}", number)
    shop.sweep()

    with shop.engine.connect() as connection:
        asked = connection, {DomainName(SHOES): shop.at(-29).date()}, shop.at(0).date(), None
        cuts = [
            read_biggest_changes(*asked, max_rows_per_domain=2, with_side_effects=one)
            for one in (False, True)
        ]

    assert [(len(one.events), one.unloaded_row_counts.total()) for one in cuts] == [(0, 0), (8, 0)]
