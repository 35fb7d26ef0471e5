"""What `doctor` says about keeping an installation: its last backup, and its address."""

from collections.abc import Iterator
from datetime import timedelta
from urllib.parse import urlsplit

from sqlalchemy import Connection, text

from ppcfetch.database.engine import maintenance_engine, translated
from ppcfetch.operations.servers import Finding, good, warn
from ppcfetch.words import duration

_OVERDUE = timedelta(days=2)
"""A nightly backup that is so old has been missed."""

_NOTE_BACKUP = text("""
INSERT INTO facts (name, value) VALUES ('last backup', CAST(clock_timestamp() AS text))
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")
_BACKUP_AGE = text("""
SELECT greatest(clock_timestamp() - CAST(value AS timestamptz), '0')
FROM facts WHERE name = 'last backup'
""")


def note_backup(url: str) -> None:
    """Record that a backup has just been completed. Raises: DatabaseUnavailable."""
    with translated(), maintenance_engine(url).begin() as connection:
        connection.execute(_NOTE_BACKUP)


def read_backup_age(connection: Connection) -> timedelta | None:
    """Return the time since `ppcfetch backup` last completed; None if it never has."""
    age: timedelta | None = connection.scalar(_BACKUP_AGE)
    return age


def findings_of_upkeep(
    backup_age: timedelta | None, address: str, *, is_demo: bool
) -> Iterator[Finding]:
    """Judge the last backup and the address that people open. Invented ads need no backup."""
    advice = "schedule `ppcfetch backup` (docs/servers.md), unless something else saves PostgreSQL"
    if backup_age is not None:
        found = f"the last one was made {duration(backup_age)} ago"
        yield good("backup", found) if backup_age < _OVERDUE else warn("backup", found, advice)
    elif not is_demo:
        yield warn("backup", "none has been made", advice)
    parts = urlsplit(address)
    if (parts.hostname or "").startswith("ads.") or "ads" in parts.path.split("/"):
        yield warn(
            "address",
            f"ad blockers may block the styles and scripts of {address}; then no check starts",
            "use a name and a path without `ads`, such as https://ppc.agency.example",
        )
