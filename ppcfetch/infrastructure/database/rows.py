"""Convert SQLAlchemy rows to named tuples, whose attributes are faster to read."""

from collections import namedtuple
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from sqlalchemy import Row


def as_named_tuple(row: Row[Any]) -> Any:
    """Return a copy of a row whose columns are ten times quicker to read by name.

    The copy pays off when about ten or more columns are read.
    """
    return _tuple_class(row._fields)._make(row)


def as_named_tuples(rows: Sequence[Row[Any]]) -> list[Any]:
    """Return the rows of one result as named tuples, quicker than `as_named_tuple` for each."""
    return list(map(_tuple_class(rows[0]._fields)._make, rows)) if rows else []


@lru_cache(maxsize=100)
def _tuple_class(columns: tuple[str, ...]) -> Any:
    return namedtuple("Columns", columns, rename=True)  # noqa: PYI024 - the names are not fixed
