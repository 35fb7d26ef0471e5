"""A subprocess that converts a workbook on standard input to JSON, one line per sheet.

`workbook` runs it for uploaded lists of domains. It is a separate process because the parser,
calamine, allocates a sheet's whole rectangle and aborts if it cannot: two cells in opposite corners
are enough. It imports nothing from ppcfetch, so that it starts quickly. Hyperlinks, hidden cells
and single-file XML workbooks are parsed here, because calamine does not support them.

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

type _Rows = Iterable[tuple[int, list[str]]]
"""Each row's number and cell texts. Rows ("lines") count from 1, and columns from 0."""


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


def main(rows_left: int, text_left: int, memory: int) -> int:
    """Print a JSON object for each sheet, and return the exit code.

    The arguments limit the total rows, the total characters, and the memory in bytes.
    """
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(ValueError, OSError):  # not every system allows it
        resource.setrlimit(resource.RLIMIT_AS, (memory, memory))
    try:
        for name, is_hidden, filled_rows, areas in _read_sheets(sys.stdin.buffer.read()):
            rows: dict[int, list[str]] = {}
            for line, cells in filled_rows:
                rows[line] = cells
                rows_left -= 1
                text_left -= sum(map(len, cells)) + _CELL_OVERHEAD * len(cells)
                if min(rows_left, text_left) < 0:
                    return TOO_MANY_ROWS if rows_left < 0 else TOO_MUCH_TEXT
            # Merged cells and links can multiply a text, so they count towards the limit too.
            for line, column, text in _fill_down(rows, areas):
                rows[line][column : column + 1] = [text]
                text_left -= len(text)
            if text_left < 0:
                return TOO_MUCH_TEXT
            url_by_cell = {}
            for line, column, url in _cell_links(rows, areas):
                url_by_cell[line, column] = url
                text_left -= len(url) + _CELL_OVERHEAD * column
                if text_left < 0:
                    return TOO_MUCH_TEXT
            sheet = {
                "name": name,
                "is_hidden": is_hidden,
                "rows": sorted(rows.items()),
                "links": [(*cell, url) for cell, url in url_by_cell.items()],
                "hidden_lines": _hidden_lines(rows, areas),
                "hidden_columns": _hidden_column_indexes(rows, areas),
                "is_hiding_known": all(area.kind is not _Kind.UNKNOWN for area in areas),
            }
            sys.stdout.write(json.dumps(sheet) + "\n")
    except BaseException as error:  # noqa: BLE001 - a panic of calamine is no Exception
        return _exit_code(error)
    return 0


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


def _read_sheets(content: bytes) -> Iterator[tuple[str, bool, _Rows, list[_Area]]]:
    import python_calamine as calamine  # noqa: PLC0415 - as above

    # "PK" begins a zip file (xlsx, ods), and D0 CF an old xls file. Anything else is plain XML.
    if not content.startswith((b"PK", b"\xd0\xcf")):
        yield from _xml_sheets(content)
        return
    book = calamine.CalamineWorkbook.from_filelike(BytesIO(content))
    areas = _zipped_areas(content) if content.startswith(b"PK") else _xls_areas(content)
    # Since 0.12, calamine loads merged cells only on request, and rejects the request for ods.
    has_ranges = not _is_ods(content)
    # An ods file that needed no second parse has no areas. In other formats, they are unknown.
    missing_areas = [] if _is_ods(content) else [_Area(_Kind.UNKNOWN, range(0))]
    options: dict[str, Any] = {}
    if hasattr(calamine, "MergedCellsNotLoaded"):
        options["load_merged_cells"] = has_ranges
    for sheet in book.sheets_metadata:
        if sheet.typ == calamine.SheetTypeEnum.WorkSheet:
            cells = book.get_sheet_by_name(sheet.name, **options)
            ranges = cells.merged_cell_ranges if has_ranges else None
            grid = cells.to_python(skip_empty_area=False)
            # calamine's ranges are inclusive and count rows from 0; ours count rows from 1.
            merged = [
                _Area(_Kind.MERGED, range(top + 1, bottom + 2), range(left, left + 1))
                for (top, left), (bottom, _right) in ranges or ()
            ]
            rows = ((line, [*map(str, row)]) for line, row in enumerate(grid, 1) if any(row))
            is_hidden = sheet.visible != calamine.SheetVisibleEnum.Visible
            yield sheet.name, is_hidden, rows, areas.get(sheet.name, missing_areas) + merged


def _is_ods(content: bytes) -> bool:
    return content.startswith(b"PK") and "content.xml" in ZipFile(BytesIO(content)).namelist()


def _fill_down(rows: dict[int, list[str]], areas: list[_Area]) -> Iterator[tuple[int, int, str]]:
    """Yield (row, column, text) to repeat a merged cell downwards, unless it may be a domain."""
    lines = list(rows)
    for area in areas:
        if area.kind is not _Kind.MERGED:
            continue
        column = area.columns.start
        text = "".join(rows.get(area.lines.start, [])[column : column + 1])
        if text and not _DOMAIN_HINT_PATTERN.search(text):
            for line in _lines_within(lines, range(area.lines.start + 1, area.lines.stop)):
                yield line, column, text


def _cell_links(rows: dict[int, list[str]], areas: list[_Area]) -> Iterator[tuple[int, int, str]]:
    """Yield (row, column, URL) for each web link, ignoring links left on cleared cells."""
    lines = list(rows)
    for area in areas:
        if area.kind is _Kind.FORMULA_LINK:
            cells = rows.setdefault(area.lines[0], [])
            cells += [""] * (area.columns.stop - len(cells))
            yield area.lines[0], area.columns[0], area.url
        elif _WEB_URL_PATTERN.match(area.url):
            for line in _lines_within(lines, area.lines):
                cells = rows[line]
                for column in area.columns[: len(cells)]:
                    if column < len(cells) and cells[column]:
                        yield line, column, area.url


def _hidden_rows(first: int, count: int = 1) -> _Area:
    return _Area(_Kind.HIDDEN_ROWS, range(first, first + count))


def _hidden_columns(columns: range) -> _Area:
    return _Area(_Kind.HIDDEN_COLUMNS, range(0), columns)


def _hidden_column_indexes(rows: dict[int, list[str]], areas: list[_Area]) -> list[int]:
    """Return the indexes of the hidden columns, up to the width of the widest row."""
    width = max(map(len, rows.values()), default=0)
    hidden = [area.columns for area in areas if area.kind is _Kind.HIDDEN_COLUMNS]
    return [column for column in range(width) if any(column in span for span in hidden)]


def _hidden_lines(rows: dict[int, list[str]], areas: list[_Area]) -> list[int]:
    """Return the numbers of the rows that are hidden and not empty."""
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
                areas_by_sheet = {name: areas for name, _, _, areas in _xml_sheets(xml)}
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
    urls_by_id, line = _relationships(zip_file, part), 0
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
    (top, left), (bottom, right) = min(corners), max(corners)
    return range(top, bottom + 1), range(left - 1, max(left, right))


def _column_number(letters: str) -> int:
    """Convert column letters, which are a number in base 26: A is 1, and AA is 27."""
    return sum((ord(char) - ord("A") + 1) * 26**i for i, char in enumerate(reversed(letters)))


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
            lines = range(link.frowx + 1, link.lrowx + 2)
            yield _Area(_Kind.LINK, lines, range(link.fcolx, link.lcolx + 1), link.url_or_path)
    for index, row in sheet.rowinfo_map.items():
        if row.hidden:
            yield _hidden_rows(index + 1)
    for index, column in sheet.colinfo_map.items():
        if column.hidden:
            yield _hidden_columns(range(index, index + 1))


def _xml_sheets(xml: bytes) -> Iterator[tuple[str, bool, _Rows, list[_Area]]]:
    """Yield the sheets of OpenDocument XML or Excel 2003 XML, which have a similar structure."""
    # Lower-case names are OpenDocument's, and capitalised names Excel's. Elements arrive as they
    # end, so a sheet's element comes after all its rows.
    hidden_styles, line, column = set(), 1, 0
    rows: list[tuple[range, list[str]]] = []
    areas: list[_Area] = []
    names = ("style", "table-column", "table-row", "table", "Column", "Row", "Worksheet")
    for element in _elements(xml, *names):
        if _tag_name(element) == "style":
            if any(_attribute(part, "display") == "false" for part in element):
                hidden_styles.add(_attribute(element, "name"))
        elif _tag_name(element) in {"table-column", "Column"}:
            first = _int_attribute(element, "Index", column + 1) - 1
            count = _int_attribute(element, "number-columns-repeated", 1)
            column = first + count + _int_attribute(element, "Span", 0)
            if _is_hidden_in_xml(element):
                areas.append(_hidden_columns(range(first, column)))
        elif _tag_name(element) in {"table-row", "Row"}:
            line = _int_attribute(element, "Index", line)
            lines = range(line, line + _int_attribute(element, "number-rows-repeated", 1))
            if cells := _xml_cells(element, lines, areas):
                rows.append((lines, cells))
            if _is_hidden_in_xml(element):
                areas.append(_hidden_rows(line, len(lines)))
            line = lines.stop
        else:
            is_hidden = _attribute(element, "style-name") in hidden_styles
            is_hidden |= "Hidden" in element.findtext(".//{*}Visible", "")
            name = _attribute(element, "name") or _attribute(element, "Name")
            width = max((len(cells) for _, cells in rows), default=0)
            padded = ((n, row + [""] * (width - len(row))) for span, row in rows for n in span)
            yield name, is_hidden, padded, areas
            rows, areas, line, column = [], [], 1, 0


def _is_hidden_in_xml(row_or_column: ET.Element) -> bool:
    is_filtered = _attribute(row_or_column, "visibility") in {"filter", "collapse"}
    return is_filtered or _attribute(row_or_column, "Hidden") == "1"


def _xml_cells(row: ET.Element, lines: range, areas: list[_Area]) -> list[str]:
    """Return a row's cell texts without trailing blanks, and append its areas to `areas`."""
    cells: list[str] = []
    column = 0
    for cell in row:
        column = _int_attribute(cell, "Index", column + 1) - 1
        count = _int_attribute(cell, "number-columns-repeated", 1)
        columns = range(min(column, MAX_COLUMNS - 1), min(column + count, MAX_COLUMNS))
        parts = [part for part in cell if _tag_name(part) in {"p", "Data"}]
        if text := "\n".join("".join(part.itertext()) for part in parts):
            cells += [""] * (columns.start - len(cells)) + [text] * len(columns)
        hrefs = (_attribute(link, "href") for part in parts for link in part.iterfind(".//{*}a"))
        if url := _attribute(cell, "HRef") or next(hrefs, ""):
            areas.append(_Area(_Kind.LINK, lines, columns, url))
        elif url := _formula_url(_attribute(cell, "formula") or _attribute(cell, "Formula")):
            areas.append(_Area(_Kind.FORMULA_LINK, lines, columns, url))
        below = _int_attribute(cell, "MergeDown", 0)
        height = _int_attribute(cell, "number-rows-spanned", below + 1)
        if height > 1:
            areas.append(_Area(_Kind.MERGED, range(lines[0], lines[0] + height), columns))
        column += count + _int_attribute(cell, "MergeAcross", 0)
    return cells


def _formula_url(formula: str | None) -> str:
    """Return the literal web URL in a `HYPERLINK` formula, or an empty string."""
    match = _HYPERLINK_PATTERN.search(formula or "")
    return match[1] if match and _WEB_URL_PATTERN.match(match[1]) else ""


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
    return next((value for key, value in element.items() if key.rpartition("}")[2] == name), "")


def _int_attribute(element: ET.Element, name: str, default: int) -> int:
    try:
        return int(_attribute(element, name) or default)
    except ValueError:
        raise ET.ParseError(f"{name} is no number") from None


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
