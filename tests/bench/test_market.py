"""Whether the weekly e-mail and the client report tell the true moves of 20 invented markets.

`SEEDS=3:5 make bench ONLY=market` plays only seeds 3 and 4. With `KEEP=var/market`, the e-mails and
reports are written to that folder.
"""

import os
from pathlib import Path
from time import perf_counter

from fixtures.emulator.market.play import play
from tests.bench.market.agency import open_agency
from tests.bench.market.score import Score, score
from tests.support.servers.embedded import flush

SEEDS = range(*map(int, os.environ.get("SEEDS", "0:20").split(":")))


def keep(seed, told, folder):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"{seed}-mails.txt").write_text("\n".join(told.mails.values()), "utf-8")
    (folder / f"{seed}-report.html").write_text(told.report, "utf-8")


def test_true_moves_are_told_and_noise_is_not(databases, redis_url):
    total = Score()
    for seed in SEEDS:
        began, url = perf_counter(), databases.empty()
        flush(redis_url)
        with open_agency(url, redis_url) as agency:
            told = agency.follow(seed)
        databases.drop(url)
        if folder := os.environ.get("KEEP"):
            keep(seed, told, Path(folder))
        result = score(seed, play(seed), told)
        print(
            "", *result.faults, f"seed {seed}, {perf_counter() - began:.0f} s: {result}", sep="\n"
        )
        total += result
    print(f"\n{len(SEEDS)} seeds: {total}")
    assert total.meets_goals, str(total)
