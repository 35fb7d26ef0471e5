"""Every template string in the source is SQL that `run_sql` accepts, even if no test runs it."""

import ast
from string.templatelib import Interpolation, Template

from ppcfetch.infrastructure.database.sql import render_sql
from tests.support.source import ROOT


def with_placeholder_values(node):
    parts = []
    for part in node.values:
        if isinstance(part, ast.Constant):
            parts.append(part.value)
        else:
            parts.append(Interpolation(0, "value"))
    return Template(*parts)


def test_no_value_stands_inside_sql_quotes():
    count, problems = 0, []
    for file in (ROOT / "ppcfetch").rglob("*.py"):
        source = file.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(source)):
            if not isinstance(node, ast.TemplateStr):
                continue
            count += 1
            try:
                render_sql(with_placeholder_values(node))
            except ValueError as error:
                problems.append(f"{file.relative_to(ROOT)}:{node.lineno}: {error}")

    assert count > 0
    assert problems == []
