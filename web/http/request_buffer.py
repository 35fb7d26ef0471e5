"""Assemble an HTTP request from bytes as they arrive, without blocking.

`BufferingWorker` uses a buffer per connection, so that slow clients cannot tie up gunicorn's
threads. A request's head is its request line and headers.
"""

import re
from http import HTTPStatus

import h11

MAX_HEAD_BYTES = 32_768
MAX_CHUNKS = 50_000
"""Body chunks are limited because a single thread parses them for all connections."""

_HEAD_END_PATTERN = re.compile(rb"\n\r?\n")
# Framing headers announce a body, and say how to find its end.
_FRAMING_PATTERN = re.compile(rb"\n(content-length|transfer-encoding)", re.IGNORECASE)
_FRAMING_HEADERS = frozenset({b"content-length", b"transfer-encoding"})


class RequestRefused(Exception):
    """The request cannot be passed to the site. `response` is the raw HTTP error to send."""

    def __init__(self, status: HTTPStatus, reason: str) -> None:
        super().__init__(reason)
        text = f"{reason}\n"
        self.response = (
            f"HTTP/1.1 {status.value} {status.phrase}\r\nConnection: close\r\n"
            f"Content-Type: text/plain\r\nContent-Length: {len(text)}\r\n\r\n{text}"
        ).encode()


class RequestBuffer:
    """Buffers one request, and gives its body a Content-Length even if it was sent in chunks.

    A body over `max_body_bytes` is dropped and only its length is passed on, so that the site
    rejects the request with its own error page.
    """

    def __init__(self, max_body_bytes: int) -> None:
        self.received = 0
        self.is_complete = False
        """Whether the client has sent the entire request."""
        self._max_body_bytes = max_body_bytes
        self._initial_bytes = b""
        self._parser: h11.Connection | None = None
        self._head = b""
        self._body = bytearray()
        self._chunk_count = 0

    def add(self, data: bytes) -> bytes | None:
        """Buffer `data`. Return the raw request once it is complete or oversized, else None.

        Raises: RequestRefused.
        """
        self.received += len(data)
        if self._parser is None:
            # Collect bytes up to the blank line that ends the head.
            data = self._initial_bytes = (self._initial_bytes + data).lstrip(b"\r\n")
            head_end = _HEAD_END_PATTERN.search(data, 0, MAX_HEAD_BYTES)
            if head_end is None:
                if self.received < MAX_HEAD_BYTES:
                    return None
                reason = f"The address and headers may have at most {MAX_HEAD_BYTES:,} bytes."
                raise RequestRefused(HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE, reason)
            # A request without a body needs no parsing here.
            if not _FRAMING_PATTERN.search(data, 0, head_end.start()):
                self.is_complete = True
                return data[: head_end.end()]
            self._parser = h11.Connection(h11.SERVER, MAX_HEAD_BYTES)
        self._parser.receive_data(data)
        try:
            return self._process_events(self._parser)
        except h11.RemoteProtocolError as error:
            status = HTTPStatus(error.error_status_hint)
            raise RequestRefused(status, "The request is not valid HTTP.") from None

    def interim_response(self) -> bytes:
        """Return a "100 Continue" response once if the client expects it; otherwise no bytes."""
        if self._parser is None or not self._parser.they_are_waiting_for_100_continue:
            return b""
        response = h11.InformationalResponse(status_code=100, reason="Continue", headers=[])
        return self._parser.send(response)

    def _process_events(self, parser: h11.Connection) -> bytes | None:
        """Return the complete request, only its head if it is oversized, or None to wait."""
        while True:
            match parser.next_event():
                case h11.Request() as request:
                    length = self._store_head(request)
                case h11.Data(data=data):
                    length = self._append_chunk(data)
                case h11.EndOfMessage():
                    self.is_complete = True
                    return self._head_with_length(len(self._body)) + self._body
                case _:
                    return None
            if length > self._max_body_bytes:
                return self._head_with_length(length)

    def _store_head(self, request: h11.Request) -> int:
        """Store the head without framing and Expect headers. Return its Content-Length, or 0."""
        headers = dict(request.headers)
        if headers.keys() >= _FRAMING_HEADERS:
            reason = "A request cannot have both Content-Length and Transfer-Encoding."
            raise RequestRefused(HTTPStatus.BAD_REQUEST, reason)
        self._head = b"%b %b HTTP/%b\r\n" % (request.method, request.target, request.http_version)
        for name, value in request.headers:
            if name not in _FRAMING_HEADERS and name != b"expect":
                self._head += b"%b: %b\r\n" % (name, value)
        return int(headers.get(b"content-length", 0))

    def _append_chunk(self, data: bytes) -> int:
        """Append to the body, and return the body's length so far."""
        self._chunk_count += 1
        if self._chunk_count > MAX_CHUNKS:
            reason = f"A body may come in at most {MAX_CHUNKS:,} chunks."
            raise RequestRefused(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, reason)
        self._body += data
        return len(self._body)

    def _head_with_length(self, length: int) -> bytes:
        return self._head + b"content-length: %d\r\n\r\n" % length
