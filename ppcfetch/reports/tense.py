"""Keep the sentences about a past period from saying "now": an offer may have changed since."""

from dataclasses import replace

from ppcfetch.days import archive_today
from ppcfetch.news.event import DetailedRow
from ppcfetch.reports.period import DAY, ReportPeriod


def in_tense_of(period: ReportPeriod, row: DetailedRow, *, is_over: bool = False) -> DetailedRow:
    """Flag a news row and its nested rows as past tense, if the period ended before yesterday.

    `is_over` says that the reader's date has passed the period, as on the 1st of the next month.
    """
    if period.last >= archive_today() - DAY and not is_over:
        return row
    listed_rows = [in_tense_of(period, member, is_over=True) for member in row.listed_rows]
    return replace(row, is_past=True, listed_rows=listed_rows)
