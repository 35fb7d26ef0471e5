"""Detect the format of an imported list of domains, and present it as tables or as free text.

The file may be a workbook, a saved e-mail, HTML, JSON, CSV or plain text. `reader` calls
`open_source`, and then extracts the domains. Throughout, `wanted` holds the column names that the
user has requested, if any.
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
from ppcfetch.list_import.workbook import is_workbook, read_sheets

_SIGNATURE_BYTES = 8192
"""How many bytes at the start of a file are inspected to recognise its format."""
MAX_HEADER_LENGTH = 10_000
"""How many characters of each line are inspected to find the columns."""
SAMPLE_LINES, SAMPLE_SIZE = 500, 200_000
"""How many lines and characters are sampled to detect the format."""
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
    text: ListText = field(default_factory=ListText)
    """The decoded file; empty for a workbook, an e-mail or a web page."""


def open_source(content: bytes, wanted: Collection[str]) -> FileContents:
    """Detect a file's format, and return its tables or lines. Raises: NotText."""
    beginning = content[:_SIGNATURE_BYTES]
    if is_workbook(beginning):
        return _open_workbook(content, wanted)
    if documents.is_mail(beginning):
        body, attached = documents.read_mail(content)
        source = _open_text(enumerate(body.splitlines(), 1), wanted, _("the text of an e-mail"))
        return replace(source, attachments=[*map(short_excerpt, attached)])
    if documents.is_html(beginning):
        lines = documents.html_text(content).splitlines()
        return _open_text(enumerate(lines, 1), wanted, _("a web page"))
    text = decode_list(content)
    return replace(_open_text(enumerate(text.lines(), 1), wanted), text=text)


def _open_workbook(content: bytes, wanted: Collection[str]) -> FileContents:
    sheets, ranked = read_sheets(content), []
    for sheet in sheets:
        sample, size = [], 0
        for row in sheet.rows[:SAMPLE_LINES]:
            sample.append(row)
            size += sum(map(len, row[1])) + len(row[1])
            if size > SAMPLE_SIZE // len(sheets):
                break
        layout = find_layout(sample, wanted)
        # Prefer sheets that have domains, are visible, are more than a cover page, and have a
        # header such as "Website". Among sheets without such a header, prefer the longest.
        is_cover = layout.listed <= 1  # `listed` counts the rows with a domain in its own cell.
        length = 0 if layout.is_named else -layout.listed
        rank = (not layout.has_domains, sheet.is_hidden, is_cover, not layout.is_named, length)
        name = short_excerpt(sheet.name)
        label = name if len(sheets) > 1 else ""
        ranked.append((rank, InputTable(sheet.rows, layout, label, name, sheet.hidden_lines)))
    beginning = [
        " ".join(cells) for first in sheets[:1] for _line, cells in first.rows[:SHOWN_LINES]
    ]
    tables = [table for _rank, table in sorted(ranked, key=lambda pair: pair[0])]
    return FileContents(_("a workbook"), beginning, tables)


def _open_text(
    stream: Iterator[Line], wanted: Collection[str], kind: str | None = None
) -> FileContents:
    """Interpret lines as JSON, else as CSV if they form several columns, else as free text."""
    head = _take_lines(stream, SAMPLE_LINES, SAMPLE_SIZE)
    if not head:
        return FileContents(kind)
    beginning = [text for _line, text in head if text.strip()][:SHOWN_LINES]
    if _JSON_START_PATTERN.match(head[0][1].strip()[:100]):
        is_jsonl = documents.json_object(head[0][1]) is not None
        document = head if is_jsonl else [*head, *stream]
        records = documents.json_records("\n".join(text for _line, text in document))
        if not records and not is_jsonl:
            return FileContents(kind, beginning, lines=document)
        sample = (records or head)[:SAMPLE_LINES]
        layout = find_layout([*documents.json_rows(sample, sample)], wanted)
        rows = documents.json_rows(chain(records or head, stream), sample)
        return FileContents("JSON", beginning, [InputTable(rows, layout)])
    declared = _EXCEL_SEP_PATTERN.fullmatch(head[0][1])
    head = head[1:] if declared else head
    separator, layout = _detect_separator(head, [declared[1]] if declared else SEPARATORS, wanted)
    lines = chain(head, stream)
    # `is_named`: there is a header such as "Website". `is_regular`: most rows are equally wide.
    if layout.width > 1 and (layout.is_named or layout.is_regular or wanted):
        table = InputTable(csv_rows(lines, separator), layout)
        return FileContents(kind, beginning, [table], separator)
    has_heading = len(layout.names) == 1 and (layout.is_named or _has_column(layout, wanted))
    heading = layout.header if has_heading else None
    return FileContents(kind, beginning, lines=lines, heading=heading)


def _take_lines(lines: Iterator[Line], count: int, size: int) -> list[Line]:
    """Skip leading blank lines, then take lines until `count` lines or `size` characters."""
    taken: list[Line] = []
    for line in lines:
        if taken or line[1].strip():
            taken.append(line)
            size -= len(line[1]) + 1
        if len(taken) >= count or size < 0:
            break
    return taken


def _detect_separator(
    head: Sequence[Line], separators: Iterable[str], wanted: Collection[str]
) -> tuple[str, Layout]:
    """Return the separator that makes the lines look most like a table, and that layout."""
    sample = [(line, text[:MAX_HEADER_LENGTH]) for line, text in head]
    present = [sep for sep in separators if any(sep in text for _line, text in sample)] or [","]
    layouts = {sep: find_layout([*csv_rows(sample, sep)], wanted) for sep in present}

    def fit(sep: str) -> tuple[int, ...]:
        layout = layouts[sep]
        has_header = layout.is_named and layout.width > 1
        return (
            _has_column(layout, wanted),
            has_header,
            layout.is_regular,
            layout.is_named,
            layout.width,
        )

    best = max(layouts, key=fit)
    return best, layouts[best]


def _has_column(layout: Layout, wanted: Collection[str]) -> bool:
    wanted_keys = {header_key(name) for name in wanted} - {""}
    return any(header_key(name) in wanted_keys for name in layout.names)
