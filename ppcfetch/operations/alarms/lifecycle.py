"""Turn lasting problems into alarms, and notify operators once when each alarm begins and ends.

A worker calls `Alarms.watch` after each sweep (its periodic maintenance round); the site does so if
no worker sweeps. State lives in the `alarms` table, so that neither a restart nor another process
repeats a notification. A row goes through these stages:

1. A problem is first detected (`since`).
2. The problem outlasts the grace period and becomes an alarm (`began_at`).
3. Operators are notified by webhook or e-mail (`posted_at`).
4. The problem disappears (`ended_at`). Operators are notified again, and the row is deleted.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from uuid import uuid4

from sqlalchemy import Connection, Engine

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.read_only_spells import was_read_only
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.operations import database_alarm
from ppcfetch.operations.alarms.problem import AlarmProblem, Cause
from ppcfetch.operations.monitoring.alarm_senders import (
    MAIL_DEADLINE,
    POST_DEADLINE,
    AlarmSender,
    build_alarm_payload,
    log_alarm,
)
from ppcfetch.operations.sweeper import read_sweeper_lock
from ppcfetch.queue.lease import LeaseHolder
from ppcfetch.queue.postgres.sweep import acquire_named_lock

POSTING_LOCK_TTL = 2 * (POST_DEADLINE + MAIL_DEADLINE)
"""How long the posting lock lasts, so that another process can take over if its holder dies."""
MIXED_RELEASES = "mixed_releases"
"""The only alarm with a grace period of a day, since mixed releases are normal during a deploy."""

_PENDING_NOTIFICATIONS_SQL = t"""
SELECT name, message, since, ended_at FROM alarms
WHERE began_at IS NOT NULL AND (posted_at IS NULL OR ended_at IS NOT NULL)
ORDER BY began_at, name
"""


@dataclass(frozen=True, slots=True)
class Alarm:
    """A problem that operators must know about."""

    name: str
    message: str
    since: datetime | None = None
    """When the problem began; None if it was detected on demand because no worker sweeps."""

    def __str__(self) -> str:
        if self.since is None:
            return self.message
        return f"{self.message} (since {self.since:%Y-%m-%d %H:%M:%S} UTC)"


def is_problem_stored(engine: Engine, name: str) -> bool:
    """Return whether any process has recorded this alarm's problem. Raises: DatabaseUnavailable."""
    with translate_db_errors(), engine.connect() as connection:
        is_stored_query = t"SELECT EXISTS (SELECT FROM alarms WHERE name = {name})"
        return bool(run_sql(connection, is_stored_query).scalar())


class Alarms:
    """Detects problems, records them as alarms and notifies operators."""

    def __init__(
        self,
        engine: Engine,
        causes: Mapping[str, Cause],
        *,
        grace_period: timedelta,
        post: AlarmSender | None = None,
        skippable: Callable[[], Collection[str]] = lambda: (),
    ) -> None:
        """Monitor `causes`, which maps each alarm's name to the function that detects its problem.

        `post` sends a notification. `skippable` returns the causes that `watch` can skip, and must
        return none while any problem is stored.
        """
        self._skippable_causes = skippable
        self._engine = engine
        self._causes = causes
        self._grace_period = grace_period
        self._post = post
        self._holder = LeaseHolder("alarms", uuid4().hex)

    def current(self) -> list[Alarm]:
        """Return the active alarms. Raises: DatabaseUnavailable.

        If no worker sweeps, the stored alarms may be stale, so detect the problems now instead.
        """
        sweep_lock = read_sweeper_lock(self._engine)
        if sweep_lock is not None and sweep_lock.is_current:
            return self.stored()
        if was_read_only(self._engine, within=self._grace_period):  # No worker is to blame.
            return [Alarm(database_alarm.NAME, "the database is read-only"), *self.stored()]
        problems, _undetermined = self._detect_problems()
        # A deploy mixes releases briefly, so report that only once it is a stored alarm.
        if MIXED_RELEASES not in {alarm.name for alarm in self.stored()}:
            problems.pop(MIXED_RELEASES, None)
        return [Alarm(name, problem.message) for name, problem in problems.items()]

    @property
    def names(self) -> Collection[str]:
        """The names of all possible alarms."""
        return self._causes.keys()

    def stored(self) -> list[Alarm]:
        """Return the active alarms as stored by the last `watch` in any process."""
        with translate_db_errors(), self._engine.connect() as connection:
            active_alarms_query = t"""
                SELECT name, message, since FROM alarms
                WHERE began_at IS NOT NULL AND ended_at IS NULL
                ORDER BY began_at, name
            """
            return [Alarm(*row) for row in run_sql(connection, active_alarms_query)]

    def read_only_alarm(self) -> list[Alarm]:
        """Return one alarm if the database is read-only now, and so could not store that alarm.

        Call this only with a writing engine, because a reading engine is always read-only.
        """
        with translate_db_errors(), self._engine.connect() as connection:
            read_only_query = t"SELECT current_setting('transaction_read_only') = 'on'"
            is_read_only = run_sql(connection, read_only_query).scalar()
        if not is_read_only:
            return []
        message = "the database is read-only; ppcfetch doctor says what to do"
        return [Alarm(database_alarm.NAME, message)]

    def watch(self) -> None:
        """Detect problems, then record, log and post the alarms that have begun or ended."""
        if was_read_only(self._engine, within=self._grace_period):
            return  # The queue looks stalled until the workers have had time to resume.
        skipped = self._skippable_causes()
        problems, undetermined = self._detect_problems(skipped)
        # If any cause was skipped, no problem is stored, so no alarm can end either.
        if skipped and not problems:
            return
        self._record(problems, undetermined)
        self._notify_operators()

    def _record(self, problems: Mapping[str, AlarmProblem], undetermined: list[str]) -> None:
        """Store the problems, and log the alarms that begin or end as a result."""
        # An alarm whose cause could not be evaluated stays as it is.
        has_disappeared = t"""
            name <> ALL(CAST({list(problems)} AS text[]) || CAST({undetermined} AS text[]))
        """
        with translate_db_errors(), self._engine.begin() as connection:
            delete_stale_problems = t"""
                DELETE FROM alarms
                -- The problem disappeared within the grace period.
                WHERE (began_at IS NULL AND {has_disappeared})
                    -- The alarm recurred before its end was posted, so it starts afresh.
                    OR (ended_at IS NOT NULL AND name = ANY(CAST({list(problems)} AS text[])))
            """
            run_sql(connection, delete_stale_problems)
            _store_problems(connection, problems)
            begin_alarms = t"""
                UPDATE alarms SET began_at = clock_timestamp()
                WHERE began_at IS NULL AND since <= clock_timestamp() - CASE name
                    WHEN {MIXED_RELEASES:literal} THEN interval '1 day'
                    ELSE CAST({self._grace_period} AS interval)
                END
                RETURNING name, message, since
            """
            begun = run_sql(connection, begin_alarms).all()
            end_alarms = t"""
                UPDATE alarms SET ended_at = clock_timestamp()
                WHERE began_at IS NOT NULL AND ended_at IS NULL AND {has_disappeared}
                RETURNING name, message, since
            """
            ended = run_sql(connection, end_alarms).all()
        for state, rows in (("began", begun), ("ended", ended)):
            for row in rows:
                log_alarm(row.name, state, row.message, since=row.since.isoformat())

    def _detect_problems(
        self, skipped: Collection[str] = ()
    ) -> tuple[dict[str, AlarmProblem], list[str]]:
        """Return the problems by alarm name, and the names of the causes that raised an error."""
        problems, undetermined = {}, []
        for name, cause in self._causes.items():
            if name in skipped:
                continue
            try:
                problem = cause()
            except PpcFetchError:
                undetermined.append(name)
                continue
            if problem:
                problems[name] = problem
        return problems, undetermined

    def _notify_operators(self) -> None:
        """Post under a lock, since another process may call `watch` while a receiver is slow."""
        with translate_db_errors(), self._engine.connect() as connection:
            has_pending = run_sql(connection, _PENDING_NOTIFICATIONS_SQL).first() is not None
        if has_pending and self._lock_posting_for(POSTING_LOCK_TTL):
            try:
                self._post_pending()
            finally:
                self._lock_posting_for(timedelta(0))

    def _lock_posting_for(self, duration: timedelta) -> bool:
        """Take or renew the posting lock, and return whether we hold it. Zero releases it."""
        return acquire_named_lock(self._engine, "alarm news", self._holder, duration)

    def _post_pending(self) -> None:
        with translate_db_errors(), self._engine.begin() as connection:
            # An alarm that ended before its beginning was posted is no longer worth a notification.
            delete_unannounced_alarms = t"""
                DELETE FROM alarms WHERE ended_at IS NOT NULL AND posted_at IS NULL
            """
            run_sql(connection, delete_unannounced_alarms)
            pending = run_sql(connection, _PENDING_NOTIFICATIONS_SQL).all()
        for row in pending:
            if row.ended_at is None:
                state = "began"
                mark_posted = t"""
                    UPDATE alarms SET posted_at = clock_timestamp() WHERE name = {row.name}
                """
            else:
                state = "ended"
                mark_posted = t"DELETE FROM alarms WHERE name = {row.name}"
            payload = build_alarm_payload(row.name, state, row.message, row.since)
            if self._post is not None and not self._post(payload):
                return  # The next `watch` sends the remaining notifications.
            with translate_db_errors(), self._engine.begin() as connection:
                run_sql(connection, mark_posted)
            if not self._lock_posting_for(POSTING_LOCK_TTL):
                return


def _store_problems(connection: Connection, problems: Mapping[str, AlarmProblem]) -> None:
    """Insert the new problems, and update the messages of the known problems."""
    names = list(problems)
    messages = [problem.message for problem in problems.values()]
    durations = [problem.lasted for problem in problems.values()]
    upsert_problems = t"""
        INSERT INTO alarms (name, message, since)
        SELECT name, message, clock_timestamp() - lasted
        FROM unnest(
            CAST({names} AS text[]), CAST({messages} AS text[]), CAST({durations} AS interval[])
        ) AS seen (name, message, lasted)
        ON CONFLICT (name) DO UPDATE SET message = excluded.message
    """
    run_sql(connection, upsert_problems)
