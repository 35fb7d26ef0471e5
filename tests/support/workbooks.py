"""Workbooks, written by other libraries than the one that reads them."""

from io import BytesIO


def xlsx(hidden=(), **sheets):
    """Return an Excel file with the rows of each sheet, or with its cells by their addresses."""
    from xlsxwriter import Workbook

    file = BytesIO()
    with Workbook(file, {"in_memory": True, "strings_to_urls": False}) as book:
        for name, rows in sheets.items():
            sheet = book.add_worksheet(name)
            (sheet.hide if name in hidden else sheet.activate)()
            for number, row in enumerate(rows):
                if isinstance(rows, dict):
                    sheet.write(row, rows[row])
                else:
                    sheet.write_row(number, 0, row)
    return file.getvalue()


def ods(**sheets):
    """Return an OpenDocument file with the rows of each sheet."""
    from odfdo import Document, Table

    file, book = BytesIO(), Document("spreadsheet")
    book.body.clear()
    for name, rows in sheets.items():
        table = Table(name)
        table.set_values(rows)
        book.body.append(table)
    book.save(file)
    return file.getvalue()
