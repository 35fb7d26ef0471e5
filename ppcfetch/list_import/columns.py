"""Choose which columns of an imported table are read.

At first the detected columns of the first table are read. The user is then shown the other columns
that have domains, and can ask for "Website", "3", "Rivals!URL" (a sheet and a column) or "*".
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from itertools import islice

from ppcfetch.list_import.free_text import short_excerpt
from ppcfetch.list_import.sources import InputTable
from ppcfetch.list_import.text_scanner import MAX_NAMES

ALL_COLUMNS = "*"


class UnknownColumn(ValueError):
    """The list has no such column."""


@dataclass(frozen=True, slots=True)
class DomainColumn:
    """A column that was read (`taken`), or a skipped column that also contains domains."""

    name: str
    """The name that selects this column in `DomainList`."""
    taken: bool
    domains: int
    """The number of domains, including duplicates."""
    example: str


@dataclass(frozen=True, slots=True)
class Selection:
    """The columns to read in one table: either all of them, or those in `indexes`."""

    indexes: Collection[int] = ()
    has_all_columns: bool = False

    def __contains__(self, index: int) -> bool:
        return self.has_all_columns or index in self.indexes

    @property
    def is_imported(self) -> bool:
        """Whether anything is imported from the table."""
        return self.has_all_columns or len(self.indexes) > 0


def select_columns(tables: Sequence[InputTable], requested: Sequence[str]) -> list[Selection]:
    """Return a selection for each table. Raises: UnknownColumn."""
    if ALL_COLUMNS in requested:
        return [Selection(has_all_columns=True) for _table in tables]
    if not requested:
        # By default, import only the first table, from its detected columns or else from all.
        detected = tables[0].layout.domain_columns
        first = Selection(detected, has_all_columns=not detected)
        return [first] + [Selection() for _table in tables[1:]]

    indexes_by_table: list[set[int]] = [set() for _table in tables]
    for name in requested:
        for table, indexes in zip(tables, indexes_by_table, strict=True):
            index = table.layout.column_index(name.removeprefix(f"{table.sheet}!"))
            if index is not None:
                indexes.add(index)
                break
        else:
            raise unknown_column_error(name, tables[0].layout.names)
    return [Selection(indexes) for indexes in indexes_by_table]


def column_label(table: InputTable, index: int) -> str:
    """Return the name with which the user can ask for a column."""
    name = table.layout.name_of(index)
    if table.sheet:
        return f"{table.sheet}!{name}"
    return name


def unknown_column_error(name: str, names: Iterable[str]) -> UnknownColumn:
    """Return the error for a requested column that is not among the header's `names`."""
    headers = ", ".join(short_excerpt(header.strip()) for header in islice(names, MAX_NAMES))
    return UnknownColumn(f"no column {name!r}; the first line has: {headers or 'no names'}")
