"""Make PostgreSQL's query planner use an index where its estimates cannot be trusted."""

from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import Connection

from ppcfetch.infrastructure.database.sql import run_sql


@contextmanager
def without_table_scans(connection: Connection) -> Iterator[None]:
    """Use indexes wherever possible inside the block, which must be within a transaction.

    For a search with a LIMIT, the planner scans the table if it expects many matches. It cannot
    estimate words that are rare or absent, and then the scan reads every row to find nothing.
    """
    run_sql(connection, t"SELECT set_config('enable_seqscan', 'off', true)")
    yield  # After an error, the end of the transaction resets it.
    run_sql(connection, t"SELECT set_config('enable_seqscan', 'on', true)")
