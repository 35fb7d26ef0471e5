"""A faster constructor changes nothing else about a dataclass."""

import pickle
from dataclasses import FrozenInstanceError, dataclass, field, make_dataclass, replace
from inspect import signature

import pytest

from ppcfetch import frozen
from ppcfetch.frozen import fast_init


@fast_init
@dataclass(frozen=True, slots=True)
class Offer:
    headline: str
    ads: int = 1


def test_the_class_behaves_as_before():
    offer = Offer("Tents")

    assert (offer.headline, offer.ads) == ("Tents", 1)
    assert replace(offer, ads=2) == Offer(ads=2, headline="Tents") != offer
    assert hash(offer) == hash(Offer("Tents"))
    assert pickle.loads(pickle.dumps(offer)) == offer  # noqa: S301 - our own bytes
    assert str(signature(Offer)) == "(headline: str, ads: int = 1) -> None"
    with pytest.raises(FrozenInstanceError):
        offer.ads = 2
    with pytest.raises(TypeError, match="headline"):
        Offer()


@pytest.mark.parametrize(
    ("options", "namespace"),
    [
        ({"default_factory": list}, {}),
        ({"kw_only": True}, {}),
        ({"init": False}, {}),
        ({}, {"__post_init__": print}),
    ],
)
def test_a_constructor_that_does_more_is_refused(options, namespace):
    columns = [("ads", list, field(**options))]
    made = make_dataclass("Report", columns, namespace=namespace, frozen=True, slots=True)

    with pytest.raises(TypeError, match="constructor of Report does more"):
        fast_init(made)


@pytest.mark.parametrize(
    "old", [Offer("Tents", 3), make_dataclass("Plain", ["headline", "ads"])("Tents", 3)]
)
def test_a_copy_is_that_of_the_standard_library(old):
    for changes in ({}, {"ads": None}, {"ads": 0, "headline": ""}):
        assert frozen.replace(old, **changes) == replace(old, **changes)
    with pytest.raises(TypeError, match="price"):
        frozen.replace(old, price=1)
