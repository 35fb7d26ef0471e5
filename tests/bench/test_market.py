"""Whether the site tells the true moves of invented markets, and invents none: 20 seeds of each.

`make markets SEEDS=3:5` plays only seeds 3 and 4, and `PYTEST_ADDOPTS="-k quiet"` only
one kind of market: `quiet`, `moving` or `noisy`. With `KEEP=var/market`, what the site has told is
written to that folder. With `SERVERLESS=1`, the ads go straight through the rules for phrases,
which takes seconds for a seed instead of minutes.
"""

import logging
import os
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from time import perf_counter

import structlog

from fixtures.emulator.market.shop_script import Shops
from tests.bench.market.agency import open_agency
from tests.bench.market.score import Score
from tests.bench.market.serverless import score_without_servers
from tests.bench.market.shop_score import score_told
from tests.support.servers.chosen import (
    ChosenPostgres,
    ChosenValkey,
)
from tests.support.servers.embedded import Databases, short_folder

SEEDS = range(*map(int, os.environ.get("SEEDS", "0:20").split(":")))


def keep(name, told, folder):
    files = {"mails.txt": "\n".join(told.mails.values()), "report.html": told.report}
    if told.offers:
        files["offers.csv"] = told.offers
        files["histories.html"] = "\n".join(page for page, _ in told.histories)
    folder.mkdir(parents=True, exist_ok=True)
    for ending, text in files.items():
        (folder / f"{name}-{ending}").write_text(text, "utf-8")


def score_site(seed, shops):
    with (
        short_folder() as folder,
        ChosenPostgres(folder / "postgres", durable=False) as postgres,
        ChosenValkey(folder / "valkey") as valkey,
        open_agency(Databases(postgres).empty(), valkey.url) as agency,
    ):
        told = agency.follow(seed, shops)
    if folder := os.environ.get("KEEP"):
        keep(f"{shops or 'noisy'}-{seed}", told, Path(folder))
    return score_told(seed, shops, told)


def play(shops, seed):
    """Return the score of a seed and its seconds. It runs in a process of its own."""
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING))
    began = perf_counter()
    score = score_without_servers if os.environ.get("SERVERLESS") else score_site
    return score(seed, shops), perf_counter() - began


def total_of(shops):
    total = Score()
    with ProcessPoolExecutor(mp_context=get_context("spawn")) as processes:
        played = processes.map(partial(play, shops), SEEDS)
        for seed, (result, seconds) in zip(SEEDS, played, strict=True):
            print("", *result.faults, f"seed {seed}, {seconds:.0f} s: {result}", sep="\n")
            total += result
    print(f"\n{len(SEEDS)} seeds, {shops or 'noisy'}: {total}")
    return total


def test_no_direction_is_claimed_about_quiet_shops():
    total = total_of(Shops.QUIET)

    assert total.is_honest, str(total)


def test_the_changes_of_moving_shops_are_told_and_none_is_invented():
    total = total_of(Shops.MOVING)

    assert total.meets_goals, str(total)


def test_only_the_true_moves_of_noisy_rivals_are_told():
    total = total_of(None)

    assert total.meets_goals, str(total)
