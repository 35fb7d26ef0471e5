"""Whether the site tells the true moves of invented markets, and invents none: 20 seeds of each.

`SEEDS=3:5 make bench ONLY=market` plays only seeds 3 and 4, and `PYTEST_ADDOPTS="-k quiet"` only
one kind of market: `quiet`, `moving` or `noisy`. With `KEEP=var/market`, what the site has told is
written to that folder. With `SERVERLESS=1`, the ads go straight through the rules for phrases,
which takes seconds for a seed instead of minutes.
"""

import os
from pathlib import Path
from time import perf_counter

from fixtures.emulator.market.shop_script import Shops
from tests.bench.market.agency import open_agency
from tests.bench.market.score import Score
from tests.bench.market.serverless import score_without_servers
from tests.bench.market.shop_score import score_told
from tests.support.servers.embedded import flush

SEEDS = range(*map(int, os.environ.get("SEEDS", "0:20").split(":")))


def keep(name, told, folder):
    files = {"mails.txt": "\n".join(told.mails.values()), "report.html": told.report}
    if told.offers:
        files["offers.csv"] = told.offers
        files["histories.html"] = "\n".join(page for page, _ in told.histories)
    folder.mkdir(parents=True, exist_ok=True)
    for ending, text in files.items():
        (folder / f"{name}-{ending}").write_text(text, "utf-8")


def score_site(seed, shops, databases, redis_url):
    url = databases.empty()
    flush(redis_url)
    with open_agency(url, redis_url) as agency:
        told = agency.follow(seed, shops)
    databases.drop(url)
    if folder := os.environ.get("KEEP"):
        keep(f"{shops or 'noisy'}-{seed}", told, Path(folder))
    return score_told(seed, shops, told)


def total_of(shops, databases, redis_url):
    total, kind = Score(), shops or "noisy"
    for seed in SEEDS:
        began = perf_counter()
        if os.environ.get("SERVERLESS"):
            result = score_without_servers(seed, shops)
        else:
            result = score_site(seed, shops, databases, redis_url)
        print(
            "", *result.faults, f"seed {seed}, {perf_counter() - began:.0f} s: {result}", sep="\n"
        )
        total += result
    print(f"\n{len(SEEDS)} seeds, {kind}: {total}")
    return total


def test_no_direction_is_claimed_about_quiet_shops(databases, redis_url):
    total = total_of(Shops.QUIET, databases, redis_url)

    assert total.is_honest, str(total)


def test_the_changes_of_moving_shops_are_told_and_none_is_invented(databases, redis_url):
    total = total_of(Shops.MOVING, databases, redis_url)

    assert total.meets_goals, str(total)


def test_only_the_true_moves_of_noisy_rivals_are_told(databases, redis_url):
    total = total_of(None, databases, redis_url)

    assert total.meets_goals, str(total)
