"""Export stored ads as CSV or JSON Lines, for downloads and the CLI.

PostgreSQL's COPY fills a temporary file at full speed, so that a slow download holds neither a
database connection nor an old snapshot.
"""

import re
from collections.abc import Collection, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from itertools import islice
from typing import Any

from sqlalchemy import Engine

from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.catalogue.period import Period
from ppcfetch.days import PACIFIC
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.driver import driver, extended_timeout
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.infrastructure.database.spool import spooled
from ppcfetch.infrastructure.database.sql import fragment_text

LINES_PER_BATCH = 100
"""Lines are joined in batches of this size. Larger batches are slower."""
_BATCHES_PER_CHUNK = 20
"""Batches are combined into chunks, because each chunk wakes the consumer's thread."""
_SELECT_HAS_ADS = b"SELECT FROM domains WHERE domain = %(domain)s AND ads > 0"
# Days are cast in the session's time zone, since AT TIME ZONE looks the zone up for every value.
_SET_EXPORT_OPTIONS = f"""
SET LOCAL statement_timeout = '30min'; SET LOCAL datestyle = 'ISO';
SET LOCAL timezone = '{PACIFIC.key}'; SET LOCAL work_mem = '32MB'
""".encode()
# A domain's ads are sorted anyway. A bitmap scan visits each page once, an index scan once per ad.
_DISABLE_INDEX_SCANS = b"SET LOCAL enable_indexscan = off"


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


@dataclass(frozen=True, slots=True)
class ExportColumn:
    """A column of the file."""

    name: str
    meaning: str
    source: str
    """An SQL expression over `ads`, `said` (ad text), `page` (ad details), `payer` (advertiser)."""
    cell: str | None = None
    """Replaces `source` in CSV files, for values that could look like a formula or are not text."""


_FORMULA_PATTERN = r"(?:^|(?<=;))(?=[=+@\t\r-])"
"""Matches where a spreadsheet would start a formula. An apostrophe inserted there prevents that.

It also matches after a semicolon, which begins a new cell in locales with a decimal comma."""
_DOMAIN = t"coalesce(%(domain)s::text, ads.domain)"
"""The ad's domain. It is constant in a single-domain export, which avoids work for each row."""
# This module's SQL is plain text, because `_use_aliases` has to rewrite it.
_DOMAIN_SQL = fragment_text(_DOMAIN)
# False for an ad that is stored under its advertiser's ID instead of a domain.
_IS_DOMAIN = fragment_text(is_domain_sql(_DOMAIN))


def _escape_sql(source: str) -> str:
    return f"regexp_replace({source}, '{_FORMULA_PATTERN}', '''', 'g')"


def _detail_sql(name: str) -> str:
    return f"page.summary -> '{name}'"


def _space_separated_sql(names: str) -> str:
    """Return SQL that turns a JSON list such as `["a", "b"]` into the text `a b`."""
    return f"nullif(translate(CAST({names} AS text), '[]\",', ''), 'null')"


COLUMNS = (
    ExportColumn(
        "domain",
        "where the ad leads",
        f"CASE WHEN {_IS_DOMAIN} THEN {_DOMAIN_SQL} ELSE said.named_domain END",
    ),
    ExportColumn("advertiser_id", "the archive's ID of the advertiser", "ads.advertiser_id"),
    ExportColumn("advertiser", "its name", "payer.name", "payer.name_cell"),
    ExportColumn("ad_id", "the archive's ID of the ad", "ads.creative_id"),
    ExportColumn(
        "format",
        "`text`, `image`, `video` or `unknown`",
        "CASE ads.format "
        + " ".join(f"WHEN {code} THEN '{name.value}'" for name, code in FORMAT_CODES.items())
        + " END",
    ),
    ExportColumn(
        "first_shown", "first day it was shown, in Pacific time", "CAST(ads.first_shown AS date)"
    ),
    ExportColumn(
        "last_shown", "last day it was shown, in Pacific time", "CAST(ads.last_shown AS date)"
    ),
    ExportColumn("days_shown", "number of days on which it was shown", "ads.days_shown"),
    ExportColumn("headline", "headline of the ad", "said.headline", _escape_sql("said.headline")),
    ExportColumn(
        "description", "its other words", "said.description", _escape_sql("said.description")
    ),
    ExportColumn(
        "business", "name that the ad shows", "said.business", _escape_sql("said.business")
    ),
    ExportColumn(
        "landing_page",
        "address behind a click",
        "said.landing_url",
        _escape_sql("said.landing_url"),
    ),
    ExportColumn("language", "language of the ad, such as `en`", "said.language"),
    ExportColumn(
        "countries",
        "where it was shown, as far as that was looked up",
        "array_to_string(said.countries, ' ')",
    ),
    ExportColumn("video", "its ID on YouTube", "said.video_id", _escape_sql("said.video_id")),
    ExportColumn(
        "domain_source",
        "`archive` if the archive lists the ad under `domain`, `ad` if the ad itself names it",
        f"CASE WHEN {_IS_DOMAIN} THEN 'archive' WHEN said.named_domain IS NOT NULL THEN 'ad' END",
    ),
    ExportColumn(
        "platforms",
        "where it is known to have been shown, such as `search`",
        "said.platforms",
        "array_to_string(said.platforms, ' ')",
    ),
    ExportColumn(
        "impressions",
        "how often it was shown in each country",
        _detail_sql("impressions"),
        "page.summary ->> 'impressions_text'",
    ),
    *(
        ExportColumn(name, meaning, _detail_sql(name), _space_separated_sql(_detail_sql(name)))
        for name, meaning in (
            ("audience_included", "by what people were included in its audience"),
            ("audience_excluded", "by what people were excluded from it"),
        )
    ),
    ExportColumn("topic", "Google's label of what it is about", "page.summary ->> 'topic'"),
    ExportColumn(
        "legal_name", "the advertiser's legal name", "payer.legal_name", "payer.legal_cell"
    ),
    ExportColumn(
        "is_verified",
        "whether Google marks the advertiser as verified",
        "payer.verified",
        "CAST(payer.verified AS text)",
    ),
    ExportColumn(
        "display_url",
        "address that the ad shows",
        "said.display_url",
        _escape_sql("said.display_url"),
    ),
    ExportColumn(
        "link",
        "the ad's page on this site",
        "%(site)s::text || '/ads/' || ads.advertiser_id || '/' || ads.creative_id",
    ),
    ExportColumn(
        "picture_text",
        "words that were read from the picture of an image ad",
        "nullif(said.picture_text, '')",
        _escape_sql("nullif(said.picture_text, '')"),
    ),
)

# Joins each ad's content and details, and applies an `ExportSelection`. The driver inlines the
# parameters, so a condition whose parameter is NULL costs nothing. `IS NOT TRUE` lets unknown dates
# pass.
_FILTER_SQL = f"""
LEFT JOIN ad_content said ON said.domain = ads.domain
    AND said.advertiser_id = ads.advertiser_id AND said.creative_id = ads.creative_id
LEFT JOIN ad_details page
    ON page.advertiser_id = ads.advertiser_id AND page.creative_id = ads.creative_id
WHERE (%(domain)s::text IS NULL AND {_IS_DOMAIN} OR ads.domain = %(domain)s)
    AND (%(advertiser)s::text IS NULL OR ads.advertiser_id = %(advertiser)s)
    AND (%(format)s::smallint IS NULL OR ads.format = %(format)s)
    AND (%(first_after)s::timestamptz IS NULL OR ads.first_shown > %(first_after)s)
    AND (%(last_after)s::timestamptz IS NULL OR ads.last_shown > %(last_after)s)
    AND (%(last_until)s::timestamptz IS NULL OR (ads.last_shown > %(last_until)s) IS NOT TRUE)
    -- Drop the ads that have left the archive. width_bucket finds the first check that missed the
    -- ad, and the array of reaches says how far back that check or a later one looked.
    AND (%(checks)s::bigint[] IS NULL OR ads.advertiser_id <> ALL(%(vanished)s::text[]) AND (
        ads.last_shown >= (%(reaches)s::timestamptz[])[
            width_bucket(ads.last_fetch_id, %(checks)s::bigint[]) + 1
        ]
    ) IS NOT TRUE)
    AND (ads.first_shown >= %(began_before)s::timestamptz) IS NOT TRUE
    AND (%(ads)s::text[] IS NULL OR ads.creative_id = ANY(%(ads)s))
    AND (ads.last_shown < %(period_start)s::timestamptz) IS NOT TRUE
    AND (ads.first_shown > %(period_end)s::timestamptz) IS NOT TRUE
    AND (%(platform)s::text IS NULL OR %(platform)s::text = ANY(said.platforms))
"""

_CSV_CELLS = ", ".join(column.cell or column.source for column in COLUMNS)
_JSON_FIELDS = ", ".join(f"{column.source} AS {column.name}" for column in COLUMNS)

# The sorting subquery returns each column that `COLUMNS` uses under an alias such as "ads.format".
_COLUMN_PATTERN = re.compile(r"\b(?:ads|said|page|payer)\.\w+")
_SORTED_COLUMNS = ", ".join(
    f'{name} AS "{name}"'
    for name in dict.fromkeys(_COLUMN_PATTERN.findall(f"{_CSV_CELLS} {_JSON_FIELDS}"))
)


def _use_aliases(expressions: str) -> str:
    return _COLUMN_PATTERN.sub(r'"\g<0>"', expressions)


# One row per exported ad. Dates and links are formatted after the sort, so that the sort writes
# less and formatting overlaps with the download. Advertisers are joined before the sort, where
# PostgreSQL expects them to repeat and so caches their cells.
_ROWS_SQL = f"""
FROM (
    SELECT {_SORTED_COLUMNS} FROM ads
    LEFT JOIN LATERAL (
        SELECT name, {_escape_sql("name")} AS name_cell, legal_name,
            {_escape_sql("legal_name")} AS legal_cell, verified
        FROM advertisers
        WHERE advertiser_id = ads.advertiser_id
        OFFSET 0
    ) payer ON true
    {_FILTER_SQL}
    ORDER BY ads.domain, ads.last_shown DESC NULLS LAST, ads.advertiser_id, ads.creative_id
) ads
"""  # noqa: S608 -- our own names

_COUNT_GAPS = f"""
SELECT count(*), count(*) FILTER (WHERE %(asked)s::text = ANY(said.platforms || said.looked_up)),
    count(*) FILTER (WHERE ads.first_shown IS NULL OR ads.last_shown IS NULL)
FROM ads
{_FILTER_SQL}
""".encode()  # noqa: S608 -- our own names

_COPY_BY_FORMAT = {
    FileFormat.CSV: f"COPY (SELECT {_use_aliases(_CSV_CELLS)} {_ROWS_SQL}) TO STDOUT (FORMAT csv)",
    # JSON contains neither of these control characters, so no line is quoted.
    FileFormat.JSONL: f"""
        COPY (SELECT row_to_json(ad) FROM (SELECT {_use_aliases(_JSON_FIELDS)} {_ROWS_SQL}) ad)
        TO STDOUT (FORMAT csv, DELIMITER E'\\x01', QUOTE E'\\x02')
    """,  # noqa: S608 -- our own names
}


def format_cell(cell: object) -> str | None:
    """Format a value for a CSV cell. Booleans become `true` and `false`, as in JSON."""
    if cell is None:
        return None
    return str(cell).lower() if isinstance(cell, bool) else str(cell)


def escape_csv_cell(cell: object) -> object:
    """Escape a CSV cell so that no spreadsheet runs it as a formula: `=1+1` becomes `'=1+1`."""
    return re.sub(_FORMULA_PATTERN, "'", cell) if isinstance(cell, str) else cell


def export_ads(
    engine: Engine, selection: ExportSelection, file_format: FileFormat
) -> Iterator[bytes]:
    """Yield the file in chunks. Raises: DatabaseUnavailable, Unavailable."""
    return spooled(_stream_chunks(engine, selection, file_format))


def export_gaps(engine: Engine, selection: ExportSelection) -> ExportGaps:
    """Count how many selected ads have the data that period and platform filters need."""
    with _export_cursor(engine, selection) as (cursor, parameters):
        parameters |= {"platform": None, "asked": selection.platform}
        return ExportGaps(*cursor.execute(_COUNT_GAPS, parameters).fetchone())


def _stream_chunks(
    engine: Engine, selection: ExportSelection, file_format: FileFormat
) -> Generator[bytes]:
    """Yield the file. The header waits for the first rows, so a failed query starts no file."""
    names = ",".join(column.name for column in COLUMNS).encode() + b"\n"
    header = names if file_format is FileFormat.CSV else b""
    with (
        _export_cursor(engine, selection) as (cursor, parameters),
        cursor.copy(_COPY_BY_FORMAT[file_format].encode(), parameters) as rows,
    ):
        lines = iter(rows)
        batches = iter(lambda: b"".join(islice(lines, LINES_PER_BATCH)), b"")
        yield header + next(batches, b"")
        while chunk := b"".join(islice(batches, _BATCHES_PER_CHUNK)):
            yield chunk


@contextmanager
def _export_cursor(
    engine: Engine, selection: ExportSelection
) -> Iterator[tuple[Any, dict[str, object]]]:
    """Yield a cursor with long timeouts, and the parameters of `_FILTER_SQL`."""
    listing = selection.bounds.listing
    parameters: dict[str, object] = {
        "domain": selection.domain and selection.domain.name,
        "advertiser": selection.advertiser_id,
        "format": None if selection.format is None else FORMAT_CODES[selection.format],
        "first_after": selection.bounds.first_after,
        "last_after": selection.bounds.last_after,
        "last_until": selection.bounds.last_until,
        "ads": None if selection.ads is None else list(selection.ads),
        "platform": selection.platform,
        "site": selection.site,
        "period_start": selection.period.start,
        "period_end": selection.period.end,
        "checks": listing and list(listing.checks),
        "reaches": listing and list(listing.reaches),
        "vanished": listing and list(listing.vanished),
        "began_before": listing and listing.began_before,
    }
    with (
        snapshot(engine) as connection,
        driver(connection) as raw,
        extended_timeout(raw),
        raw.cursor() as cursor,
    ):
        cursor.execute(_SET_EXPORT_OPTIONS)
        advertiser = selection.domain and selection.domain.advertiser_id
        if advertiser and not cursor.execute(_SELECT_HAS_ADS, parameters).rowcount:
            parameters |= {"domain": None, "advertiser": advertiser}
        if parameters["domain"]:
            cursor.execute(_DISABLE_INDEX_SCANS)
        yield cursor, parameters
