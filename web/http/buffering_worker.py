"""A gunicorn worker whose threads do not wait for slow visitors.

Gunicorn gives each new connection to a thread, which then waits for the request: a few dozen
connections that send little or nothing stop the site. Here a connection waits in the poller until
its whole request has arrived, or until its time is up. This overrides methods that gunicorn does
not document, so pyproject.toml allows only the version that is tested.

Gunicorn's `asgi` worker is no alternative, because it never drops slow connections.
"""

import struct
import time
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from selectors import EVENT_READ
from socket import SHUT_WR, SO_SNDBUF, SO_SNDTIMEO, SOL_SOCKET, socket
from typing import Any

from gunicorn.http.parser import RequestParser
from gunicorn.workers.gthread import TConn, ThreadWorker

from web.http.forms import LARGE_FORMS
from web.http.request_buffer import RequestBuffer, RequestRefused

SECONDS_TO_SEND = 15
"""How long a visitor may take for a request, and for each further DRAIN_BYTES of a long one."""
MAX_BUFFERED_BYTES = max(LARGE_FORMS.values())
MAX_WAITING_BYTES = 64 * 2**20
"""Of all unanswered requests of a process together; beyond it only short ones are accepted."""
DRAIN_BYTES = 65_536
ANSWER_BYTES = 1_048_576
"""Answers up to this size wait in the kernel for a visitor who takes them slowly."""
STALLED = struct.pack("@ll", 10, 0)
"""Seconds and microseconds after which a longer answer is given up if nothing of it is taken."""


class BufferingWorker(ThreadWorker):  # type: ignore[misc]  # gunicorn has no types
    """Needs `keepalive = 0`: each connection brings one request."""

    _bytes_in_threads = 0

    def enqueue_req(self, conn: TConn) -> None:
        """Let a new connection wait for its request, and a complete one for a thread."""
        if conn.data_ready:
            self._bytes_in_threads += conn.request.received
            super().enqueue_req(conn)
            return
        conn.sock.setsockopt(SOL_SOCKET, SO_SNDBUF, ANSWER_BYTES)
        conn.sock.setsockopt(SOL_SOCKET, SO_SNDTIMEO, STALLED)
        conn.request = RequestBuffer(MAX_BUFFERED_BYTES)
        self._watch(conn)

    def on_pending_socket_readable(self, conn: TConn, client: socket) -> None:
        """Take what has arrived."""
        try:
            data = client.recv(DRAIN_BYTES)
            if data and conn.request is not None:
                self._receive(conn, data)
        except BlockingIOError:
            return
        except RequestRefused as refusal:
            self._unwatch(conn)
            self._linger(conn, refusal.response)
            return
        except OSError:
            data = b""
        if not data:
            self._unwatch(conn)
            self._close(conn)

    def finish_request(self, conn: TConn, _future: Any) -> None:
        """Close the connection, without waiting in this thread until the visitor does so."""
        self._bytes_in_threads -= conn.request.received
        if conn.request.is_complete:
            self._close(conn)
        else:
            self._linger(conn)

    def _receive(self, conn: TConn, data: bytes) -> None:
        request: RequestBuffer = conn.request
        blocks = request.received // DRAIN_BYTES
        if (whole := request.add(data)) is not None:
            parts = (whole[at : at + DRAIN_BYTES] for at in range(0, len(whole), DRAIN_BYTES))
            conn.parser = RequestParser(self.cfg, parts, conn.client)
            super().on_pending_socket_readable(conn, conn.sock)
        elif interim := request.interim_response():
            conn.sock.sendall(interim)
        elif request.received // DRAIN_BYTES > blocks:
            waiting = sum(one.request.received for one in self.pending_conns if one.request)
            if waiting + self._bytes_in_threads > MAX_WAITING_BYTES:
                reason = "Too many uploads are running. Please try again in a minute."
                raise RequestRefused(HTTPStatus.SERVICE_UNAVAILABLE, reason)
            self._unwatch(conn)
            self._watch(conn)

    def _linger(self, conn: TConn, response: bytes = b"") -> None:
        """Drop what the visitor still sends: closing now would reset it before it reads why."""
        conn.request = None
        try:
            conn.sock.sendall(response)
            conn.sock.shutdown(SHUT_WR)
        except OSError:
            self._close(conn)
        else:
            self._watch(conn)

    def _watch(self, conn: TConn) -> None:
        conn.sock.settimeout(0)
        conn.timeout = time.monotonic() + SECONDS_TO_SEND
        self.pending_conns.append(conn)
        self.poller.register(conn.sock, EVENT_READ, partial(self.on_pending_socket_readable, conn))

    def _unwatch(self, conn: TConn) -> None:
        self.poller.unregister(conn.sock)
        self.pending_conns.remove(conn)

    def _close(self, conn: TConn) -> None:
        """Take out what was not read first: otherwise the end of our answer could be lost."""
        self.nr_conns -= 1
        with suppress(OSError):
            conn.sock.settimeout(0)
            conn.sock.recv(DRAIN_BYTES)
        conn.close()

    def _cap_keepalive(self, deadline: float) -> None:
        """Let a stopping process wait no longer than this for requests that have not arrived."""
        for conn in self.pending_conns:
            conn.timeout = min(conn.timeout, deadline)
