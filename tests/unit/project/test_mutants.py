"""Each sabotage fits the source, and names tests that exist."""

import json

import pytest

from tests.simulation.mutants import ALL, SEEDS, Mutant
from tests.simulation.sabotage import Record, count_noticed
from tests.support.source import ROOT


@pytest.mark.parametrize("mutant", ALL, ids=lambda mutant: mutant.clause)
def test_a_safeguard_is_in_its_file_once_and_has_tests(mutant: Mutant) -> None:
    text = (ROOT / mutant.file).read_text(encoding="utf-8")
    catchers = [one.partition("::")[0] for one in mutant.caught_by.split() if one != SEEDS]

    assert text.count(mutant.old) == 1
    assert mutant.applied_to(text) != text
    assert all((ROOT / file).is_file() for file in catchers)


def test_no_sabotage_is_tried_twice() -> None:
    assert len({(mutant.file, mutant.old, mutant.new) for mutant in ALL}) == len(ALL)


def test_the_record_can_tell_sabotages_apart() -> None:
    assert len({mutant.clause for mutant in ALL}) == len(ALL)


TESTS = """
import pytest
from rule import LIMIT

@pytest.mark.parametrize("case", ["a - b"])
def test_limit(case):
    assert LIMIT < 2

def test_other():
    assert LIMIT
"""
BROKEN = "def test_broken():\n    assert False\n"
LIMIT = "test_rule.py::test_limit[a - b]"


@pytest.mark.proof
@pytest.mark.ci_cases("the recorded test is enough")
@pytest.mark.parametrize(
    ("recorded", "new", "more", "noticed"),
    [
        pytest.param(LIMIT, "2", BROKEN, LIMIT, id="the recorded test is enough"),
        pytest.param("test_rule.py::test_other", "2", "", LIMIT, id="it misses"),
        pytest.param("test_rule.py::test_gone", "1.5", "", "", id="it is gone"),
        pytest.param("test_rule.py::test_broken", "1.5", BROKEN, "", id="it fails anyway"),
    ],
)
def test_a_recorded_test_counts_only_if_the_sabotage_makes_it_fail(  # noqa: PLR0917
    tmp_path, monkeypatch, recorded, new, more, noticed
) -> None:
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    (tmp_path / "rule.py").write_text("LIMIT = 1")
    (tmp_path / "test_rule.py").write_text(TESTS + more)
    (file := tmp_path / "noticed.json").write_text(json.dumps({"a limit": recorded}))
    mutant = Mutant("a limit", "rule.py", "1", new, "test_rule.py")

    count = count_noticed(tmp_path, Record(file, [mutant]), [mutant])

    assert (count, Record(file, [mutant]).catcher_of(mutant)) == (bool(noticed), noticed)
