"""Renew a short-lived Redis key, so that a worker without database sessions still looks alive.

The thread never waits for the database, and does not depend on noticing that sessions were cut: a
proxy may close only the server's end. A worker without jobs writes nothing.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta

from ppcfetch.errors import StreamUnavailable
from ppcfetch.queue.lease import LeaseLimits
from ppcfetch.queue.worker_ports import WorkerPorts
from workers.active_leases import ActiveLeases
from workers.threads import Signal

_RENEW_SECONDS = 0.25
_KEY_TTL = timedelta(seconds=0.75)


class SignOfLife:
    """Renews a worker's key from its first lease request until it holds no more leases."""

    def __init__(
        self,
        ports: WorkerPorts,
        *,
        leases: ActiveLeases,
        limits: LeaseLimits,
        woken: Signal,
        is_database_down: Callable[[], bool],
    ) -> None:
        self._ports = ports
        self._leases = leases
        self._lease_period = limits.lease
        self._woken = woken
        self._is_database_down = is_database_down
        self._is_leasing = False

    @contextmanager
    def leasing(self) -> Iterator[None]:
        """Renew the key during a lease request, which may be granted long before it returns."""
        self._is_leasing = True
        self._woken.set()
        try:
            yield
        finally:
            self._is_leasing = False

    def run(self) -> None:
        """Renew the key whenever the worker has jobs. Runs in a daemon thread."""
        while True:
            self._woken.wait()
            self._woken.clear()
            while self.renew():
                self._ports.clock.sleep(_RENEW_SECONDS)

    def renew(self) -> bool:
        """Renew the key if the worker has or is requesting jobs; return whether that is so.

        While the database is unreachable the key lasts a lease period, so a late renewal loses no
        job.
        """
        signs = self._ports.signs_of_life
        if signs is None or not (self._is_leasing or self._leases.all()):
            return False
        with suppress(StreamUnavailable):  # The heartbeat logs it.
            ttl = self._lease_period if self._is_database_down() else _KEY_TTL
            signs.mark_alive(self._ports.holder.key, ttl)
        return True
