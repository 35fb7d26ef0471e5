"""Which error a provider's response raises if it has no results.

Source: SerpApi's list of status codes, and for SearchApi the code of its users.
"""

import re
from contextlib import suppress
from datetime import datetime
from http import HTTPStatus

import msgspec

from ppcfetch.archive.transport import Reply
from ppcfetch.archive.wire.anomalies import Anomalies
from ppcfetch.archive.wire.answer import decode_as, json_text
from ppcfetch.archive.wire.page import one_line
from ppcfetch.archive.wire.refusal import retry_after
from ppcfetch.errors import (
    ArchiveChanged,
    ArchiveRejected,
    ArchiveUnavailable,
    ArchiveUnreadable,
    HourlyLimitReached,
    KeyRefused,
    PlanUsedUp,
)

_USED_UP = re.compile(r"run out of searches|used all of the searches", re.IGNORECASE)
_NO_RESULTS = re.compile(r"n[o'’]t return(ed)? any results|\bno results\b", re.IGNORECASE)


class _Metadata(msgspec.Struct):
    status: str | None = None


class Envelope(msgspec.Struct):
    """What each response of either provider may contain."""

    search_metadata: _Metadata | None = None
    error: str | None = None

    @property
    def status(self) -> str | None:
        """How the search ended, such as Success or Error."""
        return self.search_metadata.status if self.search_metadata else None

    @property
    def says_no_results(self) -> bool:
        """Whether its error only means that nothing was found."""
        return bool(_NO_RESULTS.search(self.error or ""))

    def require_success(self, provider: str) -> None:
        """Raise ArchiveUnavailable if the search failed or has not ended."""
        if self.status not in {None, "Success"}:
            why = one_line(self.error or self.status or "")
            raise ArchiveUnavailable(f"the search failed at {provider}: {why}")

    def unknown(self, provider: str, field: str) -> ArchiveUnreadable:
        """Return the error for a response that neither has a field nor says why not."""
        why = f": {one_line(self.error)}" if self.error else ""
        return ArchiveUnreadable(f"{provider}'s response has no {field}{why}", field=field)


def refuse(reply: Reply, *, provider: str, now: datetime) -> None:
    """Raise unless a response may have results. Only a provider's own JSON can refuse us.

    A web page with the same status comes from something in between, and says nothing of the plan.
    Raises: ProviderRefused, ArchiveRejected, ArchiveUnavailable.
    """
    status = reply.status
    is_web_page = json_text(reply.body)[:1] == b"<"
    if status == HTTPStatus.OK and not is_web_page:
        return
    error = _error_in(reply.body)
    delay = retry_after(reply.headers.get("retry-after"), now=now)
    if status == HTTPStatus.UNAUTHORIZED or (status == HTTPStatus.FORBIDDEN and error):
        raise KeyRefused(f"{provider} does not accept the key ({status})")
    if status == HTTPStatus.TOO_MANY_REQUESTS and _USED_UP.search(error):
        raise PlanUsedUp(f"the plan at {provider} has no searches left", retry_after=delay)
    if status == HTTPStatus.TOO_MANY_REQUESTS and not is_web_page:
        raise HourlyLimitReached(f"the hourly limit at {provider} is reached", retry_after=delay)
    if status == HTTPStatus.BAD_REQUEST and error:
        raise ArchiveRejected(f"{provider} rejects the request: {error}")
    what = " and a web page" if is_web_page else error and f": {error}"
    message = f"{provider} answers with status {status}{what}"
    raise ArchiveUnavailable(message, retry_after=delay)


def _error_in(body: bytes) -> str:
    with suppress(ArchiveUnavailable, ArchiveChanged):
        return one_line(decode_as(Envelope, body, Anomalies()).error or "")
    return ""
