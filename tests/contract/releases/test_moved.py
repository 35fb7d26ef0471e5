"""The table of moved names serves other programs in every way of importing, and only them."""

import re
import subprocess
import sys
from importlib import import_module
from itertools import accumulate
from pathlib import Path

import pytest

from ppcfetch.moved import MOVED
from tests.contract.releases import python_names
from tests.support.source import ROOT

IMPORT = re.compile(
    r"(?m)^ *(?:from|import) (?P<module>[\w.]+)(?: import (?P<names>\([^)]*\)|[\w, ]+))?"
)
PROGRAM = """
import web
assert web.account is web.accounts.views

import ppcfetch.catalogue.lists.rows
import ppcfetch.following.rows
assert ppcfetch.catalogue.lists.rows is ppcfetch.following.rows
assert ppcfetch.following.rows.__spec__.name == "ppcfetch.tracking.lists.rows"

from ppcfetch.refresh import schedule
from ppcfetch.refresh.postgres.lists import BATCH, PostgresLists
assert schedule.schedule.__module__ == "ppcfetch.tracking.watches.schedule"

from ppcfetch.catalogue.news import *
from web.brands import save
from web.watch_list.views import LISTS, WEEK
assert (read_news.keywords, LISTS, WEEK.days) == ({"with_first": False}, 5, 7)
assert save is web.brands.alerts.save

import pickle
import ppcfetch.walk.postgres.page_write as old
import ppcfetch.fetching.walk.postgres.page_write as new
from ppcfetch import logs
from ppcfetch.events import words
from ppcfetch.refresh.domain_list.reader import __name__ as reader
from ppcfetch.settings import *
assert (old, logs) == (new, ppcfetch.infrastructure.logs)
assert words is ppcfetch.tracking.news.words.descriptions
assert reader == "ppcfetch.domains.domain_list.reader"
assert Settings is ppcfetch.settings.definitions.Settings
assert pickle.loads(b"cppcfetch.walk.postgres.page_write\\nPostgresPages\\n.") is new.PostgresPages
"""


def has_file(module):
    path = ROOT.joinpath(*module.split("."))
    return path.with_suffix(".py").exists() or (path / "__init__.py").exists()


def imported_by(file):
    """Yield each module and name that a file imports, also inside a function."""
    for found in IMPORT.finditer(file.read_text()):
        yield found["module"]
        yield from (f"{found['module']}.{one}" for one in re.findall(r"\w+", found["names"] or ""))


@pytest.mark.proof
def test_a_program_that_knows_only_old_names_runs():
    subprocess.run([sys.executable, "-c", PROGRAM], check=True, cwd=ROOT)


def test_every_row_leads_somewhere_and_hides_no_file():
    for name, row in MOVED.items():
        module = import_module(name)
        if isinstance(row, str):
            assert (has_file(name), module) == (False, sys.modules[row])
        else:
            assert [one for one in row if one in vars(module) or not hasattr(module, one)] == []


def test_no_released_name_loads_a_second_copy_of_a_module():
    modules = [import_module(name) for name in python_names.released()]

    assert [one for one in modules if hasattr(one, "__file__") and not has_file(one.__name__)] == []


@pytest.mark.parametrize(
    "name",
    [
        "web.nothing",
        "ppcfetch.walk.nothing",
        "ppcfetch.catalogue.lists.news",
        "ppcfetch.catalogue.news.feed",
    ],
)
def test_what_never_existed_is_not_found(name):
    package, _, last = name.rpartition(".")

    with pytest.raises(ModuleNotFoundError, match=name):
        import_module(name)
    assert not hasattr(import_module(package), last)


@pytest.mark.proof
def test_the_product_and_its_tests_import_no_old_name():
    old = {name for name in MOVED if not has_file(name)}
    for name, row in MOVED.items():
        old |= set() if isinstance(row, str) else {f"{name}.{one}" for one in row}

    used = [
        f"{file.relative_to(ROOT)}: {name}"
        for folder in (*python_names.PACKAGES, "tests")
        for file in (ROOT / folder).rglob("*.py")
        for name in imported_by(file)
        if file != Path(__file__)
        and not old.isdisjoint(accumulate(name.split("."), "{}.{}".format))
    ]

    assert used == []


def test_a_release_records_the_names_that_are_new(tmp_path):
    (tmp_path / "web").mkdir()
    (tmp_path / "web/__init__.py").touch()
    (tmp_path / "web/shop.py").write_text("import re\nA, _B = 1, 2\nC: int = 3\ndef show(): ...")
    (tmp_path / "1.imports").write_text("web.shop A\n")

    for _ in range(2):
        python_names.record("2", tmp_path, tmp_path)

    assert (tmp_path / "2.imports").read_text() == "web\nweb.shop C show\n"
