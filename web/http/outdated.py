"""A site that is too old for the database's schema answers 503, and says why."""

from flask import Flask, request

from ppcfetch.errors import ReleaseOutdated
from web.http.visitor import site

_ALWAYS_ANSWERED = frozenset({"/livez", "/metrics", "/readyz"})


def install(app: Flask) -> None:
    """Refuse requests while `origin` finds this release outdated. Install it before permissions."""

    @app.before_request
    def refuse_if_outdated() -> None:
        if site().outdated and request.path not in _ALWAYS_ANSWERED:
            raise ReleaseOutdated(site().outdated)
