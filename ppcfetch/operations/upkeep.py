"""Record backup results, and diagnose backups, restores and the site's URL.

`ppcfetch backup`, `db record-backup` and the automatic backups of `ppcfetch up` record a backup's
result in `facts`, a key-value table. `doctor`, `db upgrade` and the `backup_fails` alarm read it.

The operator's own backups and the automatic ones go to different places. So each kind has its own
record of a failure, which only a success of that kind clears.
"""

from collections.abc import Iterator
from datetime import timedelta
from urllib.parse import urlsplit

from sqlalchemy import Connection

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.formatting import duration, sanitise_text
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, read_fact, write_fact
from ppcfetch.infrastructure.database.restored import read_restore_notice
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.servers import Diagnosis, good, warn

_MAX_BACKUP_AGE = timedelta(days=2)
"""If the last backup is this old, a nightly run has been missed."""
_MAX_ERROR_LENGTH = 200

# The facts that hold the error of a failed backup.
_FAILED_BACKUP = "failed backup"
_FAILED_AUTOMATIC_BACKUP = "failed automatic backup"


def record_backup(url: str) -> None:
    """Record that the operator's backup has just been completed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        delete_fact(connection, _FAILED_BACKUP)
        _record_backup_time(connection)


def record_failed_backup(url: str, error: str) -> None:
    """Record why the operator's backup has failed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        write_fact(connection, _FAILED_BACKUP, sanitise_text(error, _MAX_ERROR_LENGTH))


def record_automatic_backup(url: str) -> None:
    """Record that an automatic backup has just been completed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        delete_fact(connection, _FAILED_AUTOMATIC_BACKUP)
        _record_backup_time(connection)


def record_failed_automatic_backup(url: str, error: str) -> None:
    """Record why an automatic backup has failed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        write_fact(connection, _FAILED_AUTOMATIC_BACKUP, sanitise_text(error, _MAX_ERROR_LENGTH))


def _record_backup_time(connection: Connection) -> None:
    now = run_sql(connection, t"SELECT CAST(clock_timestamp() AS text)").scalar_one()
    write_fact(connection, "last backup", now)


def read_failed_backup(connection: Connection) -> str | None:
    """Describe the failure of the operator's latest backup; None if it did not fail."""
    error = read_fact(connection, _FAILED_BACKUP)
    if error is None:
        return None
    return _describe_problem(f"the latest backup failed ({error})", read_backup_age(connection))


def read_failed_automatic_backup(connection: Connection) -> str | None:
    """Describe the failure of the latest automatic backup; None if it did not fail."""
    error = read_fact(connection, _FAILED_AUTOMATIC_BACKUP)
    if error is None:
        return None
    return _describe_problem(
        f"the automatic backup failed ({error})",
        read_backup_age(connection),
        remedy="remove the cause and wait an hour for the next try",
    )


def read_overdue_backup(connection: Connection, overdue: timedelta) -> str | None:
    """Describe a last backup that is `overdue`, or real ads that have had none for that long."""
    age = read_backup_age(connection)
    if age is not None and age >= overdue:
        return _describe_problem("a backup is overdue", age)
    if age is None and has_real_check(connection, older_than=overdue):
        problem = f"the site has had real ads for more than {duration(overdue)}"
        return _describe_problem(problem, None)
    return None


def has_real_check(connection: Connection, *, older_than: timedelta = timedelta(0)) -> bool:
    """Return whether the ads are real, and a check ended more than `older_than` ago."""
    select_answer = t"""
        SELECT EXISTS (SELECT FROM facts WHERE name = 'kind of ads' AND value = 'real')
            AND (SELECT min(finished_at) FROM fetches WHERE state <> 'active')
                < now() - CAST({older_than} AS interval)
    """
    return bool(run_sql(connection, select_answer).scalar())


def _describe_problem(
    problem: str, age: timedelta | None, remedy: str = "make a backup as docs/backup.md says"
) -> str:
    if age is None:
        last = "no backup is on record"
    else:
        last = f"the last good one is {duration(age)} old"
    return (
        f"{problem}, and {last}; {remedy}, or set PPCFETCH_BACKUP_DAYS=0 if something else saves"
        " PostgreSQL"
    )


def read_backup_age(connection: Connection) -> timedelta | None:
    """Return the time since the last recorded backup; None if there is none."""
    select_age = t"""
        SELECT greatest(clock_timestamp() - CAST(value AS timestamptz), '0')
        FROM facts WHERE name = 'last backup'
    """
    age: timedelta | None = run_sql(connection, select_age).scalar()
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
        advice = " ".join((notice.request, *notice.checklist, notice.last_step))
        warnings.append(warn("restore", summary, advice))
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
    advice = (
        "`make run` makes a daily backup once a check has ended; elsewhere, schedule a nightly"
        " backup (docs/backup.md), unless something else saves PostgreSQL"
    )
    if not overdue:
        yield good("backup", "not watched, because PPCFETCH_BACKUP_DAYS is 0")
    elif backup_age is not None:
        summary = f"the last one was made {duration(backup_age)} ago"
        if backup_age < overdue:
            yield good("backup", summary)
        else:
            yield warn("backup", summary, advice)
    elif not is_demo:
        yield warn("backup", "none has been made", advice)

    url = urlsplit(address)
    has_ads_in_host = (url.hostname or "").startswith("ads.")
    has_ads_in_path = "ads" in url.path.split("/")
    if has_ads_in_host or has_ads_in_path:
        yield warn(
            "address",
            f"ad blockers may block the styles and scripts of {address}; then no check starts",
            "use a name and a path without `ads`, such as https://ppc.agency.example",
        )
