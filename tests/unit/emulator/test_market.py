"""A market does what its record says: each move and each noisy change is in its ads."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest

from fixtures.emulator.archive import Archive
from fixtures.emulator.days import day_of
from fixtures.emulator.market.play import DEMO_SEED, play
from fixtures.emulator.market.script import LAST_DAY, Direction
from tests.support.archives.emulated import SEED, TODAY

MOVES = {
    "price cut", "price rise", "price cut beside a discount", "short sale", "price returns",
    "bigger discount", "smaller discount", "threshold", "sale", "sale without a number",
    "free trial", "3 for 2", "new product", "new message",
}  # fmt: skip
NOISE = {
    "combination", "drawn again", "cut short", "keyword", "whole set", "two prices", "countdown",
    "not in the sample", "year", "rating", "no price", "same price", "slot", "feed", "reseller",
}  # fmt: skip
seeds = pytest.mark.parametrize("seed", [*range(20), DEMO_SEED])


def history_of(market, domain):
    return next(one for one in market.histories if one.company.domain == domain)


def running(history, day):
    return [history.wordings[one.wording] for one in history.days[day] if one.last_day == day]


def is_said(move, wordings):
    """Return whether one phrase of a rival's own ads has the words of a move."""
    patterns = [
        rf"(?<![\d.,])({'|'.join(map(re.escape, group))})(?!\d|[.,]\d{{3}})" for group in move.words
    ]
    return any(
        all(re.search(pattern, phrase.replace(" %", "%"), re.IGNORECASE) for pattern in patterns)
        for one in wordings
        for phrase in re.split(
            r" [-|] |\. |\n", "\n".join((one.headline, one.description, *one.links))
        )
    )


@pytest.mark.quick_cases("0", "1", "2", "3", "4")
@seeds
def test_every_market_has_every_kind_and_ten_noisy_changes_to_a_move(seed):
    market = play(seed)
    moves = [move for move in market.moves if not move.is_minor]

    assert {move.kind for move in moves} == MOVES
    assert {one.kind for one in market.noise} == NOISE
    assert (len(moves), len(market.noise)) == (15, 150)


@pytest.mark.quick_cases("0", "1", "2", "3", "4")
@pytest.mark.ci_cases("0", "1", "2", "3", "4")
@seeds
def test_a_move_can_be_seen_on_its_day_and_not_the_day_before(seed):
    market = play(seed)
    for move in (move for move in market.moves if not move.is_minor):
        history = history_of(market, move.rival)

        assert not is_said(move, running(history, move.day - 1)), move
        assert is_said(move, running(history, move.day)), move


@pytest.mark.quick_cases("0", "1", "2", "3", "4")
@seeds
def test_noise_changes_the_ads_of_its_day(seed):
    market = play(seed)
    for noise in market.noise:
        history = history_of(market, noise.rival)

        assert running(history, noise.day) != running(history, noise.day - 1), noise


def test_about_half_of_the_moves_are_not_in_a_headline():
    markets = [play(seed) for seed in range(5)]
    in_headline = [
        any(
            is_said(move, [replace(one, description="", links=())])
            for one in running(history_of(market, move.rival), move.day)
        )
        for market in markets
        for move in market.moves
        if move.direction
    ]

    assert 0.3 < sum(in_headline) / len(in_headline) < 0.7


def test_an_old_ad_is_edited_in_place_and_keeps_its_first_day():
    archive = Archive(SEED, TODAY)
    market = archive.show_market(1)
    move = next(one for one in market.moves if one.kind == "short sale")
    archive.show_market(1, 0)
    before = {ad.creative: ad for ad in archive.all_ads(move.rival)}
    archive.show_market(1)
    edited = [
        (before[ad.creative], ad)
        for ad in archive.all_ads(move.rival)
        if ad.creative in before and ad.wording.headline != before[ad.creative].wording.headline
    ]

    assert edited
    for old, new in edited:
        assert old.sketch != new.sketch
        assert day_of(old.first_us) == day_of(new.first_us) < TODAY - timedelta(days=365)
        assert day_of(old.last_us) == TODAY - timedelta(days=LAST_DAY + 1)


def test_the_rivals_of_the_first_walk_through_have_cut_a_price_this_week():
    archive = Archive(SEED, TODAY)
    cuts = {
        move.rival: move
        for move in play(DEMO_SEED).moves
        if move.direction is Direction.PRICE_DOWN and move.day > LAST_DAY - 6
    }
    for rival in ("plumtree-living.example", "sofa-foundry.example"):
        ads = [ad for ad in archive.all_ads(rival) if is_said(cuts[rival], [ad.wording])]

        assert min(day_of(ad.first_us) for ad in ads) > TODAY - timedelta(days=7)
