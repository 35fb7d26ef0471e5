"""Lists of domains as people keep them: in a table, or anywhere in a text."""

from ppcfetch.refresh.domain_list.free_text import COMMENT, MAX_NAME_LENGTH
from ppcfetch.refresh.domain_list.reader import (
    EVERYTHING,
    MAX_NAMES,
    Column,
    DomainList,
    Entry,
    Stored,
    TooManyCells,
    UnknownColumn,
)
from ppcfetch.refresh.domain_list.rows import MAX_CELL_LINES, MAX_IN_VAIN, SEPARATORS
from ppcfetch.refresh.domain_list.sources import MAX_HEADER_LENGTH, SHOWN_LINES
from ppcfetch.refresh.domain_list.table import HEADERS

__all__ = [
    "COMMENT",
    "EVERYTHING",
    "HEADERS",
    "MAX_CELL_LINES",
    "MAX_HEADER_LENGTH",
    "MAX_IN_VAIN",
    "MAX_NAMES",
    "MAX_NAME_LENGTH",
    "SEPARATORS",
    "SHOWN_LINES",
    "Column",
    "DomainList",
    "Entry",
    "Stored",
    "TooManyCells",
    "UnknownColumn",
]
