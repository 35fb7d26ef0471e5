"""The tables of the manual that repeat the code say what the code says."""

import re
import tomllib
from fnmatch import fnmatchcase

import pytest

from ppcfetch.catalogue import export
from ppcfetch.news_kinds import CopyChangeKind
from ppcfetch.reports.list_records import RECORD_COLUMNS
from tests.support.source import ROOT
from tests.unit.project.test_readme import text_of
from web.api import OPERATIONS
from web.http import rate_limits
from web.inbox import watch_list
from web.lists import offers
from web.rendering.activity_chart import ChartDay

COUNTED_PER = {"key": rate_limits.key_or_network, "user": rate_limits.user_or_network}


def rows_of(page, heading):
    """Return the cells of the first table below a heading, without its header."""
    below = (ROOT / page).read_text("utf-8").partition(f"# {heading}\n")[2]
    table = re.search(r"(?:^\|.*\n)+", below, re.MULTILINE)[0]
    return [[cell.strip() for cell in row.split("|")[1:-1]] for row in table.splitlines()[2:]]


def quoted(text):
    return re.findall(r"`([^`]+)`", text)


def request_of(operation):
    return f"{operation.method} {operation.path}"


def matches(operation, pattern):
    return fnmatchcase(request_of(operation), pattern.replace("…", "*"))


def listed_subjects():
    cells = " ".join(subjects for subjects, _ in rows_of("docs/architecture.md", "Folders"))
    return re.findall(r"\]\(\.\./ppcfetch/(\w+)", cells)


@pytest.mark.parametrize("operation", OPERATIONS, ids=request_of)
def test_the_first_row_that_names_an_operation_has_its_rate_limit(operation):
    _, minute, hour, per = next(
        row
        for row in rows_of("docs/api.md", "Rate limits")
        if any(matches(operation, pattern) for pattern in quoted(row[0]))
    )
    limit = f"{minute} per minute" + (f";{hour} per hour" if hour else "")

    applied = [row[1:] for row in rate_limits.ENDPOINT_LIMITS if row[0] == f"api.{operation.name}"]
    assert applied == [(limit, COUNTED_PER[per])]


def test_every_listed_rate_limit_is_that_of_an_operation():
    patterns = quoted(" ".join(row[0] for row in rows_of("docs/api.md", "Rate limits")))

    assert [one for one in patterns if not any(matches(known, one) for known in OPERATIONS)] == []


def test_the_paths_that_always_need_a_key_are_named():
    sentence = re.search(r"\*\*Keys\*\* [^.]+", text_of(ROOT / "docs/api.md", "api"))[0]
    paths = tuple(quoted(sentence))

    for operation in OPERATIONS:
        requests_check = operation.method == "POST" and "/checks" in operation.path
        is_named = requests_check or operation.path.startswith(paths)
        assert operation.needs_key == is_named, request_of(operation)


def test_the_manual_says_of_exactly_our_tables_how_long_they_keep_rows():
    rows = rows_of("docs/retention.md", "How long records are kept")
    schema = (ROOT / "migrations/schema.sql").read_text("utf-8")

    listed = {table for tables, _ in rows for table in quoted(tables)}
    assert listed == set(re.findall(r"^CREATE (?:UNLOGGED )?TABLE (\w+)", schema, re.MULTILINE))


EXPORTED = {
    "Download ads": [column.name for column in export.COLUMNS],
    "Download a list": RECORD_COLUMNS,
    "Download a chart": ChartDay._fields,
    "Download your watched domains": watch_list.COLUMNS,
    "Download offers": offers._FILE_COLUMNS,  # noqa: SLF001 - no other module needs them
    "Kinds of move": list(CopyChangeKind),
}


def explained(page, heading):
    """Return the names in the first column of a table."""
    return {name for names, _ in rows_of(page, heading) for name in quoted(names)}


@pytest.mark.parametrize("heading", EXPORTED)
def test_the_manual_explains_exactly_what_is_exported(heading):
    assert explained("web/help/guides/downloads.md", heading) == set(EXPORTED[heading]), (
        f"Update the table under '{heading}' in web/help/guides/downloads.md."
    )


def test_every_folder_is_listed_as_a_subject():
    folders = {file.parent.name for file in ROOT.glob("ppcfetch/*/__init__.py")}

    assert folders - set(listed_subjects()) == set()


def test_subjects_are_listed_in_the_order_of_their_imports():
    tools = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]
    (layers,) = (
        one["layers"] for one in tools["importlinter"]["contracts"] if one["id"] == "subjects"
    )
    depth = {name: place for place, layer in enumerate(layers) for name in layer.split(" | ")}

    assert listed_subjects() == sorted(listed_subjects(), key=depth.__getitem__)
