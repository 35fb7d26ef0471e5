"""Decide what a file is: one or more tables, or free text."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from ppcfetch.domains.domain_list import documents
from ppcfetch.domains.domain_list.free_text import short
from ppcfetch.domains.domain_list.rows import SEPARATORS, Line, Row, csv_rows
from ppcfetch.domains.domain_list.table import Layout, find_layout, folded
from ppcfetch.domains.domain_list.workbook import is_workbook, read_sheets
from ppcfetch.domains.list_text import TextLines
from ppcfetch.words import _

MAX_FILE = 32 << 20
"""Bytes of a file that has to be read at once: a workbook, an e-mail, a web page."""
MAX_HEADER_LENGTH = 10_000
"""As much of a line as is looked at to find the columns."""
SAMPLE_LINES, SAMPLE_SIZE = 500, 200_000
"""As much of a file as decides what it is."""
SHOWN_LINES = 3
"""Lines that are quoted from the beginning of a list that was not understood."""

_EXCEL = re.compile(r'"?sep=([^"\w ]|\t)"?[,;]*', re.IGNORECASE)
"""With this line, Excel says how it separates cells."""
_JSON = re.compile(r'\s*(?:\[\s*)?(?:\{\s*)?(?<=[\[{\s])(?:"|\Z)')


@dataclass(frozen=True, slots=True)
class Table:
    """Rows, and what the first of them say about all."""

    rows: Iterable[Row]
    layout: Layout
    sheet: str = ""
    """Its name, if there are several."""
    title: str = ""
    """The name of its sheet, also of an only one."""


@dataclass(frozen=True, slots=True)
class Source:
    """What a file contains: tables, the most likely first, or else lines of free text."""

    kind: str | None = None
    """None for a text file."""
    beginning: Sequence[str] = ()
    tables: Sequence[Table] = ()
    separator: str | None = None
    lines: Iterable[Line] = ()
    heading: Row | None = None
    """The line of free text that names its only column."""
    attachments: Sequence[str] = ()
    """Names of an e-mail's files, which are not read."""


def open_source(text: TextLines, wanted: Collection[str]) -> Source:
    """Read as much as it takes to know what a file is. Raises: NotText."""
    beginning = text.peek()
    if is_workbook(beginning):
        return _workbook(text.read(MAX_FILE), wanted)
    if documents.is_mail(beginning):
        body, attached = documents.read_mail(text.read(MAX_FILE))
        source = _text(enumerate(body.splitlines(), 1), wanted, _("the text of an e-mail"))
        return replace(source, attachments=[*map(short, attached)])
    if documents.is_html(beginning):
        lines = documents.html_text(text.read(MAX_FILE)).splitlines()
        return _text(enumerate(lines, 1), wanted, _("a web page"))
    return _text(enumerate(text, 1), wanted)


def _workbook(content: bytes, wanted: Collection[str]) -> Source:
    sheets, ranked = read_sheets(content), []
    for sheet in sheets:
        sample, size = [], 0
        for row in sheet.rows[:SAMPLE_LINES]:
            sample.append(row)
            size += sum(map(len, row[1])) + len(row[1])
            if size > SAMPLE_SIZE // len(sheets):
                break
        layout = find_layout(sample, wanted)
        is_cover = layout.listed <= 1
        length = 0 if layout.is_named else -layout.listed
        rank = (not layout.has_domains, sheet.is_hidden, is_cover, not layout.is_named, length)
        name = short(sheet.name)
        ranked.append((rank, Table(sheet.rows, layout, name if sheets[1:] else "", name)))
    beginning = [" ".join(cells) for one in sheets[:1] for _line, cells in one.rows[:SHOWN_LINES]]
    tables = [table for _rank, table in sorted(ranked, key=lambda pair: pair[0])]
    return Source(_("a workbook"), beginning, tables)


def _text(rest: Iterator[Line], wanted: Collection[str], kind: str | None = None) -> Source:
    head = _take(rest, SAMPLE_LINES, SAMPLE_SIZE)
    if not head:
        return Source(kind)
    beginning = [text for _line, text in head if text.strip()][:SHOWN_LINES]
    if _JSON.match(head[0][1].strip()[:100]):
        is_lines = documents.json_object(head[0][1]) is not None
        whole = head if is_lines else head + _take(rest, MAX_FILE, MAX_FILE)
        records = documents.json_records("\n".join(text for _line, text in whole))
        if not records and not is_lines:
            return Source(kind, beginning, lines=chain(whole, rest))
        sample = (records or head)[:SAMPLE_LINES]
        layout = find_layout([*documents.json_rows(sample, sample)], wanted)
        rows = documents.json_rows(chain(records or head, rest), sample)
        return Source("JSON", beginning, [Table(rows, layout)])
    stated = _EXCEL.fullmatch(head[0][1])
    head = head[1:] if stated else head
    separator, layout = _dialect(head, [stated[1]] if stated else SEPARATORS, wanted)
    lines = chain(head, rest)
    if layout.width > 1 and (layout.is_named or layout.is_regular or wanted):
        return Source(kind, beginning, [Table(csv_rows(lines, separator), layout)], separator)
    has_heading = len(layout.names) == 1 and (layout.is_named or _has(layout, wanted))
    return Source(kind, beginning, lines=lines, heading=layout.header if has_heading else None)


def _take(lines: Iterator[Line], count: int, size: int) -> list[Line]:
    """Return lines from the first that is not empty, until either limit is reached."""
    taken: list[Line] = []
    for line in lines:
        if taken or line[1].strip():
            taken.append(line)
            size -= len(line[1]) + 1
        if len(taken) >= count or size < 0:
            break
    return taken


def _dialect(
    head: Sequence[Line], marks: Iterable[str], wanted: Collection[str]
) -> tuple[str, Layout]:
    """Return the separator with which the lines look most like a table."""
    sample = [(line, text[:MAX_HEADER_LENGTH]) for line, text in head]
    used = [mark for mark in marks if any(mark in text for _line, text in sample)] or [","]
    layouts = {mark: find_layout([*csv_rows(sample, mark)], wanted) for mark in used}

    def fit(mark: str) -> tuple[int, ...]:
        one = layouts[mark]
        is_headed = one.is_named and one.width > 1
        return _has(one, wanted), is_headed, one.is_regular, one.is_named, one.width

    best = max(layouts, key=fit)
    return best, layouts[best]


def _has(layout: Layout, wanted: Collection[str]) -> bool:
    return bool({*map(folded, wanted)} & {*map(folded, layout.names)} - {""})
