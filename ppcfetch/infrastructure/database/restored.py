"""What a database owes people and programs after it has gone back in time.

Two facts record a restore: `restore notice` until an operator dismisses the notice, and `drill`
while the database is a copy that must send nothing and ask no source. `ppcfetch.wiring.drill`
lists what obeys the second.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.infrastructure.database.engine import Engine, translated
from ppcfetch.words import _, duration

Record = Callable[[Connection, str], None]
"""Writes an action with this target to the audit log, in the same transaction."""

_NOTICE, _DRILL = "restore notice", "drill"

_NOW = text("SELECT clock_timestamp()")
_READ = text("SELECT value FROM facts WHERE name = :name")
_REMOVE = text("DELETE FROM facts WHERE name = :name RETURNING value")
_STORE = text("""
INSERT INTO facts (name, value) VALUES (:name, :value)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_END_ACCESS = text("""
WITH signed_out AS (DELETE FROM sessions), unlinked AS (DELETE FROM password_links)
DELETE FROM address_changes WHERE NOT is_done
""")

# Only the clock knows of positions that were given out after a backup, or after an earlier restore
# of the same file. No site gives out 100,000 a second, so none overtakes the clock. Until the year
# 2286 the result has 15 digits, which a double holds exactly.
_ADVANCE_POSITIONS = text("""
SELECT setval('positions', greatest(
    next_position(), CAST(extract(epoch FROM clock_timestamp()) * 100000 AS bigint)
))
""")


@dataclass(frozen=True, slots=True)
class RestoreNotice:
    """When a backup was made and restored, and what an operator has to do about the gap."""

    made_at: datetime
    restored_at: datetime

    @classmethod
    def parse(cls, fact: str | None) -> "RestoreNotice | None":
        """Return the notice that a fact holds; None if there is no such fact."""
        return None if fact is None else msgspec.json.decode(fact, type=cls)

    @property
    def summary(self) -> str:
        """Both times and the backup's age, in sentences."""
        times = _minute(self.made_at), _minute(self.restored_at)
        if self.restored_at < self.made_at:
            return _(
                "A backup of {} was restored on {}, so a clock is wrong. If it is the database’s,"
                " correct it and restore again, or programs may miss news."
            ).format(*times)
        age = duration(self.restored_at - self.made_at)
        return _("A backup of {} was restored on {}, when it was {} old.").format(*times, age)

    @property
    def request(self) -> str:
        """The sentence that introduces the checklist."""
        return _("Later changes are undone. If any of these was done since, do it again:")

    @property
    def checklist(self) -> tuple[str, ...]:
        """The changes whose loss lets somebody in, or shows, sends or spends something again."""
        return (
            _("Disable or delete accounts, and take away roles."),
            _("Change passwords, addresses and second factors."),
            _("Delete API keys and subscriptions."),
            _("Revoke links to reports and feeds."),
            _("Hide names, and unlist domains."),
            _("Cancel jobs."),
        )

    @property
    def effects(self) -> tuple[str, ...]:
        """What people will notice."""
        return (
            _("All sessions and open password links were ended: repeat open invitations."),
            _("News from after the backup may be sent again."),
        )


def note_restore(
    connection: Connection, made_at: datetime, record: Record, *, as_drill: bool
) -> RestoreNotice:
    """End sessions and password links, move positions on, and record the restore of a backup."""
    connection.execute(_END_ACCESS)
    connection.execute(_ADVANCE_POSITIONS)
    notice = RestoreNotice(made_at, connection.execute(_NOW).scalar_one())
    connection.execute(_REMOVE, {"name": _DRILL})  # The backup may be that of a drill.
    for name in (_NOTICE, _DRILL) if as_drill else (_NOTICE,):
        connection.execute(_STORE, {"name": name, "value": msgspec.json.encode(notice).decode()})
    record(connection, _audit_target(notice))
    return notice


def go_live(connection: Connection, record: Record) -> RestoreNotice | None:
    """Turn a drill into a plain restore of this moment, and return the new notice.

    A database that is no drill only moves its positions on, and has no notice.
    """
    if drill := RestoreNotice.parse(connection.scalar(_REMOVE, {"name": _DRILL})):
        return note_restore(connection, drill.made_at, record, as_drill=False)
    connection.execute(_ADVANCE_POSITIONS)
    record(connection, "database")
    return None


def is_drill(engine: Engine) -> bool:
    """Return whether the database is a copy that must send nothing and ask no source."""
    with translated(), engine.begin() as connection:
        return connection.scalar(_READ, {"name": _DRILL}) is not None


def read_restore_notice(connection: Connection) -> RestoreNotice | None:
    """Return the notice of the last restore, unless an operator has dismissed it."""
    return RestoreNotice.parse(connection.scalar(_READ, {"name": _NOTICE}))


def dismiss_restore_notice(connection: Connection, record: Record) -> bool:
    """Remove the notice, and return whether there was one. A drill stays a drill."""
    notice = RestoreNotice.parse(connection.scalar(_REMOVE, {"name": _NOTICE}))
    if notice:
        record(connection, _audit_target(notice))
    return notice is not None


def _audit_target(notice: RestoreNotice) -> str:
    return f"backup of {_minute(notice.made_at)}"


def _minute(moment: datetime) -> str:
    return f"{moment.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
