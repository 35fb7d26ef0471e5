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
CALL = re.compile(
    r"\b(?:(?:write_fact\w*|delete_fact)\(\s*connection,|upsert_fact_sql\()\s*"
    r"(?:t?\"(?P<literal>[^\"]*)\"|(?P<constant>\w+))"
)
HOME = ROOT / "ppcfetch/infrastructure/database/facts.py"


def names_in(source):
    """Return the names that statements and calls spell out; None stands for a parameter."""
    written = (inserted or changed for inserted, changed in WRITE.findall(source))
    names = {name for sql in written for name in re.findall(r"'([^']*)'", sql) or [None]}
    return names | {literal.strip("'") for literal, _constant in CALL.findall(source) if literal}


def names_written_by(file):
    source = file.read_text("utf-8")
    names = names_in(source)
    assert None not in names, f"{file} should use the functions of {HOME}"
    module = ".".join(file.relative_to(ROOT).with_suffix("").parts)
    constants = [constant for _literal, constant in CALL.findall(source) if constant]
    return names | {getattr(import_module(module), constant) for constant in constants}


@pytest.mark.proof
def test_exactly_the_names_that_are_written_are_listed_with_their_writers():
    listed = {
        (name.strip("`… "), (ROOT / "migrations" / link).resolve())
        for name, _meaning, writers in rows_of("migrations/facts.md", "The table `facts`")
        for link in re.findall(r"\]\((.*?)\)", writers)
    }
    written = set()
    for folder in ("ppcfetch", "web", "workers", "migrations", "deploy"):
        for file in (*ROOT.glob(f"{folder}/**/*.py"), *ROOT.glob(f"{folder}/**/*.sql")):
            names = set() if file == HOME else names_written_by(file)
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
        ('write_fact_if_missing(connection, "new", "a value")', {"new"}),
        ('delete_fact(connection, "old")', {"old"}),
        ("""upsert_fact_sql(t"'new'", t"now()")""", {"new"}),
    ],
)
def test_a_new_name_is_noticed_in_each_form_of_statement(statement, names):
    assert names_in(statement) == names
