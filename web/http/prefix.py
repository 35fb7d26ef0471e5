"""Serve the site under the path of PPCFETCH_SITE_URL, as in https://agency.example/ppc.

The prefix comes from that setting alone. X-Forwarded-Prefix is unsuitable: a proxy that does not
set it forwards whatever a visitor sends, and links in e-mails are built outside any request.
"""

from collections.abc import Iterable
from typing import Any

import structlog
from werkzeug.routing import Map

from ppcfetch.infrastructure.counts import UNKNOWN_PREFIX_METRIC, count_metric


class UnderPrefix:
    """WSGI middleware that mounts the site at `prefix`, whether or not the proxy strips it."""

    def __init__(self, application: Any, prefix: str, routes: Map) -> None:
        self._application = application
        self._prefix = prefix
        self._segments = {"static", *(_first_segment(route.rule) for route in routes.iter_rules())}
        self._prefix_is_route = any(route.rule == self._prefix for route in routes.iter_rules())
        self._has_warned = False

    def __call__(self, environ: Any, start_response: Any) -> Iterable[bytes]:
        """Move the prefix to SCRIPT_NAME and call the wrapped application."""
        self._report_mismatch(environ.get("HTTP_X_FORWARDED_PREFIX"))
        if self._prefix:
            environ["SCRIPT_NAME"] = self._prefix
            environ["PATH_INFO"] = self._strip_prefix(environ["PATH_INFO"])
        body: Iterable[bytes] = self._application(environ, start_response)
        return body

    def _strip_prefix(self, path: str) -> str:
        """Remove the prefix if the remainder begins like one of our routes.

        Under `/ads`, `/ads/search` becomes `/search`, but the ad page `/ads/AR1/CR2` is unchanged.
        """
        if path == self._prefix and not self._prefix_is_route:
            return "/"
        suffix = path.removeprefix(self._prefix)
        is_route = suffix.startswith("/") and _first_segment(suffix) in self._segments
        return suffix if is_route else path

    def _report_mismatch(self, forwarded: str | None) -> None:
        if not forwarded or forwarded.rstrip("/") == self._prefix:
            return
        count_metric(UNKNOWN_PREFIX_METRIC)
        if not self._has_warned:
            self._has_warned = True
            structlog.get_logger().warning(
                "proxy.other_prefix", forwarded=forwarded, set="PPCFETCH_SITE_URL, with that path"
            )


def _first_segment(path: str) -> str:
    return path.removeprefix("/").partition("/")[0]
