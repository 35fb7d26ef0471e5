"""Split the lines of an imported CSV file into rows of cells, tolerating stray quotes."""

import csv
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

from ppcfetch.formatting import _

SEPARATORS = {"\t": _("tabs"), ";": _("semicolons"), ",": _("commas"), "|": _("vertical bars")}
MAX_CELL_LINES = 100
"""A quote that is not closed within this many lines counts as an ordinary character."""
MAX_BACKTRACKED_LINES = 10_000
"""After backtracking over this many lines in total, stop looking ahead for closing quotes."""

type Line = tuple[int, str]
"""A line's number and text."""
type Row = tuple[int, Sequence[str]]
"""The number of a row's first line, and the row's cells."""


def csv_rows(lines: Iterable[Line], separator: str) -> Iterator[Row]:
    """Yield the rows that are not empty."""
    reader = _CsvLines(lines)
    for line, text in reader:
        cells = reader.cells(text, separator)
        if any(char.isalnum() for cell in cells for char in cell):
            yield line, cells


def cell_at(cells: Sequence[str], column: int) -> str:
    """Return a row's cell in a column, or "" if the row is too short."""
    return cells[column] if column < len(cells) else ""


class _CsvLines:
    """An iterator of numbered lines that can backtrack after an unclosed quote."""

    def __init__(self, lines: Iterable[Line]) -> None:
        self._source = iter(lines)
        self._pushed_back: deque[Line] = deque()
        self._backtracked = 0

    def __iter__(self) -> _CsvLines:
        return self

    def __next__(self) -> Line:
        if self._pushed_back:
            return self._pushed_back.popleft()
        return next(self._source)

    def cells(self, text: str, separator: str) -> Sequence[str]:
        """Split a line into cells, consuming further lines if a quoted cell continues.

        A stray quote affects only its own line.
        """
        if '"' not in text:
            return text.split(separator)
        lookahead: list[Line] = []

        def continued_lines() -> Iterator[str]:
            yield text + "\n"
            if self._backtracked >= MAX_BACKTRACKED_LINES:
                return
            for line, next_text in islice(self, MAX_CELL_LINES):
                lookahead.append((line, next_text))
                yield next_text + "\n"

        try:
            lines = continued_lines()
            return next(csv.reader(lines, delimiter=separator, skipinitialspace=True, strict=True))
        except csv.Error:  # Put the further lines back, and split this line alone.
            self._pushed_back.extendleft(reversed(lookahead))
            self._backtracked += len(lookahead)
        if text.count('"') % 2:
            return [cell.strip(' "') for cell in text.split(separator)]
        try:
            return next(csv.reader([text], delimiter=separator, skipinitialspace=True))
        except csv.Error:
            return text.split(separator)
