"""Value classes compare, hash, copy and extend like frozen dataclasses."""

import dataclasses
from copy import deepcopy

import pytest

from ppcfetch.values import replace, value_class


@value_class
class Price:
    amount: int
    currency: str = "EUR"


@dataclasses.dataclass(frozen=True)
class DatedPrice(Price):
    year: int = 2026


def test_equal_values_are_one_key():
    assert {Price(5), Price(5, "EUR"), deepcopy(Price(5)), Price(6)} == {Price(5), Price(6)}


@pytest.mark.parametrize("price", [Price(5), DatedPrice(5, year=2020)])
def test_a_changed_copy_is_that_of_the_standard_library(price):
    assert replace(price, currency="USD") == dataclasses.replace(price, currency="USD")
    assert price.currency == "EUR"
    with pytest.raises(AttributeError, match="colour"):
        replace(Price(5), colour="red")
