"""Serve the site under the path of PPCFETCH_SITE_URL, as in https://agency.example/ppc.

The setting alone decides. X-Forwarded-Prefix would not: a proxy that does not set it passes on
whatever a visitor sends, and mail is written without a request.
"""

from collections.abc import Iterable
from typing import Any

import structlog
from werkzeug.routing import Map

from ppcfetch.infrastructure.counts import OTHER_PREFIX, count


class UnderPrefix:
    """A WSGI application in front of ours, for proxies that remove the prefix and that keep it."""

    def __init__(self, application: Any, prefix: str, routes: Map) -> None:
        self._application = application
        self._prefix = prefix
        self._beginnings = {"static", *(_beginning(route.rule) for route in routes.iter_rules())}
        self._is_route = any(route.rule == self._prefix for route in routes.iter_rules())
        self._has_warned = False

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        """Answer a request."""
        self._compare(environ.get("HTTP_X_FORWARDED_PREFIX"))
        if self._prefix:
            environ["SCRIPT_NAME"] = self._prefix
            environ["PATH_INFO"] = self._own(environ["PATH_INFO"])
        answer: Iterable[bytes] = self._application(environ, start_response)
        return answer

    def _own(self, path: str) -> str:
        """Return a path without the prefix. One of ours may begin like it: /ads/AR1/CR2."""
        if path == self._prefix and not self._is_route:
            return "/"
        rest = path.removeprefix(self._prefix)
        return rest if rest.startswith("/") and _beginning(rest) in self._beginnings else path

    def _compare(self, forwarded: str | None) -> None:
        if not forwarded or forwarded.rstrip("/") == self._prefix:
            return
        count(OTHER_PREFIX)
        if not self._has_warned:
            self._has_warned = True
            structlog.get_logger().warning(
                "proxy.other_prefix", forwarded=forwarded, set="PPCFETCH_SITE_URL, with that path"
            )


def _beginning(path: str) -> str:
    return path.removeprefix("/").partition("/")[0]
