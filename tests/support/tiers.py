"""Divide the repetitions of a test between `make test` and `make proof`."""

from collections.abc import Iterable

import pytest


def first_only(values: Iterable[object], count: int = 1) -> list[object]:
    """Return parameters of which `make test` runs the first few, and `make proof` the others."""
    return [
        pytest.param(value, marks=pytest.mark.proof if place >= count else ())
        for place, value in enumerate(values)
    ]
