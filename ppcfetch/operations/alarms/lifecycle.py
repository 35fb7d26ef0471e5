"""When a problem becomes an alarm. The beginning and the end of each are logged and posted once.

The table `alarms` remembers what was said, so that neither a restart nor another process repeats
it.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from uuid import uuid4

from sqlalchemy import Engine, text

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.engine import translated
from ppcfetch.operations.alarms.problem import Cause, Problem
from ppcfetch.operations.monitoring.alarm_news import (
    MAIL_DEADLINE,
    POST_DEADLINE,
    Post,
    log_alarm,
    news_of,
)
from ppcfetch.operations.sweeper import sweeper_turn
from ppcfetch.queue.lease import Holder
from ppcfetch.queue.postgres.sweep import take_turn

POSTING_TURN = 2 * (POST_DEADLINE + MAIL_DEADLINE)
"""How long news waits for a process that has died while posting."""
MIXED_RELEASES = "mixed_releases"
"""The one problem that is normal for a while, and becomes an alarm only after a day."""

_CURRENT = text("""
SELECT name, message, since FROM alarms WHERE began_at IS NOT NULL AND ended_at IS NULL
ORDER BY began_at, name
""")

_IS_STORED = text("SELECT EXISTS (SELECT FROM alarms WHERE name = :name)")

# Problems that passed before they were an alarm, and alarms that are back before their end was
# posted: those begin again.
_FORGET = text("""
DELETE FROM alarms
WHERE (began_at IS NULL AND name <> ALL(CAST(:present AS text[]) || CAST(:unknown AS text[])))
    OR (ended_at IS NOT NULL AND name = ANY(CAST(:present AS text[])))
""")

_SEE = text("""
INSERT INTO alarms (name, message, since)
SELECT name, message, clock_timestamp() - lasted
FROM unnest(
    CAST(:present AS text[]), CAST(:messages AS text[]), CAST(:lasted AS interval[])
) AS seen (name, message, lasted)
ON CONFLICT (name) DO UPDATE SET message = excluded.message
""")

_BEGIN = text(f"""
UPDATE alarms SET began_at = clock_timestamp()
WHERE began_at IS NULL AND since <= clock_timestamp()
    - CASE name WHEN '{MIXED_RELEASES}' THEN interval '1 day' ELSE CAST(:patience AS interval) END
RETURNING name, message, since
""")  # noqa: S608 -- our own name

_END = text("""
UPDATE alarms SET ended_at = clock_timestamp()
WHERE began_at IS NOT NULL AND ended_at IS NULL
    AND name <> ALL(CAST(:present AS text[]) || CAST(:unknown AS text[]))
RETURNING name, message, since
""")

# An alarm whose end comes before its beginning could be posted is no news any more.
_FORGET_UNKNOWN = text("DELETE FROM alarms WHERE ended_at IS NOT NULL AND posted_at IS NULL")

_NEWS = text("""
SELECT name, message, since, ended_at FROM alarms
WHERE began_at IS NOT NULL AND (posted_at IS NULL OR ended_at IS NOT NULL)
ORDER BY began_at, name
""")

_BEGINNING_POSTED = text("UPDATE alarms SET posted_at = clock_timestamp() WHERE name = :name")
_END_POSTED = text("DELETE FROM alarms WHERE name = :name")


@dataclass(frozen=True, slots=True)
class Alarm:
    """A problem that operators must know about."""

    name: str
    message: str
    since: datetime | None = None
    """When it was first seen; None if no worker is there to remember it."""

    def __str__(self) -> str:
        """Return a sentence for people."""
        if self.since is None:
            return self.message
        return f"{self.message} (since {self.since:%Y-%m-%d %H:%M:%S} UTC)"


def is_problem_stored(engine: Engine, name: str) -> bool:
    """Return whether any process has noted the problem of an alarm. Raises: DatabaseUnavailable."""
    with translated(), engine.connect() as connection:
        return bool(connection.scalar(_IS_STORED, {"name": name}))


class Alarms:
    """The alarms of an installation."""

    def __init__(
        self,
        engine: Engine,
        causes: Mapping[str, Cause],
        *,
        patience: timedelta,
        post: Post | None = None,
        quiet: Callable[[], Collection[str]] = tuple,
    ) -> None:
        """Prepare to look at the causes; a problem that lasts longer than patience is an alarm.

        `quiet` names the causes that `watch` can skip, and none while any problem is stored.
        """
        self._quiet = quiet
        self._engine = engine
        self._causes = causes
        self._patience = patience
        self._post = post
        self._holder = Holder("alarms", uuid4().hex)

    def current(self) -> list[Alarm]:
        """Return the alarms that are on. Raises: DatabaseUnavailable.

        Workers look for problems. If none of them does, return what is wrong at this moment.
        """
        turn = sweeper_turn(self._engine)
        if turn is None or not turn.is_current:
            present, _ = self._look()
            if MIXED_RELEASES not in {alarm.name for alarm in self.noted()}:
                present.pop(MIXED_RELEASES, None)
            return [Alarm(name, problem.message) for name, problem in present.items()]
        return self.noted()

    @property
    def names(self) -> Collection[str]:
        """The names that alarms can have."""
        return self._causes.keys()

    def noted(self) -> list[Alarm]:
        """Return the alarms that were on when somebody last looked."""
        with translated(), self._engine.connect() as connection:
            return [Alarm(*row) for row in connection.execute(_CURRENT)]

    def watch(self) -> None:
        """Look at all causes, then log and post what has begun or ended."""
        quiet = self._quiet()
        present, unknown = self._look(quiet)
        if quiet and not present:
            return
        values = {
            "present": list(present),
            "messages": [problem.message for problem in present.values()],
            "lasted": [problem.lasted for problem in present.values()],
            "unknown": unknown,
            "patience": self._patience,
        }
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET, values)
            connection.execute(_SEE, values)
            begun = connection.execute(_BEGIN, values).all()
            ended = connection.execute(_END, values).all()
        for state, rows in (("began", begun), ("ended", ended)):
            for row in rows:
                log_alarm(row.name, state, row.message, since=row.since.isoformat())
        self._post_news()

    def _look(self, skipped: Collection[str] = ()) -> tuple[dict[str, Problem], list[str]]:
        """Return all problems by name, and the causes that cannot be looked at now."""
        present, unknown = {}, []
        for name, cause in self._causes.items():
            try:
                if name not in skipped and (problem := cause()):
                    present[name] = problem
            except PpcFetchError:
                unknown.append(name)
        return present, unknown

    def _post_news(self) -> None:
        """Post in one process at a time: another may begin to watch while a receiver is slow."""
        with translated(), self._engine.connect() as connection:
            has_news = connection.execute(_NEWS).first() is not None
        if has_news and self._take_turn(POSTING_TURN):
            try:
                self._post_in_turn()
            finally:
                self._take_turn(timedelta(0))

    def _take_turn(self, length: timedelta) -> bool:
        return take_turn(self._engine, "alarm news", self._holder, length)

    def _post_in_turn(self) -> None:
        with translated(), self._engine.begin() as connection:
            connection.execute(_FORGET_UNKNOWN)
            news = connection.execute(_NEWS).all()
        for row in news:
            state = "began" if row.ended_at is None else "ended"
            message = news_of(row.name, state, row.message, row.since)
            if self._post is not None and not self._post(message):
                return  # All that is left is sent in the next round.
            done = _BEGINNING_POSTED if row.ended_at is None else _END_POSTED
            with translated(), self._engine.begin() as connection:
                connection.execute(done, {"name": row.name})
            if not self._take_turn(POSTING_TURN):
                return
