"""One wire between a client and a server, and what can happen to it."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from sqlalchemy import Engine

from ppcfetch.infrastructure.database.engine import make_engine
from tests.support.servers.embedded import short_folder

CHUNK = 65536
ANSWERS = "answers"
REQUESTS = "requests"
POSTGRES = ".s.PGSQL.5432"
"""The name of its socket."""


@dataclass
class Wire:
    """One direction of one connection, with a thread of its own."""

    source: socket.socket
    target: socket.socket
    way: str

    def hang_up(self) -> None:
        """End both directions for both sides."""
        for end in (self.source, self.target):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Link:
    """Listens in place of a server and passes data on, depending on its mode.

    `slow` delays each piece, `cut` hangs up after a number of bytes, `half-open` keeps connections
    and passes nothing, `one-way` passes requests and no answers. `armed` passes everything up to a
    request larger than a number of bytes, which it holds back, and then is half-open.
    """

    def __init__(self, listener: socket.socket, dial: Callable[[], socket.socket]) -> None:
        self._listener = listener
        self._dial = dial
        self._changed = threading.Condition()
        self._mode = ""
        self._amount = 0.0
        self._after = b""
        self._drops = 0
        self._closed = threading.Event()
        self._wires: list[Wire] = []
        self._threads = [threading.Thread(target=self._serve, daemon=True)]
        listener.listen()
        self._threads[0].start()

    def spoil(self, mode: str, amount: float = 0.0, *, after: bytes = b"") -> None:
        """Begin a fault, now or when a request with the bytes `after` has passed.

        The amount is the seconds of `slow` or the bytes before a `cut`.
        """
        with self._changed:
            self._mode, self._amount, self._after = mode, amount, after

    def is_spoiled(self) -> bool:
        """Return whether the fault has begun."""
        return bool(self._mode and not self._after)

    def heal(self, *, drop: bool) -> None:
        """End the fault; pass on what was held back, or with `drop` hang up instead."""
        with self._changed:
            self._mode, self._after = "", b""
            self._drops += drop
            self._changed.notify_all()

    def close(self) -> None:
        """Close all connections and wait for the threads."""
        self._closed.set()
        self.heal(drop=True)
        with suppress(OSError):
            self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        self._threads[0].join(5)  # It may have accepted a connection that has no wires yet.
        for wire in self._wires:
            wire.hang_up()
        for thread in self._threads:
            thread.join(5)
        for wire in self._wires:
            wire.source.close()

    def _serve(self) -> None:
        with suppress(OSError):
            while not self._closed.is_set():
                client, _ = self._listener.accept()
                try:
                    server = self._dial()
                except OSError:
                    client.close()
                    continue
                for wire in (Wire(client, server, REQUESTS), Wire(server, client, ANSWERS)):
                    self._wires.append(wire)
                    thread = threading.Thread(target=self._pump, args=[wire], daemon=True)
                    self._threads.append(thread)
                    thread.start()

    def _pump(self, wire: Wire) -> None:
        with suppress(OSError):
            while (data := wire.source.recv(CHUNK)) and self._may_pass(wire, data):
                wire.target.sendall(data)
        wire.hang_up()

    def _may_pass(self, wire: Wire, data: bytes) -> bool:
        size = len(data)
        with self._changed:
            if self._after:
                if wire.way == REQUESTS and self._after in data:
                    self._after = b""
                return True
            if self._mode == "armed" and wire.way == REQUESTS and size > self._amount:
                self._mode = "half-open"
            mode, amount, drops = self._mode, self._amount, self._drops
            if mode == "cut":
                self._amount -= size
                return self._amount > 0
            if mode == "half-open" or (mode == "one-way" and wire.way == ANSWERS):
                self._changed.wait_for(lambda: self._mode != mode)
                return self._drops == drops
        if mode == "slow":
            self._closed.wait(amount)
        return True


def unix_listener(path: str) -> socket.socket:
    """Return a socket that listens at a path."""
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(path)
    return listener


def tcp_listener() -> socket.socket:
    """Return a socket that listens on a free port of loopback."""
    listener = socket.socket()
    listener.bind(("127.0.0.1", 0))
    return listener


def dial_unix(path: str) -> Callable[[], socket.socket]:
    """Return a function that connects to the path."""

    def dial() -> socket.socket:
        end = socket.socket(socket.AF_UNIX)
        try:
            end.connect(path)
        except OSError:
            end.close()
            raise
        return end

    return dial


def dial_tcp(port: int) -> Callable[[], socket.socket]:
    """Return a function that connects to the port of loopback."""

    def dial() -> socket.socket:
        end = socket.create_connection(("127.0.0.1", port), timeout=5)
        end.settimeout(None)
        return end

    return dial


@contextmanager
def engine_over_link(direct: Engine) -> Iterator[tuple[Engine, Link]]:
    """Yield a link to the database of an engine, and an engine whose connection uses it."""
    address = direct.url
    with short_folder() as folder:
        link = Link(
            unix_listener(f"{folder}/{POSTGRES}"), dial_unix(f"{address.query['host']}/{POSTGRES}")
        )
        through = address.update_query_dict({"host": str(folder)})
        url = through.render_as_string(hide_password=False)
        engine = make_engine(url, application="over a link", pool_size=1)
        try:
            yield engine, link
        finally:
            link.close()
            engine.dispose()
