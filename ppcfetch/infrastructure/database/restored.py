"""Make a database safe to use after a restore, and tell operators which changes to repeat.

An operator restores Monday's backup on Wednesday. An account that was disabled on Tuesday is now
enabled again. So the site lets nobody in until the operator has seen a checklist of such changes.

Two rows of the key-value table `facts` record a restore. `restore notice` exists until an operator
dismisses the notice. Meanwhile the site is *closed*: nobody gets in, no job runs, and mail waits.
`drill` marks a rehearsal: a copy that must send no mail or requests, as `ppcfetch.wiring.drill`
describes. A drill is open. If it *goes live*, that is, becomes the real site, it is closed like any
other restored database.

A restored database never reuses a number. Programs, links and bookmarks remember the IDs of lists,
checks and so on, and API clients remember the last *position*, the serial number of a news event.
"""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime

import msgspec
from sqlalchemy import Connection

from ppcfetch.formatting import _, duration
from ppcfetch.infrastructure.database.engine import Engine, translate_db_errors
from ppcfetch.infrastructure.database.facts import delete_fact, read_fact, write_fact
from ppcfetch.infrastructure.database.grants import TABLE_PRIVILEGES
from ppcfetch.infrastructure.database.sql import run_sql

type AuditWriter = Callable[[Connection, str], None]
"""A callback that writes an audit entry for the given target, in the connection's transaction."""

_NOTICE = "restore notice"
_DRILL = "drill"

IS_CLOSED_SQL = t"""EXISTS (
    SELECT FROM facts
    -- CASE, unlike AND, ensures that no other fact is cast. Not all of them are JSON.
    WHERE CASE WHEN name = 'restore notice' THEN CAST(value AS json) ->> 'closes_site' = 'true' END
)"""
"""The SQL condition that the site is closed."""
CLOSED_PROBLEM = _("The site is closed after a restore.")


@dataclass(frozen=True, slots=True)
class RestoreNotice:
    """The notice shown to operators after a restore. `made_at` is when the backup was made."""

    made_at: datetime
    restored_at: datetime
    closes_site: bool = False
    """False for a drill, and for a stored notice without this key."""
    is_age_known: bool = True
    """False after `db go-live --restored`. Then `made_at` only repeats `restored_at`."""

    @classmethod
    def parse(cls, fact: str | None) -> RestoreNotice | None:
        """Decode the JSON value of a row of `facts`; return None if the row is missing."""
        if fact is None:
            return None
        return msgspec.json.decode(fact, type=cls)

    @property
    def summary(self) -> str:
        """Both times and the backup's age, in sentences."""
        made_at = _format_time(self.made_at)
        restored_at = _format_time(self.restored_at)
        if not self.is_age_known:
            return _("The database was returned to older data on {}.").format(restored_at)
        if self.restored_at < self.made_at:
            return _(
                "A backup of {} was restored on {}, so a clock is wrong. If it is the database’s,"
                " correct it and restore again, or programs may miss news."
            ).format(made_at, restored_at)
        age = duration(self.restored_at - self.made_at)
        return _("A backup of {} was restored on {}, when it was {} old.").format(
            made_at, restored_at, age
        )

    @property
    def request(self) -> str:
        """The sentence that introduces the checklist."""
        return _("Later changes are undone. If any of these was done since, do it again:")

    @property
    def checklist(self) -> tuple[str, ...]:
        """The changes to repeat, since their loss affects access, privacy or spending."""
        return (
            _("Disable or delete accounts: ppcfetch user disable EMAIL, or user delete EMAIL."),
            _(
                "Take away roles: ppcfetch user operator EMAIL --undo, or user colleague EMAIL"
                " --undo."
            ),
            _(
                "Change passwords, addresses and second factors: ppcfetch user password EMAIL,"
                " user address EMAIL NEW, or user reset-second-factor EMAIL."
            ),
            _(
                "Stop the links to reports and the e-mail subscriptions that a user had ended,"
                " which are back: ppcfetch user disable EMAIL stops all of that user’s."
            ),
            _("Hide names, and unlist domains: ppcfetch hide ADVERTISER, or unlist DOMAIN."),
            _("Forget domains, which are back with their ads: ppcfetch forget DOMAIN."),
            _("Cancel jobs: ppcfetch cancel JOB, or cancel --imports."),
            _(
                "Add the people who joined later, and tell them: ppcfetch user add EMAIL --link."
                " Their accounts are gone, and signing in only says that the password is wrong."
            ),
        )

    @property
    def effects(self) -> tuple[str, ...]:
        """The side effects of the restore that users will notice."""
        effects = (
            _("All sessions and open password links were ended: repeat open invitations."),
            _("News from after the backup may be sent again."),
        )
        if not self.closes_site:
            return effects
        return (*effects, _("The site is closed: nobody gets in, and no job runs."))

    @property
    def last_step(self) -> str:
        """The sentence that says how to dismiss the notice."""
        if not self.closes_site:
            return _("To dismiss this notice, run: ppcfetch db dismiss-restore")
        return _(
            "Then open the site with: ppcfetch db dismiss-restore --revoke, which ends all API"
            " keys, feed URLs and CSV links, and pauses webhooks. If no data was lost, use --keep."
        )


def record_restore(
    connection: Connection, made_at: datetime | None, write_audit: AuditWriter, *, as_drill: bool
) -> RestoreNotice:
    """Make older data safe to use, and close the site unless the copy is for a drill.

    `made_at` is when the data was copied; None if that is unknown.
    """
    # The workers that ran when the data was copied are gone, but count as neither alive nor
    # crashed.
    forget_workers = t"""
        WITH registrations AS (DELETE FROM workers),
            runs AS (DELETE FROM worker_runs WHERE died_at IS NULL)
        -- Requeue their jobs as a worker does when it is stopped: `starts` counts only crashes.
        UPDATE jobs SET state = 'queued', start_given_back = true,
            starts = CASE WHEN start_given_back THEN starts ELSE greatest(starts - 1, 0) END
        WHERE state = 'running'
    """
    run_sql(connection, forget_workers)
    return _begin_with_older_data(connection, made_at, write_audit, as_drill=as_drill)


def go_live(
    connection: Connection, write_audit: AuditWriter, *, is_restored: bool = False
) -> RestoreNotice | None:
    """Give the database a new epoch and later numbers. Return the notice if this closes the site.

    The site is closed if the database was a drill, which ends, or if `is_restored` says that it
    holds older data. Otherwise, as after a failover, nothing is closed or revoked.
    """
    drill = RestoreNotice.parse(read_fact(connection, _DRILL))
    if drill is not None:
        # Unlike `record_restore`, leave the workers' rows alone: a drill's workers keep running.
        return _begin_with_older_data(connection, drill.made_at, write_audit, as_drill=False)
    if is_restored:
        return record_restore(connection, None, write_audit, as_drill=False)
    _start_new_history(connection)
    write_audit(connection, "database")
    return None


def _begin_with_older_data(
    connection: Connection, made_at: datetime | None, write_audit: AuditWriter, *, as_drill: bool
) -> RestoreNotice:
    """Revoke sessions and password links, start a new history, and store and audit the notice."""
    revoke = t"""
        WITH signed_out AS (DELETE FROM sessions), unlinked AS (DELETE FROM password_links)
        DELETE FROM address_changes WHERE NOT is_done
    """
    run_sql(connection, revoke)
    _start_new_history(connection)
    now = run_sql(connection, t"SELECT clock_timestamp()").scalar_one()
    notice = RestoreNotice(
        made_at=made_at or now,
        restored_at=now,
        closes_site=not as_drill,
        is_age_known=made_at is not None,
    )
    delete_fact(connection, _DRILL)  # The data may be that of a drill.
    encoded = msgspec.json.encode(notice).decode()
    write_fact(connection, _NOTICE, encoded)
    if as_drill:
        write_fact(connection, _DRILL, encoded)
    write_audit(connection, _audit_target(notice))
    return notice


def _start_new_history(connection: Connection) -> None:
    # The epoch is the database's identity. With a new one, workers refill Redis, and new backups do
    # not replace earlier ones, which may be the only copies of the lost data.
    run_sql(connection, t"UPDATE facts SET value = gen_random_uuid() WHERE name = 'epoch'")

    # The numbers that were issued after the backup, or after an earlier restore of it, are unknown.
    # So jump to the Unix time multiplied by 100,000: no site issues that many numbers a second.
    # Until the year 2286 the result has 15 digits, which a double holds exactly.
    unused_number = t"CAST(extract(epoch FROM clock_timestamp()) * 100000 AS bigint)"
    run_sql(connection, t"SELECT setval('positions', greatest(next_position(), {unused_number}))")

    our_tables = list(TABLE_PRIVILEGES)  # Another program's tables may be in the same schema.
    advance_ids = t"""
        SELECT setval(sequence, greatest(nextval(sequence), {unused_number}))
        FROM unnest(CAST({our_tables} AS text[])) AS our_table
        -- Each identity column of the table, and the sequence that numbers it.
        JOIN pg_attribute ON attrelid = to_regclass(our_table) AND attidentity <> ''
        CROSS JOIN pg_get_serial_sequence(our_table, attname) AS sequence
    """
    run_sql(connection, advance_ids)


def is_drill(engine: Engine) -> bool:
    """Return whether the database is a rehearsal copy that must send no mail or requests."""
    with translate_db_errors(), engine.begin() as connection:
        return read_fact(connection, _DRILL) is not None


def read_restore_notice(connection: Connection) -> RestoreNotice | None:
    """Return the notice of the last restore, unless an operator has dismissed it."""
    return RestoreNotice.parse(read_fact(connection, _NOTICE))


def is_closed_after_restore(connection: Connection) -> bool:
    """Return whether the site admits nobody, and jobs and mail must wait."""
    return bool(run_sql(connection, t"SELECT {IS_CLOSED_SQL}").scalar())


def dismiss_restore_notice(
    connection: Connection, write_audit: AuditWriter
) -> RestoreNotice | None:
    """Remove and return the notice, if any; a drill stays. `accounts.reopening` does the rest."""
    notice = RestoreNotice.parse(delete_fact(connection, _NOTICE))
    if notice:
        write_audit(connection, _audit_target(notice))
    return notice


def _audit_target(notice: RestoreNotice) -> str:
    if notice.is_age_known:
        return f"backup of {_format_time(notice.made_at)}"
    return "older data"


def _format_time(moment: datetime) -> str:
    return f"{moment.astimezone(UTC):%Y-%m-%d %H:%M} UTC"
