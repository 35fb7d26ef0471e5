"""One person's share is divided by the square root of each check's cost."""

from dataclasses import replace
from math import sqrt
from random import Random

import pytest

from ppcfetch.watches.budget.domain_shares import Demand, DomainShares
from ppcfetch.watches.budget.first_checks import RemainingSearches, Start, forecast_first_checks
from ppcfetch.watches.budget.plan_division import Division


def shares_of(searches, costs):
    demands = {str(place): Demand(1 / 1.125, cost) for place, cost in enumerate(costs)}
    return DomainShares(demands, searches, days=30, default_ceiling=20)


@pytest.mark.parametrize(
    ("searches", "costs", "days"),
    [
        (200, [1, 2, 6, 12, 24], [2, 2.8, 4.9, 6.9, 9.7]),
        (200, [24] + [1] * 10, [10.9, 2.2]),
        (800, [70] + [1] * 30, [12, 1.4]),
        (800, [500] + [1] * 5, [22.5, 1.1]),
    ],
)
def test_the_days_between_checks(searches, costs, days):
    parts = shares_of(searches, costs).allocations()

    assert [round(30 * costs[place] / parts[str(place)], 1) for place in range(len(days))] == days


def test_with_just_enough_searches_nothing_is_slowed():
    assert set(shares_of(1200, [1, 2, 6, 12, 24]).stretch_by_domain().values()) == {1}


def test_only_a_domain_above_the_ceiling_falls_back_and_the_dearest_first():
    assert shares_of(10, [20, 21]).too_large() == {"1"}
    assert shares_of(200, [150, 151]).too_large() == {"1"}
    assert shares_of(200, [200]).too_large() == set()
    assert shares_of(200, [201]).too_large() == {"0"}


def test_a_check_that_no_longer_fits_waits_for_the_renewal_and_does_not_fall_back():
    demands = {"small": Demand(1), "dear": Demand(1, 50, days_since_check=9)}
    shares = DomainShares(demands, 40, days=8, default_ceiling=20, period_searches=200)

    assert (shares.too_large(), shares.stretch_by_domain()) == (set(), {"small": 1, "dear": 17})


@pytest.mark.parametrize(
    ("searches", "per_day", "expected"),
    [
        ([96], None, [Start.NOW]),  # 4 of the 100 that are left go to the client's weekly checks
        ([97], None, [Start.AFTER_RENEWAL]),
        ([191], None, [Start.AFTER_RENEWAL]),  # and 9 of a new period's 200
        ([192], None, [Start.ABOVE_SHARE]),
        ([50], 50, [Start.NOW]),
        ([51], 50, [Start.ABOVE_ALLOWANCE]),
        ([56, 40], None, [Start.NOW, Start.NOW]),
        ([57, 40], None, [Start.AFTER_RENEWAL, Start.NOW]),  # the cheapest goes first
    ],
)
def test_when_the_first_checks_of_rivals_can_start(searches, per_day, expected):
    demands = {"client": Demand(1, 2, is_own=True)}
    shares = DomainShares(demands, 100, days=14, default_ceiling=20, period_searches=200)
    costs = {f"rival of {cost}": RemainingSearches(cost, cost, 5) for cost in searches}

    starts, _shares = forecast_first_checks(shares, costs, per_day)

    assert [starts[name] for name in costs] == expected


@pytest.mark.parametrize(
    ("used", "reserved", "expected"),
    [
        ({}, {}, [90, 90, 20]),
        ({1: 40}, {}, [50, 90, 20]),
        ({1: 150}, {}, [0, 30, 20]),
        ({}, {1: 110}, [110, 70, 20]),
        ({1: 200}, {}, [0, 0, 0]),
    ],
)
def test_each_person_keeps_what_they_need_up_to_an_equal_part(used, reserved, expected):
    shares = Division.divide(200 - sum(used.values()), {1: 500, 2: 500, 3: 20}, used, reserved)

    assert [shares.left[person] for person in (1, 2, 3)] == pytest.approx(expected)


def test_each_name_of_a_brand_alert_keeps_a_weekly_search():
    demands = {"six names": Demand(6, is_own=True), "client": Demand(4, 2, 0.25, is_own=True)}

    assert DomainShares(demands, 100, days=28, default_ceiling=20).weekly_needs == {
        "six names": 24,
        "client": 8,
    }


@pytest.mark.parametrize("seed", range(40))
def test_any_division_keeps_to_the_share_and_to_the_order_of_costs(seed):
    random = Random(seed)
    demands = {
        str(place): Demand(
            random.choice([1, 1, 0.5, 1 / 7]),
            int(600 ** (random.random() ** 2)),
            is_own=random.random() < 0.3,
        )
        for place in range(random.choice([1, 5, 30, 200]))
    }
    whole = random.choice([0, 80, 200, 800, 12_000])
    shares = DomainShares(demands, whole * random.random(), random.uniform(0.1, 30), 20, whole)

    fallen = shares.too_large()
    shares = shares.with_costs(dict.fromkeys(fallen, 1))

    dearest_kept = max(demand.cost for demand in shares.demands.values())
    assert all(demands[name].cost >= max(dearest_kept, 21) for name in fallen)
    assert shares.too_large() == set()
    needs = {name: demand.need(shares.days) for name, demand in shares.demands.items()}
    for parts in (shares.allocations(), replace(shares, had_first_check=True).allocations()):
        assert sum(parts.values()) == pytest.approx(min(shares.searches, sum(needs.values())))
        assert all(0 <= parts[name] <= needs[name] for name in needs)
    slowed = {name: part for name, part in shares.allocations().items() if part < needs[name]}
    levels = [part / sqrt(shares.demands[name].cost) for name, part in slowed.items()]
    assert levels == pytest.approx(levels[:1] * len(levels))
