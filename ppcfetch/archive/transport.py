"""The HTTP layer beneath the clients for Google's ad archive and for paid providers.

It pools connections, enforces timeouts and size limits, decompresses bodies, and strips API keys
from responses.
"""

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
"""The default size limit for a response body. A page of 100 ads has about 50 KB."""

_GET_HEADERS = {"accept": "*/*", "accept-encoding": "gzip", "user-agent": "ppcfetch"}
_FORM_HEADERS = {
    "accept": "*/*",
    "accept-encoding": "gzip",
    "content-type": "application/x-www-form-urlencoded",
    "user-agent": "ppcfetch",
    "x-same-domain": "1",
}
_ALL_STATUSES = range(1000)
_STATUSES_WITH_BODY = frozenset(
    {HTTPStatus.OK, HTTPStatus.BAD_REQUEST, HTTPStatus.INTERNAL_SERVER_ERROR}
)
_MIN_SECRET_LENGTH = 8
"""Shorter keys are not redacted: they cannot be real, and could match ordinary response text."""
_GZIP_WBITS = 31  # zlib's number for: gzip with its header, largest window


@dataclass(frozen=True, slots=True)
class ArchiveRequest:
    """An HTTP request: a POST if it has a `form`, otherwise a GET."""

    url: str = field(repr=False)
    form: bytes | None = None
    max_bytes: int = MAX_BODY_BYTES
    """The size limit for the response body, both before and after decompression."""
    headers: Mapping[str, str] = field(default_factory=dict, repr=False, hash=False)
    secret: str | None = field(default=None, repr=False)
    """The provider's API key in the URL or headers, if any. It is redacted from the response."""
    is_abandoned: Callable[[], bool] | None = None
    """Polled while waiting for the response. If it returns True, the request fails immediately."""

    @property
    def host(self) -> str:
        """The host and port."""
        return urlsplit(self.url).netloc


@dataclass(frozen=True, slots=True)
class ArchiveResponse:
    """An HTTP response, with lower-case header names and a decompressed body."""

    status: int
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes = b""
    """Empty for a status whose body is never needed."""


class Transport:
    """Sends requests through one proxy, or directly. Thread-safe.

    It sends no cookies, follows no redirects and takes no proxies from the environment.
    Connections are kept and reused.
    """

    def __init__(self, proxy: Proxy | None = None, *, certificates: str = certifi.where()) -> None:
        self._proxy = proxy
        self._certificates = certificates
        self._idle_clients: list[http.HttpClient] = []
        self._idle_clients.append(self._acquire_client())  # Loads libraries and certificates early.

    @contextmanager
    def exchange(self, request: ArchiveRequest, *, within: timedelta) -> Iterator[ArchiveResponse]:
        """Send a request and yield the response. `within` is the timeout up to the last byte.

        If the `with` block raises, the connection is closed instead of being reused.

        Raises: ProxyFailed if the proxy did not let us through; ArchiveUnavailable if the exchange
        failed; ArchiveUnreadable for a body that is too large or in an unknown encoding.
        """
        client = self._acquire_client()
        try:
            yield self._exchange(client, request, within)
        except BaseException:
            client.close()
            raise
        self._idle_clients.append(client)

    def close(self) -> None:
        """Close the idle connections."""
        while self._idle_clients:
            self._idle_clients.pop().close()

    def _acquire_client(self) -> http.HttpClient:
        with suppress(IndexError):
            return self._idle_clients.pop()
        if proxy := self._proxy:
            return http.HttpClient(proxy.url, proxy.credentials, certificates=self._certificates)
        return http.HttpClient(certificates=self._certificates)

    def _exchange(
        self, client: http.HttpClient, request: ArchiveRequest, within: timedelta
    ) -> ArchiveResponse:
        default_headers = _GET_HEADERS if request.form is None else _FORM_HEADERS
        request_headers = {**default_headers, **request.headers}
        # Providers explain their errors in the body, so read it for every status.
        body_statuses = _ALL_STATUSES if request.secret else _STATUSES_WITH_BODY
        prepared = http.HttpRequest(
            request.url, request_headers, request.form, request.max_bytes, read=body_statuses
        )
        response = self._send(client, request, prepared, within)
        status, headers = response.status, response.headers
        secret = request.secret
        if secret:
            headers = {
                name: _redact(secret, value.encode()).decode() for name, value in headers.items()
            }
        if self._proxy and status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            raise ProxyFailed(f"the proxy refuses us with status {status}")
        if status not in body_statuses:
            return ArchiveResponse(status, headers)
        encoding = headers.get("content-encoding", "")
        body = decompress(response.body, encoding, request.max_bytes)
        return ArchiveResponse(status, headers, _redact(secret, body) if secret else body)

    def _send(
        self,
        client: http.HttpClient,
        request: ArchiveRequest,
        sent: http.HttpRequest,
        within: timedelta,
    ) -> http.Response:
        try:
            return client.send(sent, within=within, is_abandoned=request.is_abandoned)
        except http.RequestFailed as failure:
            raise self._translate_failure(failure, request.host) from None

    def _translate_failure(self, failure: http.RequestFailed, host: str) -> Exception:
        if self._proxy and not failure.connected:
            return ProxyFailed(f"the proxy gives no connection: {failure}")
        error_class = ArchiveUnavailable if failure.connected else ArchiveUnreached
        if failure.timed_out:
            return error_class(f"the archive at {host} did not answer in time")
        return error_class(f"the connection to the archive at {host} failed: {failure}")


def _redact(secret: str, text: bytes) -> bytes:
    """Replace the literal, URL-encoded and JSON-escaped forms of a secret with ``***``."""
    if len(secret) >= _MIN_SECRET_LENGTH:
        for variant in (secret, quote_plus(secret), json.dumps(secret)[1:-1]):
            text = text.replace(variant.encode(), b"***")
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
        inflater = zlib.decompressobj(_GZIP_WBITS)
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
