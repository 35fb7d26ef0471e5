"""Record backup results, and diagnose backups, restores and the site's URL.

`ppcfetch backup` and `db record-backup` record a backup's result in `facts`, a key-value table.
`ppcfetch doctor` and the `backup_fails` alarm read it.
"""

from collections.abc import Iterator
from datetime import timedelta
from urllib.parse import urlsplit

from sqlalchemy import Connection

from ppcfetch.archive.postgres.origin import read_origin
from ppcfetch.formatting import duration, sanitise_text
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.facts import (
    delete_fact,
    read_fact,
    upsert_fact_sql,
    write_fact,
)
from ppcfetch.infrastructure.database.restored import read_restore_notice
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations.servers import Diagnosis, good, warn

_MAX_BACKUP_AGE = timedelta(days=2)
"""If the last backup is this old, a nightly run has been missed."""


def record_backup(url: str) -> None:
    """Record that a backup has just been completed. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        delete_fact(connection, "failed backup")
        run_sql(connection, upsert_fact_sql(t"'last backup'", t"CAST(clock_timestamp() AS text)"))


def record_failed_backup(url: str, error: str) -> None:
    """Record why a backup has failed, until one succeeds. Raises: DatabaseUnavailable."""
    with translate_db_errors(), maintenance_engine(url).begin() as connection:
        write_fact(connection, "failed backup", sanitise_text(error, 200))


def read_backup_problem(connection: Connection, overdue: timedelta) -> str | None:
    """Describe a failed backup, or a last good one that is `overdue`; None if there is neither."""
    age, error = read_backup_age(connection), read_fact(connection, "failed backup")
    if error is not None:
        return _describe_problem(f"the latest backup failed ({error})", age)
    if age is not None and age >= overdue:
        return _describe_problem("a backup is overdue", age)
    return None


def read_missing_backup(connection: Connection, overdue: timedelta) -> str | None:
    """Describe a site with real ads that has no backup, `overdue` after its first check."""
    has_backup = read_backup_age(connection) is not None
    has_old_real_check = t"""
        SELECT EXISTS (SELECT FROM facts WHERE name = 'kind of ads' AND value = 'real')
            AND coalesce(
                (SELECT min(finished_at) FROM fetches WHERE state <> 'active')
                    < now() - CAST({overdue} AS interval),
                false
            )
    """
    if has_backup or not run_sql(connection, has_old_real_check).scalar():
        return None
    return _describe_problem(f"the site has had real ads for more than {duration(overdue)}", None)


def _describe_problem(problem: str, age: timedelta | None) -> str:
    last = "no backup is on record" if age is None else f"the last good one is {duration(age)} old"
    return (
        f"{problem}, and {last}; make a backup as docs/backup.md says, or set"
        " PPCFETCH_BACKUP_DAYS=0 if something else saves PostgreSQL"
    )


def read_backup_age(connection: Connection) -> timedelta | None:
    """Return the time since the last recorded backup; None if there is none."""
    backup_age_query = t"""
        SELECT greatest(clock_timestamp() - CAST(value AS timestamptz), '0')
        FROM facts WHERE name = 'last backup'
    """
    age: timedelta | None = run_sql(connection, backup_age_query).scalar()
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
    advice = "schedule a nightly backup (docs/backup.md), unless something else saves PostgreSQL"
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
