"""Lists of domains as people keep them: in a table, or anywhere in a text. Start at `reader`.

A table's column with a name like Website is taken, or else every column that consists mostly of
domains. A cell that shows no domain gives its link. Cells, headers, headings and names of sheets
that say client or rival set the roles. Links that a mail filter or ad server has wrapped are
opened.
"""

from ppcfetch.domains.domain_list.free_text import COMMENT, MAX_NAME_LENGTH
from ppcfetch.domains.domain_list.reader import (
    EVERYTHING,
    MAX_NAMES,
    Column,
    DomainList,
    Entry,
    Stored,
    TooManyCells,
    UnknownColumn,
)
from ppcfetch.domains.domain_list.rows import MAX_CELL_LINES, MAX_IN_VAIN, SEPARATORS
from ppcfetch.domains.domain_list.sources import MAX_HEADER_LENGTH, SHOWN_LINES
from ppcfetch.domains.domain_list.table import HEADERS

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
