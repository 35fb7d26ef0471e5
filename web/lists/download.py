"""Export the table of a domain list as CSV or JSON Lines, with one record per domain."""

import csv
import json
from collections.abc import Iterable, Mapping, Sequence
from datetime import UTC, datetime
from io import StringIO

from flask import Response

from ppcfetch.catalogue.export import FileFormat, escape_csv_cell, format_cell
from ppcfetch.catalogue.extent import EXTENT_FIELDS
from ppcfetch.days import archive_day
from ppcfetch.lists.rows import ListedDomain, with_countries, with_takedowns
from ppcfetch.reports.facts import read_averages
from ppcfetch.reports.period import ReportPeriod
from web.domain_page.download import BYTE_ORDER_MARK, TYPES
from web.http.visitor import services

_DOMAINS_PER_QUERY = 500

COLUMNS = (
    *("domain", "state", "payer", "whose_account", "active_advertisers", "active", "ads"),
    *("active_of_other", "countries", "first_shown", "last_shown", "checked_at"),
    *("new", "unreviewed", "unreviewed_advertisers", "payer_id", "unreviewed_ids", "role"),
    *("taken_down_on", "running_ads", "average_running_ads", "average_running_ads_before"),
    *EXTENT_FIELDS,
)


def export_list_rows(
    rows: Sequence[ListedDomain],
    name: str,
    file_format: FileFormat,
    period: ReportPeriod,
    *,
    is_over: bool,
) -> Response:
    """Return a download of the rows, with a file name derived from `name`.

    The average numbers of running ads cover `period` and the period before it.
    `is_over` says whether the period has ended in the user's time zone.
    """
    read = services().catalogue.read
    averages = read(read_averages, [row.domain for row in rows], period, is_over=is_over)
    rows = read(with_takedowns, rows)
    records: list[Mapping[str, object]] = []
    for start in range(0, len(rows), _DOMAINS_PER_QUERY):
        for row in read(with_countries, rows[start : start + _DOMAINS_PER_QUERY]):
            running_averages = averages.get(row.domain.name, (None, None))
            records.append(_export_record(row, running_averages))
    if file_format is FileFormat.CSV:
        return csv_file(COLUMNS, (map(format_cell, record.values()) for record in records), name)
    body = "".join(f"{json.dumps(record, ensure_ascii=False)}\n" for record in records).encode()
    return _attachment(body, name, file_format)


def csv_file(
    columns: Sequence[str], rows: Iterable[Iterable[str | int | None]], name: str
) -> Response:
    """Return a CSV download, with cells escaped so that spreadsheets run none as a formula."""
    buffer = StringIO()
    writer = csv.writer(buffer, lineterminator="\n")
    writer.writerow(columns)
    writer.writerows(map(escape_csv_cell, row) for row in rows)
    return _attachment(BYTE_ORDER_MARK + buffer.getvalue().encode(), name, FileFormat.CSV)


def _attachment(body: bytes, name: str, file_format: FileFormat) -> Response:
    response = Response(body, mimetype=TYPES[file_format])
    slug = "".join(char if char.isascii() and char.isalnum() else "-" for char in name).strip("-")
    file_name = f"{slug or 'list'}.{file_format}"
    response.headers["Content-Disposition"] = f"attachment; filename={file_name}"
    return response


def _export_record(row: ListedDomain, averages: Iterable[int | None]) -> Mapping[str, object]:
    """Return a row's cells by column name. Unknown values are None."""
    verdict = row.verdict.value if row.verdict else "unknown"
    cells = (
        row.domain.name,
        row.standing.value,
        row.advertiser or row.advertiser_id,
        None if row.advertiser_id is None else verdict,
        row.payers if row.checked_at else None,
        row.active,
        row.ads,
        row.active_of_other,
        " ".join(row.countries) or None,
        _format_day(row.first_shown),
        _format_day(row.last_shown),
        f"{row.checked_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if row.checked_at else None,
        row.new,
        row.unreviewed,
        "; ".join(row.unreviewed_names) or None,
        row.advertiser_id,
        "; ".join(row.unreviewed_ids) or None,
        row.role.value,
        row.taken_down_on.isoformat() if row.taken_down_on else None,
        row.extent.running_ads(row.running_ads),
        *averages,
        *row.extent.fields.values(),
    )
    return dict(zip(COLUMNS, cells, strict=True))


def _format_day(when: datetime | None) -> str | None:
    return archive_day(when).isoformat() if when else None
