"""Show in Redis that a worker with jobs is alive, whatever becomes of its database sessions.

The thread never waits for the database, and does not depend on noticing that sessions were cut: a
proxy may close only the server's end. A worker without jobs writes nothing.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta

from ppcfetch.errors import StreamUnavailable
from ppcfetch.queue.lease import Limits
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.threads import Signal

_EVERY_SECONDS = 0.25
_LENGTH = timedelta(seconds=0.75)


class SignOfLife:
    """Renews the sign of one process, from its request for a lease until it holds none."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        limits: Limits,
        woken: Signal,
        is_cut_off: Callable[[], bool],
    ) -> None:
        self._ports = ports
        self._leases = leases
        self._lease = limits.lease
        self._woken = woken
        self._is_cut_off = is_cut_off
        self._is_leasing = False

    @contextmanager
    def leasing(self) -> Iterator[None]:
        """Cover a request for leases, which may be granted long before the reply arrives."""
        self._is_leasing = True
        self._woken.set()
        try:
            yield
        finally:
            self._is_leasing = False

    def run(self) -> None:
        """Renew whenever the process has jobs; the body of a daemon thread."""
        while True:
            self._woken.wait()
            self._woken.clear()
            while self.renew():
                self._ports.clock.sleep(_EVERY_SECONDS)

    def renew(self) -> bool:
        """Leave a sign if the process has jobs, and return whether it has.

        While the database fails, the sign lasts for a lease, so that a slow moment costs no job.
        """
        signs = self._ports.signs_of_life
        if signs is None or not (self._is_leasing or self._leases.all()):
            return False
        with suppress(StreamUnavailable):  # The heartbeat logs it.
            signs.leave(self._ports.holder.key, self._lease if self._is_cut_off() else _LENGTH)
        return True
