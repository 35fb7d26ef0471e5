"""Seeded mixes against the judge. MIXES=0:1000 runs a thousand, and -s prints the figures.

Mixes of look-ups, lists, schedules, name searches, proxies and blocks run on real servers with a
virtual clock, at about two seconds each. The judge applies the same rule without overhead.
Estimates are compared once sizes are known and nobody else arrives.
"""

import os
from itertools import combinations
from statistics import mean

import pytest

from tests.contract.checks.permits.mix import (
    BURST,
    HUGE,
    INTERACTIVE_PAGES,
    RATE,
    THREE_LOOK_UPS,
    judge,
    mix_of,
    waiting_of,
)

pytestmark = pytest.mark.proof

FIRST, END = map(int, os.environ.get("MIXES", "2:12").split(":"))
EVERY_SECONDS = 37


def play(site):
    """Run a mix; return each estimate of a known size over the time that it really took."""
    told = []

    def look():
        site.sleep(site.mix.asks[-1].at + 1)
        while True:
            found = site.forecasts()
            if all(one and one.knows_size for one in found.values()):
                told.extend((site.now, ask, one.end) for ask, one in found.items())
            site.sleep(EVERY_SECONDS * (6 if site.blocked_at else 1))

    site.start().spawn(look)
    site.finish()
    return [
        end.total_seconds() / (site.served[ask][-1] - at)
        for at, ask, end in told
        if ask.ads < HUGE and site.served[ask][-1] > at >= (site.blocked_at or 0)
    ]


def longest_without_background(site):
    longest = streak = 0
    for sent in site.sent:
        awaited = site.served[sent.ask][:INTERACTIVE_PAGES] if sent.ask.is_awaited else []
        streak = streak + sent.background_waits if awaited and sent.at <= awaited[-1] else 0
        longest = max(longest, streak)
    return longest


def excess_over_the_rate(site):
    return max(
        last - first + 1 - BURST - RATE * (end - start)
        for egress in site.settings.egresses
        for (first, start), (last, end) in combinations(
            enumerate(sent.at for sent in site.sent if sent.egress == egress), 2
        )
    )


@pytest.mark.soak
@pytest.mark.timeout(max(END - FIRST, 30) * 20)
def test_people_wait_hardly_longer_than_the_rule_demands(open_site):
    ours, judged, estimates = [], [], []
    seeds = range(FIRST, END)
    for seed in seeds:
        mix = mix_of(seed)
        site = open_site(mix)
        estimates += play(site)
        assert all(site.has_served(ask) for ask in mix.asks if ask.ads < HUGE), seed
        assert longest_without_background(site) <= 9, seed
        assert excess_over_the_rate(site) < 0.01, seed
        ours.append(waiting_of(mix, site.served))
        judged.append(waiting_of(mix, judge(mix)))

    total = sum(ours) / sum(judged)
    close = mean(0.7 <= share <= 1.3 for share in estimates)
    # Rests after blocks are long enough to hide everything else.
    unblocked = [n for n, seed in enumerate(seeds) if not mix_of(seed).block_at]
    usual = sum(ours[n] for n in unblocked) / sum(judged[n] for n in unblocked)
    print(f"\nwaiting: {total:.3f} of the judge's, {usual:.3f} without blocks")  # noqa: T201 - for -s
    print(f"{close:.1%} of {len(estimates):,} estimates are within 30 %")  # noqa: T201 - for -s
    assert max(total, usual) <= 1.15
    assert close >= 0.9


def test_the_judge_objects_if_threads_race_for_permits(open_site):
    mix = THREE_LOOK_UPS

    site = open_site(mix, has_gate=False).start().finish()

    assert waiting_of(mix, site.served) > 1.15 * waiting_of(mix, judge(mix))
