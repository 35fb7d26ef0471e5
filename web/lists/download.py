"""Export the table of a domain list as CSV or JSON Lines, with one record per domain."""

import csv
import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import UTC
from io import StringIO
from typing import Any

from flask import Response, request

from ppcfetch.catalogue.export import FileFormat, escape_csv_cell, format_cell
from ppcfetch.reports.list_records import RECORD_COLUMNS, read_list_records
from web.domain_page.download import BYTE_ORDER_MARK, TYPES
from web.http.long_lists import open_list
from web.http.visitor import require_user, services
from web.lists import blueprint
from web.lists.periods import parse_period_in_url, read_local_date
from web.lists.table import parse_row_choice

_SEPARATORS = {"countries": " ", "unreviewed_advertisers": "; ", "unreviewed_ids": "; "}
"""The columns with several values, and what stands between the values in a cell."""


@blueprint.get("/lists/<int:list_id>/domains.<any(csv, jsonl):file_format>")
def download(list_id: int, file_format: str) -> Response:
    """Send a list's rows as a file, filtered and sorted like the table."""
    user_id = require_user().id
    name = open_list(list_id, user_id).name
    return domains_file(list_id, user_id, name, FileFormat(file_format))


def domains_file(
    list_id: int, user_id: int, name: str, file_format: FileFormat, *, with_mentions: bool = True
) -> Response:
    """Return the file of the rows that the URL selects, for a user who may see the list."""
    choice = parse_row_choice(list_id, request.args)
    today = read_local_date(user_id)
    period = parse_period_in_url(today)
    read = services().catalogue.read
    is_over = period.is_over(today)
    rows = read(
        read_list_records, choice, user_id, period, is_over=is_over, with_mentions=with_mentions
    )
    records = (_flatten(row.values) for row in rows)
    if file_format == FileFormat.CSV:
        return csv_file(RECORD_COLUMNS, map(_format_csv_row, records), name)
    lines = (json.dumps(record, ensure_ascii=False, default=str) for record in records)
    return _attachment("".join(f"{line}\n" for line in lines).encode(), name, FileFormat.JSONL)


def csv_file(columns: Sequence[str], rows: Iterable[Iterable[object]], name: str) -> Response:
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


def _flatten(record: Mapping[str, Any]) -> Mapping[str, object]:
    """Return a record with its time and its lists as text, as both kinds of file have them."""
    cells = dict(record)
    if checked_at := record["checked_at"]:
        cells["checked_at"] = f"{checked_at.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}"
    for column, separator in _SEPARATORS.items():
        cells[column] = separator.join(record[column]) or None
    if record["changes"] is not None:
        cells["changes"] = " | ".join(record["changes"])
    return {column: cells[column] for column in RECORD_COLUMNS}


def _format_csv_row(record: Mapping[str, object]) -> Iterator[object]:
    """Yield a record's cells. Numbers and days are left to the CSV writer, which is quicker."""
    for column, value in record.items():
        # CSV has no null, and in these columns an empty cell would say that there are none.
        if value is None and column in {"main_offers", "changes"}:
            yield "unknown"
        elif isinstance(value, bool):
            yield format_cell(value)
        else:
            yield value
