"""Value classes compare, hash, copy and extend like frozen dataclasses."""

import dataclasses
import pickle
from copy import deepcopy

import pytest

from ppcfetch.archive.content import Words
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.retired.values import replace, value_class


@value_class
class Price:
    amount: int
    currency: str = "EUR"


@dataclasses.dataclass(frozen=True)
class DatedPrice(Price):
    year: int = 2026


@dataclasses.dataclass(frozen=True, slots=True)
class FrozenPrice:
    amount: int
    currency: str = "EUR"


def test_equal_values_are_one_key():
    assert {Price(5), Price(5, "EUR"), deepcopy(Price(5)), Price(6)} == {Price(5), Price(6)}


@pytest.mark.parametrize("price", [Price(5), DatedPrice(5, year=2020)])
def test_a_changed_copy_is_that_of_the_standard_library(price):
    assert replace(price, currency="USD") == dataclasses.replace(price, currency="USD")
    assert price.currency == "EUR"
    with pytest.raises(TypeError, match="colour"):
        replace(price, colour="red")


def test_a_value_of_one_field_can_be_copied():
    assert replace(DomainName("oak.example"), name="elm.example") == DomainName("elm.example")


@pytest.mark.parametrize("value", [Price(5), DomainName("oak.example"), Words()])
def test_an_assignment_is_refused(value):
    with pytest.raises(dataclasses.FrozenInstanceError):
        setattr(value, dataclasses.fields(value)[0].name, "changed")


@pytest.mark.parametrize("protocol", range(pickle.HIGHEST_PROTOCOL + 1))
@pytest.mark.parametrize("price", [Price(5), DatedPrice(5, year=2020)])
def test_a_value_survives_a_copy_and_a_pickle(price, protocol):
    assert deepcopy(price) == price
    assert pickle.loads(pickle.dumps(price, protocol)) == price  # noqa: S301 - our own


def test_a_pickle_is_that_of_a_frozen_dataclass_which_earlier_releases_exchange():
    assert Price(5).__getstate__() == FrozenPrice(5).__getstate__() == [5, "EUR"]
