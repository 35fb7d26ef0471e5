"""The workers' threading primitives, which simulation tests replace to run on a virtual clock."""

import faulthandler
import os
import sys
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any, Protocol


class Signal(Protocol):
    """The interface of `threading.Event`; unrelated to operating-system signals."""

    def is_set(self) -> bool:
        """Return whether the flag is set."""
        ...

    def set(self) -> None:
        """Set the flag, and wake the waiting threads."""
        ...

    def clear(self) -> None:
        """Reset the flag."""
        ...

    def wait(self, timeout: float | None = None) -> bool:
        """Wait up to `timeout` seconds for the flag; return whether it is set."""
        ...


class Mailbox(Protocol):
    """The interface of `queue.SimpleQueue`."""

    def put(self, item: Any) -> None:
        """Add an item."""
        ...

    def get(self) -> Any:
        """Wait for the next item."""
        ...

    def empty(self) -> bool:
        """Return whether the mailbox is empty."""
        ...


class Threads(Protocol):
    """Creates a worker's threads, events and queues, and ends its process."""

    def signal(self) -> Signal:
        """Return a new signal."""
        ...

    def mailbox(self) -> Mailbox:
        """Return a new, empty mailbox."""
        ...

    def start(self, name: str, body: Callable[[], object]) -> None:
        """Run a body in a thread that does not keep the process alive."""
        ...

    def dump(self) -> None:
        """Print what every thread is doing."""
        ...

    def exit(self, code: int) -> None:
        """End the process now, whatever its threads are doing."""
        ...


class SystemThreads:
    """Threads of the operating system."""

    def signal(self) -> Signal:
        """Return an event."""
        return threading.Event()

    def mailbox(self) -> Mailbox:
        """Return a queue."""
        return SimpleQueue()

    def start(self, name: str, body: Callable[[], object]) -> None:
        """Start a daemon thread."""
        threading.Thread(target=body, name=name, daemon=True).start()

    def dump(self) -> None:
        """Print the stacks."""
        faulthandler.dump_traceback(file=sys.stderr, all_threads=True)

    def exit(self, code: int) -> None:
        """Exit without clean-up, which is safe because the jobs' state is in the database."""
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)
