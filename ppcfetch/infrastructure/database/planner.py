"""Keep the planner on an index where its estimates cannot be trusted."""

from collections.abc import Iterator
from contextlib import contextmanager

from sqlalchemy import Connection, text

_ALLOW_SCANS = text("SELECT set_config('enable_seqscan', :allowed, true)")


@contextmanager
def without_table_scans(connection: Connection) -> Iterator[None]:
    """Have the statements inside use an index wherever one applies. It needs a transaction.

    For a search with a LIMIT, the planner scans the table if it expects many matches. It cannot
    estimate words that are rare or absent, and then the scan reads every row to find nothing.
    """
    connection.execute(_ALLOW_SCANS, {"allowed": "off"})
    yield  # After an error, the end of the transaction resets it.
    connection.execute(_ALLOW_SCANS, {"allowed": "on"})
