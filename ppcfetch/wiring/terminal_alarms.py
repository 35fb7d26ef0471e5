"""Print alarms in the terminal of `ppcfetch up`, whose programs write only to their logs."""

import time
from collections.abc import Callable
from datetime import timedelta

from ppcfetch.errors import PpcFetchError
from ppcfetch.infrastructure.database.engine import maintenance_engine
from ppcfetch.operations.alarms import Alarms

_SILENCE = timedelta(seconds=5)


class TerminalAlarms:
    """Prints each alarm when it is first seen, and when it has ended."""

    def __init__(self, url: str, every: timedelta, print_line: Callable[[str], None]) -> None:
        # Without a pool, no connection is open when a program is forked.
        self._alarms = Alarms(maintenance_engine(url, silence=_SILENCE), {}, patience=every)
        self._every, self._print_line = every.total_seconds(), print_line
        self._next = time.monotonic() + self._every  # Workers first end what was mended.
        self._printed: set[str] = set()

    def look(self) -> None:
        """Print what has changed, unless the last look was a moment ago."""
        if time.monotonic() < self._next:
            return
        self._next = time.monotonic() + self._every
        try:
            alarms = {alarm.name: alarm.message for alarm in self._alarms.noted()}
        except PpcFetchError:
            return
        for name in sorted(alarms.keys() - self._printed):
            self._print_line(f"Alarm {name}: {alarms[name]}")
        for name in sorted(self._printed - alarms.keys()):
            self._print_line(f"Alarm {name} has ended.")
        self._printed = set(alarms)
