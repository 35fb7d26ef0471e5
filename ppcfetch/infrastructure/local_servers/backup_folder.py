"""Name and find the automatic backups that `ppcfetch up` keeps in the data folder.

`cli.automatic_backups` writes them. A file's name holds the time of its backup in UTC, as in
`backups/automatic-20270108-150000.backup`.
"""

import re
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

PREFIX = "automatic-"
_NAME_PATTERN = re.compile(rf"{PREFIX}(\d{{8}})-(\d{{6}})\.backup")


@dataclass(frozen=True, slots=True)
class AutomaticBackup:
    """A file with the name of an automatic backup. It may be damaged, or of another database."""

    path: Path
    made_at: datetime


def backup_folder(data_dir: Path) -> Path:
    """Return the folder of the automatic backups, which may not exist yet."""
    return data_dir.absolute() / "backups"


def backup_path(folder: Path, made_at: datetime) -> Path:
    """Return the path for a backup that is made at this time."""
    return folder / f"{PREFIX}{made_at.astimezone(UTC):%Y%m%d-%H%M%S}.backup"


def list_backups(folder: Path) -> list[AutomaticBackup]:
    """Return the automatic backups in a folder, newest first; none if it cannot be read."""
    backups = []
    for path in sorted(folder.glob(f"{PREFIX}*"), reverse=True):
        name = _NAME_PATTERN.fullmatch(path.name)
        if name and path.is_file():
            with suppress(ValueError):  # The digits are no date, so the name is not ours.
                made_at = datetime.fromisoformat(f"{name[1]}T{name[2]}Z")
                backups.append(AutomaticBackup(path, made_at))
    return backups
