"""The chosen rows of a list as a file: CSV for spreadsheets, or JSON Lines for programs."""

import csv
import json
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from io import StringIO

from flask import Response

from ppcfetch.catalogue.export import FileFormat, harmless
from ppcfetch.days import archive_day, archive_today
from ppcfetch.reporting.reports.facts import read_averages
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.lists.rows import ListedDomain, with_countries, with_takedowns
from web.domain_page.download import BYTE_ORDER_MARK, TYPES
from web.http.visitor import services

BATCH = 500
"""Domains whose countries are read at once."""

COLUMNS = (
    *("domain", "state", "payer", "whose_account", "active_advertisers", "active", "ads"),
    *("active_of_other", "countries", "first_shown", "last_shown", "checked_at"),
    *("new", "unreviewed", "unreviewed_advertisers", "payer_id", "unreviewed_ids", "role"),
    *("taken_down_on", "running_ads", "average_running_ads", "average_running_ads_before"),
)


def file_of(
    rows: Sequence[ListedDomain],
    name: str,
    file_format: FileFormat,
    period: Period | None = None,
    *,
    is_over: bool = False,
) -> Response:
    """Return the rows as a file with a name that any system accepts.

    The averages are those of a period, by default the last 30 days, and of the period before.
    """
    period, domains = period or Period.until(archive_today()), [row.domain for row in rows]
    averages = services().catalogue.read(read_averages, domains, period, is_over=is_over)
    rows = services().catalogue.read(with_takedowns, rows)
    lines = [
        _line(row, averages.get(row.domain.name, (None, None)))
        for start in range(0, len(rows), BATCH)
        for row in services().catalogue.read(with_countries, rows[start : start + BATCH])
    ]
    if file_format is FileFormat.CSV:
        return csv_file(COLUMNS, (line.values() for line in lines), name)
    body = "".join(f"{json.dumps(line, ensure_ascii=False)}\n" for line in lines).encode()
    return _attachment(body, name, file_format)


def csv_file(
    columns: Sequence[str], rows: Iterable[Iterable[str | int | None]], name: str
) -> Response:
    """Return a CSV file in which no cell is a formula."""
    written = StringIO()
    writer = csv.writer(written, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows(map(harmless, row) for row in rows)
    return _attachment(BYTE_ORDER_MARK + written.getvalue().encode(), name, FileFormat.CSV)


def _attachment(body: bytes, name: str, file_format: FileFormat) -> Response:
    response = Response(body, mimetype=TYPES[file_format])
    plain = "".join(char if char.isascii() and char.isalnum() else "-" for char in name).strip("-")
    file_name = f"{plain or 'list'}.{file_format}"
    response.headers["Content-Disposition"] = f"attachment; filename={file_name}"
    return response


def _line(row: ListedDomain, averages: Iterable[int | None]) -> Mapping[str, str | int | None]:
    """Return a row's cells by the names of their columns. None stands for what is not known."""
    is_paid = row.advertiser_id is not None
    cells: tuple[str | int | None, ...] = (
        row.domain.name,
        row.standing.value,
        row.advertiser or row.advertiser_id,
        (row.verdict.value if row.verdict else "unknown") if is_paid else None,
        row.payers if row.checked_at else None,
        row.active,
        row.ads,
        row.active_of_other,
        " ".join(row.countries) or None,
        _day(row.first_shown),
        _day(row.last_shown),
        f"{row.checked_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if row.checked_at else None,
        row.new,
        row.unreviewed,
        "; ".join(row.unreviewed_names) or None,
        row.advertiser_id,
        "; ".join(row.unreviewed_ids) or None,
        row.role.value,
        row.taken_down_on.isoformat() if row.taken_down_on else None,
        row.running_ads,
        *averages,
    )
    return dict(zip(COLUMNS, cells, strict=True))


def _day(when: datetime | None) -> str | None:
    return archive_day(when).isoformat() if when else None
