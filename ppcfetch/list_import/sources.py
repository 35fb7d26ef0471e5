"""Detect the format of an imported list of domains, and present it as tables or as free text.

The file may be a workbook, a saved e-mail, HTML, JSON, CSV or plain text. `reader` calls
`open_source`, and then extracts the domains. `requested` holds the user's column names, if any.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import chain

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
# Matches `[`, `{` or `[{`, followed by a quote or by the end of the line.
_JSON_START_PATTERN = re.compile(r'\s*(?:\[\s*)?(?:\{\s*)?(?<=[\[{\s])(?:"|\Z)')


@dataclass(frozen=True, slots=True)
class InputTable:
    """A table's rows, and the layout inferred from its first rows."""

    rows: Iterable[Row]
    layout: Layout
    sheet: str = ""
    """The sheet's name, only if the workbook has several sheets."""
    title: str = ""
    """The sheet's name, even if it is the only sheet."""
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
    tables: Sequence[InputTable] = ()
    separator: str | None = None
    lines: Iterable[Line] = ()
    heading: Row | None = None
    """The header line of a single-column list, such as "Website"."""
    attachments: Sequence[str] = ()
    """Names of an e-mail's files, which are not read."""
    json_lines: Sequence[Line] = ()
    """The whole file, if it is JSON. Its table may hold only a part of it."""
    text: ListText = field(default_factory=ListText)
    """The decoded file; empty for a workbook, an e-mail or a web page."""


def open_source(content: bytes, requested: Collection[str]) -> FileContents:
    """Detect a file's format, and return its tables or lines. Raises: NotText."""
    beginning = content[:_SIGNATURE_BYTES]
    if is_workbook(beginning):
        return _open_workbook(content, requested)
    if documents.is_mail(beginning):
        body, attached = documents.read_mail(content)
        source = _open_text(enumerate(body.splitlines(), 1), requested, _("the text of an e-mail"))
        return replace(source, attachments=[*map(short_excerpt, attached)])
    if documents.is_html(beginning):
        lines = documents.html_text(content).splitlines()
        return _open_text(enumerate(lines, 1), requested, _("a web page"))
    text = decode_list(content)
    return replace(_open_text(enumerate(text.lines(), 1), requested), text=text)


def _open_workbook(content: bytes, requested: Collection[str]) -> FileContents:
    sheets = read_sheets(content)
    ranked = []
    for sheet in sheets:
        sample = _sample_rows(sheet.rows, SAMPLE_CHARS // len(sheets))
        layout = find_layout(sample, requested, sheet.hidden_columns)
        title = short_excerpt(sheet.name)
        label = title if len(sheets) > 1 else ""
        table = InputTable(
            sheet.rows,
            layout,
            label,
            title,
            sheet.hidden_lines,
            sheet.hidden_columns,
            sheet.is_hiding_known,
        )
        ranked.append((_sheet_rank(sheet, layout), table))
    tables = [table for _rank, table in sorted(ranked, key=lambda pair: pair[0])]
    first_rows = sheets[0].rows[:SHOWN_LINES] if sheets else ()
    return FileContents(_("a workbook"), [" ".join(cells) for _line, cells in first_rows], tables)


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
    stream: Iterator[Line], requested: Collection[str], kind: str | None = None
) -> FileContents:
    """Interpret lines as JSON, else as CSV if they form several columns, else as free text."""
    head = _sample_lines(stream)
    if not head:
        return FileContents(kind)
    beginning = [text for _line, text in head if text.strip()][:SHOWN_LINES]
    _line, first_text = head[0]
    if _JSON_START_PATTERN.match(first_text.strip()[:100]):
        is_jsonl = documents.json_object(first_text) is not None
        document = [*head, *stream]
        records = documents.json_records("\n".join(text for _line, text in document))
        if not records and not is_jsonl:
            return FileContents(kind, beginning, lines=document, json_lines=document)
        table = _json_table(records or document, requested)
        return FileContents("JSON", beginning, [table], json_lines=document)
    if declaration := _EXCEL_SEP_PATTERN.fullmatch(first_text):
        head = head[1:]
    separators = [declaration[1]] if declaration else SEPARATORS
    separator, layout = _detect_separator(head, separators, requested)
    lines = chain(head, stream)
    if layout.width > 1 and (layout.has_domain_header or layout.is_regular or requested):
        table = InputTable(csv_rows(lines, separator), layout)
        return FileContents(kind, beginning, [table], separator)
    is_header = layout.has_domain_header or _has_column(layout, requested)
    heading = layout.header if is_header and len(layout.names) == 1 else None
    return FileContents(kind, beginning, lines=lines, heading=heading)


def _json_table(records: Sequence[Line], requested: Collection[str]) -> InputTable:
    sample = _sample_lines(iter(records))
    layout = find_layout(list(documents.json_rows(sample, sample)), requested)
    return InputTable(documents.json_rows(records, sample), layout)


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
    present = [sep for sep in separators if any(sep in text for _line, text in sample)] or [","]
    layouts = {sep: find_layout([*csv_rows(sample, sep)], requested) for sep in present}

    def fit(sep: str) -> tuple[int, ...]:
        layout = layouts[sep]
        has_header = layout.has_domain_header and layout.width > 1
        return (
            _has_column(layout, requested),
            has_header,
            layout.is_regular,
            layout.has_domain_header,
            layout.width,
        )

    best = max(layouts, key=fit)
    return best, layouts[best]


def _has_column(layout: Layout, requested: Collection[str]) -> bool:
    requested_keys = {header_key(name) for name in requested} - {""}
    return any(header_key(name) in requested_keys for name in layout.names)
