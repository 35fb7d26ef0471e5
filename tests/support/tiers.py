"""Divide the tests between `make test`, `make proof` and `make soak-tests`.

A test without a mark runs in `make test`. These marks move a test, or a file through `pytestmark`:

- `proof` moves it to `make proof`, which CI also runs.
- `soak` moves it to `make soak-tests`, which runs before a release but not in CI.
- `quick` keeps one test of a file of proofs in `make test`.

Two more marks divide the cases of one parametrised test. They name cases by pytest's IDs:

    @pytest.mark.quick_cases("0")  # `make test` runs seed 0, and the other seeds are proofs
    @pytest.mark.ci_cases("0", "3")  # CI runs seeds 0 and 3, and `make soak-tests` the others
    @pytest.mark.parametrize("seed", range(10))

Collection fails if a named case is missing, so name no case whose ID contains today's date.

conftest.py calls this module while pytest collects, and the Makefile then chooses tests with `-m`.
"""

import os
import re
from collections.abc import Iterable
from pathlib import Path

import pytest

IS_SOAK = os.environ.get("SOAK") == "1"

_FILE_OF_PROOFS_PATTERN = re.compile(r"^pytestmark = .*pytest\.mark\.(proof|soak)\b", re.MULTILINE)


def sample(usual, *, soak):
    """Return the size or the cases of a test: the larger sample only during `make soak`."""
    return soak if IS_SOAK else usual


def first_only(values: Iterable[object], count: int = 1) -> list[object]:
    """Return parameters of which `make test` runs the first few, and `make proof` the others.

    On the parameters of a fixture, this divides every test that uses the fixture.
    """
    return [
        pytest.param(value, marks=pytest.mark.proof if place >= count else ())
        for place, value in enumerate(values)
    ]


def is_quick_run(config: pytest.Config) -> bool:
    """Return whether this run has the tests of `make test`, and no proofs."""
    return config.getoption("markexpr") == "quick or not proof"


def has_only_proofs(file: Path) -> bool:
    """Return whether `make test` would run nothing of a test file, without importing the file."""
    source = file.read_text("utf-8")
    return bool(_FILE_OF_PROOFS_PATTERN.search(source)) and "pytest.mark.quick" not in source


def is_only_a_proof(module: pytest.Module, function: object) -> bool:
    """Return whether `make test` would run no case of a test, without making its cases."""
    marks = {mark.name for mark in (*module.own_markers, *getattr(function, "pytestmark", ()))}
    return bool(marks & {"proof", "soak"}) and not marks & {"quick", "quick_cases"}


def mark_tier(item: pytest.Item) -> None:
    """Give one case of a test the marks that `-m` chooses by. A soak test is also a proof."""
    if quick_cases := item.get_closest_marker("quick_cases"):
        item.add_marker("quick" if item.callspec.id in quick_cases.args else "proof")
    if ci_cases := item.get_closest_marker("ci_cases"):
        if item.callspec.id not in ci_cases.args:
            item.add_marker("soak")
    if item.get_closest_marker("soak"):
        item.add_marker("proof")


def require_named_cases(cases: list[pytest.Function]) -> None:
    """Fail if a test's marks name a case that it lacks, so that no renamed case leaves its tier."""
    for mark in cases[0].own_markers:
        if mark.name in {"quick_cases", "ci_cases"}:
            existing = [case.callspec.id for case in cases]
            if missing := [name for name in mark.args if name not in existing]:
                pytest.fail(
                    f"{mark.name} names {missing}, but {cases[0].originalname} has {existing}.",
                    pytrace=False,
                )
