"""Read a user's list of domains entry by entry, and report everything that is left out.

A user uploads clients.xlsx, or pastes a few lines of an e-mail. The site, or the import command,
wraps the file in a `DomainList` and iterates over it. Afterwards it can tell the user how the file
was understood, as in "a workbook with the column “Website”", and what to check.

`sources` detects the file's format, `scanning` finds the domains in its lines or rows, and
`role_reader` decides whether each is a client or a rival.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import batched
from math import inf
from typing import BinaryIO

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, plural
from ppcfetch.list_import import documents
from ppcfetch.list_import.columns import (
    ALL_COLUMNS,
    DomainColumn,
    column_label,
    select_columns,
    unknown_column_error,
)
from ppcfetch.list_import.free_text import DomainCandidate, may_have_domain, short_excerpt
from ppcfetch.list_import.list_text import read_content
from ppcfetch.list_import.role_reader import RoleReader
from ppcfetch.list_import.rows import SEPARATORS
from ppcfetch.list_import.scanning import Candidates, TableScan, scan_line
from ppcfetch.list_import.sources import FileContents, InputTable, open_source
from ppcfetch.list_import.table import header_key
from ppcfetch.list_import.text_scanner import MAX_NAMES, TextScanner

BATCH_SIZE = 500
"""How many candidates share one look-up of stored domains."""

type Stored = Callable[[Sequence[DomainName]], Collection[DomainName]]
"""A function that filters domains to those already stored."""


@dataclass(frozen=True, slots=True)
class ListEntry:
    """One item of a list: a domain, or the reason why the item was rejected."""

    line: int
    domain: DomainName | None
    reason: str | None = None
    is_rival: bool | None = None
    """Whether a table calls the domain a rival or a client; None if it says neither."""


class DomainList:
    """The entries of a list. Iterate over it once; then see `description`, `columns`, `notes`.

    In a table only the domain columns are read; in free text every domain is.
    Raises: UnknownColumn if a requested column is missing; NotText.
    """

    def __init__(
        self,
        source: BinaryIO,
        column: str | Sequence[str] | None = None,
        *,
        max_words: float = inf,
        stored: Stored = lambda _domains: (),
    ) -> None:
        """Wrap an open binary file.

        `column` selects columns by name or number. More than `max_words` domain-like words raise
        TooManyCells. A domain with an unknown top-level domain is accepted if `stored` returns it.
        """
        self._file = source
        self.stored = stored
        self.columns: list[DomainColumn] = []
        if isinstance(column, str):
            column = [column]
        self._requested = list(column or ())
        self._max_words = max_words
        self._source = FileContents()
        self._scanner = TextScanner(max_words)
        self._roles = RoleReader()
        # What the notes report, besides the findings of the scanner and the role reader.
        self._rival_count = 0
        self._hidden_count = 0
        self._hidden_cell_notes: list[str] = []
        self._left_out_of_json: list[str] = []

    def __iter__(self) -> Iterator[ListEntry]:
        """Yield the entries, without empty lines and comments."""
        self._source = open_source(read_content(self._file), self._requested)
        self._scanner.is_encoding_guessed = self._source.text.is_guessed
        if self._source.tables:
            candidates = self._scan_tables()
        else:
            candidates = self._scan_lines()

        imported_from_json: set[str] = set()
        for batch in batched(candidates, BATCH_SIZE, strict=False):
            for entry in self._to_entries(batch):
                if entry.domain and entry.is_rival:
                    self._rival_count += 1
                if entry.domain and self._source.json_lines:
                    imported_from_json.add(entry.domain.name)
                yield entry
        self._left_out_of_json = self._json_domains_except(imported_from_json)

    @cached_property
    def line_count(self) -> int | None:
        """How many lines a text file has, or None for another format. Iterate first."""
        return self._source.text.text.count("\n") or None

    @property
    def description(self) -> str:
        """The detected format and the columns used, as text for the user."""
        source = self._source
        kind = source.kind or _("{} text").format(source.text.encoding)
        names = [column.name for column in self.columns if column.taken]
        if source.heading:
            _line, cells = source.heading
            names = [short_excerpt(cells[0].strip())]
        if not names:
            return _("{} without the name of a column").format(kind)
        if len(names) > 1:
            template = _("{} with the columns {}")
        else:
            template = _("{} with the column {}")
        summary = template.format(kind, _quote_names(names))
        if source.separator is None or source.kind:
            return summary
        separator = SEPARATORS.get(source.separator) or _quote_names([source.separator])
        return _("{}, separated by {}").format(summary, separator)

    @property
    def beginning(self) -> str:
        """The first lines, quoted, to show to the user when no domain was found."""
        return " / ".join(f"“{short_excerpt(text)}”" for text in self._source.beginning)

    @property
    def notes(self) -> Sequence[str]:
        """Warnings for the user, other than rejected entries and skipped columns."""
        notes = self._scanner.warnings[:MAX_NAMES]
        if len(self._scanner.warnings) > MAX_NAMES:
            notes.append(_("There are more such lines."))
        notes += self._roles.warnings.messages
        notes += self._hidden_cell_notes
        if self._left_out_of_json:
            count = plural(
                len(self._left_out_of_json),
                "{} other domain in the file is left out:",
                "{} other domains in the file are left out:",
            )
            notes.append(f"{count} {_quote_names(self._left_out_of_json)}.")
        if self._rival_count:
            notes.append(
                plural(
                    self._rival_count,
                    "The table calls {} entry a rival.",
                    "The table calls {} entries rivals.",
                )
            )
        if self._source.attachments:
            message = _("Attachments are not read. If there are domains in {}, import that too.")
            notes.append(message.format(_quote_names(self._source.attachments)))
        if self._scanner.guessed_names:
            message = _(
                "The file does not name its encoding, so {} was guessed. Check the spelling of {};"
                " if it is wrong, save the list as UTF-8."
            )
            names = _quote_names(self._scanner.guessed_names)
            notes.append(message.format(self._source.text.encoding, names))
        if self._hidden_count:
            notes.append(
                plural(
                    self._hidden_count,
                    "{} domain is left out because its row is hidden or filtered out.",
                    "{} domains are left out because their rows are hidden or filtered out.",
                )
            )
        if self._scanner.commented_count:
            notes.append(
                plural(
                    self._scanner.commented_count,
                    "{} domain is left out because it is in a comment, after #.",
                    "{} domains are left out because they are in comments, after #.",
                )
            )
        return notes

    def _scan_lines(self) -> Candidates:
        header_line, names = self._source.heading or (0, ())
        header_keys = [header_key(name) for name in names]
        for name in self._requested:
            if name not in {ALL_COLUMNS, "1"} and header_key(name) not in header_keys:
                raise unknown_column_error(name, names or self._source.beginning[:1])

        for line, text in self._source.lines:
            if not text:
                continue
            is_role_heading = self._roles.read_heading(line, text)
            if not is_role_heading and line != header_line:
                yield from scan_line(
                    self._scanner, self._roles, line, text, expects_domain=line > header_line
                )

    def _scan_tables(self) -> Candidates:
        tables = self._source.tables
        for table, selection in zip(tables, select_columns(tables, self._requested), strict=True):
            scan = TableScan(
                table,
                selection,
                self._scanner,
                self._roles,
                is_csv=self._source.separator is not None,
                is_chosen_by_user=bool(self._requested),
            )
            yield from scan
            self.columns += scan.columns
            self._hidden_count += scan.hidden_count
            for note in _describe_hidden_cells(table, scan.imported_indexes):
                if note not in self._hidden_cell_notes:
                    self._hidden_cell_notes.append(note)

    def _to_entries(self, batch: Sequence[tuple[int, DomainCandidate]]) -> Iterator[ListEntry]:
        """Yield entries, accepting an unknown top-level domain if the name is already stored."""
        to_look_up = []
        for _line, candidate in batch:
            if candidate.domain_if_stored:
                to_look_up.append(candidate.domain_if_stored)
        stored_domains = self.stored(to_look_up) if to_look_up else ()

        for line, candidate in batch:
            if candidate.domain_if_stored and candidate.domain_if_stored in stored_domains:
                yield ListEntry(line, candidate.domain_if_stored, is_rival=candidate.is_rival)
            else:
                yield ListEntry(line, candidate.domain, candidate.reason, candidate.is_rival)

    def _json_domains_except(self, imported: Collection[str]) -> list[str]:
        # This is a second pass over the same file, so it gets a word limit of its own.
        scanner = TextScanner(self._max_words)
        scanned_texts = set()
        domains: list[DomainName] = []
        for text in documents.json_strings(self._source.json_lines):
            if may_have_domain(text) and text not in imported and text not in scanned_texts:
                scanned_texts.add(text)
                domains += scanner.domains_in(text)
        unique_domains = dict.fromkeys(domains)
        return [domain.unicode for domain in unique_domains if domain.name not in imported]


def _describe_hidden_cells(table: InputTable, imported_indexes: Sequence[int]) -> Iterator[str]:
    if imported_indexes and not table.is_hiding_known:
        yield _(
            "Hidden rows and columns cannot be recognised in this file’s format, so they are"
            " read too. To leave them out, save the workbook as .xlsx."
        )
    hidden_indexes = [index for index in imported_indexes if index in table.hidden_columns]
    if hidden_indexes:
        labels = [column_label(table, index) for index in hidden_indexes]
        note = _("Check the domains from {}: they are hidden in the workbook, but were read.")
        yield note.format(_quote_names(labels))


def _quote_names(names: Sequence[str]) -> str:
    quoted = [f"“{name}”" for name in names[:MAX_NAMES]]
    if len(names) > MAX_NAMES:
        quoted.append("…")
    return ", ".join(quoted)
