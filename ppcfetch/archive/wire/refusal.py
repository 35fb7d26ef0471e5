"""Translates HTTP errors, redirects and block pages from the ad archive into our exceptions."""

import re
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from http import HTTPStatus

from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.archive.wire.page import error_text, one_line
from ppcfetch.archive.wire.response import json_text
from ppcfetch.errors import (
    ArchiveBlocked,
    ArchiveRejected,
    ArchiveThrottled,
    ArchiveUnavailable,
)

MAX_DELAY = timedelta(hours=1)

_MAX_HEADER_LENGTH = 64
_EXPIRED_CURSOR_TEXT = b"continuation token"
"""The archive sends this text, with status 500, for a cursor that it no longer knows."""
_BLOCKED_STATUSES = frozenset(
    {
        HTTPStatus.UNAUTHORIZED,
        HTTPStatus.FORBIDDEN,
        HTTPStatus.PROXY_AUTHENTICATION_REQUIRED,
        HTTPStatus.UNAVAILABLE_FOR_LEGAL_REASONS,
    }
)
_URL_HOST_PATTERN = re.compile(r"(?:https?:)?//(?:[^/?#\\]*@)?([^/?#\\@]*)", re.IGNORECASE)


def raise_for_archive_error(response: ArchiveResponse, *, now: datetime) -> None:
    """Raise if the response is an HTTP error, a redirect or HTML. Retry-After is capped at 1 h.

    Raises: ArchiveBlocked, ArchiveThrottled, ArchiveRejected, ArchiveUnavailable.
    """
    status = response.status
    if status == HTTPStatus.OK:
        _raise_if_html(response)
    elif HTTPStatus.MULTIPLE_CHOICES <= status < HTTPStatus.BAD_REQUEST:
        raise ArchiveBlocked(f"the archive redirects us ({status}{_describe_redirect(response)})")
    elif status in _BLOCKED_STATUSES:
        raise ArchiveBlocked(f"the archive refuses this address ({status})")
    elif status == HTTPStatus.TOO_MANY_REQUESTS:
        delay = retry_after(response.headers.get("retry-after"), now=now)
        raise ArchiveThrottled(f"the archive asks for fewer calls ({status})", retry_after=delay)
    elif status == HTTPStatus.BAD_REQUEST or _EXPIRED_CURSOR_TEXT in response.body:
        raise ArchiveRejected(f"the archive rejects the request: {error_text(response.body)}")
    else:
        delay = retry_after(response.headers.get("retry-after"), now=now)
        raise ArchiveUnavailable(f"the archive answers with status {status}", retry_after=delay)


def retry_after(
    value: str | None, *, now: datetime, longest: timedelta = MAX_DELAY
) -> timedelta | None:
    """Return the delay of a Retry-After header, or None if it is missing or invalid."""
    if value is None or len(value) > _MAX_HEADER_LENGTH:
        return None
    value = value.strip()
    if re.fullmatch(r"-?[0-9]{1,18}", value):
        seconds = min(int(value), longest.total_seconds())
        return timedelta(seconds=max(seconds, 0))
    try:
        instant = parsedate_to_datetime(value)
        if instant.tzinfo is None:
            instant = instant.replace(tzinfo=UTC)
        delay = instant - now
    except ValueError, OverflowError:
        return None
    return min(max(delay, timedelta(0)), longest)


def _raise_if_html(response: ArchiveResponse) -> None:
    content_type = response.headers.get("content-type", "").strip().lower()
    first_byte = json_text(response.body)[:1]
    looks_like_json = first_byte in {b"", b"{"}
    if first_byte == b"<" or (content_type.startswith("text/html") and not looks_like_json):
        raise ArchiveBlocked("the archive answers with a web page instead of data")


def _describe_redirect(response: ArchiveResponse) -> str:
    """Return " to HOST" for a redirect, omitting the query, which may contain our IP address."""
    match = _URL_HOST_PATTERN.match(response.headers.get("location", ""))
    return f" to {one_line(match[1], 80)}" if match else ""
