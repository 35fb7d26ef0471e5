"""A simulated month on a provider's plan. `make bench` runs the one with 200 domains."""

from dataclasses import dataclass
from itertools import pairwise
from statistics import mean

import pytest

from tests.contract.tracking.over_time.billed_rig import DAY, HOUR, RENEWAL, BilledSite
from tests.contract.tracking.over_time.shops import Account

LAST_LOOK_UPS = ["solo-33.example", "ads-211.example", "none-999.example", "solo-34.example"]
CHECKS = """
SELECT array_agg(finished_at ORDER BY id) FROM fetches
WHERE state = 'done' AND domain = ANY(:domains) GROUP BY domain
"""


@dataclass
class Month:
    """In days: the rhythm that pages told each day, and the times between a domain's checks."""

    told: list[float]
    gaps: list[float]
    sentences: set[str]


def live_a_month(site, domains, step):
    """Watch a new list, and look up a domain every other day, until the day before the renewal."""
    assert site.ada.post("/lists", name="Rivals", domains="\n".join(domains)).status_code == 303
    site.watch(domains)
    month = Month([], [], set())
    for day in range(29):
        site.passes(DAY, step=step)
        upcoming = site.next_check()
        month.told.append(upcoming.longest / DAY)
        month.sentences.add(upcoming.sentence.partition(". ")[0])
        assert upcoming.sentence.partition(". ")[0] in site.page(domains[0])
        if day % 2:
            site.look_up(f"solo-{60 + day}.example")
    for domain in LAST_LOOK_UPS:
        site.look_up(domain)

    states, account = site.states(), site.billing.state()
    assert site.now.date() == RENEWAL - DAY
    assert [states[domain] for domain in LAST_LOOK_UPS] == ["done"] * len(LAST_LOOK_UPS)
    assert account["refused"] == 0
    assert site.quota.searches_left == account["left"] > 0
    assert site.quota.automatic <= 0.8 * account["per_month"]
    for (times,) in site.postgres.run(CHECKS, domains=domains):
        month.gaps += [(b - a) / DAY for a, b in pairwise(times)]
    return month


@pytest.mark.proof
def test_five_watched_domains_on_the_free_plan(product):
    """They cannot be checked daily, and their first checks take most of the look-ups' fifth."""
    domains = [f"ads-{size}.example" for size in (12, 700, 1100, 1500)] + ["none-1.example"]
    site = BilledSite(product, per_month=250, renews_on=RENEWAL)
    with site.worker.stack:
        month = live_a_month(site, domains, 6 * HOUR)

        assert site.quota.automatic > 0.6 * 250
    assert all(one.startswith("Checked only about every") for one in month.sentences)
    assert 1 <= mean(month.gaps) / mean(month.told) <= 1.35


@pytest.mark.proof
def test_a_large_domain_that_nobody_agrees_to_leaves_most_of_the_free_plan(product):
    site = BilledSite(product, per_month=250, renews_on=RENEWAL)
    with site.worker.stack:
        site.shops["large.example"] = [Account(12_000, 150)]
        site.ada.post("/watch", domains="large.example")

        site.passes(29 * DAY, step=DAY + HOUR)

        later = len(site.checks("large.example")) - 1
        assert (site.billed, site.late()) == (20 + 2 * later, "")
        assert later >= 27
