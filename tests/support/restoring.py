"""Restore a backup for a test that goes on to use the site."""

from io import BytesIO

from ppcfetch.infrastructure.database.backup import Backup, restore
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.infrastructure.database.restored import dismiss_restore_notice


def restore_and_open(url: str, content: bytes) -> Backup:
    """Restore a backup and dismiss its notice, so that users get in and notifications are sent."""
    backup = restore(url, BytesIO(content))
    with maintenance_engine(url).begin() as connection:
        dismiss_restore_notice(connection, lambda *_: None)
    return backup
