"""Run SQL that is written as a template string, with each value where it is used.

    is_recent = t"last_shown > {since}"
    rows = run_sql(connection, t"SELECT * FROM ads WHERE domain = {domain} AND {is_recent}")

| In braces | Reaches PostgreSQL as |
| --- | --- |
| a template string, such as `is_recent` | SQL; such a template is called a **fragment** |
| a member of a `StrEnum` | a quoted constant, so that a partial index can match it |
| `{MAX_ROWS:literal}` | a constant, so that a cached query plan knows its value |
| `{table:identifier}` | the quoted name of a table, column or role |
| anything else, including a `str` | a bound parameter, which can never change the statement |

PostgreSQL infers a parameter's type from its first use, so `{day} IS NULL` needs a cast.
"""

import re
from collections.abc import Iterable
from enum import StrEnum
from functools import lru_cache
from string.templatelib import Interpolation, Template
from typing import Any

from psycopg.sql import Identifier, quote
from sqlalchemy import Connection, CursorResult

from ppcfetch.infrastructure.database.cached_plans import PLAN_ONCE_MARKER

_BRACES = "\0"
"""Stands for an interpolation while quotes are checked. SQL cannot contain this character."""
_QUOTE_OR_COMMENT_PATTERN = re.compile(
    r"""
    (?P<closed>
        \b[Ee]'(?:[^'\\]|\\.|'')*+'              # a string with backslash escapes
        | '[^']*'                                # a string
        | "[^"]*"                                # a name
        | \$(?P<tag>\w*)\$ .*? \$(?P=tag)\$      # a string between dollar signs
        | --[^\n]*\n
        | /\* .*? \*/
    )
    | ['"] | \$\w*\$ | -- | /\*                  # the start of one that is never closed
    """,
    re.VERBOSE | re.DOTALL,
)


def run_sql(
    connection: Connection, statement: Template, *, plan_once: bool = False
) -> CursorResult[*tuple[Any, ...]]:
    """Execute a statement. `cached_plans` says when `plan_once` is suitable."""
    sql, values = render_sql(statement)
    if plan_once:
        sql = f"{PLAN_ONCE_MARKER} {sql}"
    return connection.exec_driver_sql(sql, values)


def run_for_each_row(connection: Connection, statements: Iterable[Template]) -> None:
    """Execute statements in order, as one `executemany`.

    Raises: ValueError if they differ in anything but their parameters.
    """
    rendered = [render_sql(statement) for statement in statements]
    if not rendered:
        return
    texts = {sql for sql, _values in rendered}
    if len(texts) > 1:
        raise ValueError("the statements differ in more than their parameters")
    connection.exec_driver_sql(texts.pop(), [values for _sql, values in rendered])


def join_sql(separator: Template, items: Iterable[object]) -> Template:
    """Join fragments or values into one fragment: `join_sql(t" AND ", conditions)`."""
    parts: list[Interpolation[object]] = []
    for item in items:
        if parts:
            parts.append(Interpolation(separator, "separator"))
        parts.append(Interpolation(item, f"item_{len(parts)}"))
    return Template(*parts)


def verbatim_sql(sql: str) -> Template:
    """Turn text into a fragment, without quoting it.

    Pass only our own constants, or SQL that PostgreSQL has generated, as `quote_ident` does.
    """
    return Template(sql)


def render_sql(statement: Template) -> tuple[str, dict[str, object]]:
    """Return a statement's text and parameters, as psycopg takes them.

    Raises: ValueError if an interpolation is inside SQL quotes or a comment. PostgreSQL would
    read `interval '{days} days'` as `'$1 days'`, which is one day.
    """
    parts: list[str] = []
    values: dict[str, object] = {}
    _render(statement, parts, values)
    return "".join(parts), values


def fragment_text(fragment: Template) -> str:
    """Return the SQL of a fragment, for COPY and the queue's prepared statements.

    Raises: ValueError if the fragment has a parameter.
    """
    sql, values = render_sql(fragment)
    if values:
        raise ValueError(f"a fragment with parameters cannot become text: {', '.join(values)}")
    return sql.replace("%%", "%")


def _render(template: Template, parts: list[str], values: dict[str, object]) -> None:
    """Append a template's SQL to `parts`, and add its parameters to `values`."""
    strings = _check_and_escape(template.strings)
    for string, interpolation in zip(strings, template.interpolations, strict=False):
        parts.append(string)
        value, spec = interpolation.value, interpolation.format_spec
        if interpolation.conversion or spec not in {"", "literal", "identifier"}:
            raise ValueError(f"SQL cannot format {{{interpolation.expression}}} in that way")
        if isinstance(value, Template):
            _render(value, parts, values)
        elif spec == "identifier":
            parts.append(_escape_percent_signs(Identifier(value).as_string()))
        elif isinstance(value, StrEnum):
            parts.append(_quote_constant(value.value))
        elif spec == "literal":
            parts.append(_quote_constant(value))
        else:
            parts.append(_bind(interpolation.expression, value, values))
    parts.append(strings[-1])


def _bind(expression: str, value: object, values: dict[str, object]) -> str:
    """Add a parameter to `values`, and return its placeholder.

    Uses of the same expression with the same value share one parameter. Otherwise PostgreSQL would
    not recognise an expression of SELECT in GROUP BY.
    """
    name = _parameter_name(expression)
    while name in values and not _is_same_value(values[name], value):
        name += "_"
    values[name] = value
    return f"%({name})s"


def _is_same_value(first: object, second: object) -> bool:
    # In Python 1 equals True, but not in PostgreSQL.
    return first is second or (type(first) is type(second) and first == second)


@lru_cache(maxsize=4096)
def _check_and_escape(strings: tuple[str, ...]) -> tuple[str, ...]:
    """Return the SQL around a template's interpolations, ready for psycopg. Raises: ValueError."""
    sql = _BRACES.join(strings)
    for match in _QUOTE_OR_COMMENT_PATTERN.finditer(sql):
        if match["closed"] is None:
            problem = "a quote or comment is not closed"
        elif _BRACES in match["closed"]:
            problem = "an interpolation is inside a quote or comment"
        else:
            continue
        excerpt = sql[match.start() : match.start() + 60].replace(_BRACES, "{…}")
        raise ValueError(f"{problem} in this SQL: {excerpt}")
    return tuple(_escape_percent_signs(string) for string in strings)


@lru_cache(maxsize=1024, typed=True)
def _quote_constant(value: object) -> str:
    return _escape_percent_signs(quote(value))


def _escape_percent_signs(sql: str) -> str:
    """Double each percent sign, because psycopg takes a single one for a placeholder."""
    return sql.replace("%", "%%")


@lru_cache(maxsize=4096)
def _parameter_name(expression: str) -> str:
    return re.sub(r"\W", "_", expression, flags=re.ASCII)
