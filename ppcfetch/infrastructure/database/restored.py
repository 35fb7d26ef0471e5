"""Make a database safe to use after a restore, and tell operators which changes to repeat.

Two rows of the key-value table `facts` record a restore. `restore notice` exists until an operator
dismisses the notice. Meanwhile the site is *closed*: only operators get in, and notifications wait.
`drill` marks a rehearsal: a copy that must send no mail or requests, as `ppcfetch.wiring.drill`
describes. A drill is not closed until it goes live.

A position is the serial number of a news event. API clients remember the last position that they
saw, so a restored database must never reuse one.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

import msgspec
from sqlalchemy import Connection, text

from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors

AuditWriter = Callable[[Connection, str], None]
"""A callback that writes an audit entry for the given target, in the connection's transaction."""

_NOTICE, _DRILL = "restore notice", "drill"

_SELECT_NOW = text("SELECT clock_timestamp()")
_SELECT_FACT = text("SELECT value FROM facts WHERE name = :name")
_DELETE_FACT = text("DELETE FROM facts WHERE name = :name RETURNING value")
_SET_FACT = text("""
INSERT INTO facts (name, value) VALUES (:name, :value)
ON CONFLICT (name) DO UPDATE SET value = excluded.value
""")

_REVOKE_SESSIONS_AND_LINKS = text("""
WITH signed_out AS (DELETE FROM sessions), unlinked AS (DELETE FROM password_links)
DELETE FROM address_changes WHERE NOT is_done
""")

# Positions issued after the backup, or after an earlier restore of it, are unknown. So jump to the
# Unix time multiplied by 100,000: no site issues that many positions a second. Until the year 2286
# the result has 15 digits, which a double holds exactly.
_ADVANCE_POSITIONS = text("""
SELECT setval('positions', greatest(
    next_position(), CAST(extract(epoch FROM clock_timestamp()) * 100000 AS bigint)
))
""")


@dataclass(frozen=True, slots=True)
class RestoreNotice:
    """The notice shown to operators after a restore. `made_at` is when the backup was made."""

    made_at: datetime
    restored_at: datetime
    closes_site: bool = False
    """False for a drill, and for a stored notice without this key."""

    @classmethod
    def parse(cls, fact: str | None) -> "RestoreNotice | None":
        """Decode the JSON value of a row of `facts`; return None if the row is missing."""
        return None if fact is None else msgspec.json.decode(fact, type=cls)

    @property
    def summary(self) -> str:
        """Both times and the backup's age, in sentences."""
        times = _format_time(self.made_at), _format_time(self.restored_at)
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
        """The changes to repeat, since losing them would grant access, send data or cost money."""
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
        """The side effects of the restore that users will notice."""
        effects = (
            _("All sessions and open password links were ended: repeat open invitations."),
            _("News from after the backup may be sent again."),
        )
        closure = _("Only operators get in and notifications wait, until this notice is dismissed.")
        return (*effects, closure) if self.closes_site else effects


def record_restore(
    connection: Connection, made_at: datetime, record: AuditWriter, *, as_drill: bool
) -> RestoreNotice:
    """Revoke sessions and password links, advance the positions, and record the restore."""
    connection.execute(_REVOKE_SESSIONS_AND_LINKS)
    connection.execute(_ADVANCE_POSITIONS)
    now = connection.execute(_SELECT_NOW).scalar_one()
    notice = RestoreNotice(made_at, now, closes_site=not as_drill)
    connection.execute(_DELETE_FACT, {"name": _DRILL})  # The backup may be that of a drill.
    encoded = msgspec.json.encode(notice).decode()
    connection.execute(_SET_FACT, {"name": _NOTICE, "value": encoded})
    if as_drill:
        connection.execute(_SET_FACT, {"name": _DRILL, "value": encoded})
    record(connection, _audit_target(notice))
    return notice


def go_live(connection: Connection, record: AuditWriter) -> RestoreNotice | None:
    """Turn a drill into a real restore dated now, and return the new notice.

    If the database is not a drill, only advance the positions, audit that, and return None.
    """
    drill = RestoreNotice.parse(connection.scalar(_DELETE_FACT, {"name": _DRILL}))
    if drill is not None:
        return record_restore(connection, drill.made_at, record, as_drill=False)
    connection.execute(_ADVANCE_POSITIONS)
    record(connection, "database")
    return None


def is_drill(engine: Engine) -> bool:
    """Return whether the database is a rehearsal copy that must send no mail or requests."""
    with translate_db_errors(), engine.begin() as connection:
        return connection.scalar(_SELECT_FACT, {"name": _DRILL}) is not None


def read_restore_notice(connection: Connection) -> RestoreNotice | None:
    """Return the notice of the last restore, unless an operator has dismissed it."""
    return RestoreNotice.parse(connection.scalar(_SELECT_FACT, {"name": _NOTICE}))


def is_closed_after_restore(connection: Connection) -> bool:
    """Return whether only operators may use the site, and notifications must wait."""
    notice = read_restore_notice(connection)
    return notice is not None and notice.closes_site


def dismiss_restore_notice(connection: Connection, record: AuditWriter) -> bool:
    """Remove the notice, which opens the site, and return whether there was one. A drill stays."""
    notice = RestoreNotice.parse(connection.scalar(_DELETE_FACT, {"name": _NOTICE}))
    if notice:
        record(connection, _audit_target(notice))
    return notice is not None


def _audit_target(notice: RestoreNotice) -> str:
    return f"backup of {_format_time(notice.made_at)}"


def _format_time(moment: datetime) -> str:
    return f"{moment.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
