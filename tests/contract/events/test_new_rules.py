"""New rules keep the stored moves that only the checks of that time could see, if they hold."""

import pytest

from ppcfetch.ad_copy.postgres.rules_upgrade import queue_outdated
from ppcfetch.news_kinds import CopyChangeKind
from tests.contract.events.test_readings import major_moves
from tests.contract.pages_rig import rows

pytestmark = pytest.mark.proof

OFFER = "40% Off Sitewide"
SENT = "SELECT id, position FROM events WHERE position IS NOT NULL ORDER BY id"


def after_new_rules(shop):
    """Return the major moves once they are read again, which must not have made any news."""
    sent = rows(shop.engine, SENT)
    shop.run("UPDATE phrase_rules SET rules = 0")
    queue_outdated(shop.engine)
    moves = major_moves(shop)
    assert rows(shop.engine, "SELECT FROM phrase_rules WHERE is_upgrading") == []
    assert rows(shop.engine, SENT) == sent
    return moves


def pause_and_relaunch(shop):
    shop.check(-25, shop.ad(1, -90, -25))
    shop.says(OFFER, 1)
    shop.sweep()
    shop.check(-15, shop.ad(1, -90, -24))
    shop.sweep()
    shop.check(-5, shop.ad(1, -90, -24), shop.ad(2, -6, -5))
    shop.says(OFFER, 2)
    shop.sweep()
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -6, 0))


def cut_and_return(shop):
    shop.check(-12, shop.ad(1, -90, -12))
    shop.says("Tents From $80", 1)
    shop.check(-6, shop.ad(1, -90, -11), shop.ad(2, -10, -6))
    shop.says("Tents From $60", 2)
    shop.sweep()
    shop.check(0, shop.ad(1, -90, 0), shop.ad(2, -10, -5))


def two_returns(shop):
    shop.check(-30, shop.ad(1, -90, -30))
    shop.says("Tents From $80", 1)
    shop.check(-24, shop.ad(1, -90, -29), shop.ad(2, -28, -24))
    shop.says("Tents From $60", 2)
    for day, first, second in ((-24, -29, -24), (-16, -16, -22), (-10, -16, -22), (0, -16, 0)):
        shop.check(day, shop.ad(1, -90, first), shop.ad(2, -28, second))
        shop.sweep()


@pytest.mark.ci_cases("pause_and_relaunch-kinds0")
@pytest.mark.parametrize(
    ("play", "kinds"),
    [
        (pause_and_relaunch, [CopyChangeKind.OFFER_ENDED, CopyChangeKind.NEW_OFFER]),
        (cut_and_return, [CopyChangeKind.PRICE_CUT, CopyChangeKind.PRICE_RESTORED]),
        (
            two_returns,
            [CopyChangeKind.PRICE_CUT, CopyChangeKind.PRICE_RESTORED, CopyChangeKind.PRICE_CUT],
        ),
    ],
)
def test_moves_around_a_pause_outlive_new_rules(shop, play, kinds):
    play(shop)
    before = major_moves(shop)

    assert [kind for kind, *_ in before] == kinds
    assert after_new_rules(shop) == before
    assert after_new_rules(shop) == before


@pytest.mark.quick
def test_an_end_is_hidden_if_another_ad_has_shown_the_offer_all_along(shop):
    shop.check(-25, shop.ad(1, -90, -25))
    shop.says(OFFER, 1)
    shop.sweep()
    shop.check(-15, shop.ad(1, -90, -24))
    assert [kind for kind, *_ in major_moves(shop)] == [CopyChangeKind.OFFER_ENDED]
    shop.check(0, shop.ad(1, -90, -24), shop.ad(2, -90, 0))
    shop.says(OFFER, 2)
    shop.sweep()

    assert after_new_rules(shop) == []
    assert len(rows(shop.engine, "SELECT FROM events WHERE is_withdrawn")) == 1


def test_a_return_is_hidden_if_its_two_offers_are_for_other_things(shop):
    two_returns(shop)
    shop.run("UPDATE phrases SET text = 'Boots From $60' WHERE text = 'Tents From $60'")

    assert [one for one in after_new_rules(shop) if one[2]] == []
