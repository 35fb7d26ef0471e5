"""A worker's job threads, called slots. The main loop fills them with leased jobs."""

import threading
from collections.abc import Callable

from ppcfetch.queue.settle import EndedRun
from workers.active_leases import ActiveLease
from workers.job_runner import JobRunner
from workers.settler import Settler
from workers.threads import Threads

LINGER_SECONDS = 0.001
"""How long a busy process waits for more free slots before it reads again."""


class Slots:
    """A fixed number of threads, one leased job in each."""

    def __init__(
        self, count: int, *, runner: JobRunner, settler: Settler, threads: Threads
    ) -> None:
        """Prepare the slots; `open` starts their threads."""
        self._runner = runner
        self._settler = settler
        self._jobs = threads.mailbox()
        self._count = count
        self._free_count = count
        self._awaited_count = 0  # `_enough_free` is set once this many slots are free.
        self._lock = threading.Lock()
        self._enough_free = threads.signal()

    def open(self, start_thread: Callable[[str, Callable[[], None]], None]) -> None:
        """Start the threads."""
        for number in range(self._count):
            start_thread(f"slot-{number}", self._run_jobs)

    @property
    def free(self) -> int:
        """How many slots have no job."""
        return self._free_count

    def wait(self, seconds: float) -> int:
        """Wait up to `seconds` for a free slot, and return the number of free slots.

        Once a slot is free, wait briefly for the others too, because reading many jobs from Redis
        costs no more than reading one.
        """
        if self._wait_for_free(1, seconds):
            self._wait_for_free(self._count, LINGER_SECONDS)
        return self._free_count

    def start(self, active: ActiveLease) -> None:
        """Run a leased job in a free slot."""
        with self._lock:
            self._free_count -= 1
        self._jobs.put(active)

    def _wait_for_free(self, count: int, seconds: float) -> bool:
        with self._lock:
            if self._free_count >= count:
                return True
            self._awaited_count = count
            self._enough_free.clear()
        return self._enough_free.wait(seconds)

    def _run_jobs(self) -> None:
        while True:
            active: ActiveLease = self._jobs.get()
            outcome = self._runner.run(active)
            self._settler.put(active, EndedRun(active.lease, active.delivery, outcome))
            with self._lock:
                self._free_count += 1
                if self._free_count >= self._awaited_count:
                    self._enough_free.set()
