"""Print operator alarms in the terminal of `ppcfetch up`, whose subprocesses only write logs."""

import time
from collections.abc import Callable
from datetime import timedelta

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.operations.alarms import Alarms

_DB_TIMEOUT = timedelta(seconds=5)


class TerminalAlarms:
    """Prints each alarm when it is first seen, and when it has ended."""

    def __init__(self, url: str, every: timedelta, print_line: Callable[[str], None]) -> None:
        # Without a pool, no connection is open when a program is forked.
        self._alarms = Alarms(maintenance_engine(url, silence=_DB_TIMEOUT), {}, grace_period=every)
        self._interval, self._print_line = every.total_seconds(), print_line
        self._next_poll = time.monotonic() + self._interval  # Let workers clear stale alarms first.
        self._printed: set[str] = set()

    def look(self) -> None:
        """Print the alarms that have begun or ended, polling at most once per interval."""
        if time.monotonic() < self._next_poll:
            return
        self._next_poll = time.monotonic() + self._interval
        try:
            alarms = {alarm.name: alarm.message for alarm in self._alarms.stored()}
        except PpcFetchError:
            return
        for name in sorted(alarms.keys() - self._printed):
            self._print_line(f"Alarm {name}: {alarms[name]}")
        for name in sorted(self._printed - alarms.keys()):
            self._print_line(f"Alarm {name} has ended.")
        self._printed = set(alarms)
