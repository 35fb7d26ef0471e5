"""One person's share goes to the small domains first, and the large ones get the rest."""

from ppcfetch.tracking.shares.domain_shares import Demand, DomainShares


def shares_of(searches, small=3, **large):
    demands = {f"small {number}": Demand(1) for number in range(small)}
    return DomainShares(demands | large, searches, days=30, ordinary=20)


def test_a_large_domain_gets_only_what_the_small_ones_leave():
    factors = shares_of(240, small=6, large=Demand(1, 30)).stretch_by_domain()

    assert factors.pop("large") == 15
    assert set(factors.values()) == {1}


def test_small_domains_that_do_not_fit_get_equal_parts():
    factors = shares_of(30, small=1, dearer=Demand(1, 3)).stretch_by_domain()

    assert factors == {"small 0": 2, "dearer": 6}


def test_a_check_fits_up_to_the_last_search_that_the_cheaper_ones_leave():
    assert shares_of(200, large=Demand(1, 110)).too_large() == set()
    assert shares_of(200, large=Demand(1, 111)).too_large() == {"large"}
    assert round(shares_of(200).available_for("new", 500)) == 110


def test_a_domain_that_has_had_its_part_waits_for_the_next_period():
    shares = shares_of(100, large=Demand(1, 50, days_since_check=2, used=50))

    assert (shares.too_large(), shares.stretch_by_domain()["large"]) == (set(), 32)
