"""Stores outages of the ad archive, so that web pages can explain why work is waiting.

In an outage, every egress (proxy or direct connection) is cooling down after failures of one kind
of request. Circuit breakers in Redis decide when to retry, but pages read only PostgreSQL, so
workers copy the state here. An outage ends at the next success, or expires if nothing is retried.
"""

from datetime import timedelta

from sqlalchemy import Connection

from ppcfetch.errors import ArchiveBlocked, ArchiveThrottled, ProxyFailed, Retryable
from ppcfetch.formatting import _
from ppcfetch.infrastructure.database.sql import run_sql

_EXPIRY_MARGIN = timedelta(minutes=5)
"""If any job is waiting, a retry is expected within this time after the cooldown."""
_CAUSES = {
    "unanswered": _("The archive cannot be reached, or gives no usable response."),
    "proxy": _("The archive cannot be reached, because our proxies fail."),
    "refused": _("The archive is refusing our requests."),
}
"""Users see these texts instead of the error, which may belong to another user's search."""


def record_outage(
    connection: Connection, request_kind: str, error: Retryable, wait: timedelta
) -> None:
    """Record that `error` has left a kind of request without a usable egress for `wait`."""
    cause = "unanswered"
    if isinstance(error, ArchiveBlocked | ArchiveThrottled):
        cause = "proxy" if isinstance(error, ProxyFailed) else "refused"
    statement = t"""
        INSERT INTO outages (lane, cause, expires_at)
        VALUES ({request_kind}, {cause}, now() + {wait + _EXPIRY_MARGIN})
        ON CONFLICT (lane) DO UPDATE SET cause = excluded.cause, expires_at = excluded.expires_at
    """
    run_sql(connection, statement)


def end_outage(connection: Connection, request_kind: str) -> None:
    """Clear the outage of a kind of request after one has succeeded."""
    run_sql(connection, t"DELETE FROM outages WHERE lane = {request_kind}")


def describe_outage(cause: str | None) -> str:
    """Describe a stored cause in text that is safe to show to any user; empty for None."""
    if cause is None:
        return ""
    outlook = _("We keep trying, and continue when it answers.")
    return f"{_CAUSES.get(cause, _CAUSES['unanswered'])} {outlook}"
