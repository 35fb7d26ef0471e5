"""HTTP requests to programs on this machine."""

import ssl
from typing import Any

import httpx

from tests.support.waiting import PATIENCE


def ask(
    address: str, *, method: str = "GET", timeout: float = PATIENCE, **request: Any
) -> httpx.Response:
    """Send a request and return the answer.

    Raise httpx.HTTPError if there is none.
    """
    with open_client(timeout=timeout) as client:
        return client.request(method, address, **request)


def open_client(*, timeout: float = PATIENCE, **options: Any) -> httpx.Client:
    """Return a client that ignores the machine's proxies."""
    # Loading all certificate authorities, as by default, takes longer than a request.
    nobody = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    return httpx.Client(verify=nobody, timeout=timeout, trust_env=False, **options)
