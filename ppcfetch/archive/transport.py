"""HTTP to the archive, directly or through a proxy, with one deadline for a whole exchange."""

import json
import zlib
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import timedelta
from http import HTTPStatus
from urllib.parse import quote_plus, urlsplit

import certifi

from ppcfetch.archive.egress import Proxy
from ppcfetch.errors import ArchiveUnavailable, ArchiveUnreached, ArchiveUnreadable, ProxyFailed
from ppcfetch.infrastructure import http

MAX_BODY_BYTES = 8 * 1024 * 1024
"""Before and after decompression; a page of a hundred ads has about fifty thousand."""

HEADERS = ["accept: */*", "accept-encoding: gzip", "user-agent: ppcfetch"]
FORM_HEADERS = [
    "accept: */*",
    "accept-encoding: gzip",
    "content-type: application/x-www-form-urlencoded",
    "user-agent: ppcfetch",
    "x-same-domain: 1",
]
_READ = frozenset({HTTPStatus.OK, HTTPStatus.BAD_REQUEST, HTTPStatus.INTERNAL_SERVER_ERROR})
_MIN_SECRET_LENGTH = 8
"""A shorter key is no real one, and could be a part of any word or number of a response."""
_GZIP = 31  # zlib's number for: gzip with its header, largest window


@dataclass(frozen=True, slots=True)
class Request:
    """What is requested; without a form, a file."""

    url: str = field(repr=False)
    form: bytes | None = None
    max_bytes: int = MAX_BODY_BYTES
    """Of the body, before and after decompression."""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False, hash=False)
    secret: str | None = field(default=None, repr=False)
    """A provider's key in the URL or headers. The reply has it nowhere, and any status's body."""
    is_abandoned: Callable[[], bool] | None = None
    """Is asked while the response is awaited; if it says so, the exchange fails at once."""

    @property
    def host(self) -> str:
        """The host and port."""
        return urlsplit(self.url).netloc


@dataclass(frozen=True, slots=True)
class Reply:
    """An answer: its status, its headers by lower-case name, and its decompressed body."""

    status: int
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    """Empty for a status whose body is never needed."""


class Transport:
    """Sends requests over one egress; threads can share it.

    It sends no cookies, follows no redirects and takes no proxies from the environment.
    Connections are kept and reused.
    """

    def __init__(self, proxy: Proxy | None = None, *, certificates: str = certifi.where()) -> None:
        self._proxy = proxy
        self._certificates = certificates
        self._idle: list[http.Client] = []
        self._idle.append(self._client())  # The first one loads libraries and certificates.

    @contextmanager
    def exchange(self, request: Request, *, within: timedelta) -> Iterator[Reply]:
        """Send a request and return the answer; `within` covers everything up to the last byte.

        If the caller refuses the answer by raising, the connection is closed, not reused.

        Raises: ProxyFailed if the proxy did not let us through; ArchiveUnavailable if the exchange
        failed; ArchiveUnreadable for a body that is too large or in an unknown encoding.
        """
        client = self._client()
        try:
            yield self._exchange(client, request, within)
        except BaseException:
            client.close()
            raise
        self._idle.append(client)

    def close(self) -> None:
        """Close the idle connections."""
        while self._idle:
            self._idle.pop().close()

    def _client(self) -> http.Client:
        with suppress(IndexError):
            return self._idle.pop()
        if proxy := self._proxy:
            return http.Client(proxy.url, proxy.credentials, certificates=self._certificates)
        return http.Client(certificates=self._certificates)

    def _exchange(self, client: http.Client, request: Request, within: timedelta) -> Reply:
        lines = HEADERS if request.form is None else FORM_HEADERS
        sent = dict(line.split(": ") for line in lines) | dict(request.headers)
        read = range(1000) if request.secret else _READ
        prepared = http.Request(request.url, sent, request.form, request.max_bytes, read=read)
        response = self._send(client, request, prepared, within)
        status, headers = response.status, response.headers
        if secret := request.secret:
            headers = {name: _hide(secret, one.encode()).decode() for name, one in headers.items()}
        if self._proxy and status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            raise ProxyFailed(f"the proxy refuses us with status {status}")
        if status not in read:
            return Reply(status, headers)
        encoding = headers.get("content-encoding", "")
        body = decompress(response.body, encoding, request.max_bytes)
        return Reply(status, headers, _hide(secret, body) if secret else body)

    def _send(
        self, client: http.Client, request: Request, sent: http.Request, within: timedelta
    ) -> http.Response:
        try:
            return client.send(sent, within=within, is_abandoned=request.is_abandoned)
        except http.RequestFailed as failure:
            raise self._error_for(failure, request.host) from None

    def _error_for(self, failure: http.RequestFailed, host: str) -> Exception:
        if self._proxy and not failure.connected:
            return ProxyFailed(f"the proxy gives no connection: {failure}")
        error = ArchiveUnavailable if failure.connected else ArchiveUnreached
        if failure.timed_out:
            return error(f"the archive at {host} did not answer in time")
        return error(f"the connection to the archive at {host} failed: {failure}")


def _hide(secret: str, text: bytes) -> bytes:
    """Return a text without a secret, as it is written plainly, in a URL or in JSON."""
    if len(secret) >= _MIN_SECRET_LENGTH:
        for written in (secret, quote_plus(secret), json.dumps(secret)[1:-1]):
            text = text.replace(written.encode(), b"***")
    return text


def decompress(body: bytes, encoding: str, max_bytes: int = MAX_BODY_BYTES) -> bytes:
    """Return the decompressed body.

    Raises: ArchiveUnavailable if gzip data is damaged or incomplete; ArchiveUnreadable if the body
    is too large or in another encoding.
    """
    if encoding.lower() not in {"", "identity", "gzip", "x-gzip"}:
        message = f'the archive answered in encoding "{encoding[:40]}", which we did not ask for'
        raise ArchiveUnreadable(message, field="content-encoding")
    if "gzip" in encoding.lower() and 0 < len(body) <= max_bytes:
        inflater = zlib.decompressobj(_GZIP)
        try:
            body = inflater.decompress(body, max_bytes + 1)
        except zlib.error as exc:
            raise ArchiveUnavailable("the archive's answer is damaged gzip") from exc
        if not inflater.eof and len(body) <= max_bytes:
            raise ArchiveUnavailable("the archive's answer is incomplete gzip")
    if len(body) > max_bytes:
        message = f"the archive's answer is larger than {max_bytes:,} bytes"
        raise ArchiveUnreadable(message, field="body")
    return body
