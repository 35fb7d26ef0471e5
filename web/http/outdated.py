"""Respond with 503 and the reason while this release is too old for the database's schema."""

from flask import Flask, request

from ppcfetch.errors import ReleaseOutdated
from web.http.visitor import site

_MONITORING_PATHS = frozenset({"/livez", "/metrics", "/readyz"})


def install(app: Flask) -> None:
    """Refuse requests once `web.http.origin` sets `outdated`. Install this before permissions."""

    @app.before_request
    def refuse_if_outdated() -> None:
        if site().outdated and request.path not in _MONITORING_PATHS:
            raise ReleaseOutdated(site().outdated)
