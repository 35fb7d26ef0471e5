"""Read a list entry by entry, and account for everything that is left out."""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from math import inf
from typing import BinaryIO

from ppcfetch.domains.domain_list import free_text
from ppcfetch.domains.domain_list.free_text import Finding, short
from ppcfetch.domains.domain_list.role_reader import RoleReader
from ppcfetch.domains.domain_list.rows import SEPARATORS, Row
from ppcfetch.domains.domain_list.sources import Source, Table, open_source
from ppcfetch.domains.domain_list.table import Layout, folded
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.list_text import WINDOWS, NotText, TextLines
from ppcfetch.words import _, number, plural

EVERYTHING = "*"
"""In place of a column's name: every domain, wherever it is."""
MAX_NAMES = 8
"""Columns or domains that a sentence names."""
MAX_COLUMNS = 50
"""Of a table, that are offered."""
BATCH = 500

Stored = Callable[[Sequence[DomainName]], Collection[DomainName]]
"""Returns those of the domains that are already stored."""
_Found = Iterator[tuple[int, Finding]]
_ASCII_WORD = re.compile(r'[^ \t,;|/"]+')


class TooManyCells(NotText):
    """There is more to look at than was allowed."""


class UnknownColumn(ValueError):
    """The list has no such column."""


@dataclass(frozen=True, slots=True)
class Entry:
    """Something in a list that should be a domain: the domain, or the reason why it is none."""

    line: int
    domain: DomainName | None
    reason: str | None = None
    is_rival: bool | None = None
    """Whether a table calls the domain a rival or a client; None if it says neither."""


@dataclass(frozen=True, slots=True)
class Column:
    """A column that was read, or that has domains as well."""

    name: str
    """As it can be asked for."""
    taken: bool
    domains: int
    """Each counted as often as it is there."""
    example: str


class DomainList:
    """The entries of a list. Iterate over it once; then see `description`, `columns`, `notes`.

    Of a table the columns with the domains are read, of free text every domain.
    Raises: UnknownColumn if a wanted column is missing; NotText.
    """

    def __init__(
        self,
        source: BinaryIO,
        column: str | Sequence[str] | None = None,
        *,
        is_utf8: bool = False,
        most: float = inf,
        stored: Stored = lambda _domains: (),
    ) -> None:
        """Take a file that is open for reading. `is_utf8` is as in `TextLines`.

        Columns are wanted by name or by number. Of `most` words it is found out whether they are
        domains; with more, TooManyCells is raised. What is `stored` needs no real ending.
        """
        self.text = TextLines(source, is_utf8=is_utf8)
        self.stored = stored
        self.columns: list[Column] = []
        self._wanted = [column] if isinstance(column, str) else list(column or ())
        self._most = self._left = most
        self._source = Source()
        self._guessed: dict[str, None] = {}
        self._doubts: list[str] = []
        self._commented = 0
        self._rivals = 0
        self._roles = RoleReader()

    def __iter__(self) -> Iterator[Entry]:
        """Yield the entries, without empty lines and comments."""
        self._source = open_source(self.text, self._wanted)
        found = self._in_tables() if self._source.tables else self._in_lines()
        while batch := list(islice(found, BATCH)):
            doubtful = [one.unless_stored for _line, one in batch if one.unless_stored]
            known = self.stored(doubtful) if doubtful else ()
            for line, one in batch:
                entry = Entry(line, one.domain, one.reason, one.is_rival)
                if one.unless_stored and one.unless_stored in known:
                    entry = Entry(line, one.unless_stored, None, one.is_rival)
                self._rivals += bool(entry.domain and entry.is_rival)
                yield entry

    @property
    def description(self) -> str:
        """What the list was taken for."""
        source = self._source
        kind = source.kind or _("{} text").format(self.text.encoding)
        names = [one.name for one in self.columns if one.taken]
        if source.heading:
            names = [short(source.heading[1][0].strip())]
        if not names:
            return _("{} without the name of a column").format(kind)
        words = _("{} with the columns {}") if names[1:] else _("{} with the column {}")
        said = words.format(kind, _quoted(names))
        if source.separator is None or source.kind:
            return said
        separator = SEPARATORS.get(source.separator) or _quoted([source.separator])
        return _("{}, separated by {}").format(said, separator)

    @property
    def beginning(self) -> str:
        """The first lines, for people who wonder why nothing was understood."""
        return " / ".join(f"“{short(text)}”" for text in self._source.beginning)

    @property
    def notes(self) -> Sequence[str]:
        """What people should check, apart from refused entries and other columns."""
        notes = self._doubts[:MAX_NAMES]
        if self._doubts[MAX_NAMES:]:
            notes.append(_("There are more such lines."))
        notes += self._roles.notes
        if self._rivals:
            notes.append(
                plural(
                    self._rivals,
                    "The table calls {} entry a rival.",
                    "The table calls {} entries rivals.",
                )
            )
        if self._source.attachments:
            sentence = _("Attachments are not read. If there are domains in {}, import that too.")
            notes.append(sentence.format(_quoted(self._source.attachments)))
        if self._guessed:
            sentence = _(
                "The file does not name its encoding, so {} was guessed. Check the spelling of {};"
                " if it is wrong, save the list as UTF-8."
            )
            notes.append(sentence.format(WINDOWS, _quoted([*self._guessed])))
        if self._commented:
            notes.append(
                plural(
                    self._commented,
                    "{} domain is left out because it is in a comment, after #.",
                    "{} domains are left out because they are in comments, after #.",
                )
            )
        return notes

    def _in_lines(self) -> _Found:
        heading, names = self._source.heading or (0, ())
        for name in self._wanted:
            if name not in {EVERYTHING, "1"} and folded(name) not in map(folded, names):
                raise _unknown(name, names or self._source.beginning[:1])
        for line, text in self._source.lines:
            if text and not self._roles.take_heading(line, text) and line != heading:
                yield from self._in_free_text(line, text, needs_domain=line > heading)

    def _in_tables(self) -> _Found:
        tables = self._source.tables
        for table, chosen in zip(tables, _chosen(tables, self._wanted), strict=True):
            seen = _Seen()
            self._roles.begin_table(table, is_read=chosen is None or bool(chosen))
            for row in table.rows:
                yield from self._in_row(row, table, chosen, seen)
            places = sorted({*(chosen or ()), *seen.counts})[:MAX_COLUMNS]
            self.columns += [
                Column(
                    _label(table, place),
                    taken=chosen is None or place in chosen,
                    domains=seen.counts[place],
                    example=seen.examples.get(place, ""),
                )
                for place in places
            ]

    def _in_row(
        self, row: Row, table: Table, chosen: Collection[int] | None, seen: "_Seen"
    ) -> _Found:
        (line, cells), layout = row, table.layout
        header = layout.header[0] if layout.header else -1
        is_read = chosen is None or bool(chosen)
        is_strict = chosen is not None and (layout.is_named or bool(self._wanted))
        if line == header or cells == layout.names:
            return
        if is_read and self._roles.take_heading(line, " ".join(cells), is_title=line < header):
            return
        if free_text.is_comment(cells[0]):
            self._commented += len(self._domains(" ".join(cells)))
        elif is_read and line < header and (is_strict or (chosen and layout.is_regular)):
            for domain in self._domains(" ".join(cells)):
                reason = _("{} stands above the header of the table.").format(domain.unicode)
                yield line, Finding(domain.name, reason=reason)
        elif is_read and not is_strict and self._source.separator and len(cells) != layout.width:
            yield from self._in_free_text(line, " ".join(cells), needs_domain=line > header)
        else:
            found = list(self._in_cells(row, layout, chosen, seen))
            if is_read and not is_strict and not layout.header:
                found += _mistyped(row, chosen or range(len(cells)))
            yield from found
            if is_read and not found and line > header:
                yield line, self._missing(cells, chosen or ())

    def _in_cells(
        self, row: Row, layout: Layout, chosen: Collection[int] | None, seen: "_Seen"
    ) -> _Found:
        line, cells = row
        is_read = chosen is None or bool(chosen)
        has_role = is_read and any(map(free_text.may_have_domain, cells))
        of_row = self._roles.of_row(line, cells, layout) if has_role else None
        step = int(self._source.separator is not None)  # rows of a workbook are not lines
        for place, cell in enumerate(cells):
            if not cell:
                continue
            if chosen is None or place in chosen:
                is_rival = self._roles.of_cell(place, layout, of_row=of_row)
                for below, text in enumerate(cell.split("\n")):
                    for at, one in self._in_text(line + below * step, text, needs_domain=False):
                        seen.add(place, [one.domain] if one.domain else ())
                        yield at, one if is_rival is None else replace(one, is_rival=is_rival)
            else:
                seen.add(place, self._domains(cell))
            line += cell.count("\n") * step

    def _missing(self, cells: Sequence[str], chosen: Collection[int]) -> Finding:
        """Return why a row gave nothing."""
        text = " ".join(cell for place, cell in enumerate(cells) if place in chosen).strip()
        reason = free_text.nothing_in(text).reason if text else None
        if others := free_text.domains_in(" ".join(cells)):
            elsewhere = _("{} is in another column.").format(others[0].unicode)
            reason = f"{reason or _('The cell is empty.')} {elsewhere}"
        return Finding("", reason=reason or _("There is no domain on this line."))

    def _in_free_text(self, line: int, text: str, *, needs_domain: bool) -> _Found:
        is_rival = None if free_text.is_comment(text) else self._roles.of_line(line, text)
        for at, one in self._in_text(line, text, needs_domain=needs_domain):
            yield at, one if is_rival is None else replace(one, is_rival=is_rival)

    def _in_text(self, line: int, text: str, *, needs_domain: bool) -> _Found:
        text, comment = free_text.split_comment(text)
        if comment:
            self._commented += len(self._domains(comment))
        self._spend(text)
        if self.text.encoding == WINDOWS and not text.isascii():
            self._note_guess(text)
        for found in free_text.find(text):
            needs_domain = False
            if len(self._doubts) <= MAX_NAMES:
                self._note_doubt(line, text, found)
            if "\ufffd" in found.word and found.reason and (byte := self.text.wrong_byte(line)):
                sentence = _("Byte {} of the file is not {}: save the list as UTF-8.")
                yield line, Finding("", reason=sentence.format(number(byte), self.text.encoding))
            else:
                yield line, found
        if needs_domain and any(char.isalnum() for char in text):
            yield line, free_text.nothing_in(text)

    def _note_doubt(self, line: int, text: str, found: Finding) -> None:
        if other := free_text.other_site_in(found):
            doubt = _("Check line {}: a link was read as {}, but may lead on to {}.")
            self._doubts.append(doubt.format(number(line), found.domain, other))
        elif free_text.may_be_misread(text, found):
            doubt = _("Check line {}: “{}” was read as {}.")
            self._doubts.append(doubt.format(number(line), short(text.strip()), found.domain))

    def _note_guess(self, text: str) -> None:
        """Keep names with a guessed character, also one that was taken for punctuation."""
        for word in _ASCII_WORD.findall(text):
            is_guessed = not word.isascii() and free_text.may_have_domain(word)
            if is_guessed and len(self._guessed) <= MAX_NAMES:
                self._guessed[short(word)] = None

    def _domains(self, text: str) -> Sequence[DomainName]:
        if not free_text.may_have_domain(text):
            return ()
        self._spend(text)
        return free_text.domains_in(text)

    def _spend(self, text: str) -> None:
        if self._left != inf:
            self._left -= free_text.count_dotted(text)
        if self._left < 0:
            sentence = _(
                "A list can have at most {} names and links. Please keep only the domains."
            )
            raise TooManyCells(sentence.format(number(int(self._most))))


class _Seen:
    """How many domains each column of a table has, and the first of them."""

    def __init__(self) -> None:
        self.counts: Counter[int] = Counter()
        self.examples: dict[int, str] = {}

    def add(self, place: int, domains: Sequence[DomainName]) -> None:
        if domains:
            self.counts[place] += len(domains)
            if place not in self.examples:
                self.examples[place] = domains[0].unicode


def _chosen(tables: Sequence[Table], wanted: Sequence[str]) -> Sequence[Collection[int] | None]:
    """Return the places to read in each table, None for all. Raises: UnknownColumn."""
    if EVERYTHING in wanted:
        return [None] * len(tables)
    if not wanted:
        return [tables[0].layout.chosen or None, *[()] * len(tables[1:])]
    chosen: list[set[int]] = [set() for _table in tables]
    for name in wanted:
        for table, places in zip(tables, chosen, strict=True):
            place = table.layout.place_of(name.removeprefix(f"{table.sheet}!"))
            if place is not None:
                places.add(place)
                break
        else:
            raise _unknown(name, tables[0].layout.names)
    return chosen


def _mistyped(row: Row, chosen: Collection[int]) -> _Found:
    """Yield what is refused in the other cells: without a header, it may be meant as well."""
    line, cells = row
    others = " ".join(cell for place, cell in enumerate(cells) if place not in chosen)
    return ((line, found) for found in free_text.find(others) if found.reason)


def _label(table: Table, place: int) -> str:
    name = table.layout.name_of(place)
    return f"{table.sheet}!{name}" if table.sheet else name


def _unknown(name: str, names: Iterable[str]) -> UnknownColumn:
    shown = ", ".join(short(one.strip()) for one in islice(names, MAX_NAMES))
    return UnknownColumn(f"no column {name!r}; the first line has: {shown or 'no names'}")


def _quoted(names: Sequence[str]) -> str:
    shown = ", ".join(f"“{name}”" for name in names[:MAX_NAMES])
    return f"{shown}, …" if names[MAX_NAMES:] else shown
