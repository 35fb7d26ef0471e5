"""Handle stop signals safely, and notify systemd's watchdog.

A signal handler can interrupt the main thread while it holds an event's lock, so setting that event
in the handler could deadlock. The handler therefore only writes to a `SimpleQueue`, which is
reentrant, and a separate thread runs the callback.
"""

import os
import signal
import socket
import threading
from collections.abc import Callable, Collection
from queue import SimpleQueue


def on_signals(numbers: Collection[signal.Signals], callback: Callable[[], object]) -> None:
    """Run `callback` in a background thread on each of these signals. Call from the main thread."""
    received: SimpleQueue[int] = SimpleQueue()

    def dispatch() -> None:
        while True:
            received.get()
            callback()

    threading.Thread(target=dispatch, name="signals", daemon=True).start()
    for number in numbers:
        signal.signal(number, lambda number, _frame: received.put(number))


def notify_systemd() -> None:
    """Report to systemd that we are alive, if it started us with WatchdogSec. Raises: OSError."""
    address = os.environ.get("NOTIFY_SOCKET")
    if address:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            systemd.sendto(b"WATCHDOG=1", address.replace("@", "\0", 1))
