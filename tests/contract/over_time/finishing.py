"""Situations in which a provider's last searches may be wasted, for tests and benchmarks."""

import re
from datetime import UTC, datetime, time

from tests.contract.over_time.billed_rig import DAY, HOUR
from tests.contract.over_time.moving_shop import RIVAL, MovingShop, running_ads, use_searches
from tests.contract.over_time.steady_shop import MORNING

FREE_PLAN = {"per_month": 250, "per_hour": 50}
SHOP_PAGES = 7
MOVING_ADS = 650


def open_site(start, settings=(), **plan):
    """Start a site on the free plan, on which workers count as alive."""
    site = start("serpapi", settings, start=MORNING, **FREE_PLAN | plan)
    for worker in ("bulk.1", "interactive.1"):
        site.postgres.run("INSERT INTO workers VALUES (:name, 'p', 'infinity')", name=worker)
    return site


def words_of(page):
    return " ".join(page.split())


def earliest_search(site, page):
    """Return the earliest time that a page names for the next search, or None."""
    named = re.search(r"next search can be sent at (\S+) UTC at the earliest", words_of(page))
    if named is None:
        return None
    an_hour_ago = site.now - HOUR
    earliest = datetime.combine(an_hour_ago.date(), time.fromisoformat(named[1]), UTC)
    return earliest if earliest > an_hour_ago else earliest + DAY


def shops(count):
    """Return domains of seven pages each, whose ads do not move."""
    return [f"ads-{650 + number}.example" for number in range(count)]


def finished(site):
    return [domain for domain, state in site.states().items() if state == "done"]


def stored_ads(site, domain=RIVAL):
    return site.postgres.run("SELECT ads FROM domains WHERE domain = :domain", domain=domain)[0][0]


def cut_after_first_page(site):
    """Let the hour's end interrupt the first check of a shop, most of whose ads then move."""
    MovingShop(site, running_ads(range(MOVING_ADS)), period=1.3 * HOUR)
    use_searches(site, 49)
    site.look_up(RIVAL)
    assert site.billed == 1
    site.passes(1.1 * HOUR)


def leave_a_gap(site):
    """Make that check end without the ads that have moved, because its ceiling is too low."""
    settings = site.worker.settings.model_dump(exclude_unset=True)
    site.start(**settings | {"ask_above_pages": 4})
    cut_after_first_page(site)
    site.start(**settings)
    site.passes(1.1 * HOUR)
    assert site.states() == {RIVAL: "done"}
    assert stored_ads(site) < MOVING_ADS / 2


def look_up_large_domains(site):
    """Open two domains of 5,000 ads, and then three more, which wait for the hour."""
    for ads in range(5001, 5006):
        site.look_up(f"ads-{ads}.example")
