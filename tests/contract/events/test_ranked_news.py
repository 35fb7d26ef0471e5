"""One function selects, folds and details the news for all its readers."""

from dataclasses import replace

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.ranked_news import AllEvents, BiggestEvents, read_ranked_news
from ppcfetch.news_kinds import Kind
from tests.contract.events.events_rig import SHOES
from tests.contract.events.test_biggest_changes import show

VIEWER = 1
EVERYTHING = AllEvents([SHOES], EventFilter())


@pytest.fixture
def connection(shop):
    """The shop has halved one price in three towns, and cut another by a third."""
    ads = [("Tents From £300", -200, -10), ("Tents From £200", -9, 0)]
    for town in ("Hull", "Leeds", "York"):
        ads += [(f"Repairs in {town} From £90", -200, -10), (f"Repairs in {town} From £45", -9, 0)]
    show(shop, ads)
    with shop.engine.connect() as opened:
        yield opened


def cuts(news):
    return [one for one in news.rows if one.copy_change and one.copy_change.changes_price]


def test_rows_are_folded_and_ranked_and_get_details_only_when_they_are_shown(connection):
    news = read_ranked_news(connection, EVERYTHING, VIEWER)

    repairs, tents = cuts(news)
    sections = news.detailed([tents], [], [repairs])

    assert [(one.count, getattr(one, "phrase", "")) for one in (repairs, tents)] == [
        (3, ""),
        (1, ""),
    ]
    assert [[one.phrase[-4:] for one in own] for own in sections] == [["£200"], [], [" £45"]]
    assert news.opening(news.rows) == sections[-1][0]
    assert [one.kind for one in news.tracking_starts] == [Kind.TRACKING_BEGAN]
    assert Kind.TRACKING_BEGAN not in {one.kind for one in (*news.rows, *news.selected_events)}


@pytest.mark.proof
def test_a_reader_adapts_events_before_they_are_folded(connection):
    first = cuts(read_ranked_news(connection, EVERYTHING, VIEWER))[0].id

    def without_first(events):
        return [one for one in events if one.id != first]

    news = read_ranked_news(connection, EVERYTHING, VIEWER, prepare=without_first)

    assert [one.count for one in cuts(news)] == [2, 1]


@pytest.mark.proof
def test_skipped_events_are_left_out_but_not_those_beside_them(connection):
    every = read_ranked_news(connection, EVERYTHING, VIEWER)
    until = max(one.known_at for one in (*every.selected_events, *every.tracking_starts))
    skipping = replace(EVERYTHING, skipped_until={SHOES: until})

    news = read_ranked_news(connection, skipping, VIEWER, extra_events=cuts(every)[1:])

    assert (news.rows, news.tracking_starts, news.selected_events) == (cuts(every)[1:], [], [])


@pytest.mark.proof
def test_moves_beyond_the_biggest_are_counted(shop, connection):
    wanted = BiggestEvents({DomainName(SHOES): 1}, shop.at(-29).date(), shop.at(0).date())

    news = read_ranked_news(connection, wanted, VIEWER)

    assert [one.count for one in cuts(news)] == [3]
    assert (news.unloaded_row_counts, news.domains_with_copy_changes) == (
        {(SHOES, "price_cut"): 1},
        {SHOES},
    )
