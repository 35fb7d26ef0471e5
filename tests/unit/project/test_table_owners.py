"""Only `lists`, `watches` and `verdicts` name their tables, so that each rule is written once."""

import re

import pytest

from tests.support.source import ROOT

OWNERS = {
    "lists|list_domains|list_watches|watches|visits": {
        "ppcfetch/followed.py",
        "ppcfetch/lists",
        "ppcfetch/watches",
        "ppcfetch/watches/budget",
    },
    "verdicts": {"ppcfetch/verdicts"},
}


@pytest.mark.quick_cases("lists|list_domains|list_watches|watches|visits-owners0")
@pytest.mark.parametrize(("tables", "owners"), OWNERS.items())
def test_only_their_subject_names_these_tables(tables, owners):
    named = re.compile(rf"\b(?:FROM|JOIN|INTO|UPDATE|TABLE|USING)\s+(?:\w+,\s*)*(?:{tables})\b")
    files = [file for top in ("ppcfetch", "web", "workers") for file in (ROOT / top).rglob("*.py")]
    naming = [file.relative_to(ROOT) for file in files if named.search(file.read_text("utf-8"))]

    # A module at the top of the package is a subject of its own.
    subjects = {file if file.parent.name == "ppcfetch" else file.parent for file in naming}
    assert {subject.as_posix() for subject in subjects} == owners
