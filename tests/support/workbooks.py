"""Workbooks, written by other libraries than the one that reads them."""

from collections import namedtuple
from io import BytesIO
from xml.sax.saxutils import escape, quoteattr
from zipfile import ZipFile

Linked = namedtuple("Linked", "text address is_formula")  # noqa: PYI024 - tests have no types


def link(text, address):
    """Return a cell with a link behind its text."""
    return Linked(text, address, is_formula=False)


def formula(text, address):
    """Return a cell with the formula HYPERLINK, whose result is not saved."""
    return Linked(text, address, is_formula=True)


def xlsx(hidden=(), **sheets):
    """Return an Excel file with the rows of each sheet, or with its cells by their addresses."""
    from xlsxwriter import Workbook

    file = BytesIO()
    with Workbook(file, {"in_memory": True, "strings_to_urls": False}) as book:
        for name, rows in sheets.items():
            sheet = book.add_worksheet(name)
            sheet.add_write_handler(Linked, _write_linked)
            (sheet.hide if name in hidden else sheet.activate)()
            for number, row in enumerate(rows):
                if isinstance(rows, dict):
                    sheet.write(row, rows[row])
                else:
                    sheet.write_row(number, 0, row)
    return file.getvalue()


def _write_linked(sheet, row, column, cell, _format=None):
    if cell.is_formula:
        return sheet.write_formula(
            row, column, f'=HYPERLINK("{cell.address}","{cell.text}")', value=""
        )
    return sheet.write_url(row, column, cell.address, string=cell.text)


def ods(**sheets):
    """Return an OpenDocument file with the rows of each sheet."""
    from odfdo import Cell, Document, Link, Paragraph, Table

    file, book = BytesIO(), Document("spreadsheet")
    book.body.clear()
    for name, rows in sheets.items():
        table = Table(name)
        table.set_values(
            [[None if isinstance(one, Linked) else one for one in row] for row in rows]
        )
        for y, row in enumerate(rows):
            for x, one in enumerate(row):
                if isinstance(one, Linked):
                    cell, paragraph = Cell(), Paragraph()
                    if one.is_formula:
                        cell.formula = f'of:=HYPERLINK("{one.address}";"{one.text}")'
                    else:
                        paragraph.append(Link(one.address, text=one.text))
                        cell.set_attribute("office:value-type", "string")
                        cell.append(paragraph)
                    table.set_cell((x, y), cell)
        book.body.append(table)
    book.save(file)
    return file.getvalue()


def flat_ods(**sheets):
    """Return the same as one XML file."""
    with ZipFile(BytesIO(ods(**sheets))) as packed:
        return packed.read("content.xml").replace(b"office:document-content", b"office:document")


def excel_xml(**sheets):
    """Return what Excel calls XML Spreadsheet 2003."""

    def cell(one):
        text, more = one, ""
        if isinstance(one, Linked):
            code = quoteattr(f'=HYPERLINK("{one.address}","{one.text}")')
            text = one.text
            more = f"ss:Formula={code}" if one.is_formula else f"ss:HRef={quoteattr(one.address)}"
        return f'<Cell {more}><Data ss:Type="String">{escape(text)}</Data></Cell>'

    space = "urn:schemas-microsoft-com:office:spreadsheet"
    parts = [f'<?xml version="1.0"?>\n<Workbook xmlns="{space}" xmlns:ss="{space}">']
    for name, rows in sheets.items():
        table = "".join(f"<Row>{''.join(map(cell, row))}</Row>" for row in rows)
        parts.append(f'<Worksheet ss:Name="{name}"><Table>{table}</Table></Worksheet>')
    return "".join([*parts, "</Workbook>"]).encode()
