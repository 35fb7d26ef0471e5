"""Stored ads as a file: CSV for spreadsheets, or JSON Lines for programs.

PostgreSQL writes the file as fast as it can, so that a slow reader keeps no connection and no old
snapshot.
"""

import re
from collections.abc import Collection, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import StrEnum
from itertools import islice
from typing import Any

from sqlalchemy import Engine

from ppcfetch.activity.running import Listing
from ppcfetch.archive.ad import AdFormat
from ppcfetch.archive.ad_codes import FORMAT_CODES
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.catalogue.period import Period
from ppcfetch.days import PACIFIC
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.driver import driver, patient
from ppcfetch.infrastructure.database.snapshot import snapshot
from ppcfetch.infrastructure.database.spool import spooled

LINES = 100
"""Joined at once. Joining more takes longer."""
_JOINS = 20
"""In a part of the file. Each part wakes the reader's thread."""
_HAS_ADS = b"SELECT FROM domains WHERE domain = %(domain)s AND ads > 0"
# Days are cast in the session's time zone, since AT TIME ZONE looks the zone up for every value.
_BEGIN = f"""
SET LOCAL statement_timeout = '30min'; SET LOCAL datestyle = 'ISO';
SET LOCAL timezone = '{PACIFIC.key}'; SET LOCAL work_mem = '32MB'
""".encode()
# A domain's ads are sorted anyway. A bitmap scan visits each page once, an index scan once per ad.
_BY_PAGE = b"SET LOCAL enable_indexscan = off"


class FileFormat(StrEnum):
    """How the ads are written."""

    CSV = "csv"
    JSONL = "jsonl"


@dataclass(frozen=True, slots=True)
class Selection:
    """The ads that are exported: all of them, unless a field says otherwise."""

    domain: DomainName | None = None
    """Of an advertiser without ads from its own checks, those of its domains are exported."""
    advertiser_id: str | None = None
    format: AdFormat | None = None
    bounds: Bounds = Bounds()  # noqa: RUF009 - frozen
    ads: Collection[str] | None = None
    """IDs of the archive, if only these are wanted."""
    period: Period = Period()  # noqa: RUF009 - frozen
    platform: str | None = None
    """Only ads that are known to have been shown there."""
    site: str | None = None
    """The address of the site. Without it, the ads have no link."""


@dataclass(frozen=True, slots=True)
class Gaps:
    """The ads that match in everything but the platform."""

    ads: int
    known: int
    """Those of which it is known whether they were shown on the platform."""
    undated: int
    """Those that lack a first or a last day."""


@dataclass(frozen=True, slots=True)
class Column:
    """A column of the file."""

    name: str
    meaning: str
    source: str
    """An SQL expression over the tables of `_ROWS`: `ads`, `said`, `page` and `payer`."""
    cell: str | None = None
    """The same for a CSV file, if its text could begin like a formula or it is no text."""


_FORMULA = r"(?:^|(?<=;))(?=[=+@\t\r-])"
"""The start of text that spreadsheets would run as a formula. An apostrophe keeps it text.

Where a comma separates decimals, a semicolon begins a new cell.
"""
_DOMAIN = "coalesce(%(domain)s::text, ads.domain)"
"""A constant in the export of one domain, so that nothing about it is worked out for each row."""
_IS_LISTED = is_domain_sql(_DOMAIN)


def _safe(source: str) -> str:
    return f"regexp_replace({source}, '{_FORMULA}', '''', 'g')"


def _detail(name: str) -> str:
    return f"page.summary -> '{name}'"


def _spaced(names: str) -> str:
    """Return a JSON list of plain words as a cell."""
    return f"nullif(translate(CAST({names} AS text), '[]\",', ''), 'null')"


COLUMNS = (
    Column(
        "domain",
        "where the ad leads",
        f"CASE WHEN {_IS_LISTED} THEN {_DOMAIN} ELSE said.named_domain END",
    ),
    Column("advertiser_id", "the archive's ID of the advertiser", "ads.advertiser_id"),
    Column("advertiser", "its name", "payer.name", "payer.name_cell"),
    Column("ad_id", "the archive's ID of the ad", "ads.creative_id"),
    Column(
        "format",
        "`text`, `image`, `video` or `unknown`",
        "CASE ads.format "
        + " ".join(f"WHEN {code} THEN '{name.value}'" for name, code in FORMAT_CODES.items())
        + " END",
    ),
    Column(
        "first_shown", "first day it was shown, in Pacific time", "CAST(ads.first_shown AS date)"
    ),
    Column("last_shown", "last day it was shown, in Pacific time", "CAST(ads.last_shown AS date)"),
    Column("days_shown", "number of days on which it was shown", "ads.days_shown"),
    Column("headline", "headline of the ad", "said.headline", _safe("said.headline")),
    Column("description", "its other words", "said.description", _safe("said.description")),
    Column("business", "name that the ad shows", "said.business", _safe("said.business")),
    Column("landing_page", "address behind a click", "said.landing_url", _safe("said.landing_url")),
    Column("language", "language of the ad, such as `en`", "said.language"),
    Column(
        "countries",
        "where it was shown, as far as that was looked up",
        "array_to_string(said.countries, ' ')",
    ),
    Column("video", "its ID on YouTube", "said.video_id", _safe("said.video_id")),
    Column(
        "domain_source",
        "`archive` if the archive lists the ad under `domain`, `ad` if the ad itself names it",
        f"CASE WHEN {_IS_LISTED} THEN 'archive' WHEN said.named_domain IS NOT NULL THEN 'ad' END",
    ),
    Column(
        "platforms",
        "where it is known to have been shown, such as `search`",
        "said.platforms",
        "array_to_string(said.platforms, ' ')",
    ),
    Column(
        "impressions",
        "how often it was shown in each country",
        _detail("impressions"),
        "page.summary ->> 'impressions_text'",
    ),
    *(
        Column(name, meaning, _detail(name), _spaced(_detail(name)))
        for name, meaning in (
            ("audience_included", "by what people were included in its audience"),
            ("audience_excluded", "by what people were excluded from it"),
        )
    ),
    Column("topic", "Google's label of what it is about", "page.summary ->> 'topic'"),
    Column("legal_name", "the advertiser's legal name", "payer.legal_name", "payer.legal_cell"),
    Column(
        "is_verified",
        "whether Google marks the advertiser as verified",
        "payer.verified",
        "CAST(payer.verified AS text)",
    ),
    Column(
        "display_url", "address that the ad shows", "said.display_url", _safe("said.display_url")
    ),
    Column(
        "link",
        "the ad's page on this site",
        "%(site)s::text || '/ads/' || ads.advertiser_id || '/' || ads.creative_id",
    ),
)

# The driver puts the values into the text of these statements, so a condition without a value
# costs nothing.
_MATCHING = f"""
LEFT JOIN ad_content said ON said.domain = ads.domain
    AND said.advertiser_id = ads.advertiser_id AND said.creative_id = ads.creative_id
LEFT JOIN ad_details page
    ON page.advertiser_id = ads.advertiser_id AND page.creative_id = ads.creative_id
WHERE (%(domain)s::text IS NULL AND {_IS_LISTED} OR ads.domain = %(domain)s)
    AND (%(advertiser)s::text IS NULL OR ads.advertiser_id = %(advertiser)s)
    AND (%(format)s::smallint IS NULL OR ads.format = %(format)s)
    AND (%(first_after)s::timestamptz IS NULL OR ads.first_shown > %(first_after)s)
    AND (%(last_after)s::timestamptz IS NULL OR ads.last_shown > %(last_after)s)
    AND (%(last_until)s::timestamptz IS NULL OR (ads.last_shown > %(last_until)s) IS NOT TRUE)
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

# Each stored column that `COLUMNS` mentions passes through the sort under its name in quotes.
_STORED = re.compile(r"\b(?:ads|said|page|payer)\.\w+")
_SORTED = ", ".join(
    f'{name} AS "{name}"' for name in dict.fromkeys(_STORED.findall(f"{_CSV_CELLS} {_JSON_FIELDS}"))
)


def _after_sort(expressions: str) -> str:
    return _STORED.sub(r'"\g<0>"', expressions)


# Rows are sorted as they are stored, and only then get days and links: the sort has less to write,
# and the rest is done while the file is being read. Names are joined before the sort, where
# PostgreSQL expects advertisers to repeat and so remembers the cells of each.
_ROWS = f"""
FROM (
    SELECT {_SORTED} FROM ads
    LEFT JOIN LATERAL (
        SELECT name, {_safe("name")} AS name_cell, legal_name,
            {_safe("legal_name")} AS legal_cell, verified
        FROM advertisers
        WHERE advertiser_id = ads.advertiser_id
        OFFSET 0
    ) payer ON true
    {_MATCHING}
    ORDER BY ads.domain, ads.last_shown DESC NULLS LAST, ads.advertiser_id, ads.creative_id
) ads
"""  # noqa: S608 -- our own names

_GAPS = f"""
SELECT count(*), count(*) FILTER (WHERE %(asked)s::text = ANY(said.platforms || said.looked_up)),
    count(*) FILTER (WHERE ads.first_shown IS NULL OR ads.last_shown IS NULL)
FROM ads
{_MATCHING}
""".encode()  # noqa: S608 -- our own names

_COPY = {
    FileFormat.CSV: f"COPY (SELECT {_after_sort(_CSV_CELLS)} {_ROWS}) TO STDOUT (FORMAT csv)",
    # JSON contains neither of these control characters, so no line is quoted.
    FileFormat.JSONL: f"""
        COPY (SELECT row_to_json(ad) FROM (SELECT {_after_sort(_JSON_FIELDS)} {_ROWS}) ad)
        TO STDOUT (FORMAT csv, DELIMITER E'\\x01', QUOTE E'\\x02')
    """,  # noqa: S608 -- our own names
}


def harmless(cell: object) -> object:
    """Return a cell of a CSV file that no spreadsheet runs as a formula."""
    return re.sub(_FORMULA, "'", cell) if isinstance(cell, str) else cell


def export_ads(engine: Engine, selection: Selection, file_format: FileFormat) -> Iterator[bytes]:
    """Yield the file in parts. Raises: DatabaseUnavailable, Unavailable."""
    return spooled(_copied(engine, selection, file_format))


def export_gaps(engine: Engine, selection: Selection) -> Gaps:
    """Return what the period and the platform of an export cannot tell."""
    with _reading(engine, selection) as (cursor, values):
        values |= {"platform": None, "asked": selection.platform}
        return Gaps(*cursor.execute(_GAPS, values).fetchone())


def _copied(engine: Engine, selection: Selection, file_format: FileFormat) -> Generator[bytes]:
    """Yield the header only with the first rows, so that a query that fails begins no file."""
    names = ",".join(column.name for column in COLUMNS).encode() + b"\n"
    header = names if file_format is FileFormat.CSV else b""
    with (
        _reading(engine, selection) as (cursor, values),
        cursor.copy(_COPY[file_format].encode(), values) as rows,
    ):
        lines = iter(rows)
        joined = iter(lambda: b"".join(islice(lines, LINES)), b"")
        yield header + next(joined, b"")
        while part := b"".join(islice(joined, _JOINS)):
            yield part


@contextmanager
def _reading(engine: Engine, selection: Selection) -> Iterator[tuple[Any, dict[str, object]]]:
    """Yield a cursor that may take long, and the values that `_MATCHING` needs."""
    listing = selection.bounds.listing
    values: dict[str, object] = {
        "domain": selection.domain and selection.domain.name,
        "advertiser": selection.advertiser_id,
        "format": None if selection.format is None else FORMAT_CODES[selection.format],
        "first_after": selection.bounds.first_after,
        "last_after": selection.bounds.last_after,
        "last_until": selection.bounds.last_until,
        "ads": None if selection.ads is None else list(selection.ads),
        "platform": selection.platform,
        "site": selection.site,
        **selection.period.values,
        **(listing.values if listing else dict.fromkeys(Listing().values)),
    }
    with (
        snapshot(engine) as connection,
        driver(connection) as raw,
        patient(raw),
        raw.cursor() as cursor,
    ):
        cursor.execute(_BEGIN)
        advertiser = selection.domain and selection.domain.advertiser_id
        if advertiser and not cursor.execute(_HAS_ADS, values).rowcount:
            values |= {"domain": None, "advertiser": advertiser}
        if values["domain"]:
            cursor.execute(_BY_PAGE)
        yield cursor, values
