"""Back up real ads once a day while `ppcfetch up` runs, and keep the last three backups.

Somebody who runs ppcfetch on a laptop has no nightly job, and Google drops ads after a year. So
`up` runs this module as one of its programs, where a long backup holds nothing else up.

Each backup names the *epoch* of its database: a random ID that is chosen anew by each installation,
restore and `db go-live`. Only backups with the current epoch are counted or deleted. A site that
has lost its data and started empty therefore never deletes the backups of the lost data.
"""

import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import structlog

from ppcfetch.cli.backup_file import UNFINISHED_PREFIX, has_epoch, is_intact, write_backup
from ppcfetch.cli.terminal import prefix_errors
from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure import logs
from ppcfetch.infrastructure.database.engine import maintenance_engine, translate_db_errors
from ppcfetch.infrastructure.database.facts import read_fact
from ppcfetch.infrastructure.database.restored import is_closed_after_restore
from ppcfetch.infrastructure.local_servers import folder as files
from ppcfetch.infrastructure.local_servers.backup_folder import (
    PREFIX,
    backup_folder,
    backup_path,
    list_backups,
)
from ppcfetch.operations.alarms.storage import MIN_FREE_BYTES
from ppcfetch.operations.upkeep import (
    has_real_check,
    record_automatic_backup,
    record_failed_automatic_backup,
)
from ppcfetch.settings import load_settings
from ppcfetch.wiring.addresses import find_addresses

_INTERVAL = timedelta(days=1)
_RETRY_DELAY = timedelta(hours=1)
_KEPT_BACKUPS = 3
_POLL_SECONDS = 30
"""Sleep in short steps, because `time.sleep` does not count the time for which a laptop sleeps."""
# The data folder's own `.gitignore` is never rewritten, and may be older than these backups.
_GIT_IGNORE = f"""\
# ppcfetch's backups hold password hashes, and do not belong in a repository.
/.gitignore
/{PREFIX}*
/{UNFINISHED_PREFIX}*
"""


class AutomaticBackups:
    """The automatic backups of one database in one folder."""

    def __init__(
        self,
        url: str,
        folder: Path,
        *,
        interval: timedelta = _INTERVAL,
        min_free_bytes: int = MIN_FREE_BYTES,
    ) -> None:
        """Store the options. A backup fails rather than leave less than `min_free_bytes` free."""
        self._url = url
        self._folder = folder
        self._interval = interval
        self._min_free_bytes = min_free_bytes
        self._failed_at: datetime | None = None

    def back_up_if_due(self, now: datetime) -> None:
        """Make a backup if one is due, and record its success or failure for the alarm.

        Raises: PpcFetchError if the database cannot be asked, or cannot record a failure.
        """
        if self._failed_at is not None and self._failed_at <= now < self._failed_at + _RETRY_DELAY:
            return
        with translate_db_errors(), maintenance_engine(self._url).connect() as connection:
            # The operator is still repeating what the restore has undone, such as forgetting a
            # domain. A backup would lack those changes, and stay the newest one for a day.
            if is_closed_after_restore(connection):
                return
            epoch = read_fact(connection, "epoch")
            all_backups = list_backups(self._folder)
            own_backups = [backup for backup in all_backups if has_epoch(backup.path, epoch)]
            # The first backup waits for a first check. Otherwise a site that has lost its data
            # would back up its empty database, and somebody might restore that as the newest file.
            # Once begun, backups go on even if all checks are deleted.
            if not own_backups and not has_real_check(connection):
                return
        # A backup from the future does not count, or a clock that was wrong would stop all backups.
        if any(now - self._interval < backup.made_at <= now for backup in own_backups):
            return
        try:
            self._back_up(now)
        except PpcFetchError as failure:
            structlog.get_logger().warning("backup.failed", error=str(failure))
            record_failed_automatic_backup(self._url, str(failure))
            self._failed_at = now

    def _back_up(self, now: datetime) -> None:
        path = backup_path(self._folder, now)
        with prefix_errors(self._folder):
            self._folder.mkdir(mode=0o700, exist_ok=True)
            if not (self._folder / ".gitignore").exists():
                files.write(self._folder / ".gitignore", _GIT_IGNORE)
            summary, size = write_backup(self._url, path, min_free_bytes=self._min_free_bytes)
            record_automatic_backup(self._url)
            structlog.get_logger().info("backup.written", file=str(path), bytes=size)
            self._delete_old_backups(summary.epoch, now)

    def _delete_old_backups(self, epoch: str | None, now: datetime) -> None:
        """Delete all but the newest intact backups of this epoch."""
        from_past = []
        from_future = []  # These were made before the clock was set back.
        for backup in list_backups(self._folder):  # Newest first.
            if not (has_epoch(backup.path, epoch) and is_intact(backup.path)):
                continue
            if backup.made_at > now:
                from_future.append(backup)
            else:
                from_past.append(backup)
        most_valuable_first = from_past + from_future
        for backup in most_valuable_first[_KEPT_BACKUPS:]:
            backup.path.unlink(missing_ok=True)


def _main() -> None:
    settings = load_settings()
    logs.configure(process="backups")
    backups = AutomaticBackups(
        find_addresses(settings).database,
        backup_folder(settings.data_dir),
        interval=min(_INTERVAL, settings.backup_overdue),
    )
    while True:
        try:
            backups.back_up_if_due(datetime.now(UTC))
        except PpcFetchError as error:  # A database that is away has an alarm of its own.
            structlog.get_logger().warning("backup.postponed", error=str(error))
        time.sleep(_POLL_SECONDS)


if __name__ == "__main__":
    _main()
