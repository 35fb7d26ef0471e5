"""Health checks: whether the process runs, and whether it can serve pages. And its metrics.

`/readyz` asks database and Redis at the same time and answers within two seconds.
"""

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures import TimeoutError as TookTooLong
from dataclasses import dataclass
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

PATIENCE = timedelta(seconds=2)
"""With a shorter limit, a busy machine would report a site as unavailable that serves pages."""

REUSED_FOR = timedelta(seconds=3)
"""How long an answer is given to further requests."""

BETWEEN_WARNINGS = timedelta(seconds=30)

HOW_TO_ASK = "Send the header: Authorization: Bearer <PPCFETCH_METRICS_TOKEN>\n"

blueprint = Blueprint("health", __name__)


@dataclass(frozen=True, slots=True)
class Health:
    """Which parts of the site work."""

    database: bool
    """The database can be read."""
    schema: bool
    """This release can work on its schema."""
    stream: bool
    """Redis takes writes. Without it requests are stored, but wait for a sweep."""
    takes_writes: bool = True
    """The database takes writes. Without that, pages can only be read."""
    outdated: str = ""
    """Why this release is too old for the schema."""

    @property
    def is_ready(self) -> bool:
        """Whether pages can be served."""
        return self.database and self.schema

    @property
    def reason(self) -> str:
        """What is wrong, for anybody to read; empty if everything works."""
        if not self.database:
            return "the database is unavailable"
        if not self.schema:
            return self.outdated or "the database schema does not fit this release"
        if not self.takes_writes:
            return "the database refuses writes"
        return "" if self.stream else "Redis is unavailable or refuses writes"


class Checks:
    """Return the site's health when called.

    A server is asked one question at a time, in a thread of its own. So questions to one that hangs
    do not pile up, and many callers cost one question.
    """

    def __init__(
        self,
        database_facts: Callable[[], DatabaseFacts],
        probe_stream: Callable[[], object],
        *,
        patience: timedelta = PATIENCE,
        now: Callable[[], float] = time.monotonic,
    ) -> None:
        self._questions = {"database": database_facts, "stream": probe_stream}
        self._threads = ThreadPoolExecutor(len(self._questions), thread_name_prefix="health")
        self._asked: dict[str, tuple[Future[Any], float]] = {}
        self._lock = Lock()
        self._patience = patience.total_seconds()
        self._now = now
        self._warned_at: float | None = None

    def __call__(self) -> Health:
        """Ask both servers. One that does not answer in time counts as unavailable."""
        deadline = time.monotonic() + self._patience
        asked = {name: self._ask(name) for name in self._questions}
        faults = {name: self._fault(answer, deadline) for name, answer in asked.items()}
        facts = None if faults["database"] else asked["database"].result()
        health = Health(
            database=facts is not None,
            schema=facts is not None and facts.is_fit,
            stream=not faults["stream"],
            takes_writes=facts is None or facts.takes_writes,
            outdated="" if facts is None else facts.outdated,
        )
        if facts is not None and not facts.is_fit:
            faults["database"] = f"schema at {facts.revision}, the code wants {facts.head}"
        if not health.is_ready:
            self._warn(faults)
        return health

    def _ask(self, name: str) -> "Future[Any]":
        """Return the current question, one that was answered just now, or a new one."""
        with self._lock:
            answer, at = self._asked.get(name, (None, 0.0))
            is_recent = self._now() - at < REUSED_FOR.total_seconds()
            if answer is None or (answer.done() and (answer.exception() or not is_recent)):
                answer = self._threads.submit(self._questions[name])
                self._asked[name] = answer, self._now()
            return answer

    def _fault(self, answer: "Future[Any]", deadline: float) -> str:
        """Wait for an answer; return why there is none, or an empty text."""
        try:
            answer.result(timeout=max(0.0, deadline - time.monotonic()))
        except TookTooLong:
            return f"no answer within {self._patience:g} s"
        except Unavailable as unavailable:
            return str(unavailable) or type(unavailable).__name__
        return ""

    def _warn(self, faults: dict[str, str]) -> None:
        now = self._now()
        if self._warned_at is None or now - self._warned_at >= BETWEEN_WARNINGS.total_seconds():
            self._warned_at = now
            structlog.get_logger().warning("site.not_ready", **faults)


def install(app: Flask, services: Services) -> None:
    """Prepare the checks. Nothing is asked before the first request for them."""
    checks = Checks(services.database_facts, services.probe_stream)
    app.extensions["ppcfetch.health"] = checks


@blueprint.get("/livez")
def livez() -> Response:
    """Answer without asking anything."""
    return _fresh(jsonify(status="ok"), HTTPStatus.OK)


@blueprint.get("/readyz")
def readyz() -> Response:
    """Say whether pages can be served, and what does not work.

    If only writing or Redis fails, pages can still be read: that is degraded, not unavailable.
    """
    health: Health = current_app.extensions["ppcfetch.health"]()
    parts = {"database": health.database, "schema": health.schema, "stream": health.stream}
    if not health.reason:
        return _fresh(jsonify(status="ok", **parts), HTTPStatus.OK)
    if health.is_ready:
        return _fresh(jsonify(status="degraded", reason=health.reason, **parts), HTTPStatus.OK)
    body = jsonify(status="unavailable", reason=health.reason, **parts)
    return _fresh(body, HTTPStatus.SERVICE_UNAVAILABLE)


@blueprint.get("/metrics")
def metrics() -> Response:
    """Return what Prometheus reads, to those who know the token."""
    token = site().metrics_token
    if token is None:
        raise NotFound
    given = request.headers.get("Authorization", "")
    if not compare_digest(given.encode(), f"Bearer {token}".encode()):
        response = _fresh(Response(HOW_TO_ASK, mimetype="text/plain"), HTTPStatus.UNAUTHORIZED)
        response.headers["WWW-Authenticate"] = "Bearer"
        return response
    return _fresh(Response(services().read_metrics(), content_type=CONTENT_TYPE), HTTPStatus.OK)


def _fresh(body: Response, status: HTTPStatus) -> Response:
    response = make_response(body, status)
    response.headers["Cache-Control"] = "no-store"
    return response
