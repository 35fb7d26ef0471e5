"""Walk through the lines or table rows of an imported list, and yield its domains with their roles.

The result is a series of *candidates*: each is a domain, or the reason why something that should
have been a domain was rejected. Cells outside the selected columns are scanned too, but their
domains are only counted, so that the user can be offered those columns.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.list_import import free_text
from ppcfetch.list_import.columns import DomainColumn, Selection, column_label
from ppcfetch.list_import.free_text import DomainCandidate
from ppcfetch.list_import.role_reader import RoleReader
from ppcfetch.list_import.roles import Role
from ppcfetch.list_import.sources import InputTable
from ppcfetch.list_import.text_scanner import TextScanner

MAX_COLUMNS = 50
"""The maximum number of a table's columns that the user can choose from."""

type Candidates = Iterator[tuple[int, DomainCandidate]]
"""Domain candidates with their line numbers."""


def scan_line(
    scanner: TextScanner, roles: RoleReader, line: int, text: str, *, expects_domain: bool
) -> Candidates:
    """Yield the candidates in a line of free text."""
    role = None
    if not free_text.is_comment(text):
        role = roles.read_line(line, text)
    for candidate in scanner.scan(line, text, expects_domain=expects_domain):
        yield line, _with_role(candidate, role)


class _ColumnTally:
    """How many domains each column of a table has, and the first of them."""

    def __init__(self) -> None:
        self.counts: Counter[int] = Counter()
        self.examples: dict[int, str] = {}

    def add(self, index: int, domains: Sequence[DomainName]) -> None:
        if domains:
            self.counts[index] += len(domains)
            if index not in self.examples:
                self.examples[index] = domains[0].unicode


class TableScan:
    """One pass over a table. Iterate over it; then see `columns` and the hidden cells."""

    def __init__(
        self,
        table: InputTable,
        selection: Selection,
        scanner: TextScanner,
        roles: RoleReader,
        *,
        is_csv: bool,
        is_chosen_by_user: bool,
    ) -> None:
        self.hidden_count = 0
        """How many domains were left out because their rows are hidden."""
        self._table = table
        self._layout = table.layout
        self._selection = selection
        self._scanner = scanner
        self._roles = roles
        self._is_csv = is_csv
        self._tally = _ColumnTally()

        # Columns are *guessed* unless a header such as "Website" or the user has singled them out.
        are_columns_named = table.layout.has_domain_header or is_chosen_by_user
        self._are_columns_guessed = selection.has_all_columns or not are_columns_named
        self._header_line = -1  # Without a header, every row counts as being below it.
        if table.layout.header:
            self._header_line, _names = table.layout.header

    def __iter__(self) -> Candidates:
        self._roles.begin_table(self._table, is_imported=self._selection.is_imported)
        for line, cells in self._table.rows:
            is_header = line == self._header_line or cells == self._layout.names
            if is_header:
                continue
            if line not in self._table.hidden_lines:
                yield from self._scan_row(line, cells, self._tally)
                continue
            # A hidden row is still scanned, because it may be a heading such as "Competitors".
            for _line, candidate in self._scan_row(line, cells, _ColumnTally()):
                if candidate.domain:
                    self.hidden_count += 1
        self._roles.end_table(self._table)

    @property
    def columns(self) -> list[DomainColumn]:
        """The selected columns, and the others that have domains."""
        indexes = sorted({*self._selection.indexes, *self._tally.counts})
        return [
            DomainColumn(
                column_label(self._table, index),
                taken=index in self._selection,
                domains=self._tally.counts[index],
                example=self._tally.examples.get(index, ""),
            )
            for index in indexes[:MAX_COLUMNS]
        ]

    @property
    def imported_indexes(self) -> list[int]:
        """The indexes of the columns from which a domain was imported."""
        return [index for index in self._tally.counts if index in self._selection]

    def _scan_row(self, line: int, cells: Sequence[str], tally: _ColumnTally) -> Candidates:
        text = " ".join(cells)
        is_imported = self._selection.is_imported
        is_title = line < self._header_line  # The row stands above the header.
        if is_imported and self._roles.read_heading(line, text, is_title=is_title):
            return
        if free_text.is_comment(cells[0]):
            self._scanner.skip_comment(text)
            return
        if not is_imported:
            for index, cell in enumerate(cells):
                tally.add(index, self._scanner.domains_in(cell))
            return

        if is_title and self._is_header_trusted():
            for domain in self._scanner.domains_in(text):
                reason = _("{} stands above the header of the table.").format(domain.unicode)
                yield line, DomainCandidate(domain.name, reason=reason)
            return
        if self._are_columns_guessed and self._is_csv and len(cells) != self._layout.width:
            # The row does not fit the guessed columns, so read it as free text.
            yield from scan_line(
                self._scanner, self._roles, line, text, expects_domain=not is_title
            )
            return

        candidates = list(self._scan_cells(line, cells, tally))
        if self._are_columns_guessed and not self._layout.header:
            candidates += self._rejections_in_other_cells(line, cells)
        yield from candidates
        if not candidates and not is_title:
            yield line, self._explain_no_domain(cells)

    def _is_header_trusted(self) -> bool:
        """Return whether the header is certain enough to leave out the domains above it."""
        if not self._are_columns_guessed:
            return True
        return self._layout.is_regular and not self._selection.has_all_columns

    def _scan_cells(self, line: int, cells: Sequence[str], tally: _ColumnTally) -> Candidates:
        row_role = None
        if any(map(free_text.may_have_domain, cells)):
            row_role = self._roles.read_row(line, cells, self._layout)
        cell_line = line
        for index, cell in enumerate(cells):
            if not cell:
                continue
            if index in self._selection:
                role = self._roles.read_cell(index, self._layout, row_role=row_role)
                for text_line, candidate in self._scan_cell(cell_line, cell):
                    if candidate.domain:
                        tally.add(index, [candidate.domain])
                    yield text_line, _with_role(candidate, role)
            else:
                tally.add(index, self._scanner.domains_in(cell))
            if self._is_csv:
                cell_line += cell.count("\n")

    def _scan_cell(self, line: int, cell: str) -> Candidates:
        for text in cell.split("\n"):
            for candidate in self._scanner.scan(line, text, expects_domain=False):
                yield line, candidate
            if self._is_csv:  # Only in CSV does a break within a cell begin a new line of the file.
                line += 1

    def _rejections_in_other_cells(self, line: int, cells: Sequence[str]) -> Candidates:
        """Yield invalid domains in unselected cells. Without a header, they may be typing slips."""
        other_cells = [cell for index, cell in enumerate(cells) if index not in self._selection]
        for candidate in free_text.scan_domains(" ".join(other_cells)):
            if candidate.reason:
                yield line, candidate

    def _explain_no_domain(self, cells: Sequence[str]) -> DomainCandidate:
        # If all columns are read, `indexes` is empty, because no one cell should have had a domain.
        chosen_cells = [
            cell for index, cell in enumerate(cells) if index in self._selection.indexes
        ]
        text = " ".join(chosen_cells).strip()
        reason = None
        if text:
            reason = free_text.no_domain_rejection(text).reason
        if other_domains := free_text.domains_in(" ".join(cells)):
            problem = reason or _("The cell is empty.")
            elsewhere = _("{} is in another column.").format(other_domains[0].unicode)
            reason = f"{problem} {elsewhere}"
        return DomainCandidate("", reason=reason or _("There is no domain on this line."))


def _with_role(candidate: DomainCandidate, role: Role | None) -> DomainCandidate:
    if role is None:
        return candidate
    return replace(candidate, is_rival=role is Role.RIVAL)
