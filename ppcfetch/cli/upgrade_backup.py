"""Make sure that there is a backup before a breaking upgrade.

The old release cannot use the schema after such an upgrade, but can restore the backup.
`ppcfetch up` saves one in the data folder, and `deploy/server.sh` does the same for a server.
`ppcfetch db upgrade` has no safe place for the file, so it asks the operator for a backup.
"""

from datetime import datetime, timedelta
from pathlib import Path

import click

from ppcfetch.cli.files import new_file
from ppcfetch.errors import PpcFetchError
from ppcfetch.formatting import duration
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.operations.upkeep import read_backup_age

_PREFIX = "before-upgrade-"
_MAX_BACKUP_AGE = timedelta(days=1)


def require_backup_before_upgrade(url: str) -> None:
    """Raise PpcFetchError if the pending upgrade is a breaking one, and no backup is recent."""
    if not migrate.is_breaking_upgrade(migrate.revision(url)):
        return
    with translate_db_errors(), maintenance_engine(url).connect() as connection:
        age = read_backup_age(connection)
    if age is None:
        problem = "no backup is on record"
    elif age > _MAX_BACKUP_AGE:
        problem = f"the last backup is {duration(age)} old"
    else:
        return
    raise PpcFetchError(
        f"nothing was upgraded: this breaking upgrade needs a backup from the last day, and"
        f" {problem}. Stop the site and the workers, run `ppcfetch backup FILE`, and try again."
        " With Docker Compose, run `deploy/compose backup FILE` on the host instead. If something"
        " else saves PostgreSQL, set PPCFETCH_BACKUP_DAYS=0. See docs/upgrade.md."
    )


def back_up_before_upgrade(url: str, folder: Path, now: datetime) -> None:
    """Write a backup to a new file in `folder` if the pending upgrade is a breaking one.

    The caller must hold the folder's lock. The backup is not recorded in the database, because the
    alarm `backup_fails` would then expect regular backups of the demo, which gets none.
    Raises: PpcFetchError if the backup fails, in which case the schema must not be upgraded.
    """
    if not migrate.is_breaking_upgrade(migrate.revision(url)):
        return
    click.echo("The old release cannot use the new schema. Saving a backup first …")
    file = _unused_path(folder, now)
    try:
        # Ctrl-C kills this process outright, which leaves the temporary file of `new_file` behind.
        for unfinished in folder.glob(f"{_PREFIX}*.backup.*.part"):
            unfinished.unlink()
        with new_file(file) as out:
            back_up(url, out)
    except OSError as error:
        raise PpcFetchError(
            f"nothing was upgraded, because {file} cannot be written: {error.strerror}"
        ) from None
    click.echo(f"The backup is {file}\ndocs/upgrade.md says how to return to it.")


def _unused_path(folder: Path, moment: datetime) -> Path:
    while (file := folder / f"{_PREFIX}{moment:%Y%m%d-%H%M%S}.backup").exists():
        moment += timedelta(seconds=1)
    return file
