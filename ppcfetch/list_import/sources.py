"""Detect the format of an imported list of domains, and present it as tables or as free text.

Users upload whatever they have: a workbook, a saved e-mail, a web page, JSON, CSV or plain text.
The format is recognised from the content. E-mails and web pages are reduced to their text first, so
a table in a web page is then read like a CSV file.

Throughout, `requested` holds the names of the columns that the user asked for, if any, and `line`
is a line's number.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import NamedTuple

from ppcfetch.formatting import _
from ppcfetch.list_import import documents
from ppcfetch.list_import.free_text import short_excerpt
from ppcfetch.list_import.list_text import ListText, decode_list
from ppcfetch.list_import.rows import SEPARATORS, Line, Row, csv_rows
from ppcfetch.list_import.table import Layout, find_layout, header_key
from ppcfetch.list_import.workbook import Sheet, is_workbook, read_sheets

_SIGNATURE_BYTES = 8192
"""How many bytes at the start of a file are inspected to recognise its format."""
MAX_HEADER_LENGTH = 10_000
"""How many characters of each line are inspected to find the columns."""
SAMPLE_LINES = 500
SAMPLE_CHARS = 200_000
SHOWN_LINES = 3
"""How many opening lines are quoted to the user when a list is not understood."""

_EXCEL_SEP_PATTERN = re.compile(r'"?sep=([^"\w ]|\t)"?[,;]*', re.IGNORECASE)
"""A first line such as `sep=;`, with which Excel declares the separator."""
_JSON_START_PATTERN = re.compile(
    r"""
    \s* (?:\[\s*)? (?:\{\s*)?   # [ or { or [{
    (?<=[\[{\s])                # one is required, since CSV can begin with a quote too
    (?:"|\Z)                    # a quote, or the end of the line
    """,
    re.VERBOSE,
)
_JSON_START_CHARS = 100


@dataclass(frozen=True, slots=True)
class InputTable:
    """A table's rows, and the layout inferred from its first rows."""

    rows: Iterable[Row]
    layout: Layout
    sheet: str = ""
    """The prefix of its columns' labels: the sheet's name if the workbook has several sheets."""
    title: str = ""
    """The sheet's name, even if it is the only sheet. It may give the domains a role."""
    hidden_lines: Collection[int] = ()
    """The numbers of a sheet's rows that a filter or the user has hidden."""
    hidden_columns: Collection[int] = ()
    is_hiding_known: bool = True
    """False if we cannot tell which rows and columns are hidden, as in an xlsb file."""


@dataclass(frozen=True, slots=True)
class FileContents:
    """A file's contents: tables, the likeliest domain list first, or else lines of free text."""

    kind: str | None = None
    """The format's name for users, such as "a workbook"; None for plain text or CSV."""
    beginning: Sequence[str] = ()
    """The first few lines or rows that are not empty."""
    tables: Sequence[InputTable] = ()
    separator: str | None = None
    """Set only if the table was split from lines of text, as in CSV."""
    lines: Iterable[Line] = ()
    """The free text, if there are no tables."""
    heading: Row | None = None
    """The header line of a single-column list, such as "Website"."""
    attachments: Sequence[str] = ()
    """Names of an e-mail's files, which are not read."""
    json_lines: Sequence[Line] = ()
    """The whole file, if it is JSON. Its table may hold only a part of it."""
    text: ListText = field(default_factory=ListText)
    """The decoded file; empty for a workbook, an e-mail or a web page."""


class _SeparatorFit(NamedTuple):
    """How well a separator makes lines into a table. Fits are compared field by field."""

    has_requested_column: bool
    has_header_of_several_columns: bool
    is_regular: bool
    has_domain_header: bool
    width: int


def open_source(content: bytes, requested: Collection[str]) -> FileContents:
    """Detect a file's format, and return its tables or lines. Raises: NotText."""
    beginning = content[:_SIGNATURE_BYTES]
    if is_workbook(beginning):
        return _open_workbook(content, requested)
    if documents.is_mail(beginning):
        body, attached = documents.read_mail(content)
        source = _open_text(body.splitlines(), requested, _("the text of an e-mail"))
        return replace(source, attachments=[short_excerpt(name) for name in attached])
    if documents.is_html(beginning):
        lines = documents.html_text(content).splitlines()
        return _open_text(lines, requested, _("a web page"))
    text = decode_list(content)
    return replace(_open_text(text.lines(), requested), text=text)


def _open_workbook(content: bytes, requested: Collection[str]) -> FileContents:
    sheets = read_sheets(content)
    ranked = []
    for sheet in sheets:
        sample = _sample_rows(sheet.rows, SAMPLE_CHARS // len(sheets))
        layout = find_layout(sample, requested, sheet.hidden_columns)
        title = short_excerpt(sheet.name)
        table = InputTable(
            sheet.rows,
            layout,
            sheet=title if len(sheets) > 1 else "",
            title=title,
            hidden_lines=sheet.hidden_lines,
            hidden_columns=sheet.hidden_columns,
            is_hiding_known=sheet.is_hiding_known,
        )
        ranked.append((_sheet_rank(sheet, layout), table))
    ranked.sort(key=lambda pair: pair[0])

    beginning = []
    if sheets:
        beginning = [" ".join(cells) for _line, cells in sheets[0].rows[:SHOWN_LINES]]
    return FileContents(_("a workbook"), beginning, tables=[table for _rank, table in ranked])


def _sample_rows(rows: Sequence[Row], chars_left: int) -> list[Row]:
    sample = []
    for line, cells in rows[:SAMPLE_LINES]:
        sample.append((line, cells))
        chars_left -= sum(map(len, cells)) + len(cells)
        if chars_left < 0:
            break
    return sample


def _sheet_rank(sheet: Sheet, layout: Layout) -> tuple[int, ...]:
    """Return a sort key that puts the sheet most likely to be the domain list first."""
    is_cover_page = layout.domain_row_count <= 1
    lacks_header = not layout.has_domain_header
    longest_first = -layout.domain_row_count if lacks_header else 0
    return not layout.has_domains, sheet.is_hidden, is_cover_page, lacks_header, longest_first


def _open_text(
    texts: Iterable[str], requested: Collection[str], kind: str | None = None
) -> FileContents:
    """Interpret lines as JSON, else as CSV if they form several columns, else as free text."""
    # A file can be large, so only its head is read here. `rest` continues after the head.
    rest = enumerate(texts, 1)
    head = _sample_lines(rest)
    if not head:
        return FileContents(kind)
    beginning = [text for _line, text in head if text.strip()][:SHOWN_LINES]
    contents = FileContents(kind, beginning)

    _line, first_text = head[0]
    if _JSON_START_PATTERN.match(first_text.strip()[:_JSON_START_CHARS]):
        return _with_json(contents, [*head, *rest], requested)

    separators = list(SEPARATORS)
    if declaration := _EXCEL_SEP_PATTERN.fullmatch(first_text):
        separators = [declaration[1]]
        head = head[1:]
    separator, layout = _detect_separator(head, separators, requested)
    lines = chain(head, rest)
    if layout.width > 1 and (layout.has_domain_header or layout.is_regular or requested):
        table = InputTable(csv_rows(lines, separator), layout)
        return replace(contents, tables=[table], separator=separator)

    has_header = layout.has_domain_header or _has_column(layout, requested)
    if has_header and len(layout.names) == 1:
        return replace(contents, lines=lines, heading=layout.header)
    return replace(contents, lines=lines)


def _with_json(
    contents: FileContents, lines: Sequence[Line], requested: Collection[str]
) -> FileContents:
    """Add a JSON file to `contents`: as a table if it has records, or else as free text."""
    records = documents.json_records("\n".join(text for _line, text in lines))
    if not records:
        _line, first_text = lines[0]
        is_one_record_per_line = documents.json_object(first_text) is not None
        if not is_one_record_per_line:
            return replace(contents, lines=lines, json_lines=lines)
        records = lines

    sample = _sample_lines(iter(records))
    keys = documents.json_keys(sample)
    layout = find_layout(list(documents.json_rows(sample, keys)), requested)
    table = InputTable(documents.json_rows(records, keys), layout)
    return replace(contents, kind="JSON", tables=[table], json_lines=lines)


def _sample_lines(lines: Iterator[Line]) -> list[Line]:
    """Skip leading blank lines, then consume as many lines as a sample may have."""
    sample: list[Line] = []
    chars_left = SAMPLE_CHARS
    for line, text in lines:
        if sample or text.strip():
            sample.append((line, text))
            chars_left -= len(text) + 1
        if len(sample) >= SAMPLE_LINES or chars_left < 0:
            break
    return sample


def _detect_separator(
    head: Sequence[Line], separators: Iterable[str], requested: Collection[str]
) -> tuple[str, Layout]:
    """Return the separator that makes the lines look most like a table, and that layout."""
    sample = [(line, text[:MAX_HEADER_LENGTH]) for line, text in head]
    layouts = {}
    for separator in separators:
        if any(separator in text for _line, text in sample):
            layouts[separator] = find_layout(list(csv_rows(sample, separator)), requested)
    if not layouts:
        return ",", find_layout(list(csv_rows(sample, ",")), requested)

    best = max(layouts, key=lambda separator: _separator_fit(layouts[separator], requested))
    return best, layouts[best]


def _separator_fit(layout: Layout, requested: Collection[str]) -> _SeparatorFit:
    return _SeparatorFit(
        has_requested_column=_has_column(layout, requested),
        has_header_of_several_columns=layout.has_domain_header and layout.width > 1,
        is_regular=layout.is_regular,
        has_domain_header=layout.has_domain_header,
        width=layout.width,
    )


def _has_column(layout: Layout, requested: Collection[str]) -> bool:
    requested_keys = {header_key(name) for name in requested} - {""}
    return any(header_key(name) in requested_keys for name in layout.names)
