"""Post-process every response: add security headers and a request ID, compress text, and log.

`create_app` installs the hooks. Static files bypass Flask, and share only `static_headers`.
"""

import gzip
import re
import secrets
import time
from collections.abc import Mapping

import structlog
from flask import Flask, Response, g, request

from ppcfetch.infrastructure.counts import count_metric, observe

CONTENT_SECURITY_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
)
YEAR_SECONDS = 365 * 24 * 60 * 60
REQUEST_ID_PATTERN = re.compile(r"[0-9A-Za-z-]{8,64}")
QUIET_PATHS = frozenset({"/livez", "/metrics", "/readyz"})
SECRET_PATH = "/reports/"  # noqa: S105 - a shared report's secret token follows this prefix
SECRET_PAGE_HEADERS = {
    "Referrer-Policy": "no-referrer",
    "X-Robots-Tag": "noindex, nofollow, noarchive",
}
COMPRESSED_TYPES = frozenset(
    {
        "application/atom+xml",
        "application/feed+json",
        "application/json",
        "application/xml",
        "image/svg+xml",
    }
)
COMPRESSION_LEVEL = 5
MIN_COMPRESSED_BYTES = 860
"""Smaller pages fit into the first packet anyway."""


def static_headers(*, https: bool) -> Mapping[str, str]:
    """Return the security headers for all responses, including static files and errors."""
    headers = {
        "Content-Security-Policy": CONTENT_SECURITY_POLICY,
        "X-Content-Type-Options": "nosniff",
        "Referrer-Policy": "same-origin",
        "Permissions-Policy": "camera=(), geolocation=(), microphone=(), payment=(), usb=()",
        "Cross-Origin-Opener-Policy": "same-origin",
        "Cross-Origin-Resource-Policy": "same-origin",
        "X-Frame-Options": "DENY",
    }
    if https:
        headers["Strict-Transport-Security"] = f"max-age={YEAR_SECONDS}; includeSubDomains"
    return headers


def request_id() -> str:
    """Return the request's ID: the proxy's X-Request-ID if well formed, otherwise a random ID."""
    identifier = g.get("request_id")
    if not isinstance(identifier, str):
        header = request.headers.get("X-Request-ID", "")
        identifier = header if REQUEST_ID_PATTERN.fullmatch(header) else secrets.token_hex(8)
        g.request_id = identifier
    return identifier


def install(app: Flask, *, https: bool) -> None:
    """Add the hooks that time each request and finish its response. `https` enables HSTS."""
    headers = static_headers(https=https)

    @app.before_request
    def start_request() -> None:
        g.started = time.monotonic()
        structlog.contextvars.clear_contextvars()
        structlog.contextvars.bind_contextvars(request_id=request_id())

    @app.after_request
    def finish_response(response: Response) -> Response:
        _compress(response)
        response.headers.update(headers)
        if request.path.startswith(SECRET_PATH):
            response.headers.update(SECRET_PAGE_HEADERS)
        response.headers["X-Request-ID"] = request_id()
        _log(response)
        return response


def _compress(response: Response) -> None:
    """Gzip a text response if the client accepts it.

    Pages may echo parts of the request, so the compressed length could leak a secret that is the
    same in every response (BREACH). That is why `web.http.forms` masks CSRF tokens.
    """
    mimetype = response.mimetype or ""
    is_text = mimetype.startswith("text/") or mimetype in COMPRESSED_TYPES
    if not is_text or (response.content_length or 0) < MIN_COMPRESSED_BYTES:
        return
    response.vary.add("Accept-Encoding")
    if request.accept_encodings.quality("gzip") > 0:
        response.set_data(gzip.compress(response.get_data(), COMPRESSION_LEVEL, mtime=0))
        response.headers["Content-Encoding"] = "gzip"


def _log(response: Response) -> None:
    """Record metrics, and log the route pattern: the path would reveal what a visitor looks for."""
    if request.path in QUIET_PATHS and response.status_code == 200:  # noqa: PLR2004 - HTTP's own number
        return
    seconds = time.monotonic() - g.get("started", time.monotonic())
    count_metric("http_requests", f"{response.status_code // 100}xx")
    observe("http_request_seconds", seconds)
    structlog.get_logger().info(
        "http.request",
        method=request.method,
        route=str(request.url_rule) if request.url_rule else None,
        status=response.status_code,
        duration_ms=round(seconds * 1000, 1),
        request_id=request_id(),
    )
