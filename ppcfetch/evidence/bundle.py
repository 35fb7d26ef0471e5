"""Build the evidence ZIP: an advertiser's stored ads as HTML pages, CSV files and pictures.

Users download this file to document misuse of a brand; `ppcfetch evidence` writes it too. It is
streamed from a single database snapshot, so that all its parts are consistent.
"""

from collections import Counter
from collections.abc import Generator, Iterator
from contextlib import closing
from functools import cache, partial
from importlib.metadata import version
from math import ceil
from tempfile import gettempdir

import jinja2
from sqlalchemy import Connection, Engine

from ppcfetch.archive.content import TextOrigin
from ppcfetch.archive.only_country import country_note
from ppcfetch.archive.postgres.country import read_only_country
from ppcfetch.catalogue.views import ContentState
from ppcfetch.catalogue.words import AD_KIND_LABELS, count_ads, describe_first_day
from ppcfetch.errors import Unavailable
from ppcfetch.evidence.record import AdRecord, DomainAttribution, picture_file
from ppcfetch.evidence.stored import (
    BrandAds,
    EvidenceSubject,
    read_pictures,
    read_records,
    read_subject,
)
from ppcfetch.evidence.tables import CsvTable, ad_row, earlier_row
from ppcfetch.evidence.zip_stream import Member, ZipStream, scratch_file
from ppcfetch.formatting import country, day, format_moment, number, sanitise_text, shown_day
from ppcfetch.infrastructure.database.driver import driver, extended_timeout
from ppcfetch.infrastructure.database.snapshot import snapshot

ADS_PER_PAGE = 100
# An export may be large: allow slow statements, and plan cursors for reading every row.
_CONFIGURE_TRANSACTION = b"""
SET LOCAL statement_timeout = '30min'; SET LOCAL plan_cache_mode = force_custom_plan;
SET LOCAL cursor_tuple_fraction = 1
"""


def write_evidence(
    engine: Engine,
    advertiser_id: str,
    creative_id: str | None = None,
    *,
    archive: str,
    invented: bool,
    choice: BrandAds | None = None,
) -> Generator[bytes]:
    """Yield the bytes of the ZIP for an advertiser's ads, in chunks.

    `creative_id` limits the export to one ad, and `choice` to the ads that use a brand. `archive`
    is the base URL for links to Google's ad archive. `invented` labels the ads as emulator data.
    The generator holds a database connection, so wrap it in `spooled` for a slow client.

    Raises: NotFound before the first chunk; DatabaseUnavailable, Unavailable.
    """
    with snapshot(engine) as connection, driver(connection) as raw, extended_timeout(raw):
        raw.execute(_CONFIGURE_TRANSACTION, prepare=False)
        subject = read_subject(connection, advertiser_id, creative_id, choice)
        try:
            with closing(ZipStream(subject.read_at)) as zip_stream:
                yield from _write_ads(
                    zip_stream, connection, subject, archive=archive, invented=invented
                )
                with closing(read_pictures(connection, subject)) as pictures:
                    for digest, body in pictures:
                        yield from zip_stream.add_file(picture_file(digest), body)
                yield from zip_stream.finish()
        except OSError as error:
            raise Unavailable(f"{gettempdir()} cannot be written: {error.strerror}") from error


def _write_ads(
    zip_stream: ZipStream,
    connection: Connection,
    subject: EvidenceSubject,
    *,
    archive: str,
    invented: bool,
) -> Iterator[bytes]:
    """Yield the HTML pages, then the CSV files. Page 1 is rendered last, as it shows totals."""
    render = partial(
        _page_template().render,
        subject=subject,
        archive=archive,
        invented=invented,
        country_note=country_note(read_only_country(connection)),
        pages=ceil(subject.ads / ADS_PER_PAGE),
    )
    csv_row = partial(
        ad_row,
        name=subject.name,
        archive=archive,
        legal_name=subject.legal_name,
        is_verified=subject.is_verified,
    )
    totals: Counter[str] = Counter()
    first_page: list[AdRecord] = []
    with (
        scratch_file() as ads_file,
        scratch_file() as versions_file,
        closing(read_records(connection, subject, ADS_PER_PAGE)) as batches,
    ):
        ads_csv = CsvTable(Member("ads.csv", ads_file))
        versions_csv = CsvTable(Member("earlier.csv", versions_file))
        for page, records in enumerate(batches, 1):
            for record in records:
                totals.update(_categories(record))
                ads_csv.add(csv_row(record, page=_page_path(page)))
                for past_version in record.earlier:
                    versions_csv.add(earlier_row(record, past_version))
            if page == 1:
                first_page = records
            else:
                html = render(page=page, records=records, root="../")
                yield from zip_stream.add_file(_page_path(page), html)
        index_html = render(page=1, records=first_page, root="", totals=totals)
        yield from zip_stream.add_file(_page_path(1), index_html)
        yield from zip_stream.add(ads_csv.member)
        if versions_csv.member.size:
            yield from zip_stream.add(versions_csv.member)


def _categories(record: AdRecord) -> list[str]:
    """Return the categories under which the index page counts this ad."""
    content, is_unread = record.content, record.state is ContentState.WAITING
    conditions = {
        "exact": content.source is TextOrigin.SCRIPT,
        "transcribed": content.source is TextOrigin.PICTURE,
        "picture": content.picture,
        "pruned": content.is_pruned,
        "unread": is_unread,
        "empty": not (is_unread or content.has_words or content.picture or content.is_pruned),
        "countries": record.countries,
        "named": record.origin is DomainAttribution.AD,  # Only the ad itself names its domain.
        "earlier": record.earlier,
    }
    return [name for name, applies in conditions.items() if applies]


def _page_path(page: int) -> str:
    return "index.html" if page == 1 else f"pages/{page}.html"


@cache
def _page_template() -> jinja2.Template:
    environment = jinja2.Environment(
        loader=jinja2.PackageLoader("ppcfetch.evidence"),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.globals.update(
        count_ads=count_ads,
        country=country,
        day=day,
        first_day=describe_first_day,
        kinds=AD_KIND_LABELS,
        moment=format_moment,
        number=number,
        path=_page_path,
        release=version("ppcfetch"),
        shown_day=shown_day,
        visible=lambda words: sanitise_text(" ".join(words.split()), 100_000),
    )
    return environment.get_template("page.html")
