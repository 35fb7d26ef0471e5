"""Collect a request from the pieces in which it arrives, without ever waiting for one."""

import re
from http import HTTPStatus

import h11

MAX_HEAD_BYTES = 32_768
MAX_CHUNKS = 50_000
"""Each costs time in the one thread that serves all connections."""

_END_OF_HEAD = re.compile(rb"\n\r?\n")
_HAS_BODY = re.compile(rb"\n(content-length|transfer-encoding)", re.IGNORECASE)
_LENGTHS = frozenset({b"content-length", b"transfer-encoding"})


class RequestRefused(Exception):
    """What arrives cannot be passed to the site."""

    def __init__(self, status: HTTPStatus, reason: str) -> None:
        super().__init__(reason)
        text = f"{reason}\n"
        self.response = (
            f"HTTP/1.1 {status.value} {status.phrase}\r\nConnection: close\r\n"
            f"Content-Type: text/plain\r\nContent-Length: {len(text)}\r\n\r\n{text}"
        ).encode()


class RequestBuffer:
    """Gives every body a Content-Length, however it was sent.

    A body beyond the limit is left out and only its length is passed on, so that the site refuses
    it in its own words.
    """

    def __init__(self, max_body_bytes: int) -> None:
        self.received = 0
        self.is_complete = False
        """Whether the visitor has sent everything."""
        self._max_body_bytes = max_body_bytes
        self._start = b""
        self._parser: h11.Connection | None = None
        self._head = b""
        self._body = bytearray()
        self._chunks = 0

    def add(self, data: bytes) -> bytes | None:
        """Return the request as soon as the site can answer it. Raises: RequestRefused."""
        self.received += len(data)
        if self._parser is None:
            data = self._start = (self._start + data).lstrip(b"\r\n")
            end = _END_OF_HEAD.search(data, 0, MAX_HEAD_BYTES)
            if end is None:
                if self.received < MAX_HEAD_BYTES:
                    return None
                reason = f"The headers may have at most {MAX_HEAD_BYTES:,} bytes."
                raise RequestRefused(HTTPStatus.REQUEST_HEADER_FIELDS_TOO_LARGE, reason)
            if not _HAS_BODY.search(data, 0, end.start()):
                self.is_complete = True
                return data[: end.end()]
            self._parser = h11.Connection(h11.SERVER, MAX_HEAD_BYTES)
        self._parser.receive_data(data)
        try:
            return self._read(self._parser)
        except h11.RemoteProtocolError as error:
            status = HTTPStatus(error.error_status_hint)
            raise RequestRefused(status, "The request is not valid HTTP.") from None

    def interim_response(self) -> bytes:
        """Return "100 Continue" once if the visitor waits for it, and otherwise nothing."""
        if self._parser is None or not self._parser.they_are_waiting_for_100_continue:
            return b""
        go_on = h11.InformationalResponse(status_code=100, reason="Continue", headers=[])
        return self._parser.send(go_on)

    def _read(self, parser: h11.Connection) -> bytes | None:
        while True:
            match parser.next_event():
                case h11.Request() as request:
                    length = self._read_head(request)
                case h11.Data(data=data):
                    length = self._read_chunk(data)
                case h11.EndOfMessage():
                    self.is_complete = True
                    return self._head_for(len(self._body)) + self._body
                case _:
                    return None
            if length > self._max_body_bytes:
                return self._head_for(length)

    def _read_head(self, request: h11.Request) -> int:
        """Keep all that is not about how the body is sent; return the length that it announces."""
        headers = dict(request.headers)
        if headers.keys() >= _LENGTHS:
            reason = "A request cannot have both Content-Length and Transfer-Encoding."
            raise RequestRefused(HTTPStatus.BAD_REQUEST, reason)
        self._head = b"%b %b HTTP/%b\r\n" % (request.method, request.target, request.http_version)
        for name, value in request.headers:
            if name not in _LENGTHS and name != b"expect":
                self._head += b"%b: %b\r\n" % (name, value)
        return int(headers.get(b"content-length", 0))

    def _read_chunk(self, data: bytes) -> int:
        self._chunks += 1
        if self._chunks > MAX_CHUNKS:
            reason = f"A body may come in at most {MAX_CHUNKS:,} chunks."
            raise RequestRefused(HTTPStatus.REQUEST_ENTITY_TOO_LARGE, reason)
        self._body += data
        return len(self._body)

    def _head_for(self, length: int) -> bytes:
        return self._head + b"content-length: %d\r\n\r\n" % length
