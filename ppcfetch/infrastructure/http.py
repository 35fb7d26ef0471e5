"""A blocking HTTP client with a total deadline and a size limit for each response.

It is used for the ad archive and for webhooks. The timeouts of httpx restart with each read, so a
server that trickles bytes could block a thread forever. Requests therefore run on one background
event loop, which cancels them at their deadline, while the calling thread waits.
"""

import asyncio
import logging
import os
import socket
import ssl
import threading
from collections.abc import Callable, Container, Coroutine, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import timedelta
from functools import cache
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Any

import anyio
import certifi
import httpx
from socksio import SOCKSError

from ppcfetch.infrastructure.tls import client_context

MAX_CONNECT_SECONDS = 10
"""The connect timeout where there may be a fallback: another proxy or another IP address."""
KEEP_ALIVE_SECONDS = 60
MAX_PORT = 65_535
MAX_DNS_LOOKUPS = 64
"""The limit of concurrent lookups. A cancelled lookup keeps its thread until it times out."""

_ALL_STATUSES = range(1000)
_POLL_SECONDS = 0.25
_LOOP_LOCK = threading.Lock()

type _Address = str | None
"""The IP address to connect to. None leaves the lookup to httpx or the proxy."""


_ssl_context = cache(client_context)  # Loading the public authorities is slow.

# At the DEBUG level, httpcore logs proxy passwords.
logging.getLogger("httpcore").setLevel(logging.WARNING)


class RequestFailed(Exception):
    """No complete response arrived. The message contains neither path nor credentials."""

    def __init__(self, reason: str, *, connected: bool = False, timed_out: bool = False) -> None:
        super().__init__(reason)
        self.connected = connected
        """Whether the connection was established, including any proxy and TLS handshakes."""
        self.timed_out = timed_out


class AddressRefused(RequestFailed):
    """The host has no IP address that `HttpRequest.allow` accepts, so no connection was made."""


@dataclass(frozen=True, slots=True)
class HttpRequest:
    """A POST, or a GET if it has no body."""

    url: str = field(repr=False)
    headers: Mapping[str, str] = field(default_factory=dict, repr=False)
    body: bytes | None = None
    max_bytes: int = 64 * 1024
    """A longer response body is truncated to `max_bytes + 1`, so the caller can detect that."""
    read: Container[int] = _ALL_STATUSES
    """The status codes for which the response body is downloaded."""
    allow: Callable[[IPv4Address | IPv6Address], bool] | None = None
    """A filter for the IP addresses that may be connected to, applied after the DNS lookup."""


@dataclass(frozen=True, slots=True)
class Response:
    """A status, headers by lower-case name, and the body as it was sent: not decompressed."""

    status: int
    headers: dict[str, str]
    body: bytes


class HttpClient:
    """Sends one request at a time and keeps its connections. Close it after a failure.

    It sends no cookies, follows no redirects and takes no proxies from the environment. Beside
    `certificates`, it trusts the certificate authorities in the file that SSL_CERT_FILE names.
    """

    def __init__(
        self,
        proxy: str | None = None,
        credentials: tuple[bytes, bytes] | None = None,
        *,
        certificates: str = certifi.where(),
    ) -> None:
        context = _ssl_context(certificates, os.environ.get("SSL_CERT_FILE"))
        self._was_used = False
        self._is_proxied = proxy is not None
        self._transport = httpx.AsyncHTTPTransport(
            verify=context,
            limits=httpx.Limits(keepalive_expiry=KEEP_ALIVE_SECONDS),
            proxy=_Proxy(proxy, credentials, context) if proxy else None,
        )

    def send(
        self,
        request: HttpRequest,
        *,
        within: timedelta,
        is_abandoned: Callable[[], bool] | None = None,
    ) -> Response:
        """Return the response; `within` covers everything from name lookup to the last byte.

        `is_abandoned` is polled several times a second, and cancels the request if it is true.
        Raises: RequestFailed.
        """
        self._was_used = True
        return _run_on_loop(self._send(request, within.total_seconds()), is_abandoned)

    def close(self) -> None:
        """Close the connections."""
        if self._was_used:
            _run_on_loop(self._transport.aclose())

    async def _send(self, request: HttpRequest, seconds: float) -> Response:
        """Try the allowed IP addresses in turn, until one connects."""
        deadline = anyio.current_time() + seconds
        try:
            with anyio.fail_after(seconds):
                addresses = await _allowed_addresses(request)
        except (OSError, ValueError, httpx.InvalidURL) as error:
            raise _translate_error(error, connected=False) from None
        *earlier_addresses, last_address = addresses
        for address in earlier_addresses:
            try:
                return await self._send_to(address, request, deadline, has_next_address=True)
            except RequestFailed as failure:
                if failure.connected:  # The request may already have reached the server.
                    raise
        return await self._send_to(last_address, request, deadline, has_next_address=False)

    async def _send_to(
        self, address: _Address, request: HttpRequest, deadline: float, *, has_next_address: bool
    ) -> Response:
        """Send a request to one address, and again if a kept-alive connection proves stale."""
        while True:
            connect_seconds = self._connect_timeout(deadline, has_next_address=has_next_address)
            attempt = _Attempt(self._transport, deadline, connect_seconds=connect_seconds)
            try:
                return await attempt.run(request, address)
            except RequestFailed as failure:
                if failure.timed_out or not attempt.failed_on_reused_connection:
                    raise

    def _connect_timeout(self, deadline: float, *, has_next_address: bool) -> float:
        """Return the seconds allowed for connecting, which leave time for any fallback."""
        remaining = deadline - anyio.current_time()
        if has_next_address:
            return min(remaining / 2, MAX_CONNECT_SECONDS)
        if self._is_proxied:
            return min(remaining, MAX_CONNECT_SECONDS)
        return remaining


def send(request: HttpRequest, *, within: timedelta) -> Response:
    """Send one request over a connection of its own. Raises: RequestFailed."""
    client = HttpClient()
    try:
        return client.send(request, within=within)
    finally:
        client.close()


class _Attempt:
    """One request to one IP address. Tracks its progress through httpx's trace events."""

    def __init__(
        self, transport: httpx.AsyncHTTPTransport, deadline: float, *, connect_seconds: float
    ) -> None:
        self._transport = transport
        self._deadline = deadline
        self._cancel_scope = anyio.CancelScope(deadline=anyio.current_time() + connect_seconds)
        self._new_connection: Any = None
        """The socket that this attempt opened; None if it has not opened any."""
        self._connected = False
        """Whether httpx has begun to send the request, on a new or a kept-alive connection."""
        self._has_response = False

    @property
    def failed_on_reused_connection(self) -> bool:
        """Whether a kept-alive connection gave no response, as when the server has closed it."""
        return self._connected and self._new_connection is None and not self._has_response

    async def run(self, request: HttpRequest, address: _Address) -> Response:
        """Return the response. Raises: RequestFailed."""
        cause: Exception
        try:
            with self._cancel_scope:
                return await self._exchange(request, address)
            cause = TimeoutError()  # At its deadline, the scope ends without an exception.
        except (httpx.TransportError, httpx.InvalidURL, SOCKSError, OSError, ValueError) as error:
            cause = error
        if self._new_connection is not None:  # httpx leaves it open if a handshake does not end
            with suppress(OSError):
                await self._new_connection.aclose()
        raise _translate_error(cause, connected=self._connected)

    async def _exchange(self, request: HttpRequest, address: _Address) -> Response:
        prepared = _build_request(request, address)
        prepared.extensions["trace"] = self._on_trace
        response = await self._transport.handle_async_request(prepared)
        self._has_response = True
        body = bytearray()
        try:
            if response.status_code in request.read:
                async for chunk in response.aiter_raw():
                    body += chunk
                    if len(body) > request.max_bytes:
                        break
        finally:
            await response.aclose()
        headers = dict(response.headers.multi_items())
        return Response(response.status_code, headers, bytes(body[: request.max_bytes + 1]))

    async def _on_trace(self, event: str, info: Mapping[str, Any]) -> None:
        """Record a new socket; once connected, replace the connect timeout by the deadline."""
        if event.endswith(".connect_tcp.complete"):
            self._new_connection = info["return_value"]
        # We are connected once our own headers go out. CONNECT only opens a proxy's tunnel.
        if event == "http11.send_request_headers.started" and info["request"].method != b"CONNECT":
            self._connected = True
            self._cancel_scope.deadline = self._deadline


class _Proxy(httpx.Proxy):
    """A proxy whose credentials are any bytes, not only UTF-8."""

    def __init__(
        self, url: str, credentials: tuple[bytes, bytes] | None, context: ssl.SSLContext
    ) -> None:
        super().__init__(url, ssl_context=context if url.startswith("https:") else None)
        self._credentials = credentials

    @property
    def raw_auth(self) -> tuple[bytes, bytes] | None:
        return self._credentials


async def _allowed_addresses(request: HttpRequest) -> list[_Address]:
    """Return at least one address to try. Raises: AddressRefused."""
    if request.allow is None:
        return [None]
    records = await anyio.getaddrinfo(
        httpx.URL(request.url).raw_host, None, type=socket.SOCK_STREAM
    )
    addresses = []
    for *_, socket_address in records:
        without_zone = socket_address[0].partition("%")[0]  # IPv6 may add a zone, such as `%eth0`.
        address = ip_address(without_zone)
        if address not in addresses:
            addresses.append(address)
    allowed: list[_Address] = [str(address) for address in addresses if request.allow(address)]
    if not allowed:
        raise AddressRefused("its address is not allowed")
    return allowed


def _build_request(request: HttpRequest, address: _Address) -> httpx.Request:
    method = "GET" if request.body is None else "POST"
    headers = {"accept": "*/*", "user-agent": "ppcfetch", **request.headers}
    prepared = httpx.Request(method, request.url, headers=headers, content=request.body)
    url = prepared.url
    if not 0 <= (url.port or 0) <= MAX_PORT:
        raise httpx.InvalidURL("no such port")
    if url.userinfo:
        prepared = next(httpx.BasicAuth(url.username, url.password).auth_flow(prepared))
    if address is not None:
        # Connect to the approved IP address, because a second lookup could give another one.
        # The Host header and the certificate check still use the host name.
        prepared.url = url.copy_with(host=address)
        prepared.extensions["sni_hostname"] = url.raw_host.decode()
    return prepared


def _translate_error(error: Exception, *, connected: bool) -> RequestFailed:
    timed_out = isinstance(error, TimeoutError | httpx.TimeoutException)
    match error:
        case _ if timed_out:
            reason = "timed out"
        case httpx.ConnectError() | socket.gaierror():
            reason = f"could not connect ({str(error) or 'closed during the handshake'})"
        case httpx.ProxyError() if str(error)[:3].isdigit():
            reason = f"refused with status {str(error)[:3]}"  # the rest can repeat our password
        case httpx.ProxyError():
            reason = f"refused ({error})"
        case SOCKSError():
            reason = "it hung up or does not speak SOCKS5"
        # The texts of the following errors can quote the request, or a server's echo of it.
        case httpx.RemoteProtocolError():
            reason = "the response is incomplete or not HTTP"
        case httpx.NetworkError() | OSError():
            reason = "the connection was lost"
        case _:
            reason = "the address is not valid"
    return RequestFailed(reason, connected=connected, timed_out=timed_out)


def _run_on_loop[T](
    coroutine: Coroutine[Any, Any, T], is_abandoned: Callable[[], bool] | None = None
) -> T:
    with _LOOP_LOCK:
        loop = _event_loop(os.getpid())
    future = asyncio.run_coroutine_threadsafe(coroutine, loop)
    while is_abandoned and not wait([future], _POLL_SECONDS).done:
        if is_abandoned() and future.cancel():
            raise RequestFailed("given up", connected=True)
    return future.result()


@cache
def _event_loop(_pid: int) -> asyncio.AbstractEventLoop:
    """Start the background loop. It is cached by PID, as its thread does not survive a fork."""
    loop = asyncio.new_event_loop()
    loop.set_default_executor(ThreadPoolExecutor(MAX_DNS_LOOKUPS, "name-lookup"))
    threading.Thread(target=loop.run_forever, name="http", daemon=True).start()
    return loop
