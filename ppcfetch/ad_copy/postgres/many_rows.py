"""Run one statement for many rows, without waiting for each reply."""

from collections.abc import Iterable
from string.templatelib import Template

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import render_sql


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
