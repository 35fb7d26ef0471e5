"""`migrations/facts.md` lists each name in the table `facts`, and each file that writes it."""

import re
from importlib import import_module

import pytest

from tests.support.source import ROOT
from tests.unit.project.test_manual_tables import rows_of

WRITE = re.compile(
    r"INSERT INTO\s+facts\b.*?(?:VALUES\s*\(|SELECT)\s*(?:format\()?(?P<inserted>'[^']*'|\S+)"
    r"|(?:UPDATE|DELETE FROM)\s+facts\b.*?\bname\s+\S+\s+(?P<changed>\(.*?\)|'[^']*'|\S+)",
    re.DOTALL,
)
PASSED_AS_PARAMETERS = {
    "ppcfetch/ad_content/transcribe.py": r'"name": (\w+)',
    "ppcfetch/infrastructure/database/restored.py": r'"name": ([A-Z_]+)',
    "ppcfetch/operations/shared_settings.py": r'"name": f"{(\w+)}',
}
"""Finds the constants that hold the names, in the files whose statements do not spell them out."""


def names_in(source):
    """Return the names that statements write; None stands for a parameter."""
    written = (inserted or changed for inserted, changed in WRITE.findall(source))
    return {name for sql in written for name in re.findall(r"'([^']*)'", sql) or [None]}


def passed_names(file):
    path = file.relative_to(ROOT).as_posix()
    assert path in PASSED_AS_PARAMETERS, "write the name of the fact into its statement"
    module = import_module(path.removesuffix(".py").replace("/", "."))
    constants = re.findall(PASSED_AS_PARAMETERS[path], file.read_text("utf-8"))
    return {getattr(module, constant) for constant in constants}


def test_exactly_the_names_that_are_written_are_listed_with_their_writers():
    listed = {
        (name.strip("`… "), (ROOT / "migrations" / link).resolve())
        for name, _meaning, writers in rows_of("migrations/facts.md", "The table `facts`")
        for link in re.findall(r"\]\((.*?)\)", writers)
    }
    written = set()
    for folder in ("ppcfetch", "web", "workers", "migrations", "deploy"):
        for file in (*ROOT.glob(f"{folder}/**/*.py"), *ROOT.glob(f"{folder}/**/*.sql")):
            names = names_in(file.read_text("utf-8"))
            if None in names:
                names = names - {None} | passed_names(file)
            written |= {(name.removesuffix("%s").strip(), file.resolve()) for name in names}

    assert written == listed, "Update migrations/facts.md."


@pytest.mark.parametrize(
    ("statement", "names"),
    [
        ("INSERT INTO facts VALUES ('new name', 'a value')", {"new name"}),
        ("INSERT INTO facts (name, value)\nSELECT 'new', now()", {"new"}),
        ("INSERT INTO facts (name, value) VALUES (%(name)s, 'a value')", {None}),
        ("UPDATE facts SET value = 'a value' WHERE name = 'new'", {"new"}),
        ("DELETE FROM facts WHERE name IN ('new', 'old')", {"new", "old"}),
    ],
)
def test_a_new_name_is_noticed_in_each_form_of_statement(statement, names):
    assert names_in(statement) == names
