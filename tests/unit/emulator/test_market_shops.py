"""Shops are fair: their ads say what their record says, and nothing else."""

from collections import Counter, defaultdict

import pytest

from fixtures.emulator.archive import Archive
from fixtures.emulator.market.play import play
from fixtures.emulator.market.script import LAST_DAY
from fixtures.emulator.market.shop import LAYOUTS
from fixtures.emulator.market.shop_script import COMES, GOES, THRESHOLD, Shops
from fixtures.emulator.market.shop_words import shop_words
from tests.bench.market.quotes import has_amount, has_words
from tests.support.archives.emulated import SEED, TODAY

seeds = pytest.mark.parametrize("seed", range(20))


def read_by_a_person(history, moves, day):
    """Count a day's ads by product and amount. A further title is read apart from the rest."""
    names = {move.words for move in moves if move.kind == COMES}
    [threshold] = (move for move in moves if move.kind == THRESHOLD)
    words = shop_words()[history.wordings[0].language]
    forms = {
        form.format(amount)
        for form in words.furniture.thresholds + words.trips.thresholds
        for amount in (threshold.was, threshold.now)
    }
    amounts, found = {move.now for move in moves if move is not threshold}, Counter()
    for ad in (history.wordings[one.wording] for one in history.days[day] if one.last_day == day):
        for text in ad.links or [f"{ad.headline} {ad.description}"]:
            rest = text
            for form in sorted(forms, key=len, reverse=True):
                rest = rest.replace(form, "")
            if said := [one for one in amounts if has_amount(rest, one)]:
                [name], [amount] = [one for one in names if has_words(rest, one)], said
                found[name, amount] += 1
    return found


def rivals_of(market):
    for history in market.histories[1:]:
        yield history, [move for move in market.moves if move.rival == history.company.domain]


@pytest.mark.proof
@pytest.mark.ci_cases("moving-18")
@seeds
@pytest.mark.parametrize("shops", Shops)
def test_each_day_the_ads_give_each_product_the_amount_of_the_record(seed, shops):
    for history, moves in rivals_of(play(seed, shops)):
        on_sale = {}
        for day in range(LAST_DAY + 1):
            today = [move for move in moves if move.day == day and move.kind != THRESHOLD]
            for move in today:
                on_sale[move.words] = None if move.kind == GOES else move.now
            found = read_by_a_person(history, moves, day)

            assert set(found) == {(name, one) for name, one in on_sale.items() if one}
            assert all(found[move.words, move.now] > 1 for move in today if move.direction)


@pytest.mark.quick_cases("0", "1", "2", "3")
@pytest.mark.ci_cases("0", "1", "2", "3")
@seeds
def test_moving_shops_are_the_quiet_ones_and_each_makes_a_move(seed):
    quiet, moving = (play(seed, one) for one in (Shops.QUIET, Shops.MOVING))
    amounts = defaultdict(set)
    for move in (move for move in quiet.moves if move.kind != THRESHOLD):
        amounts[move.rival, move.words].add(move.now)

    assert {len(own) for own in amounts.values()} == {1}
    assert [move for move in moving.moves if not move.direction] == list(quiet.moves)
    assert {move.rival for move in moving.moves if move.direction} == set(moving.rivals)


@pytest.mark.proof
def test_twenty_seeds_have_every_layout_in_english_and_thresholds_in_every_language():
    shops = [one for seed in range(20) for one in play(seed, Shops.QUIET).histories[1:]]
    kinds = [one.company.about.split(", ") for one in shops]
    delivering = {
        one.wordings[0].language
        for one in shops
        for ad in one.wordings
        for form in shop_words()[ad.language].furniture.thresholds
        if all(part in ad.description for part in form.split("{}"))
    }

    assert {layout for code, _, layout, _ in kinds if code == "en"} == set(LAYOUTS)
    assert delivering == set(shop_words())


def test_the_archive_lists_the_ads_of_shops():
    archive = Archive(SEED, TODAY)
    for history in archive.show_market(1, shops=Shops.MOVING).histories:
        listed = [archive.wording(ad.sketch) for ad in archive.all_ads(history.company.domain)]

        assert set(listed) == {history.wordings[one.wording] for one in history.days[-1]}
