"""The program that turns a workbook on standard input into JSON, one line for each sheet.

It runs apart because calamine allocates the whole rectangle of a sheet, and aborts the process if
it cannot: two cells in opposite corners are enough. It imports nothing of ours, to start quickly.
"""

import json
import resource
import sys
from contextlib import suppress
from io import BytesIO

TOO_MANY_ROWS, TOO_MUCH_TEXT, LOCKED = 10, 11, 12
"""Exit codes."""


def main(rows_left: int, text_left: int, memory: int) -> int:
    """Write the name, visibility and filled rows of each sheet; return the exit code."""
    import python_calamine as calamine  # noqa: PLC0415 - only this process needs it

    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    with suppress(ValueError, OSError):  # not every system allows it
        resource.setrlimit(resource.RLIMIT_AS, (memory, memory))
    try:
        book = calamine.CalamineWorkbook.from_filelike(BytesIO(sys.stdin.buffer.read()))
    except calamine.PasswordError:
        return LOCKED
    for sheet in book.sheets_metadata:
        if sheet.typ != calamine.SheetTypeEnum.WorkSheet:
            continue
        rows = []
        every = book.get_sheet_by_name(sheet.name).to_python(skip_empty_area=False)
        for line, values in enumerate(every, 1):
            if any(values):
                cells = [*map(str, values)]
                rows.append((line, cells))
                rows_left -= 1
                text_left -= sum(map(len, cells)) + 8 * len(cells)  # an empty cell takes room too
            if min(rows_left, text_left) < 0:
                return TOO_MANY_ROWS if rows_left < 0 else TOO_MUCH_TEXT
        is_hidden = sheet.visible != calamine.SheetVisibleEnum.Visible
        sys.stdout.write(json.dumps([sheet.name, is_hidden, rows]) + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
