"""Divide the repetitions of a test between `make test`, `make proof` and `make soak`."""

import os
from collections.abc import Iterable

import pytest

IS_SOAK = os.environ.get("SOAK") == "1"


def sample(usual, *, soak):
    """Return the size or the cases of a test: the larger sample only during `make soak`."""
    return soak if IS_SOAK else usual


def first_only(values: Iterable[object], count: int = 1) -> list[object]:
    """Return parameters of which `make test` runs the first few, and `make proof` the others."""
    return [
        pytest.param(value, marks=pytest.mark.proof if place >= count else ())
        for place, value in enumerate(values)
    ]
