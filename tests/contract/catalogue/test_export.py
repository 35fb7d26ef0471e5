"""Files of ads, on the real database."""

import csv
import io
import json
from collections.abc import Generator, Mapping
from datetime import timedelta

import pytest
from sqlalchemy import Engine, text

from ppcfetch.archive.ad import AdFormat
from ppcfetch.catalogue.export import COLUMNS, ExportSelection, FileFormat, export_ads
from ppcfetch.catalogue.figures import Bounds
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.errors import DatabaseUnavailable
from ppcfetch.infrastructure.database.spool import spooled
from tests.contract.pages_rig import NOON, ad, fetched

SHOES, BOOTS = DomainName("shoes.example"), DomainName("boots.example")
DAY = timedelta(days=1)
WORDS = '=HYPERLINK("https://evil.example") says “hi”,\r\nand more'


def exported(
    engine: Engine, chosen: ExportSelection, file_format: FileFormat
) -> list[Mapping[str, object]]:
    """Return the rows of a file."""
    written = b"".join(export_ads(engine, chosen, file_format)).decode()
    if file_format is FileFormat.CSV:
        return list(csv.DictReader(io.StringIO(written, newline="")))
    return [json.loads(line) for line in written.splitlines()]


def store(engine: Engine) -> None:
    """Store eleven ads of two domains; the first of them has words."""
    formats = [AdFormat.TEXT, AdFormat.VIDEO]
    ads = [ad(number, format=formats[number % 2]) for number in range(9)]
    fetched(engine, *ads)
    fetched(engine, ad(1, advertiser_name="+49 30 Boots", last_shown=None), domain=BOOTS.name)
    fetched(engine, ad(2, advertiser_id="AR02"), domain=BOOTS.name)
    with engine.begin() as connection:
        connection.execute(
            text(
                "INSERT INTO ad_content (domain, advertiser_id, creative_id, headline, countries)"
                " VALUES ('shoes.example', 'AR01', 'CR0000', :words, '{US,DE}')"
            ),
            {"words": WORDS},
        )


@pytest.mark.proof
def test_a_reader_who_stops_frees_the_connection_and_a_failed_query_begins_no_file(
    engine: Engine,
) -> None:
    store(engine)
    parts = export_ads(engine, ExportSelection(), FileFormat.CSV)

    assert next(parts).startswith(b"domain,")
    assert isinstance(parts, Generator)
    parts.close()

    assert "Current Checked out connections: 0" in engine.pool.status()
    with engine.begin() as connection:
        connection.execute(text("ALTER TABLE ad_content RENAME TO moved"))
    broken = export_ads(engine, ExportSelection(), FileFormat.CSV)
    with pytest.raises(DatabaseUnavailable, match="ad_content"):
        next(broken)


def test_an_error_halfway_arrives_after_what_came_before_it() -> None:
    def parts() -> Generator[bytes]:
        yield b"rows"
        raise DatabaseUnavailable("gone")

    file = spooled(parts())

    assert next(file) == b"rows"
    with pytest.raises(DatabaseUnavailable, match="gone"):
        next(file)


@pytest.mark.proof
def test_a_file_has_each_chosen_ad_once(engine: Engine) -> None:
    store(engine)
    choices = [
        (ExportSelection(), 11),
        (ExportSelection(SHOES), 9),
        (ExportSelection(BOOTS, advertiser_id="AR02"), 1),
        (ExportSelection(SHOES, format=AdFormat.VIDEO), 4),
        (ExportSelection(DomainName("new.example")), 0),
        (ExportSelection(bounds=Bounds(last_after=NOON - DAY)), 10),
        (ExportSelection(bounds=Bounds(last_until=NOON - DAY)), 1),
        (ExportSelection(bounds=Bounds(first_after=NOON)), 0),
        (ExportSelection(SHOES, ads=["CR0003", "CR0004", "CR9999"]), 2),
    ]

    for chosen, count in choices:
        for file_format in FileFormat:
            found = exported(engine, chosen, file_format)

            keys = {(row["domain"], row["advertiser_id"], row["ad_id"]) for row in found}
            assert (len(found), len(keys)) == (count, count), (chosen, file_format)


@pytest.mark.proof
def test_the_words_of_ads_arrive_unchanged_but_never_as_a_formula(engine: Engine) -> None:
    store(engine)

    (sheet, *_), (record, *_) = (
        exported(engine, ExportSelection(SHOES), kind) for kind in FileFormat
    )
    (*_, boots) = exported(engine, ExportSelection(BOOTS), FileFormat.CSV)

    assert list(sheet) == list(record) == [column.name for column in COLUMNS]
    assert (record["headline"], sheet["headline"]) == (WORDS, f"'{WORDS}")
    assert (sheet["countries"], sheet["format"], sheet["days_shown"]) == ("US DE", "text", "5")
    assert (sheet["last_shown"], boots["last_shown"]) == (f"{NOON:%Y-%m-%d}", "")
    assert boots["advertiser"] == "'+49 30 Boots"


@pytest.mark.proof
def test_ads_are_written_by_domain_and_newest_first_with_pacific_days(engine):
    store(engine)
    with engine.begin() as connection:
        connection.execute(
            text(
                "UPDATE ads SET last_shown = timestamptz '2026-07-01 06:59Z'"
                " + CAST(right(creative_id, 1) AS int) * interval '1 minute'"
                " WHERE domain = 'shoes.example'"
            )
        )

    for file_format in FileFormat:
        rows = exported(engine, ExportSelection(), file_format)

        assert [row["domain"] for row in rows] == [BOOTS.name] * 2 + [SHOES.name] * 9
        assert [row["ad_id"] for row in rows[2:]] == [f"CR{n:04}" for n in range(8, -1, -1)]
        assert [row["last_shown"] for row in rows[-2:]] == ["2026-07-01", "2026-06-30"]
