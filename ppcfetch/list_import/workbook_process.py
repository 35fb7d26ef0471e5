"""A subprocess that converts a workbook on standard input to JSON, one line per sheet.

When a user uploads clients.xlsx, `workbook` runs this program to get its cells. It is a separate
process because the parser, calamine, allocates a sheet's whole rectangle and aborts if it cannot:
two cells in opposite corners are enough. It imports nothing from ppcfetch, so that it starts
quickly.

calamine supports neither hyperlinks, hidden cells nor single-file XML workbooks, so those are
parsed here. An *area* is a range of cells that is linked, merged or hidden. A *line* is the number
of a row, counted from 1 as the user sees it; columns count from 0.

Not supported: `HYPERLINK` formulas in xls, and links and hidden cells in xlsb.
"""

import json
import posixpath
import re
import resource
import sys
import zlib
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, auto
from io import BytesIO, StringIO
from typing import Any, NamedTuple
from xml.etree import ElementTree as ET
from zipfile import BadZipFile, ZipFile

TOO_MANY_ROWS, TOO_MUCH_TEXT, LOCKED, DAMAGED = 10, 11, 12, 13
"""Exit codes. An error in this program ends it with 1 and a traceback."""
MAX_COLUMNS = 16_384
_CELL_OVERHEAD = 8  # The characters that each cell adds towards the limit on text.

_HYPERLINK_PATTERN = re.compile(r"""HYPERLINK\(\s*"([^"]+)"\s*[,;)]""", re.IGNORECASE)
_CELL_REFERENCE_PATTERN = re.compile(r"\$?([A-Z]{1,3})\$?(\d+)")
_WEB_URL_PATTERN = re.compile(r"https?://|www\.", re.IGNORECASE)
"""Matches web links, as opposed to links to a sheet, a file or an e-mail address."""
_DOMAIN_HINT_PATTERN = re.compile(r"\.[^\W\d]")

_ZIP_SIGNATURE = b"PK"  # xlsx, xlsb and ods
_XLS_SIGNATURE = b"\xd0\xcf"

type _Rows = dict[int, list[str]]
"""The cell texts of each row that is not empty, by line."""


class _Kind(Enum):
    LINK = auto()
    FORMULA_LINK = auto()  # Exporters often omit a formula's result, so the cell may look empty.
    MERGED = auto()  # Only the top cell has the text.
    HIDDEN_ROWS = auto()  # By a filter or by the user.
    HIDDEN_COLUMNS = auto()
    UNKNOWN = auto()  # Stands for all areas of a sheet, if they could not be read.


class _Area(NamedTuple):
    """A range of cells that is linked, merged or hidden."""

    kind: _Kind
    lines: range
    columns: range = range(0)
    url: str = ""


class _Sheet(NamedTuple):
    name: str
    is_hidden: bool
    rows: Iterable[tuple[int, list[str]]]
    """Lines with their cells. They are produced lazily, so that a limit can stop them."""
    areas: list[_Area]


class _OverLimit(Exception):
    def __init__(self, exit_code: int) -> None:
        self.exit_code = exit_code


@dataclass(slots=True)
class _Budget:
    """How many more rows and characters the workbook may have."""

    rows: int
    characters: int

    def spend(self, *, rows: int = 0, characters: int) -> None:
        self.rows -= rows
        self.characters -= characters
        if self.rows < 0:
            raise _OverLimit(TOO_MANY_ROWS)
        if self.characters < 0:
            raise _OverLimit(TOO_MUCH_TEXT)


def main(max_rows: int, max_characters: int, max_memory_bytes: int) -> int:
    """Print a JSON object for each sheet, and return the exit code. The limits cover all sheets."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(ValueError, OSError):  # not every system allows it
        resource.setrlimit(resource.RLIMIT_AS, (max_memory_bytes, max_memory_bytes))
    budget = _Budget(max_rows, max_characters)
    try:
        for sheet in _read_sheets(sys.stdin.buffer.read()):
            sys.stdout.write(json.dumps(_convert_sheet(sheet, budget)) + "\n")
    except _OverLimit as error:
        return error.exit_code
    except BaseException as error:  # noqa: BLE001 - a panic of calamine is no Exception
        return _exit_code(error)
    return 0


def _convert_sheet(sheet: _Sheet, budget: _Budget) -> dict[str, object]:
    rows: _Rows = {}
    for line, cells in sheet.rows:
        rows[line] = cells
        budget.spend(rows=1, characters=sum(map(len, cells)) + _CELL_OVERHEAD * len(cells))
    # Merged cells and links can multiply a text, so they count towards the limit too.
    _fill_merged_cells(rows, sheet.areas, budget)
    url_by_cell = _collect_links(rows, sheet.areas, budget)
    return {
        "name": sheet.name,
        "is_hidden": sheet.is_hidden,
        "rows": sorted(rows.items()),
        "links": [(line, column, url) for (line, column), url in url_by_cell.items()],
        "hidden_lines": _hidden_lines(rows, sheet.areas),
        "hidden_columns": _hidden_column_indexes(rows, sheet.areas),
        "is_hiding_known": all(area.kind is not _Kind.UNKNOWN for area in sheet.areas),
    }


def _exit_code(error: BaseException) -> int:
    """Return the exit code for an error caused by the file; re-raise any other error."""
    import python_calamine as calamine  # noqa: PLC0415 - only this process needs it

    if isinstance(error, calamine.PasswordError):
        return LOCKED
    # The other subclasses of CalamineError mean that we have called the library wrongly.
    file_errors: set[type] = {BadZipFile, zlib.error, ET.ParseError, OSError, EOFError}
    file_errors |= {calamine.CalamineError, calamine.XmlError, calamine.ZipError}
    file_errors.add(calamine.WorksheetNotFound)
    if type(error) not in file_errors and type(error).__name__ != "PanicException":
        raise error
    sys.stderr.write(str(error))
    return DAMAGED


def _read_sheets(content: bytes) -> Iterator[_Sheet]:
    import python_calamine as calamine  # noqa: PLC0415 - as above

    if not content.startswith((_ZIP_SIGNATURE, _XLS_SIGNATURE)):
        yield from _xml_sheets(content)
        return
    book = calamine.CalamineWorkbook.from_filelike(BytesIO(content))
    if content.startswith(_ZIP_SIGNATURE):
        areas_by_sheet = _zipped_areas(content)
        is_ods = "content.xml" in ZipFile(BytesIO(content)).namelist()
    else:
        areas_by_sheet = _xls_areas(content)
        is_ods = False
    # Since 0.12, calamine loads merged cells only on request, and rejects the request for ods.
    options: dict[str, Any] = {}
    if hasattr(calamine, "MergedCellsNotLoaded"):
        options["load_merged_cells"] = not is_ods

    for metadata in book.sheets_metadata:
        if metadata.typ != calamine.SheetTypeEnum.WorkSheet:
            continue
        sheet = book.get_sheet_by_name(metadata.name, **options)
        if is_ods:
            # An ods file that needed no second parse has no areas.
            areas = areas_by_sheet.get(metadata.name, [])
        else:
            areas = areas_by_sheet.get(metadata.name, [_Area(_Kind.UNKNOWN, range(0))]).copy()
            for (top, left), (bottom, _right) in sheet.merged_cell_ranges or ():
                areas.append(_Area(_Kind.MERGED, _to_lines(top, bottom), range(left, left + 1)))
        grid = sheet.to_python(skip_empty_area=False)
        rows = ((line, list(map(str, row))) for line, row in enumerate(grid, 1) if any(row))
        is_hidden = metadata.visible != calamine.SheetVisibleEnum.Visible
        yield _Sheet(metadata.name, is_hidden, rows, areas)


def _to_lines(first_index: int, last_index: int) -> range:
    """Convert a range of calamine or xlrd, which is inclusive and counts rows from 0."""
    return range(first_index + 1, last_index + 2)


def _fill_merged_cells(rows: _Rows, areas: list[_Area], budget: _Budget) -> None:
    """Repeat a merged cell's text, such as "Rivals", in each of its rows.

    A domain is not repeated, because it would be imported once for each row.
    """
    lines = list(rows)
    for area in areas:
        if area.kind is not _Kind.MERGED:
            continue
        column = area.columns.start
        top_row = rows.get(area.lines.start, [])
        text = top_row[column] if column < len(top_row) else ""
        if not text or _DOMAIN_HINT_PATTERN.search(text):
            continue
        for line in _lines_within(lines, range(area.lines.start + 1, area.lines.stop)):
            rows[line][column : column + 1] = [text]  # This appends if the row is too short.
            budget.spend(characters=len(text))


def _collect_links(rows: _Rows, areas: list[_Area], budget: _Budget) -> dict[tuple[int, int], str]:
    """Return the web links by (line, column), and add empty cells for formulas without a result."""
    url_by_cell = {}

    def add_link(line: int, column: int, url: str) -> None:
        url_by_cell[line, column] = url
        # A link far to the right may need a row of empty cells before it.
        budget.spend(characters=len(url) + _CELL_OVERHEAD * column)

    lines = list(rows)
    for area in areas:
        if area.kind is _Kind.FORMULA_LINK:
            cells = rows.setdefault(area.lines[0], [])
            cells += [""] * (area.columns.stop - len(cells))
            add_link(area.lines[0], area.columns[0], area.url)
        elif _WEB_URL_PATTERN.match(area.url):
            for line in _lines_within(lines, area.lines):
                cells = rows[line]
                for column in area.columns[: len(cells)]:  # A link may span a whole row.
                    # Ignore links that were left on cleared cells.
                    if column < len(cells) and cells[column]:
                        add_link(line, column, area.url)
    return url_by_cell


def _hidden_rows(first: int, count: int = 1) -> _Area:
    return _Area(_Kind.HIDDEN_ROWS, range(first, first + count))


def _hidden_columns(columns: range) -> _Area:
    return _Area(_Kind.HIDDEN_COLUMNS, range(0), columns)


def _hidden_column_indexes(rows: _Rows, areas: list[_Area]) -> list[int]:
    width = max(map(len, rows.values()), default=0)
    hidden = [area.columns for area in areas if area.kind is _Kind.HIDDEN_COLUMNS]
    return [column for column in range(width) if any(column in span for span in hidden)]


def _hidden_lines(rows: _Rows, areas: list[_Area]) -> list[int]:
    lines = sorted(rows)
    hidden = (area for area in areas if area.kind is _Kind.HIDDEN_ROWS)
    return sorted({line for area in hidden for line in _lines_within(lines, area.lines)})


def _lines_within(sorted_lines: list[int], area: range) -> list[int]:
    start, stop = bisect_left(sorted_lines, area.start), bisect_left(sorted_lines, area.stop)
    return sorted_lines[start:stop]


def _zipped_areas(content: bytes) -> dict[str, list[_Area]]:
    """Return an xlsx or ods file's areas by sheet name. Other zip formats give no areas."""
    areas_by_sheet = {}
    with ZipFile(BytesIO(content)) as zip_file, suppress(KeyError, ET.ParseError):
        if "content.xml" in zip_file.namelist():
            # Parse an ods file again only for links, vertically merged cells or hidden cells.
            xml = zip_file.read("content.xml")
            if re.search(rb'<text:a |HYPERLINK|rows-spanned="(?!1")|:visibility=', xml):
                areas_by_sheet = {sheet.name: sheet.areas for sheet in _xml_sheets(xml)}
            return areas_by_sheet
        parts = _relationships(zip_file, "xl/workbook.xml")
        for sheet in _elements(zip_file.read("xl/workbook.xml"), "sheet"):
            part = posixpath.join("/xl", parts[_attribute(sheet, "id")])
            areas = _xlsx_areas(zip_file, posixpath.normpath(part).lstrip("/"))
            areas_by_sheet[_attribute(sheet, "name")] = list(areas)
    return areas_by_sheet


def _xlsx_areas(zip_file: ZipFile, part: str) -> Iterator[_Area]:
    xml = zip_file.read(part)
    if not re.search(rb"""hyperlink|HYPERLINK|hidden=["'][1t]""", xml):
        return
    urls_by_id = _relationships(zip_file, part)
    line = 0
    for element in _elements(xml, "col", "row", "hyperlink"):
        is_hidden = _attribute(element, "hidden") in {"1", "true"}
        if _tag_name(element) == "col":
            if is_hidden:
                first, last = _int_attribute(element, "min", 1), _int_attribute(element, "max", 0)
                yield _hidden_columns(range(first - 1, last))
            continue
        if _tag_name(element) == "hyperlink":
            if cells := _parse_range(_attribute(element, "ref")):
                yield _Area(_Kind.LINK, *cells, urls_by_id.get(_attribute(element, "id"), ""))
            continue
        line = _int_attribute(element, "r", line + 1)
        if is_hidden:
            yield _hidden_rows(line)
        for cell in element:
            url = _formula_url(cell.findtext("{*}f"))
            if url and (cells := _parse_range(_attribute(cell, "r"))):
                yield _Area(_Kind.FORMULA_LINK, *cells, url)


def _relationships(zip_file: ZipFile, part: str) -> dict[str, str]:
    """Map the relationship IDs of one part of an xlsx file to their paths or URLs."""
    folder, name = posixpath.split(part)
    with suppress(KeyError):
        elements = _elements(zip_file.read(f"{folder}/_rels/{name}.rels"), "Relationship")
        return {_attribute(element, "Id"): _attribute(element, "Target") for element in elements}
    return {}


def _parse_range(cells: str) -> tuple[range, range] | None:
    """Return the rows and columns of a reference such as B2 or B2:C9."""
    references = _CELL_REFERENCE_PATTERN.findall(cells)
    corners = [(int(line), _column_number(letters)) for letters, line in references]
    if not corners:
        return None
    # The corners may come in either order. The letters count columns from 1, and we from 0.
    (top, left), (bottom, right) = min(corners), max(corners)
    return range(top, bottom + 1), range(left - 1, max(left, right))


def _column_number(letters: str) -> int:
    """Convert column letters, which are a number in base 26: A is 1, and AA is 27."""
    number = 0
    for letter in letters:
        number = number * 26 + ord(letter) - ord("A") + 1
    return number


def _xls_areas(content: bytes) -> dict[str, list[_Area]]:
    import xlrd  # noqa: PLC0415 - only old workbooks need it

    with suppress(Exception):  # xlrd raises many types, and calamine can still read the text.
        book = xlrd.open_workbook(
            file_contents=content, logfile=StringIO(), ragged_rows=True, formatting_info=True
        )
        return {sheet.name: list(_xls_sheet_areas(sheet)) for sheet in book.sheets()}
    return {}


def _xls_sheet_areas(sheet: Any) -> Iterator[_Area]:
    for link in sheet.hyperlink_list:
        if link.type == "url":
            lines = _to_lines(link.frowx, link.lrowx)
            yield _Area(_Kind.LINK, lines, range(link.fcolx, link.lcolx + 1), link.url_or_path)
    for index, row in sheet.rowinfo_map.items():
        if row.hidden:
            yield _hidden_rows(index + 1)
    for index, column in sheet.colinfo_map.items():
        if column.hidden:
            yield _hidden_columns(range(index, index + 1))


def _xml_sheets(xml: bytes) -> Iterator[_Sheet]:
    """Yield the sheets of OpenDocument XML or Excel 2003 XML, which have a similar structure."""
    hidden_styles = set()
    sheet = _XmlSheet()
    # Elements arrive as they end, so a sheet's element comes after all its rows.
    tags = ("style", "table-column", "table-row", "table", "Column", "Row", "Worksheet")
    for element in _elements(xml, *tags):
        match _tag_name(element):
            case "style":
                if any(_attribute(part, "display") == "false" for part in element):
                    hidden_styles.add(_attribute(element, "name"))
            case "table-column" | "Column":
                sheet.add_column(element)
            case "table-row" | "Row":
                sheet.add_row(element)
            case "table" | "Worksheet":
                name = _attribute(element, "name") or _attribute(element, "Name")
                has_hidden_style = _attribute(element, "style-name") in hidden_styles
                is_hidden = has_hidden_style or "Hidden" in element.findtext(".//{*}Visible", "")
                yield _Sheet(name, is_hidden, sheet.padded_rows(), sheet.areas)
                sheet = _XmlSheet()


@dataclass(slots=True)
class _XmlSheet:
    """Collects one sheet of an XML workbook. Each file has only one dialect's attributes.

    OpenDocument's names are in lower case; it shortens a run of equal rows or cells with
    `number-…-repeated`. Excel's names are capitalised; it skips ahead with an `Index`, from 1.
    """

    areas: list[_Area] = field(default_factory=list)
    runs: list[tuple[range, list[str]]] = field(default_factory=list)
    next_line: int = 1
    next_column: int = 0

    def add_column(self, element: ET.Element) -> None:
        first, count = _column_run(element, self.next_column)
        self.next_column = first + count + _int_attribute(element, "Span", 0)
        if _is_hidden_in_xml(element):
            self.areas.append(_hidden_columns(range(first, self.next_column)))

    def add_row(self, row: ET.Element) -> None:
        first_line = _int_attribute(row, "Index", self.next_line)
        lines = range(first_line, first_line + _int_attribute(row, "number-rows-repeated", 1))
        self.next_line = lines.stop

        cells: list[str] = []
        next_column = 0
        for cell in row:
            first, count = _column_run(cell, next_column)
            columns = range(min(first, MAX_COLUMNS - 1), min(first + count, MAX_COLUMNS))
            paragraphs = [part for part in cell if _tag_name(part) in {"p", "Data"}]
            if text := "\n".join("".join(part.itertext()) for part in paragraphs):
                cells += [""] * (columns.start - len(cells))
                cells += [text] * len(columns)
            self.areas += _xml_cell_areas(cell, paragraphs, lines, columns)
            next_column = first + count + _int_attribute(cell, "MergeAcross", 0)

        if cells:
            self.runs.append((lines, cells))
        if _is_hidden_in_xml(row):
            self.areas.append(_hidden_rows(first_line, len(lines)))

    def padded_rows(self) -> Iterator[tuple[int, list[str]]]:
        width = max((len(cells) for _lines, cells in self.runs), default=0)
        for lines, cells in self.runs:
            for line in lines:
                yield line, cells + [""] * (width - len(cells))


def _column_run(element: ET.Element, next_column: int) -> tuple[int, int]:
    """Return the first column of a cell or column element, and how many columns it stands for."""
    first = _int_attribute(element, "Index", next_column + 1) - 1
    return first, _int_attribute(element, "number-columns-repeated", 1)


def _is_hidden_in_xml(row_or_column: ET.Element) -> bool:
    is_filtered = _attribute(row_or_column, "visibility") in {"filter", "collapse"}
    return is_filtered or _attribute(row_or_column, "Hidden") == "1"


def _xml_cell_areas(
    cell: ET.Element, paragraphs: list[ET.Element], lines: range, columns: range
) -> Iterator[_Area]:
    anchors = (anchor for part in paragraphs for anchor in part.iterfind(".//{*}a"))
    anchor_urls = (_attribute(anchor, "href") for anchor in anchors)
    if url := _attribute(cell, "HRef") or next(anchor_urls, ""):
        yield _Area(_Kind.LINK, lines, columns, url)
    elif url := _formula_url(_attribute(cell, "formula") or _attribute(cell, "Formula")):
        yield _Area(_Kind.FORMULA_LINK, lines, columns, url)

    rows_below = _int_attribute(cell, "MergeDown", 0)
    height = _int_attribute(cell, "number-rows-spanned", rows_below + 1)
    if height > 1:
        yield _Area(_Kind.MERGED, range(lines[0], lines[0] + height), columns)


def _formula_url(formula: str | None) -> str:
    match = _HYPERLINK_PATTERN.search(formula or "")
    if match and _WEB_URL_PATTERN.match(match[1]):
        return match[1]
    return ""


def _elements(xml: bytes, *names: str) -> Iterator[ET.Element]:
    """Yield the elements with these names as they end, and then free their memory."""
    for _, element in ET.iterparse(BytesIO(xml)):  # noqa: S314 - within our limits
        if _tag_name(element) in names:
            yield element
            element.clear()


def _tag_name(element: ET.Element) -> str:
    return element.tag.rpartition("}")[2]


def _attribute(element: ET.Element, name: str) -> str:
    """Return an attribute in whichever namespace: those differ between versions of a format."""
    for key, value in element.items():
        if key.rpartition("}")[2] == name:
            return value
    return ""


def _int_attribute(element: ET.Element, name: str, default: int) -> int:
    try:
        return int(_attribute(element, name) or default)
    except ValueError:
        raise ET.ParseError(f"{name} is no number") from None


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
