"""Export stored ads as CSV or JSON Lines, for downloads and the command line.

A user downloads, say, the video ads of oak.example that were shown in March. An `ExportSelection`
holds those filters, and `export_ads` yields a file with one line for each matching ad.
`export_columns` defines what a line contains.

PostgreSQL's COPY fills a temporary file at full speed, so that a slow download holds neither a
database connection nor an old snapshot.
"""

import re
from collections.abc import Collection, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import islice
from string.templatelib import Template
from typing import Any

from sqlalchemy import Engine

from ppcfetch.ad_volume.running import is_listed_sql
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.export_columns import COLUMNS, FORMULA_PATTERN, escape_formula_sql
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.catalogue.period import Period, in_period_sql
from ppcfetch.days import PACIFIC
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.driver import driver, extended_timeout
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.infrastructure.database.spool import spooled
from ppcfetch.infrastructure.database.sql import fragment_text, join_sql, render_sql

_LINES_PER_BATCH = 100
"""Lines are joined in batches of this size. Joining more lines at once is slower."""
_BATCHES_PER_CHUNK = 20
"""Batches are joined into chunks of this size, because each chunk wakes the consumer's thread."""
_COMPILED_FORMULA_PATTERN = re.compile(FORMULA_PATTERN)


class FileFormat(StrEnum):
    """The file format of an export."""

    CSV = "csv"
    JSONL = "jsonl"


@dataclass(frozen=True, slots=True)
class ExportSelection:
    """The filters of an export. By default, all ads are exported."""

    domain: DomainName | None = None
    """May be an advertiser. If no ads are stored under it, its ads on all domains are exported."""
    advertiser_id: str | None = None
    format: AdFormat | None = None
    bounds: Bounds = Bounds()  # noqa: RUF009 - frozen
    ads: Collection[str] | None = None
    """Export only the ads with these creative IDs."""
    period: Period = Period()  # noqa: RUF009 - frozen
    platform: str | None = None
    """Only ads that are known to have been shown there."""
    site: str | None = None
    """This site's base URL. Without it, the `link` column is empty."""


@dataclass(frozen=True, slots=True)
class ExportGaps:
    """How many `ads` match if the platform filter is ignored, and how complete their data is."""

    ads: int
    known: int
    """For how many of these ads we know whether they were shown on the platform."""
    undated: int
    """How many of these ads lack a first or a last date."""


def format_cell(cell: object) -> str | None:
    """Format a value for a CSV cell. Booleans become `true` and `false`, as in JSON."""
    if cell is None:
        return None
    if isinstance(cell, bool):
        return str(cell).lower()
    return str(cell)


def escape_csv_cell(cell: object) -> object:
    """Escape a CSV cell so that no spreadsheet runs it as a formula: `=1+1` becomes `'=1+1`."""
    if isinstance(cell, str):
        return _COMPILED_FORMULA_PATTERN.sub("'", cell)
    return cell


def export_ads(
    engine: Engine, selection: ExportSelection, file_format: FileFormat
) -> Iterator[bytes]:
    """Yield the file in chunks. Raises: DatabaseUnavailable, Unavailable."""
    return spooled(_stream_chunks(engine, selection, file_format))


def export_gaps(engine: Engine, selection: ExportSelection) -> ExportGaps:
    """Count how many selected ads have the data that period and platform filters need."""
    with _export_cursor(engine) as cursor:
        selection = _prepare_selection(cursor, selection)
        on_any_platform = replace(selection, platform=None)
        sql, parameters = render_sql(t"""
            SELECT count(*) AS ads,
                -- The ad was seen on the platform, or a search of that platform has covered it.
                count(*) FILTER (
                    WHERE CAST({selection.platform} AS text) = ANY(platforms || looked_up)
                ) AS known,
                count(*) FILTER (WHERE first_shown IS NULL OR last_shown IS NULL) AS undated
            FROM ads
            LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
            WHERE {_is_selected_sql(on_any_platform)}
        """)
        ads, known, undated = cursor.execute(sql, parameters).fetchone()
        return ExportGaps(ads=ads, known=known, undated=undated)


def _stream_chunks(
    engine: Engine, selection: ExportSelection, file_format: FileFormat
) -> Generator[bytes]:
    header = b""
    if file_format is FileFormat.CSV:
        header = ",".join(column.name for column in COLUMNS).encode() + b"\n"

    with _export_cursor(engine) as cursor:
        selection = _prepare_selection(cursor, selection)
        sql, parameters = render_sql(_copy_sql(selection, file_format))
        with cursor.copy(sql, parameters) as lines:
            batches = _join_in_groups(iter(lines), _LINES_PER_BATCH)
            # The header waits for the first rows, so that a failed query starts no file.
            yield header + next(batches, b"")
            yield from _join_in_groups(batches, _BATCHES_PER_CHUNK)


def _join_in_groups(pieces: Iterator[bytes], group_size: int) -> Iterator[bytes]:
    while joined := b"".join(islice(pieces, group_size)):
        yield joined


@contextmanager
def _export_cursor(engine: Engine) -> Iterator[Any]:
    """Yield a cursor of the driver that reads one snapshot, with long timeouts."""
    settings = t"""
        SET LOCAL statement_timeout = '30min';
        SET LOCAL datestyle = 'ISO';
        -- Times become days by a cast, since AT TIME ZONE would look the zone up for every value.
        SET LOCAL timezone = {PACIFIC.key:literal};
        SET LOCAL work_mem = '32MB'
    """
    with (
        snapshot(engine) as connection,
        driver(connection) as driver_connection,
        extended_timeout(driver_connection),
        driver_connection.cursor() as cursor,
    ):
        cursor.execute(fragment_text(settings).encode())
        yield cursor


def _prepare_selection(cursor: Any, selection: ExportSelection) -> ExportSelection:
    """Decide under which domains to look for the ads, and set the planner up for that.

    If the target is an advertiser and no ads are stored under its ID, the returned selection has
    the advertiser's ads on all domains instead.
    """
    target = selection.domain
    if target is None:
        return selection
    if target.advertiser_id:
        sql, parameters = render_sql(
            t"SELECT FROM domains WHERE domain = {target.name} AND ads > 0"
        )
        has_ads = cursor.execute(sql, parameters).rowcount
        if not has_ads:
            return replace(selection, domain=None, advertiser_id=target.advertiser_id)
    # A domain's ads are sorted anyway. A bitmap scan visits each page of the table once, whereas an
    # index scan visits a page once for each ad.
    cursor.execute(b"SET LOCAL enable_indexscan = off")
    return selection


def _copy_sql(selection: ExportSelection, file_format: FileFormat) -> Template:
    """Return the COPY statement that writes the file's lines, without a header."""
    rows = _exported_rows_sql(selection)
    if file_format is FileFormat.CSV:
        cells = join_sql(t", ", [column.csv_value or column.value for column in COLUMNS])
        return t"COPY (SELECT {cells} FROM {rows}) TO STDOUT (FORMAT csv)"

    fields = join_sql(t", ", [t"{column.value} AS {column.name:identifier}" for column in COLUMNS])
    # JSON contains neither of these control characters, so COPY quotes no line.
    return t"""
        COPY (SELECT row_to_json(ad) FROM (SELECT {fields} FROM {rows}) ad)
        TO STDOUT (FORMAT csv, DELIMITER E'\\x01', QUOTE E'\\x02')
    """


def _exported_rows_sql(selection: ExportSelection) -> Template:
    """Return a FROM item with one row for each exported ad, in the order of the file.

    `COLUMNS` formats these raw values after the sort, so that the sort writes less and formatting
    overlaps with the download.
    """
    selected_domain = selection.domain.name if selection.domain else None
    return t"""
        (
            SELECT ads.domain, ads.advertiser_id, ads.creative_id, ads.format,
                ads.first_shown, ads.last_shown, ads.days_shown,
                ad_content.named_domain, ad_content.headline, ad_content.description,
                ad_content.business, ad_content.landing_url, ad_content.display_url,
                ad_content.language, ad_content.countries, ad_content.platforms,
                ad_content.video_id, ad_content.picture_text,
                ad_details.summary, advertiser.*
            FROM ads
            -- Names are escaped before the sort. Here PostgreSQL expects advertisers to repeat, and
            -- so caches the result. OFFSET 0 keeps this look-up from becoming an ordinary join.
            LEFT JOIN LATERAL (
                SELECT name, {escape_formula_sql(t"name")} AS escaped_name,
                    legal_name, {escape_formula_sql(t"legal_name")} AS escaped_legal_name, verified
                FROM advertisers
                WHERE advertisers.advertiser_id = ads.advertiser_id
                OFFSET 0
            ) advertiser ON true
            LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
            LEFT JOIN ad_details USING (advertiser_id, creative_id)
            WHERE {_is_selected_sql(selection)}
            ORDER BY ads.domain, ads.last_shown DESC NULLS LAST, ads.advertiser_id, ads.creative_id
        ) sorted_ads
        CROSS JOIN (
            SELECT CAST({selected_domain} AS text) AS selected_domain,
                CAST({selection.site} AS text) AS site_url
        ) constants
    """


def _is_selected_sql(selection: ExportSelection) -> Template:
    """Return the condition that a row of `ads`, joined to its `ad_content`, passes all filters."""
    conditions = []
    if selection.domain is None:
        # Leave out the ads that are stored under an advertiser's ID.
        conditions.append(is_domain_sql(t"ads.domain"))
    else:
        conditions.append(t"ads.domain = {selection.domain.name}")
    if selection.advertiser_id is not None:
        conditions.append(t"ads.advertiser_id = {selection.advertiser_id}")
    if selection.format is not None:
        conditions.append(t"ads.format = {FORMAT_CODES[selection.format]}")

    bounds = selection.bounds
    if bounds.first_after is not None:
        conditions.append(t"ads.first_shown > {bounds.first_after}")
    if bounds.last_after is not None:
        conditions.append(t"ads.last_shown > {bounds.last_after}")
    if bounds.last_until is not None:
        # Unlike `<=`, this lets an ad without a last date pass.
        conditions.append(t"(ads.last_shown > {bounds.last_until}) IS NOT TRUE")
    if bounds.listing is not None:
        conditions.append(is_listed_sql(bounds.listing))

    if selection.ads is not None:
        conditions.append(t"ads.creative_id = ANY(CAST({list(selection.ads)} AS text[]))")
    if selection.period:
        conditions.append(in_period_sql(selection.period))
    if selection.platform is not None:
        conditions.append(t"CAST({selection.platform} AS text) = ANY(ad_content.platforms)")
    return join_sql(t" AND ", conditions)
