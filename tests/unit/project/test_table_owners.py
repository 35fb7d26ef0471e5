"""Only `following` names its tables, so that each rule about them is written once."""

import re

from tests.support.source import ROOT

TABLES = "lists|list_domains|list_watches|watches|watched_domains|visits|verdicts"
NAMED = re.compile(rf"\b(?:FROM|JOIN|INTO|UPDATE|TABLE|USING)\s+(?:\w+,\s*)*(?:{TABLES})\b")


def test_only_following_names_its_tables():
    files = [file for top in ("ppcfetch", "web", "workers") for file in (ROOT / top).rglob("*.py")]
    naming = [file.relative_to(ROOT) for file in files if NAMED.search(file.read_text("utf-8"))]

    assert {file.parent.as_posix() for file in naming} == {"ppcfetch/following"}
