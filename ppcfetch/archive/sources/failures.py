"""Translates the error responses of paid providers (SerpApi and SearchApi) into our exceptions.

Based on SerpApi's list of status codes and, for SearchApi, on its users' code.
"""

import re
from contextlib import suppress
from datetime import datetime
from http import HTTPStatus

import msgspec

from ppcfetch.archive.transport import ArchiveResponse
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.page import one_line
from ppcfetch.archive.wire.refusal import retry_after
from ppcfetch.archive.wire.response import decode_as, json_text
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveUnavailable,
    ArchiveUnreadable,
    HourlyLimitReached,
    KeyRefused,
    PlanUsedUp,
)

_USED_UP_PATTERN = re.compile(r"run out of searches|used all of the searches", re.IGNORECASE)
_NO_RESULTS_PATTERN = re.compile(r"n[o'’]t return(ed)? any results|\bno results\b", re.IGNORECASE)


class _Metadata(msgspec.Struct):
    status: str | None = None


class Envelope(msgspec.Struct):
    """The status fields that any response of either provider may contain."""

    search_metadata: _Metadata | None = None
    error: str | None = None

    @property
    def status(self) -> str | None:
        """How the search ended, such as Success or Error."""
        if self.search_metadata is None:
            return None
        return self.search_metadata.status

    @property
    def says_no_results(self) -> bool:
        """Whether its error only means that nothing was found."""
        return bool(_NO_RESULTS_PATTERN.search(self.error or ""))

    def require_success(self, provider: str) -> None:
        """Raise ArchiveUnavailable if the search failed or has not ended."""
        if self.status not in {None, "Success"}:
            reason = one_line(self.error or self.status or "")
            raise ArchiveUnavailable(f"the search failed at {provider}: {reason}")

    def missing_field_error(self, provider: str, field: str) -> ArchiveUnreadable:
        """Build the error for a response that lacks `field` for no recognised reason."""
        reason = f": {one_line(self.error)}" if self.error else ""
        return ArchiveUnreadable(f"{provider}'s response has no {field}{reason}", field=field)


def raise_for_provider_error(response: ArchiveResponse, *, provider: str, now: datetime) -> None:
    """Raise the matching exception if a provider's response is an HTTP error or a web page.

    A web page with status 403 or 429 comes from an intermediary, and says nothing about our plan.
    Raises: ProviderRefused, ArchiveRejected, ArchiveUnavailable.
    """
    status = response.status
    is_web_page = json_text(response.body)[:1] == b"<"
    if status == HTTPStatus.OK and not is_web_page:
        return
    error = _error_message(response.body)
    delay = retry_after(response.headers.get("retry-after"), now=now)
    if status == HTTPStatus.UNAUTHORIZED or (status == HTTPStatus.FORBIDDEN and error):
        raise KeyRefused(f"{provider} does not accept the key ({status})")
    if status == HTTPStatus.TOO_MANY_REQUESTS and _USED_UP_PATTERN.search(error):
        raise PlanUsedUp(f"the plan at {provider} has no searches left", retry_after=delay)
    if status == HTTPStatus.TOO_MANY_REQUESTS and not is_web_page:
        raise HourlyLimitReached(f"the hourly limit at {provider} is reached", retry_after=delay)
    if status == HTTPStatus.BAD_REQUEST and error:
        raise ArchiveRejected(f"{provider} rejects the request: {error}")
    message = f"{provider} answers with status {status}"
    if is_web_page:
        message += " and a web page"
    elif error:
        message += f": {error}"
    raise ArchiveUnavailable(message, retry_after=delay)


def _error_message(body: bytes) -> str:
    with suppress(ArchiveUnavailable, ArchiveChanged):
        return one_line(decode_as(Envelope, body, Anomalies()).error or "")
    return ""
