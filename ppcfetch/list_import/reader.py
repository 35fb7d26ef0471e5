"""Parse a user's list of domains entry by entry, and report everything that is left out.

The site and the import command use `DomainList` for uploaded files and pasted text. `sources`
detects the file's format, `free_text` finds the domains, and `role_reader` decides whether each is
a client (whom the user works for) or a rival.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import chain, islice
from math import inf
from typing import BinaryIO

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.entries import domains_inside_links
from ppcfetch.formatting import _, number, plural
from ppcfetch.list_import import documents, free_text
from ppcfetch.list_import.free_text import DomainCandidate, short_excerpt
from ppcfetch.list_import.list_text import NotText, read_content
from ppcfetch.list_import.role_reader import RoleReader
from ppcfetch.list_import.rows import SEPARATORS, Row
from ppcfetch.list_import.sources import FileContents, InputTable, open_source
from ppcfetch.list_import.table import Layout, header_key

ALL_COLUMNS = "*"
MAX_NAMES = 8
"""The maximum number of columns or domains named in one message."""
MAX_COLUMNS = 50
"""The maximum number of a table's columns that the user can choose from."""
BATCH_SIZE = 500

type Stored = Callable[[Sequence[DomainName]], Collection[DomainName]]
"""A function that filters domains to those already stored."""
type _Candidates = Iterator[tuple[int, DomainCandidate]]
"""Domain candidates with their line numbers."""
_ASCII_WORD = re.compile(r'[^ \t,;|/"]+')


class TooManyCells(NotText):
    """The list has more names and links than the caller's limit."""


class UnknownColumn(ValueError):
    """The list has no such column."""


@dataclass(frozen=True, slots=True)
class ListEntry:
    """One item of a list: a domain, or the reason why the item was rejected."""

    line: int
    domain: DomainName | None
    reason: str | None = None
    is_rival: bool | None = None
    """Whether a table calls the domain a rival or a client; None if it says neither."""


@dataclass(frozen=True, slots=True)
class DomainColumn:
    """A column that was read (`taken`), or a skipped column that also contains domains."""

    name: str
    """The name that selects this column in `DomainList`."""
    taken: bool
    domains: int
    """The number of domains, including duplicates."""
    example: str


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
        self._requested = [column] if isinstance(column, str) else list(column or ())
        self._max_words = self._words_left = max_words
        self._source = FileContents()
        self._guessed_names: dict[str, None] = {}
        self._warnings: list[str] = []
        self._commented_count = 0
        self._hidden_count = 0
        self._hiding_notes: dict[str, None] = {}
        self._rival_count = 0
        self._left_out_of_json: list[str] = []
        self._roles = RoleReader()

    def __iter__(self) -> Iterator[ListEntry]:
        """Yield the entries, without empty lines and comments."""
        self._source = open_source(read_content(self._file), self._requested)
        candidates = self._scan_tables() if self._source.tables else self._scan_lines()
        imported_from_json: set[str] = set()
        while batch := list(islice(candidates, BATCH_SIZE)):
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
        template = _("{} with the columns {}") if len(names) > 1 else _("{} with the column {}")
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
        notes = self._warnings[:MAX_NAMES]
        if len(self._warnings) > MAX_NAMES:
            notes.append(_("There are more such lines."))
        notes += self._roles.notes
        notes += self._hiding_notes
        if left_out := self._left_out_of_json:
            count = plural(
                len(left_out),
                "{} other domain in the file is left out:",
                "{} other domains in the file are left out:",
            )
            notes.append(f"{count} {_quote_names(left_out)}.")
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
        if self._guessed_names:
            message = _(
                "The file does not name its encoding, so {} was guessed. Check the spelling of {};"
                " if it is wrong, save the list as UTF-8."
            )
            names = _quote_names([*self._guessed_names])
            notes.append(message.format(self._source.text.encoding, names))
        if self._hidden_count:
            notes.append(
                plural(
                    self._hidden_count,
                    "{} domain is left out because its row is hidden or filtered out.",
                    "{} domains are left out because their rows are hidden or filtered out.",
                )
            )
        if self._commented_count:
            notes.append(
                plural(
                    self._commented_count,
                    "{} domain is left out because it is in a comment, after #.",
                    "{} domains are left out because they are in comments, after #.",
                )
            )
        return notes

    def _to_entries(self, batch: Sequence[tuple[int, DomainCandidate]]) -> Iterator[ListEntry]:
        """Yield entries, accepting an unknown top-level domain if the name is already stored."""
        to_look_up = [item.domain_if_stored for _line, item in batch if item.domain_if_stored]
        stored_domains = self.stored(to_look_up) if to_look_up else ()
        for line, item in batch:
            if item.domain_if_stored and item.domain_if_stored in stored_domains:
                yield ListEntry(line, item.domain_if_stored, is_rival=item.is_rival)
            else:
                yield ListEntry(line, item.domain, item.reason, item.is_rival)

    def _json_domains_except(self, imported: Collection[str]) -> list[str]:
        """Return the domains that a JSON file has anywhere, apart from the imported ones."""
        self._words_left = self._max_words  # This is a second pass over the same file.
        texts = filter(free_text.may_have_domain, documents.json_strings(self._source.json_lines))
        unique_texts = dict.fromkeys(text for text in texts if text not in imported)
        domains = dict.fromkeys(chain.from_iterable(map(self._domains_in, unique_texts)))
        return [domain.unicode for domain in domains if domain.name not in imported]

    def _scan_lines(self) -> _Candidates:
        heading_line, names = self._source.heading or (0, ())
        for name in self._requested:
            if name not in {ALL_COLUMNS, "1"} and header_key(name) not in map(header_key, names):
                raise _unknown_column_error(name, names or self._source.beginning[:1])
        for line, text in self._source.lines:
            if text and not self._roles.consume_heading(line, text) and line != heading_line:
                yield from self._scan_line(line, text, needs_domain=line > heading_line)

    def _scan_tables(self) -> _Candidates:
        tables = self._source.tables
        for table, selected in zip(tables, _select_columns(tables, self._requested), strict=True):
            tally = _ColumnTally()
            self._roles.begin_table(table, is_read=_is_imported(selected))
            for row in table.rows:
                line, _cells = row
                if line in table.hidden_lines:
                    # The row is still scanned, because it may be a heading such as "Competitors".
                    hidden = self._scan_row(row, table, selected, _ColumnTally())
                    self._hidden_count += sum(1 for _line, candidate in hidden if candidate.domain)
                else:
                    yield from self._scan_row(row, table, selected, tally)
            self._roles.end_table(table)
            read_columns = [col for col in tally.counts if selected is None or col in selected]
            self._note_hidden_cells(table, read_columns)
            indexes = sorted({*(selected or ()), *tally.counts})[:MAX_COLUMNS]
            self.columns += [
                DomainColumn(
                    _column_label(table, index),
                    taken=selected is None or index in selected,
                    domains=tally.counts[index],
                    example=tally.examples.get(index, ""),
                )
                for index in indexes
            ]

    def _note_hidden_cells(self, table: InputTable, read_columns: Sequence[int]) -> None:
        """Tell the user if imported domains come, or may come, from cells that are hidden."""
        if read_columns and not table.is_hiding_known:
            note = _(
                "Hidden rows and columns cannot be recognised in this file’s format, so they are"
                " read too. To leave them out, save the workbook as .xlsx."
            )
            self._hiding_notes[note] = None
        hidden = [_column_label(table, col) for col in read_columns if col in table.hidden_columns]
        if hidden:
            note = _("Check the domains from {}: they are hidden in the workbook, but were read.")
            self._hiding_notes[note.format(_quote_names(hidden))] = None

    def _scan_row(
        self, row: Row, table: InputTable, selected: Collection[int] | None, tally: _ColumnTally
    ) -> _Candidates:
        """Yield a row's domains and rejections.

        `selected` has the indexes of the columns to import, or is None for all. If it is empty, the
        table's domains are only counted, so that its columns can be offered to the user.
        """
        line, cells = row
        layout, text = table.layout, " ".join(cells)
        header_line = layout.header[0] if layout.header else -1
        is_imported = _is_imported(selected)
        is_title = line < header_line
        # The columns are a guess unless the header or the user named them.
        is_guess = selected is None or not (layout.has_domain_header or self._requested)
        if line == header_line or cells == layout.names:
            return
        if is_imported and self._roles.consume_heading(line, text, is_title=is_title):
            return
        is_ragged_csv_row = self._source.separator and len(cells) != layout.width
        if free_text.is_comment(cells[0]):
            self._commented_count += len(self._domains_in(text))
        elif is_imported and is_title and (not is_guess or (selected and layout.is_regular)):
            # A domain in a title above the table is reported, but not imported.
            for domain in self._domains_in(text):
                reason = _("{} stands above the header of the table.").format(domain.unicode)
                yield line, DomainCandidate(domain.name, reason=reason)
        elif is_imported and is_guess and is_ragged_csv_row:
            # The row does not fit the guessed columns, so read it as free text.
            yield from self._scan_line(line, text, needs_domain=line > header_line)
        else:
            candidates = list(self._scan_cells(row, layout, selected, tally))
            if is_imported and is_guess and not layout.header:
                candidates += _rejections_in_other_cells(row, selected or range(len(cells)))
            yield from candidates
            if is_imported and not candidates and line > header_line:
                yield line, self._explain_no_domain(cells, selected or ())

    def _scan_cells(
        self, row: Row, layout: Layout, selected: Collection[int] | None, tally: _ColumnTally
    ) -> _Candidates:
        line, cells = row
        needs_role = _is_imported(selected) and any(map(free_text.may_have_domain, cells))
        row_role = self._roles.role_of_row(line, cells, layout) if needs_role else None
        # Only in CSV does a line break within a cell begin a new line of the file.
        lines_per_break = 0 if self._source.separator is None else 1
        for index, cell in enumerate(cells):
            if not cell:
                continue
            if selected is None or index in selected:
                is_rival = self._roles.role_in_column(index, layout, row_role=row_role)
                for breaks, text in enumerate(cell.split("\n")):
                    text_line = line + breaks * lines_per_break
                    for candidate in self._scan_text(text_line, text, needs_domain=False):
                        tally.add(index, [candidate.domain] if candidate.domain else ())
                        yield text_line, _with_role(candidate, is_rival=is_rival)
            else:
                tally.add(index, self._domains_in(cell))
            line += cell.count("\n") * lines_per_break

    def _explain_no_domain(
        self, cells: Sequence[str], selected: Collection[int]
    ) -> DomainCandidate:
        text = " ".join(cell for index, cell in enumerate(cells) if index in selected).strip()
        reason = free_text.no_domain_rejection(text).reason if text else None
        if others := free_text.domains_in(" ".join(cells)):
            elsewhere = _("{} is in another column.").format(others[0].unicode)
            reason = f"{reason or _('The cell is empty.')} {elsewhere}"
        return DomainCandidate("", reason=reason or _("There is no domain on this line."))

    def _scan_line(self, line: int, text: str, *, needs_domain: bool) -> _Candidates:
        is_rival = None if free_text.is_comment(text) else self._roles.role_of_line(line, text)
        for candidate in self._scan_text(line, text, needs_domain=needs_domain):
            yield line, _with_role(candidate, is_rival=is_rival)

    def _scan_text(self, line: int, text: str, *, needs_domain: bool) -> Iterator[DomainCandidate]:
        """Yield a text's candidates. With `needs_domain`, a text without any is rejected."""
        text, comment = free_text.split_comment(text)
        if comment:
            self._commented_count += len(self._domains_in(comment))
        self._enforce_word_limit(text)
        if self._source.text.is_guessed and not text.isascii():
            self._record_guessed_names(text)
        for candidate in free_text.scan_domains(text):
            needs_domain = False
            if len(self._warnings) <= MAX_NAMES:
                self._warn_if_misread(line, text, candidate)
            yield candidate
        if len(self._warnings) <= MAX_NAMES and (domain := next(domains_inside_links(text), None)):
            warning = _("Check line {}: {} was read as a domain, but may be part of a link.")
            self._warnings.append(warning.format(number(line), domain.unicode))
        if needs_domain and any(char.isalnum() for char in text):
            yield free_text.no_domain_rejection(text)

    def _warn_if_misread(self, line: int, text: str, candidate: DomainCandidate) -> None:
        if other := free_text.other_site_in(candidate):
            warning = _("Check line {}: a link was read as {}, but may lead on to {}.")
            self._warnings.append(warning.format(number(line), candidate.domain, other))
        elif free_text.may_be_misread(text, candidate):
            warning = _("Check line {}: “{}” was read as {}.")
            excerpt = short_excerpt(text.strip())
            self._warnings.append(warning.format(number(line), excerpt, candidate.domain))

    def _record_guessed_names(self, text: str) -> None:
        """Record domain-like words with non-ASCII letters or punctuation, which may be garbled."""
        for word in _ASCII_WORD.findall(text):
            is_guessed = not word.isascii() and free_text.may_have_domain(word)
            if is_guessed and len(self._guessed_names) <= MAX_NAMES:
                self._guessed_names[short_excerpt(word)] = None

    def _domains_in(self, text: str) -> Sequence[DomainName]:
        if not free_text.may_have_domain(text):
            return ()
        self._enforce_word_limit(text)
        return free_text.domains_in(text)

    def _enforce_word_limit(self, text: str) -> None:
        if self._words_left != inf:
            self._words_left -= free_text.count_dotted(text)
        if self._words_left < 0:
            message = _("A list can have at most {} names and links. Please keep only the domains.")
            raise TooManyCells(message.format(number(int(self._max_words))))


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


def _select_columns(
    tables: Sequence[InputTable], requested: Sequence[str]
) -> Sequence[Collection[int] | None]:
    """Return the column indexes to read in each table, None for all. Raises: UnknownColumn."""
    if ALL_COLUMNS in requested:
        return [None] * len(tables)
    if not requested:
        # By default, import only the first table, from its detected columns or else from all.
        return [tables[0].layout.domain_columns or None, *(() for _table in tables[1:])]
    selected: list[set[int]] = [set() for _table in tables]
    for name in requested:
        for table, indexes in zip(tables, selected, strict=True):
            index = table.layout.column_index(name.removeprefix(f"{table.sheet}!"))
            if index is not None:
                indexes.add(index)
                break
        else:
            raise _unknown_column_error(name, tables[0].layout.names)
    return selected


def _is_imported(selected: Collection[int] | None) -> bool:
    """Return whether any column of a table is selected. None selects all."""
    return selected is None or len(selected) > 0


def _with_role(candidate: DomainCandidate, *, is_rival: bool | None) -> DomainCandidate:
    return candidate if is_rival is None else replace(candidate, is_rival=is_rival)


def _rejections_in_other_cells(row: Row, selected: Collection[int]) -> _Candidates:
    """Yield invalid domains in unselected cells: without a header, they may be mistyped entries."""
    line, cells = row
    others = " ".join(cell for index, cell in enumerate(cells) if index not in selected)
    return ((line, item) for item in free_text.scan_domains(others) if item.reason)


def _column_label(table: InputTable, index: int) -> str:
    name = table.layout.name_of(index)
    return f"{table.sheet}!{name}" if table.sheet else name


def _unknown_column_error(name: str, names: Iterable[str]) -> UnknownColumn:
    headers = ", ".join(short_excerpt(header.strip()) for header in islice(names, MAX_NAMES))
    return UnknownColumn(f"no column {name!r}; the first line has: {headers or 'no names'}")


def _quote_names(names: Sequence[str]) -> str:
    quoted = ", ".join(f"“{name}”" for name in names[:MAX_NAMES])
    return f"{quoted}, …" if len(names) > MAX_NAMES else quoted
