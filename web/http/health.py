"""Monitoring endpoints: `/livez` (liveness), `/readyz` (readiness) and `/metrics` (Prometheus).

`/readyz` probes the database and Redis concurrently, and responds within two seconds. Redis is
reported as "stream", because its streams deliver jobs to the workers.
"""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures import TimeoutError as FutureTimeoutError
from dataclasses import dataclass, replace
from datetime import timedelta
from hmac import compare_digest
from http import HTTPStatus
from threading import Lock
from typing import Any

import structlog
from flask import Blueprint, Flask, Response, current_app, jsonify, make_response, request
from werkzeug.exceptions import NotFound

from ppcfetch.errors import Unavailable
from ppcfetch.operations.monitoring.metrics import CONTENT_TYPE
from ppcfetch.operations.servers import DatabaseFacts
from ppcfetch.wiring.site import Services
from web.http.visitor import services, site

HEALTH_TIMEOUT = timedelta(seconds=2)
"""With a shorter timeout, a working site on a busy machine would be reported as unavailable."""

PROBE_RESULT_TTL = timedelta(seconds=3)
"""How long a successful probe's result is reused."""

HEALTH_LOG_INTERVAL = timedelta(seconds=30)

METRICS_AUTH_HINT = "Send the header: Authorization: Bearer <PPCFETCH_METRICS_TOKEN>\n"

blueprint = Blueprint("health", __name__)


@dataclass(frozen=True, slots=True)
class Health:
    """Which parts of the site work."""

    database: bool
    """The database can be read."""
    schema: bool
    """This release is compatible with the database's schema."""
    stream: bool
    """Redis accepts writes. Otherwise new jobs wait until a worker polls the database."""
    takes_writes: bool = True
    """The database accepts writes. Otherwise the site is read-only."""
    outdated: str = ""
    """Why this release is too old for the schema; normally empty."""
    is_stream_slow: bool = False
    """Whether `stream` is false only because its probe has not ended, as on a busy machine."""

    @property
    def stops_jobs(self) -> bool:
        """Whether a server is known to keep jobs from running. A slow probe proves nothing."""
        is_redis_down = not self.stream and not self.is_stream_slow
        return is_redis_down or not self.takes_writes

    @property
    def is_ready(self) -> bool:
        """Whether pages can be served."""
        return self.database and self.schema

    @property
    def reason(self) -> str:
        """A description of the problem that is safe to publish; empty if everything works."""
        if not self.database:
            return "the database is unavailable"
        if not self.schema:
            return self.outdated or "the database schema does not fit this release"
        if not self.takes_writes:
            return "the database refuses writes"
        if not self.stream:
            return "Redis is unavailable or refuses writes"
        return ""


class HealthChecker:
    """A callable that returns the site's `Health`, waiting at most `timeout` for the servers.

    Each server has at most one probe in progress, in a separate thread. So probes of a hung server
    do not pile up, and concurrent callers share a probe.

    `now` is the clock by which results expire and warnings are spaced. Waiting for a probe always
    uses the real clock.
    """

    def __init__(
        self,
        database_facts: Callable[[], DatabaseFacts],
        probe_stream: Callable[[], object],
        *,
        timeout: timedelta = HEALTH_TIMEOUT,
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        self._probes = {"database": database_facts, "stream": probe_stream}
        self._executor = ThreadPoolExecutor(len(self._probes), thread_name_prefix="health")
        self._latest_probes: dict[str, tuple[Future[Any], float]] = {}
        self._lock = Lock()
        self._timeout = timeout.total_seconds()
        self._timeout_error = f"no answer within {self._timeout:g} s"
        self._now = now
        self._warned_at: float | None = None

    def __call__(self) -> Health:
        """Probe both servers. A server that does not respond in time counts as unavailable."""
        deadline = time.monotonic() + self._timeout
        futures = {name: self._start_probe(name) for name in self._probes}
        errors = {name: self._await_error(future, deadline) for name, future in futures.items()}
        # The database probe returns the schema's version, and whether this release fits it.
        database: DatabaseFacts | None = None
        if not errors["database"]:
            database = futures["database"].result()
        # Without an answer, the database is not known to refuse writes, so `takes_writes` is true.
        health = Health(
            database=False,
            schema=False,
            stream=not errors["stream"],
            is_stream_slow=errors["stream"] == self._timeout_error,
        )
        if database is not None:
            health = replace(
                health,
                database=True,
                schema=database.is_fit,
                takes_writes=database.takes_writes,
                outdated=database.outdated,
            )
            if not database.is_fit:
                errors["database"] = (
                    f"schema at {database.revision}, the code wants {database.head}"
                )
        if not health.is_ready:
            self._warn_throttled(errors)
        return health

    def _start_probe(self, name: str) -> Future[Any]:
        """Return the future of a running or recently successful probe, or start a new probe."""
        with self._lock:
            if name in self._latest_probes:
                future, started_at = self._latest_probes[name]
                is_recent = self._now() - started_at < PROBE_RESULT_TTL.total_seconds()
                if not future.done() or (is_recent and future.exception() is None):
                    return future
            future = self._executor.submit(self._probes[name])
            self._latest_probes[name] = future, self._now()
            return future

    def _await_error(self, future: Future[Any], deadline: float) -> str:
        """Wait for a probe, and return its error message, or "" if it succeeded."""
        try:
            future.result(timeout=max(0.0, deadline - time.monotonic()))
        except FutureTimeoutError:
            return self._timeout_error
        except Unavailable as error:
            return str(error) or type(error).__name__
        return ""

    def _warn_throttled(self, errors: dict[str, str]) -> None:
        now = self._now()
        if self._warned_at is None or now - self._warned_at >= HEALTH_LOG_INTERVAL.total_seconds():
            self._warned_at = now
            structlog.get_logger().warning("site.not_ready", **errors)


def install(app: Flask, services: Services) -> None:
    """Attach the health checker to the app. Nothing is probed until `read_health` is called."""
    checker = HealthChecker(services.database_facts, services.probe_stream)
    app.extensions["ppcfetch.health"] = checker


def read_health() -> Health:
    """Probe the servers of the site that is handling the current request."""
    checker: HealthChecker = current_app.extensions["ppcfetch.health"]
    return checker()


@blueprint.get("/livez")
def livez() -> Response:
    """Report that the process is alive, without contacting any server."""
    return _uncached(jsonify(status="ok"), HTTPStatus.OK)


@blueprint.get("/readyz")
def readyz() -> Response:
    """Report whether pages can be served, and what does not work.

    If only writing or Redis fails, pages can still be read: that is degraded, not unavailable.
    """
    health = read_health()
    parts = {"database": health.database, "schema": health.schema, "stream": health.stream}
    if not health.reason:
        return _uncached(jsonify(status="ok", **parts), HTTPStatus.OK)
    if health.is_ready:
        return _uncached(jsonify(status="degraded", reason=health.reason, **parts), HTTPStatus.OK)
    body = jsonify(status="unavailable", reason=health.reason, **parts)
    return _uncached(body, HTTPStatus.SERVICE_UNAVAILABLE)


@blueprint.get("/metrics")
def metrics() -> Response:
    """Return the Prometheus metrics if the bearer token is correct; 404 if none is configured."""
    token = site().metrics_token
    if token is None:
        raise NotFound
    authorization = request.headers.get("Authorization", "")
    if not compare_digest(authorization.encode(), f"Bearer {token}".encode()):
        response = _uncached(
            Response(METRICS_AUTH_HINT, mimetype="text/plain"), HTTPStatus.UNAUTHORIZED
        )
        response.headers["WWW-Authenticate"] = "Bearer"
        return response
    return _uncached(Response(services().read_metrics(), content_type=CONTENT_TYPE), HTTPStatus.OK)


def _uncached(body: Response, status: HTTPStatus) -> Response:
    response = make_response(body, status)
    response.headers["Cache-Control"] = "no-store"
    return response
