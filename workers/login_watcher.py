"""Notice that a server no longer lets this worker log in, as after a change of its password.

Open connections outlive a password. So such a worker still polls and shows signs of life, while
every job that needs one more connection fails.
"""

from collections.abc import Callable
from datetime import timedelta

from ppcfetch.errors import Unavailable
from workers.threads import Signal

_RETRY_SECONDS = 5.0


class LoginWatcher:
    """Tests new connections once per lease period. Any thread may read `refusal`."""

    def __init__(
        self, log_in: Callable[[], None], *, lease: timedelta, now: Callable[[], float]
    ) -> None:
        self.refusal = ""
        """The last error, once logins have kept failing for a lease period; else empty."""
        self._log_in = log_in
        self._lease_seconds = lease.total_seconds()
        self._now = now
        self._refused_since: float | None = None

    def poll(self) -> float:
        """Try the logins, and return the seconds until the next try."""
        try:
            self._log_in()
        except Unavailable as error:
            if self._refused_since is None:
                self._refused_since = self._now()
            if self._now() - self._refused_since >= self._lease_seconds:
                self.refusal = str(error)
            return min(_RETRY_SECONDS, self._lease_seconds)
        self.refusal, self._refused_since = "", None
        return self._lease_seconds

    def watch(self, stopping: Signal) -> None:
        """Poll until the worker stops. Runs in its own thread."""
        delay = self._lease_seconds
        while not stopping.wait(delay):
            delay = self.poll()
