"""What one ad showed on a single day is a minor change, in the news and in the table of offers."""

import pytest

from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.news.grouping.ranking import biggest_change, is_update
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.reports.offer_selection import OfferSelection
from ppcfetch.reports.period import ReportPeriod
from tests.contract.events.events_rig import SHOES
from tests.contract.events.test_edits import read
from tests.contract.events.test_offer_runs import offers
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

SALE = "40% Off Tents"


def check(shop, today, *days):
    """Check an old ad, and further ads with these first and last days."""
    new = (shop.ad(number, *own) for number, own in enumerate(days, 2))
    shop.check(today, shop.ad(1, -500, today), *new)


def show(shop, words, *days, today=0):
    """Let a shop that was checked before show some words in new ads."""
    check(shop, -20)
    shop.says("Boots", 1)
    shop.sweep()
    check(shop, today, *days)
    shop.says(words, *range(2, 2 + len(days)))


def month(shop):
    return read(shop, EventFilter(first_day=shop.at(-29).date()), folds_changes=True)


def counted(shop):
    """Return what a list's summary counts of the shop."""
    with shop.engine.connect() as connection:
        domains, period = [DomainName(SHOES)], ReportPeriod(shop.at(-29).date(), shop.at(0).date())
        return (
            OfferSelection(connection, domains, period, None)
            .most_newsworthy(9, domains)[0]
            .rival_change_counts
        )


@pytest.mark.ci_cases("days0-False-Are Your Feet Wet?")
@pytest.mark.parametrize("words", [SALE, "Are Your Feet Wet?"])
@pytest.mark.parametrize(
    ("days", "leads"),
    [
        ([(-4, -4)], False),
        ([(-12, -12)], False),
        ([(-3, -3)], True),  # The archive may only be late.
        ([(-5, -4)], True),
        ([(-4, -4), (-4, -4)], True),
        ([(-6, -6), (-4, -4)], True),
    ],
)
def test_one_ad_on_one_day_leads_nothing(shop, words, days, leads):
    show(shop, words, *days)

    assert bool(biggest_change(month(shop))) is leads
    if words == SALE:
        assert counted(shop) == ({"new": 1} if leads else None)


@pytest.mark.soak
def test_the_offer_leaves_the_table_without_an_update_and_keeps_its_moves(shop):
    show(shop, SALE, (-10, -10), today=-10)
    found = []
    for today in (-9, -6, -3):
        check(shop, today, (-10, -10))
        news = read(shop, EventFilter(after=0), folds_changes=False)
        [(*_, is_current)] = offers(shop, last=today)
        found.append(({one.copy_change.kind: is_update(one) for one in news}, is_current))

    assert found == [
        ({"new_offer": True}, True),
        ({"new_offer": False}, True),
        ({"new_offer": False, "offer_ended": False}, False),
    ]


def test_a_proven_cut_leads_even_after_a_single_day(shop):
    show(shop, "Tents Now $60, Was $80", (-5, -5))

    assert biggest_change(month(shop)).copy_change.kind == "price_cut"


def test_an_upgrade_corrects_moves_and_runs_and_notifies_nobody(shop):
    show(shop, SALE, (-12, -12), today=-12)
    shop.sweep()
    check(shop, 0, (-12, -12))
    shop.sweep()
    shop.run("UPDATE events SET move = move - 'is_single_day'")
    shop.run("INSERT INTO event_queue SELECT domain, 'endings', now(), now() FROM domains")
    assert (len([*filter(is_update, month(shop))]), counted(shop)) == (1, {"new": 1})
    told = "SELECT id, position FROM events WHERE position IS NOT NULL ORDER BY id"
    before = rows(shop.engine, told)

    shop.run("UPDATE phrase_rules SET rules = 0")
    queue_outdated(shop.engine)

    news = read(shop, EventFilter(after=0), folds_changes=False)
    assert [one.is_single_day for one in news] == [True, True]
    assert counted(shop) is None
    assert rows(shop.engine, told) == before
