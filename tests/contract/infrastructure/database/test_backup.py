"""A backup restores into an empty database, also of a newer release, or says what is wrong."""

import gzip
import subprocess
import sys
from io import BytesIO
from pathlib import Path

import psycopg
import pytest
from click.testing import CliRunner

from ppcfetch.cli import entry
from ppcfetch.errors import ConfigurationError, PpcFetchError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up, restore
from tests.contract.infrastructure.database.test_migrations import ROWS_OF_THE_FIRST_REVISION, epoch
from tests.support.schema import FILE, dump
from tests.support.servers.embedded import libpq

STRANGE = "a\tb\\.\nc\\N 'bücher' \x7f"


def test_a_backup_of_an_older_release_restores_into_this_one(
    database_url: str, empty_database_url: str
) -> None:
    older = database_url
    with psycopg.connect(libpq(older)) as connection:
        connection.execute("DROP SCHEMA public CASCADE")
        connection.execute("CREATE SCHEMA public")
    migrate.upgrade(older, to="0001")
    with psycopg.connect(libpq(older)) as connection:
        connection.execute(ROWS_OF_THE_FIRST_REVISION)
        connection.execute("INSERT INTO advertisers VALUES ('AR1', %s)", [STRANGE])
    file = BytesIO()

    made = back_up(older, file)
    restored = restore(empty_database_url, BytesIO(file.getvalue()))

    assert restored == made
    assert dump(empty_database_url) == FILE.read_text(encoding="utf-8")
    assert epoch(empty_database_url) != epoch(older)
    with psycopg.connect(libpq(empty_database_url)) as connection:
        names = connection.execute("SELECT name FROM advertisers").fetchall()
        jobs = connection.execute("SELECT id, subject, pages FROM jobs").fetchall()
        added = connection.execute(
            "INSERT INTO fetches (domain, reason) VALUES ('xn--bcher-kva.example', 'person')"
            " RETURNING id"
        ).fetchone()
    assert names == [(STRANGE,)]
    assert jobs == [(1, "shop.example", 3)]
    assert added > (10**14,)


OF_OTHERS = """
CREATE TABLE my_notes (id serial, note text);
INSERT INTO my_notes (note) VALUES ('call them');
CREATE VIEW my_ads AS SELECT * FROM ads;
CREATE SCHEMA analyst CREATE TABLE ads (id int) CREATE VIEW newest AS SELECT 1;
CREATE SEQUENCE invoices;
SELECT nextval('invoices');
ALTER TABLE advertisers ADD COLUMN "mine, too" text DEFAULT E'a\\tb\\n';
INSERT INTO advertisers (advertiser_id, name) VALUES ('AR1', 'Shop');
"""


@pytest.mark.proof
def test_what_others_have_added_is_left_out_and_named(database_url, empty_database_url) -> None:
    with psycopg.connect(libpq(database_url)) as connection:
        connection.execute(OF_OTHERS)

    def run(url, *arguments, content=None):
        return CliRunner(env={"PPCFETCH_DATABASE_URL": url}).invoke(entry, arguments, input=content)

    saved = run(database_url, "backup", "-")
    restored = run(empty_database_url, "restore", "-", content=saved.stdout_bytes)

    assert (saved.exit_code, restored.exit_code) == (0, 0)
    assert "create them: my_notes, analyst.ads, analyst.newest, public.my_ads\n" in saved.stderr
    assert 'did not create them: advertisers."mine, too", invoices\n' in restored.stderr
    assert dump(empty_database_url) == FILE.read_text(encoding="utf-8")
    with psycopg.connect(libpq(empty_database_url)) as connection:
        assert connection.execute("SELECT name FROM advertisers").fetchall() == [("Shop",)]


@pytest.mark.proof
def test_what_cannot_be_restored_is_named_and_changes_nothing(
    database_url: str, empty_database_url: str
) -> None:
    file = BytesIO()
    back_up(database_url, file)
    whole = file.getvalue()
    lines = gzip.decompress(whole)
    newer = lines.replace(migrate.head().encode(), b"9999", 1)
    wrong = {
        b"domain\nshop.example\n": "not a gzip file",
        lines: "not a gzip file.* unpacked",
        gzip.compress(b"domain\nshop.example\n"): "not a backup",
        whole[: len(whole) // 2]: "incomplete or damaged",
        gzip.compress(lines[: len(lines) // 2]): "incomplete or damaged",
        gzip.compress(newer): "newer release",
        gzip.compress(lines.partition(b"\n")[0] + b'\n{"sequences": {}, "rows": 0}\n'): "no data",
    }

    for content, why in wrong.items():
        with pytest.raises(PpcFetchError, match=why):
            restore(empty_database_url, BytesIO(content))
        assert migrate.revision(empty_database_url) is None
    with pytest.raises(ConfigurationError, match="not empty"):
        restore(database_url, BytesIO(whole))
    with pytest.raises(ConfigurationError, match="nothing to back up"):
        back_up(empty_database_url, BytesIO())


@pytest.mark.soak
def test_a_full_disk_leaves_the_older_backup(database_url: str, tmp_path: Path) -> None:
    file = tmp_path / "ads.backup"
    file.write_text(older := '{"ppcfetch_backup": 1}')
    program = "import resource as r; r.setrlimit(r.RLIMIT_FSIZE, (100, 100)); from ppcfetch.cli"
    program += " import main; main()"

    tried = subprocess.run(
        [sys.executable, "-c", program, "backup", str(file)],
        # Compiled modules would also be cut off at the limit, and break later programs.
        env={"PPCFETCH_DATABASE_URL": database_url, "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=False,
    )

    assert (tried.returncode, tried.stderr) == (1, f"ppcfetch: {file}: file too large\n")
    assert [one.read_text() for one in tmp_path.iterdir()] == [older]
