"""Extract domains from a list that a user uploads or pastes. Start at `reader`.

The list may be a table or free text. In a table, a column with a name like Website is used, or else
every column that consists mostly of domains. If a cell's text has no domain, its hyperlink is used.
Links wrapped by a mail filter or ad server are unwrapped. Cells, headers, headings and sheet names
can give a domain a role: client (whom the user works for) or rival.
"""

from ppcfetch.list_import.free_text import COMMENT, MAX_NAME_LENGTH
from ppcfetch.list_import.reader import (
    EVERYTHING,
    MAX_NAMES,
    DomainColumn,
    DomainList,
    ListEntry,
    Stored,
    TooManyCells,
    UnknownColumn,
)
from ppcfetch.list_import.rows import MAX_BACKTRACKED_LINES, MAX_CELL_LINES, SEPARATORS
from ppcfetch.list_import.sources import MAX_HEADER_LENGTH, SHOWN_LINES
from ppcfetch.list_import.table import DOMAIN_HEADERS

__all__ = [
    "COMMENT",
    "DOMAIN_HEADERS",
    "EVERYTHING",
    "MAX_BACKTRACKED_LINES",
    "MAX_CELL_LINES",
    "MAX_HEADER_LENGTH",
    "MAX_NAMES",
    "MAX_NAME_LENGTH",
    "SEPARATORS",
    "SHOWN_LINES",
    "DomainColumn",
    "DomainList",
    "ListEntry",
    "Stored",
    "TooManyCells",
    "UnknownColumn",
]
