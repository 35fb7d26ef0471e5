"""A gunicorn worker that buffers requests, so that slow clients cannot tie up its threads.

Gunicorn gives each new connection to a thread, which then waits for the request: a few dozen
connections that send little or nothing would stall the site. Here a connection stays in the poller
until its whole request has arrived or it times out. This overrides methods that gunicorn does not
document, so pyproject.toml pins the tested version.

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
"""The time allowed for sending a request. It restarts after every `RECV_BYTES` received."""
MAX_BODY_BYTES = max(LARGE_FORMS.values())
"""The largest request body that any form of the site accepts."""
MAX_TOTAL_BUFFERED_BYTES = 64 * 2**20
"""The limit on all buffered requests in a process. Above it, only small ones are accepted."""
RECV_BYTES = 65_536
SEND_BUFFER_BYTES = 1_048_576
"""Responses up to this size fit in the kernel's buffer, so a slow reader blocks no thread."""
SOCKET_SEND_TIMEOUT = struct.pack("@ll", 10, 0)
"""A larger response is abandoned if the client reads nothing for 10 seconds (a C `timeval`)."""


class BufferingWorker(ThreadWorker):  # type: ignore[misc]  # gunicorn has no types
    """A threaded worker that handles one request per connection, so it needs `keepalive = 0`.

    A connection passes through these steps:

    1. Gunicorn calls `enqueue_req` for the new connection, which gets a buffer in `conn.request`.
    2. `on_pending_socket_readable` adds to the buffer whenever bytes arrive.
    3. Once the request is ready, `_hand_over` makes gunicorn call `enqueue_req` again, and this
       time the request goes to a thread.
    4. Gunicorn calls `finish_request` after the response.

    `conn.request` is None while we only wait for a refused client to disconnect; see `_linger`.
    """

    _bytes_in_threads = 0  # the size of the requests that are queued or being handled

    def enqueue_req(self, conn: TConn) -> None:
        """Start buffering a new connection, or queue a buffered request for a thread."""
        if conn.data_ready:
            self._bytes_in_threads += conn.request.received
            super().enqueue_req(conn)
            return
        conn.sock.setsockopt(SOL_SOCKET, SO_SNDBUF, SEND_BUFFER_BYTES)
        conn.sock.setsockopt(SOL_SOCKET, SO_SNDTIMEO, SOCKET_SEND_TIMEOUT)
        conn.request = RequestBuffer(MAX_BODY_BYTES)
        self._watch(conn)

    def on_pending_socket_readable(self, conn: TConn, client: socket) -> None:
        """Read the available bytes, and close the connection on EOF or a socket error."""
        try:
            data = client.recv(RECV_BYTES)
            is_disconnected = not data
            if data and conn.request is not None:  # A refused client's bytes are discarded.
                self._receive(conn, data)
        except BlockingIOError:
            return
        except RequestRefused as refusal:
            self._unwatch(conn)
            self._linger(conn, refusal.response)
            return
        except OSError:
            is_disconnected = True
        if is_disconnected:
            self._unwatch(conn)
            self._close(conn)

    def finish_request(self, conn: TConn, _future: Any) -> None:
        """Close the connection after the response, without blocking on the client."""
        self._bytes_in_threads -= conn.request.received
        if conn.request.is_complete:
            self._close(conn)
        else:  # An oversized request is handed over early, so its client may still be sending.
            self._linger(conn)

    def _receive(self, conn: TConn, data: bytes) -> None:
        """Buffer `data`, and hand the request to gunicorn once it is ready."""
        request: RequestBuffer = conn.request
        blocks_before = request.received // RECV_BYTES
        raw_request = request.add(data)
        if raw_request is not None:
            self._hand_over(conn, raw_request)
        elif continue_response := request.interim_response():
            conn.sock.sendall(continue_response)
        elif request.received // RECV_BYTES > blocks_before:
            self._enforce_memory_limit()
            # Another full block has arrived, so restart the timeout.
            self._unwatch(conn)
            self._watch(conn)

    def _hand_over(self, conn: TConn, raw: bytes) -> None:
        """Let gunicorn parse the buffered request. It then calls `enqueue_req` a second time."""
        chunks = (raw[start : start + RECV_BYTES] for start in range(0, len(raw), RECV_BYTES))
        conn.parser = RequestParser(self.cfg, chunks, conn.client)
        super().on_pending_socket_readable(conn, conn.sock)  # This sets `conn.data_ready`.

    def _enforce_memory_limit(self) -> None:
        pending_bytes = sum(conn.request.received for conn in self.pending_conns if conn.request)
        if pending_bytes + self._bytes_in_threads > MAX_TOTAL_BUFFERED_BYTES:
            reason = "Too many uploads are running. Please try again in a minute."
            raise RequestRefused(HTTPStatus.SERVICE_UNAVAILABLE, reason)

    def _linger(self, conn: TConn, response: bytes = b"") -> None:
        """Send `response`, then discard input until the client disconnects or times out.

        Closing immediately would reset the connection before the client has read the error.
        """
        conn.request = None
        try:
            conn.sock.sendall(response)
            conn.sock.shutdown(SHUT_WR)
        except OSError:
            self._close(conn)
        else:
            self._watch(conn)

    def _watch(self, conn: TConn) -> None:
        """Wait for input in gunicorn's poller, with a fresh timeout."""
        conn.sock.settimeout(0)
        conn.timeout = time.monotonic() + SECONDS_TO_SEND
        self.pending_conns.append(conn)
        self.poller.register(conn.sock, EVENT_READ, partial(self.on_pending_socket_readable, conn))

    def _unwatch(self, conn: TConn) -> None:
        self.poller.unregister(conn.sock)
        self.pending_conns.remove(conn)

    def _close(self, conn: TConn) -> None:
        """Drain unread input before closing; otherwise the end of the response could be lost."""
        self.nr_conns -= 1
        with suppress(OSError):
            conn.sock.settimeout(0)
            conn.sock.recv(RECV_BYTES)
        conn.close()

    def _cap_keepalive(self, deadline: float) -> None:
        """At shutdown, wait for incomplete requests only until `deadline`. Called by gunicorn."""
        for conn in self.pending_conns:
            conn.timeout = min(conn.timeout, deadline)
