"""A new message is quoted with enough of its ad to say what it is about."""

import pytest

from ppcfetch.news.queries.event_filter import EventFilter
from tests.contract.events.test_edits import edit, sentences

pytestmark = pytest.mark.proof


def rows(shop):
    return sentences(shop, EventFilter(first_day=shop.at(-30).date()))


def launch(shop, headline, description=None):
    shop.check(0, shop.ad(1, -900, 0), shop.ad(2, -3, 0), shop.ad(3, -3, 0))
    shop.says("Boots", 1)
    shop.says(headline, 2, 3)
    shop.run("UPDATE ad_content SET description = :words", words=description)


@pytest.mark.parametrize(
    ("description", "opening"),
    [
        (
            "Relax! Our boots are waxed by hand and stay dry. Order today.",
            " - Relax! - Our boots are waxed by hand and stay dry",
        ),
        ("Try waxed boots. Only $80.", " - Try waxed boots"),
        (None, ""),
    ],
)
def test_a_hook_is_quoted_with_the_opening_of_its_description(shop, description, opening):
    launch(shop, "Are Your Feet Wet?", description)

    assert rows(shop) == [f"Shoes has a new message: “Are Your Feet Wet?{opening}”"]


def test_a_message_keeps_the_whole_headline_of_its_time(shop):
    launch(shop, "Boots | Are Your Feet Wet?")
    row = "Shoes has a new message: “Are Your Feet Wet?” (the ad also says “Boots”)"
    assert rows(shop) == [row]

    for number in (2, 3):
        edit(shop, number, "Clogs | Are Your Feet Wet?")

    assert row in rows(shop)
