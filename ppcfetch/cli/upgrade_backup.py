"""Save a backup in the data folder before `ppcfetch up` makes a breaking upgrade.

The old release cannot use the schema after such an upgrade, but can restore this backup.
`deploy/server.sh` does the same for a server.
"""

from datetime import datetime, timedelta
from pathlib import Path

import click

from ppcfetch.cli.files import new_file
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database import migrate
from ppcfetch.infrastructure.database.backup import back_up

_PREFIX = "before-upgrade-"


def back_up_before_upgrade(url: str, folder: Path, now: datetime) -> None:
    """Write a backup to a new file in `folder` if the pending upgrade is a breaking one.

    The caller must hold the folder's lock. The backup is not recorded in the database, because the
    alarm `backup_fails` would then expect regular backups from somebody who has set up none.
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
