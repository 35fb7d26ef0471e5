"""Record backup results, and diagnose backups, restores and the site's URL.

`ppcfetch backup` records its result in `facts`, a key-value table. `ppcfetch doctor` and the
`backup_fails` alarm read it.
"""

from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from urllib.parse import urlsplit

from sqlalchemy import Connection, exc, text

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.errors import PpcFetchError
from ppcfetch.formatting import duration, sanitise_text
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.restored import read_restore_notice
from ppcfetch.operations.servers import Diagnosis, good, warn

_MAX_BACKUP_AGE = timedelta(days=2)
"""If the last backup is this old, a nightly run has been missed."""

_RECORD_BACKUP = text("""
WITH cleared AS (DELETE FROM facts WHERE name = 'failed backup')
INSERT INTO facts (name, value) VALUES ('last backup', CAST(clock_timestamp() AS text))
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_SELECT_BACKUP_AGE = text("""
SELECT greatest(clock_timestamp() - CAST(value AS timestamptz), '0')
FROM facts WHERE name = 'last backup'
""")
_RECORD_FAILURE = text("""
INSERT INTO facts (name, value) VALUES ('failed backup', :error)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_SELECT_FAILURE = text("SELECT value FROM facts WHERE name = 'failed backup'")


def record_backup(url: str) -> None:
    """Record that a backup has just been completed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        connection.execute(_RECORD_BACKUP)


def record_failed_backup(url: str, error: str) -> None:
    """Record why a backup has failed, until one succeeds.

    If the database cannot store the error, the backup is reported as overdue later instead.
    """
    with suppress(PpcFetchError, exc.DBAPIError), maintenance_engine(url).begin() as connection:
        connection.execute(_RECORD_FAILURE, {"error": sanitise_text(error, 200)})


def read_backup_problem(connection: Connection, overdue: timedelta) -> str | None:
    """Describe a failed or overdue backup; None if all is well or no backup has ever succeeded."""
    age = read_backup_age(connection)
    if age is None:
        return None
    error = connection.scalar(_SELECT_FAILURE)
    if error is None and age < overdue:
        return None
    problem = "a backup is overdue" if error is None else f"the latest backup failed ({error})"
    return (
        f"{problem}, and the last good one is {duration(age)} old; run `ppcfetch backup`, or set"
        " PPCFETCH_BACKUP_DAYS=0 if something else saves PostgreSQL"
    )


def read_backup_age(connection: Connection) -> timedelta | None:
    """Return the time since `ppcfetch backup` last completed; None if it never has."""
    age: timedelta | None = connection.scalar(_SELECT_BACKUP_AGE)
    return age


def read_restore_findings(connection: Connection) -> list[Diagnosis]:
    """Warn about a drill (restore rehearsal), and about an undismissed notice of a restore."""
    warnings = []
    origin = read_origin(connection)
    if origin.drill:
        summary = f"{origin.problem} Nothing is checked or sent."
        warnings.append(warn("drill", summary, origin.advice))
    if notice := read_restore_notice(connection):
        summary = " ".join((notice.summary, *notice.effects))
        advice = " ".join((notice.request, *notice.checklist))
        warnings.append(warn("restore", summary, f"{advice} Then run: ppcfetch db dismiss-restore"))
    return warnings


def diagnose_upkeep(
    backup_age: timedelta | None,
    address: str,
    *,
    is_demo: bool,
    overdue: timedelta = _MAX_BACKUP_AGE,
) -> Iterator[Diagnosis]:
    """Diagnose the last backup's age, and warn if ad blockers may block the site's URL.

    A demo's invented ads need no backup. An `overdue` of zero means that backups are made in
    another way and are not monitored.
    """
    advice = "schedule `ppcfetch backup` (docs/backup.md), unless something else saves PostgreSQL"
    if not overdue:
        yield good("backup", "not watched, because PPCFETCH_BACKUP_DAYS is 0")
    elif backup_age is not None:
        summary = f"the last one was made {duration(backup_age)} ago"
        yield good("backup", summary) if backup_age < overdue else warn("backup", summary, advice)
    elif not is_demo:
        yield warn("backup", "none has been made", advice)
    url = urlsplit(address)
    if (url.hostname or "").startswith("ads.") or "ads" in url.path.split("/"):
        yield warn(
            "address",
            f"ad blockers may block the styles and scripts of {address}; then no check starts",
            "use a name and a path without `ads`, such as https://ppc.agency.example",
        )
