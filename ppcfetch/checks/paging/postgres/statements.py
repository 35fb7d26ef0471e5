"""Send the statements of a page write through the driver, so that they can share a pipeline."""

from collections.abc import Mapping, Sequence
from string.templatelib import Template

import msgspec

from ppcfetch.infrastructure.database.driver import Cursor, RawConnection, run_prepared
from ppcfetch.infrastructure.database.sql import render_sql


def send(raw: RawConnection, statement: Template) -> Cursor:
    """Run a template as a prepared statement. In a pipeline, its rows can be read later."""
    sql, values = render_sql(statement)
    return run_prepared(raw, sql.encode(), values)


def as_json(rows: Sequence[Mapping[str, object]]) -> str:
    """Encode rows as one parameter. PostgreSQL takes their types from the table's columns."""
    return msgspec.json.encode(rows).decode()
