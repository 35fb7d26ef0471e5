"""A simulated month on a provider's plan. `make bench ONLY=month` runs the one with 200 domains."""

from dataclasses import dataclass, field
from itertools import pairwise
from statistics import mean

import pytest

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.watches.next_check import read_next_check
from tests.contract.over_time.billed_rig import DAY, HOUR, RENEWAL, BilledSite
from tests.contract.over_time.shops import Account

pytestmark = pytest.mark.proof

LAST_LOOK_UPS = ["solo-33.example", "ads-211.example", "none-999.example", "solo-34.example"]
CHECKS = """
SELECT domain, array_agg(finished_at ORDER BY id) FROM fetches
WHERE state = 'done' AND domain = ANY(:domains) GROUP BY domain
"""


@dataclass
class Month:
    """The days between a domain's checks, and the rhythms that the inbox told."""

    gaps: list[float]
    sentences: set[str]
    by_domain: dict[str, float] = field(default_factory=dict)
    """The mean time between the checks of each domain, as a multiple of what its page told."""
    without_lag: dict[str, float] = field(default_factory=dict)
    """The same without the half step that a due check waits for this test's next sweep."""


def next_check_of(site, domain):
    return site.site.services.catalogue.read(
        read_next_check, site.ada.id, DAY, [DomainName(domain)]
    )


def live_a_month(site, domains, step):
    """Watch a new list, and look up a domain every other day, until the day before the renewal."""
    assert site.ada.post("/lists", name="Rivals", domains="\n".join(domains)).status_code == 303
    site.watch(domains)
    month, told = Month([], set()), {domain: [] for domain in domains[:5]}
    for day in range(29):
        site.passes(DAY, step=step)
        upcoming = site.next_check()
        month.sentences.add(upcoming.sentence.partition(". ")[0])
        own = {domain: next_check_of(site, domain) for domain in told}
        for domain, one in own.items():
            told[domain].append(one.longest / DAY)
        shown = list(told)[day % len(told)]
        assert own[shown].sentence.partition(". ")[0] in site.page(shown)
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
    for domain, times in site.postgres.run(CHECKS, domains=domains):
        gaps = [(b - a) / DAY for a, b in pairwise(times)]
        month.gaps += gaps
        if domain in told and gaps:
            month.by_domain[domain] = mean(gaps) / mean(told[domain])
            month.without_lag[domain] = (mean(gaps) - step / DAY / 2) / mean(told[domain])
    return month


@pytest.mark.soak
def test_five_watched_domains_on_the_free_plan(product):
    """They cannot be checked daily, and their first checks take most of the look-ups' fifth."""
    domains = [f"ads-{size}.example" for size in (12, 700, 1100, 1500)] + ["none-1.example"]
    site = BilledSite(product, per_month=250, renews_on=RENEWAL)
    with site.worker.stack:
        month = live_a_month(site, domains, 6 * HOUR)

        assert site.quota.automatic > 0.6 * 250
    assert all("hecked only about every" in one for one in month.sentences), month.sentences
    assert len(month.by_domain) == len(domains)
    assert min(month.by_domain.values()) >= 1, month.by_domain
    assert mean(month.by_domain.values()) <= 1.35, month.by_domain
    assert max(month.without_lag.values()) <= 1.35, month.without_lag


def test_a_large_domain_that_nobody_agrees_to_leaves_most_of_the_free_plan(product):
    site = BilledSite(product, per_month=250, renews_on=RENEWAL)
    with site.worker.stack:
        site.shops["large.example"] = [Account(12_000, 150)]
        site.ada.post("/watch", domains="large.example")

        site.passes(29 * DAY, step=DAY + HOUR)

        later = len(site.checks("large.example")) - 1
        assert (site.billed, site.late()) == (20 + later, "")
        assert later >= 26, "daily, once the first cursor has been kept for 30 hours"
