"""Backups that earlier versions wrote, with rows in every table, open whole or not at all."""

import gzip
import json
from io import BytesIO
from pathlib import Path
from random import Random

import psycopg
import pytest
from click.testing import CliRunner

from ppcfetch.ad_content.request import fill_preview_slots
from ppcfetch.cli import entry
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import restore, verify
from tests.support.servers.embedded import libpq
from tests.support.site import open_test_site

FILE = Path(__file__).with_name("0.2.0.backup")
WHOLE = FILE.read_bytes()
RECOUNTED = {"ad_days"}
"""Counters that migrations compute again from the ads."""
ENDED = {"sessions", "password_links", "workers"}
"""Tables that a restore empties."""
DROPPED_TABLES = ("domain_days", "new_wordings")
DROPPED = {
    "jobs": (
        *("domain", "format", "first_day", "last_day", "incarnation", "cursor", "mark", "oldest"),
        *("until", "newest", "fresh", "parent_id", "asker"),
    ),
    "page_log": ("incarnation",),
    "turns": ("incarnation",),
    "quota": ("was_automatic",),
    "report_choices": ("draft",),
}
"""What only older processes used. Earlier migrations have moved what users had stored there."""
AS_BEFORE = {"checkpoint": "checkpoint - 'reading' - 'rereading' - 'read_at'"}
"""Columns without what migration 0085 adds to them."""
RENEWED = {
    "facts": {"value"},
    "jobs": {"task"},
    "visits": {"before"},
    "domain_advertisers": {"away_since"},
    "ad_content": {"to_transcribe", "countries", "read_at", "named_domain", "search"},
}
"""Columns that get new values on purpose."""


def tables(content):
    """Yield the name, the columns and the rows of each table in the file."""
    *parts, _ = gzip.decompress(content).decode().partition("\n")[2].split("\n\\.\n")
    for part in parts:
        head, *rows = part.split("\n")
        about = json.loads(head)
        yield about["table"], about["columns"].split(", "), rows


def values(name, columns, rows):
    ignored = {*RENEWED.get(name, ()), *DROPPED.get(name, ())}
    kept = [place for place, column in enumerate(columns) if column not in ignored]
    return {tuple(row.split("\t")[place] for place in kept) for row in rows}


def flipped(seed):
    chance, damaged = Random(seed), bytearray(WHOLE)
    damaged[chance.randrange(10, len(damaged))] ^= 1 << chance.randrange(8)
    return bytes(damaged)


def assert_every_row_is_stored(connection, content, *, but, empty=(), hidden=""):
    """`hidden` is a name that an operator has hidden, and that the upgrade erases in reports."""
    header = json.loads(gzip.decompress(content).partition(b"\n")[0])
    as_before = AS_BEFORE if header["revision"] < "0085" else {}
    for name, columns, written in tables(content):
        is_erased = hidden and name in {"reports", "report_choices"}
        rows = [one.replace(hidden, "[…]") for one in written] if is_erased else written
        assert rows or name in empty, name
        if name not in {*but, *ENDED, *DROPPED_TABLES}:
            kept = [column for column in columns if column not in DROPPED.get(name, ())]
            query = f"SELECT {', '.join(as_before.get(one, one) for one in kept)} FROM {name}"  # noqa: S608 - our own
            with connection.cursor().copy(f"COPY ({query}) TO STDOUT") as copy:
                stored = [bytes(row).decode()[:-1] for row in copy]
            assert values(name, columns, rows) - values(name, kept, stored) == set(), name


def test_every_row_is_restored_and_shown(empty_database_url, redis_url):
    restore(empty_database_url, BytesIO(WHOLE))

    with psycopg.connect(libpq(empty_database_url)) as connection:
        assert_every_row_is_stored(connection, WHOLE, but=RECOUNTED)
        counted = "SELECT sum(started), sum(ended) FROM ad_days WHERE advertiser_id = ''"
        assert connection.execute(counted).fetchone() == (27, 27)
    with open_test_site(empty_database_url, redis_url) as site:
        assert site.visitor().get("/domains/ads-24.example").status_code == 200
        assert site.visitor().get("/domains/ads-24.example/ads.jsonl").text.count("\n") == 24
        assert fill_preview_slots(site.engine) > 0, "ads that the release did not read get a job"


@pytest.mark.proof
def test_a_file_is_verified_without_a_database(tmp_path):
    runner = CliRunner(env={"PPCFETCH_DATA_DIR": str(tmp_path)})

    result = runner.invoke(entry, ["restore", "--check", str(FILE)])

    assert (result.exit_code, list(tmp_path.iterdir())) == (0, [])
    assert "intact: 191 rows" in result.stdout
    for seed in range(40):
        with pytest.raises(PpcFetchError, match="damaged"):
            verify(BytesIO(flipped(seed)))


@pytest.mark.proof
def test_a_damaged_file_leaves_the_database_empty(empty_database_url):
    lines = gzip.decompress(WHOLE)
    plausible = gzip.compress(lines.replace(b"moving", b"mowing"), 1)[:-8] + WHOLE[-8:]
    unreadable = gzip.compress(lines.replace(b"2026-12-01", b"2026-13-01"), 1)

    for damaged in (plausible, unreadable, flipped(1)):
        with pytest.raises(PpcFetchError, match=r"^the backup is incomplete or damaged"):
            restore(empty_database_url, BytesIO(damaged))
        assert migrate.revision(empty_database_url) is None
