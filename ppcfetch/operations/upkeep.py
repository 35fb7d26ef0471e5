"""What `doctor` says about keeping an installation: backups, restores, and its address."""

from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from urllib.parse import urlsplit

from sqlalchemy import Connection, exc, text

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.engine import maintenance_engine, translated
from ppcfetch.infrastructure.database.restored import read_restore_notice
from ppcfetch.operations.servers import Finding, good, warn
from ppcfetch.words import duration, plain

_OVERDUE = timedelta(days=2)
"""A nightly backup that is so old has been missed."""

_NOTE_BACKUP = text("""
WITH mended AS (DELETE FROM facts WHERE name = 'failed backup')
INSERT INTO facts (name, value) VALUES ('last backup', CAST(clock_timestamp() AS text))
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_BACKUP_AGE = text("""
SELECT greatest(clock_timestamp() - CAST(value AS timestamptz), '0')
FROM facts WHERE name = 'last backup'
""")
_NOTE_FAILURE = text("""
INSERT INTO facts (name, value) VALUES ('failed backup', :error)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_FAILURE = text("SELECT value FROM facts WHERE name = 'failed backup'")


def note_backup(url: str) -> None:
    """Record that a backup has just been completed. Raises: DatabaseUnavailable."""
    with translated(), maintenance_engine(url).begin() as connection:
        connection.execute(_NOTE_BACKUP)


def note_failed_backup(url: str, error: str) -> None:
    """Record why a backup has failed, until one succeeds.

    If the database takes no note, as when it is down, the backup becomes overdue instead.
    """
    with suppress(PpcFetchError, exc.DBAPIError), maintenance_engine(url).begin() as connection:
        connection.execute(_NOTE_FAILURE, {"error": plain(error, 200)})


def read_backup_problem(connection: Connection, overdue: timedelta) -> str | None:
    """Return what is wrong with the backups of a site that has made one, and what to do."""
    age = read_backup_age(connection)
    error = None if age is None else connection.scalar(_FAILURE)
    if age is None or (error is None and age < overdue):
        return None
    what = "a backup is overdue" if error is None else f"the latest backup failed ({error})"
    return (
        f"{what}, and the last good one is {duration(age)} old; run `ppcfetch backup`, or set"
        " PPCFETCH_BACKUP_DAYS=0 if something else saves PostgreSQL"
    )


def read_backup_age(connection: Connection) -> timedelta | None:
    """Return the time since `ppcfetch backup` last completed; None if it never has."""
    age: timedelta | None = connection.scalar(_BACKUP_AGE)
    return age


def read_restore_findings(connection: Connection) -> list[Finding]:
    """Return warnings about a drill, and about a restore whose notice nobody has dismissed."""
    findings = []
    if (origin := read_origin(connection)).drill:
        findings.append(
            warn("drill", f"{origin.problem} Nothing is checked or sent.", origin.advice)
        )
    if notice := read_restore_notice(connection):
        found = " ".join((notice.summary, *notice.effects))
        advice = " ".join((notice.request, *notice.checklist))
        findings.append(warn("restore", found, f"{advice} Then run: ppcfetch db dismiss-restore"))
    return findings


def findings_of_upkeep(
    backup_age: timedelta | None, address: str, *, is_demo: bool, overdue: timedelta = _OVERDUE
) -> Iterator[Finding]:
    """Judge the last backup and the address that people open. Invented ads need no backup.

    With an `overdue` of zero, backups are made in another way and are not judged.
    """
    advice = "schedule `ppcfetch backup` (docs/servers.md), unless something else saves PostgreSQL"
    if not overdue:
        yield good("backup", "not watched, because PPCFETCH_BACKUP_DAYS is 0")
    elif backup_age is not None:
        found = f"the last one was made {duration(backup_age)} ago"
        yield good("backup", found) if backup_age < overdue else warn("backup", found, advice)
    elif not is_demo:
        yield warn("backup", "none has been made", advice)
    parts = urlsplit(address)
    if (parts.hostname or "").startswith("ads.") or "ads" in parts.path.split("/"):
        yield warn(
            "address",
            f"ad blockers may block the styles and scripts of {address}; then no check starts",
            "use a name and a path without `ads`, such as https://ppc.agency.example",
        )
