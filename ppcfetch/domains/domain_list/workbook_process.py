"""The program that turns a workbook on standard input into JSON, one line for each sheet.

It runs apart because calamine allocates the whole rectangle of a sheet, and aborts the process if
it cannot: two cells in opposite corners are enough. It imports nothing of ours, to start quickly.
Links of cells, and workbooks that are one XML file, are read here, because calamine does not.

`HYPERLINK` formulas are not read in xls, and neither they nor links in xlsb.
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
from io import BytesIO, StringIO
from typing import Any, NamedTuple
from xml.etree import ElementTree as ET
from zipfile import BadZipFile, ZipFile

TOO_MANY_ROWS, TOO_MUCH_TEXT, LOCKED, DAMAGED = 10, 11, 12, 13
"""Exit codes. An error in this program ends it with 1 and a traceback."""
MAX_COLUMNS = 16_384

_FORMULA = re.compile(r"""HYPERLINK\(\s*"([^"]+)"\s*[,;)]""", re.IGNORECASE)
_ADDRESS = re.compile(r"\$?([A-Z]{1,3})\$?(\d+)")
_WEB = re.compile(r"https?://|www\.", re.IGNORECASE)
"""Other links lead to a sheet, a file or an e-mail address."""
_DOTTED = re.compile(r"\.[^\W\d]")

_Rows = Iterable[tuple[int, list[str]]]


class _Link(NamedTuple):
    """A link on a rectangle of cells. Lines count from 1, and places from 0."""

    lines: range
    places: range
    address: str
    is_formula: bool = False
    """Programs that write formulas often leave their results out, so that the cell looks empty."""
    is_merged: bool = False
    """No link at all: the cells are merged, and only the top one has their text."""


def main(rows_left: int, text_left: int, memory: int) -> int:
    """Write the name, visibility, filled rows and links of each sheet; return the exit code."""
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(ValueError, OSError):  # not every system allows it
        resource.setrlimit(resource.RLIMIT_AS, (memory, memory))
    try:
        for name, is_hidden, filled, links in _sheets(sys.stdin.buffer.read()):
            rows: dict[int, list[str]] = {}
            for line, cells in filled:
                rows[line] = cells
                rows_left -= 1
                text_left -= sum(map(len, cells)) + 8 * len(cells)  # an empty cell takes room too
                if min(rows_left, text_left) < 0:
                    return TOO_MANY_ROWS if rows_left < 0 else TOO_MUCH_TEXT
            for line, place, text in _merged(rows, links):
                rows[line][place : place + 1] = [text]
                text_left -= len(text)
            if text_left < 0:
                return TOO_MUCH_TEXT
            linked = {}
            for line, place, address in _linked(rows, links):
                linked[line, place] = address
                text_left -= len(address) + 8 * place
                if text_left < 0:
                    return TOO_MUCH_TEXT
            cells_with_links = [(*cell, address) for cell, address in linked.items()]
            sheet = [name, is_hidden, sorted(rows.items()), cells_with_links]
            sys.stdout.write(json.dumps(sheet) + "\n")
    except BaseException as error:  # noqa: BLE001 - a panic of calamine is no Exception
        return _exit_code(error)
    return 0


def _exit_code(error: BaseException) -> int:
    """Return the exit code for a fault of the file, and raise any other error again."""
    import python_calamine as calamine  # noqa: PLC0415 - only this process needs it

    if isinstance(error, calamine.PasswordError):
        return LOCKED
    # The other subclasses of CalamineError mean that we have called the library wrongly.
    damage: set[type] = {BadZipFile, zlib.error, ET.ParseError, OSError, EOFError}
    damage |= {calamine.CalamineError, calamine.XmlError, calamine.ZipError}
    damage.add(calamine.WorksheetNotFound)
    if type(error) not in damage and type(error).__name__ != "PanicException":
        raise error
    sys.stderr.write(str(error))
    return DAMAGED


def _sheets(content: bytes) -> Iterator[tuple[str, bool, _Rows, list[_Link]]]:
    import python_calamine as calamine  # noqa: PLC0415 - as above

    if not content.startswith((b"PK", b"\xd0\xcf")):
        yield from _xml_sheets(content)
        return
    book = calamine.CalamineWorkbook.from_filelike(BytesIO(content))
    links = _zipped_links(content) if content.startswith(b"PK") else _xls_links(content)
    # From 0.12 on, calamine wants to be asked for merged cells, and refuses that for ods.
    has_ranges, options = not _is_ods(content), dict[str, Any]()
    if hasattr(calamine, "MergedCellsNotLoaded"):
        options["load_merged_cells"] = has_ranges
    for sheet in book.sheets_metadata:
        if sheet.typ == calamine.SheetTypeEnum.WorkSheet:
            cells = book.get_sheet_by_name(sheet.name, **options)
            ranges = cells.merged_cell_ranges if has_ranges else None
            every = cells.to_python(skip_empty_area=False)
            merged = [
                _Link(range(top + 1, bottom + 2), range(left, left + 1), "", is_merged=True)
                for (top, left), (bottom, _right) in ranges or ()
            ]
            rows = ((line, [*map(str, row)]) for line, row in enumerate(every, 1) if any(row))
            is_hidden = sheet.visible != calamine.SheetVisibleEnum.Visible
            yield sheet.name, is_hidden, rows, links.get(sheet.name, []) + merged


def _is_ods(content: bytes) -> bool:
    return content.startswith(b"PK") and "content.xml" in ZipFile(BytesIO(content)).namelist()


def _merged(rows: dict[int, list[str]], links: list[_Link]) -> Iterator[tuple[int, int, str]]:
    """Yield the text of a merged cell for the rows below it, unless it may be a domain."""
    lines = list(rows)
    for area, place in ((one.lines, one.places.start) for one in links if one.is_merged):
        text = "".join(rows.get(area.start, [])[place : place + 1])
        if text and not _DOTTED.search(text):
            below = lines[bisect_left(lines, area.start + 1) : bisect_left(lines, area.stop)]
            yield from ((line, place, text) for line in below)


def _linked(rows: dict[int, list[str]], links: list[_Link]) -> Iterator[tuple[int, int, str]]:
    """Yield the cells with a link to the web. That of a cell which was cleared does not count."""
    lines = list(rows)
    for link in links:
        if link.is_formula:
            cells = rows.setdefault(link.lines[0], [])
            cells += [""] * (link.places.stop - len(cells))
            yield link.lines[0], link.places[0], link.address
        elif _WEB.match(link.address):
            for line in lines[
                bisect_left(lines, link.lines.start) : bisect_left(lines, link.lines.stop)
            ]:
                filled = (
                    at for at in link.places[: len(rows[line])] if any(rows[line][at : at + 1])
                )
                yield from ((line, place, link.address) for place in filled)


def _zipped_links(content: bytes) -> dict[str, list[_Link]]:
    """Return the links of an xlsx or ods file by sheet; none of what is saved in another way."""
    found = {}
    with ZipFile(BytesIO(content)) as packed, suppress(KeyError, ET.ParseError):
        if "content.xml" in packed.namelist():
            if re.search(
                rb'<text:a |HYPERLINK|rows-spanned="(?!1")', xml := packed.read("content.xml")
            ):
                found = {name: links for name, _, _, links in _xml_sheets(xml)}
            return found
        parts = _related(packed, "xl/workbook.xml")
        for sheet in _elements(packed.read("xl/workbook.xml"), "sheet"):
            part = posixpath.join("/xl", parts[_attribute(sheet, "id")])
            links = _xlsx_links(packed, posixpath.normpath(part).lstrip("/"))
            found[_attribute(sheet, "name")] = list(links)
    return found


def _xlsx_links(packed: ZipFile, part: str) -> Iterator[_Link]:
    xml = packed.read(part)
    if b"hyperlink" not in xml and b"HYPERLINK" not in xml:
        return
    addresses = _related(packed, part)
    for element in _elements(xml, "row", "hyperlink"):
        if _name(element) == "hyperlink":
            if cells := _rectangle(_attribute(element, "ref")):
                yield _Link(*cells, addresses.get(_attribute(element, "id"), ""))
            continue
        for cell in element:
            address = _in_formula(cell.findtext("{*}f"))
            if address and (cells := _rectangle(_attribute(cell, "r"))):
                yield _Link(*cells, address, is_formula=True)


def _related(packed: ZipFile, part: str) -> dict[str, str]:
    """Return what the IDs in a part of an xlsx file stand for."""
    folder, name = posixpath.split(part)
    with suppress(KeyError):
        found = _elements(packed.read(f"{folder}/_rels/{name}.rels"), "Relationship")
        return {_attribute(one, "Id"): _attribute(one, "Target") for one in found}
    return {}


def _rectangle(cells: str) -> tuple[range, range] | None:
    """Return the lines and places of B2 or B2:C9."""
    corners = [
        (int(line), sum((ord(char) - 64) * 26**at for at, char in enumerate(reversed(letters))))
        for letters, line in _ADDRESS.findall(cells)
    ]
    if not corners:
        return None
    (top, left), (bottom, right) = min(corners), max(corners)
    return range(top, bottom + 1), range(left - 1, max(left, right))


def _xls_links(content: bytes) -> dict[str, list[_Link]]:
    import xlrd  # noqa: PLC0415 - only old workbooks need it

    with suppress(Exception):  # It raises all kinds, and calamine can still read the text.
        return {
            sheet.name: [
                _Link(
                    range(one.frowx + 1, one.lrowx + 2),
                    range(one.fcolx, one.lcolx + 1),
                    one.url_or_path,
                )
                for one in sheet.hyperlink_list
                if one.type == "url"
            ]
            for sheet in xlrd.open_workbook(
                file_contents=content, logfile=StringIO(), ragged_rows=True
            ).sheets()
        }
    return {}


def _xml_sheets(xml: bytes) -> Iterator[tuple[str, bool, _Rows, list[_Link]]]:
    """Yield the sheets of OpenDocument's XML or of Excel's from 2003, which are built alike."""
    hidden_styles, line = set(), 1
    rows: list[tuple[range, list[str]]] = []
    links: list[_Link] = []
    for element in _elements(xml, "style", "table-row", "table", "Row", "Worksheet"):
        if _name(element) == "style":
            if any(_attribute(part, "display") == "false" for part in element):
                hidden_styles.add(_attribute(element, "name"))
        elif _name(element) in {"table-row", "Row"}:
            line = _number(element, "Index", line)
            lines = range(line, line + _number(element, "number-rows-repeated", 1))
            if cells := _xml_cells(element, lines, links):
                rows.append((lines, cells))
            line = lines.stop
        else:
            is_hidden = _attribute(element, "style-name") in hidden_styles
            is_hidden |= "Hidden" in element.findtext(".//{*}Visible", "")
            name = _attribute(element, "name") or _attribute(element, "Name")
            width = max((len(cells) for _, cells in rows), default=0)
            padded = ((at, row + [""] * (width - len(row))) for ats, row in rows for at in ats)
            yield name, is_hidden, padded, links
            rows, links, line = [], [], 1


def _xml_cells(row: ET.Element, lines: range, links: list[_Link]) -> list[str]:
    """Return the texts of a row up to the last one, and add its links."""
    cells: list[str] = []
    place = 0
    for cell in row:
        place = _number(cell, "Index", place + 1) - 1
        count = _number(cell, "number-columns-repeated", 1)
        places = range(min(place, MAX_COLUMNS - 1), min(place + count, MAX_COLUMNS))
        parts = [part for part in cell if _name(part) in {"p", "Data"}]
        if text := "\n".join("".join(part.itertext()) for part in parts):
            cells += [""] * (places.start - len(cells)) + [text] * len(places)
        within = (_attribute(one, "href") for part in parts for one in part.iterfind(".//{*}a"))
        if address := _attribute(cell, "HRef") or next(within, ""):
            links.append(_Link(lines, places, address))
        elif address := _in_formula(_attribute(cell, "formula") or _attribute(cell, "Formula")):
            links.append(_Link(lines, places, address, is_formula=True))
        below = _number(cell, "MergeDown", 0)
        if (height := _number(cell, "number-rows-spanned", below + 1)) > 1:
            links.append(_Link(range(lines[0], lines[0] + height), places, "", is_merged=True))
        place += count + _number(cell, "MergeAcross", 0)
    return cells


def _in_formula(formula: str | None) -> str:
    """Return the address that a formula links to, if that is written out in it."""
    found = _FORMULA.search(formula or "")
    return found[1] if found and _WEB.match(found[1]) else ""


def _elements(xml: bytes, *names: str) -> Iterator[ET.Element]:
    """Yield the elements with these names as they end, and then free their memory."""
    for _, element in ET.iterparse(BytesIO(xml)):  # noqa: S314 - within our limits
        if _name(element) in names:
            yield element
            element.clear()


def _name(element: ET.Element) -> str:
    return element.tag.rpartition("}")[2]


def _attribute(element: ET.Element, name: str) -> str:
    """Return an attribute in whichever namespace: those differ between versions of a format."""
    return next((value for key, value in element.items() if key.rpartition("}")[2] == name), "")


def _number(element: ET.Element, name: str, default: int) -> int:
    try:
        return int(_attribute(element, name) or default)
    except ValueError:
        raise ET.ParseError(f"{name} is no number") from None


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
