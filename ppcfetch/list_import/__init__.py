"""Extract domains from a list that a user uploads or pastes. Start at `reader`.

The list may be a table or free text. In a table, a column with a name like Website is used, or else
every column that consists mostly of domains. If a cell's text has no domain, its hyperlink is used.
Links wrapped by a mail filter or ad server are unwrapped. Cells, headers, headings and sheet names
can give a domain a role: client (whom the user works for) or rival.
"""

from ppcfetch.list_import.columns import DomainColumn, UnknownColumn
from ppcfetch.list_import.reader import DomainList, ListEntry, Stored

__all__ = ["DomainColumn", "DomainList", "ListEntry", "Stored", "UnknownColumn"]
