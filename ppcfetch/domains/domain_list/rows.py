"""Split lines of CSV, in any dialect, into rows of cells."""

import csv
from collections import deque
from collections.abc import Iterable, Iterator, Sequence

from ppcfetch.words import _

SEPARATORS = {"\t": _("tabs"), ";": _("semicolons"), ",": _("commas"), "|": _("vertical bars")}
MAX_CELL_LINES = 100
"""Lines in a quoted cell. After more, the quote counts as an ordinary character."""
MAX_IN_VAIN = 10_000
"""Lines that are read in search of the ends of quoted cells, and given back."""

Line = tuple[int, str]
Row = tuple[int, Sequence[str]]
"""The number of its first line, and its cells."""


def csv_rows(lines: Iterable[Line], separator: str) -> Iterator[Row]:
    """Yield the rows that are not empty."""
    rest = _Lines(lines)
    for line, text in rest:
        cells = rest.cells(text, separator)
        if any(char.isalnum() for cell in cells for char in cell):
            yield line, cells


class _Lines:
    """Numbered lines, of which some can be given back."""

    def __init__(self, lines: Iterable[Line]) -> None:
        self._rest = iter(lines)
        self._ahead: deque[Line] = deque()
        self._in_vain = 0

    def __iter__(self) -> "_Lines":
        return self

    def __next__(self) -> Line:
        return self._ahead.popleft() if self._ahead else next(self._rest)

    def cells(self, text: str, separator: str) -> Sequence[str]:
        """Return the cells of a line, and of those after it that a quoted cell continues on.

        A stray quote affects only its own line.
        """
        if '"' not in text:
            return text.split(separator)
        taken: list[Line] = []

        def record() -> Iterator[str]:
            yield text + "\n"
            most = MAX_CELL_LINES if self._in_vain < MAX_IN_VAIN else 0
            while len(taken) < most and (line := next(self, None)):
                taken.append(line)
                yield line[1] + "\n"

        try:
            return next(
                csv.reader(record(), delimiter=separator, skipinitialspace=True, strict=True)
            )
        except csv.Error:
            self._ahead.extendleft(reversed(taken))
            self._in_vain += len(taken)
        if text.count('"') % 2:
            return [cell.strip(' "') for cell in text.split(separator)]
        try:
            return next(csv.reader([text], delimiter=separator, skipinitialspace=True))
        except csv.Error:
            return text.split(separator)
