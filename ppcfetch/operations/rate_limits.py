"""Describe a rate limit and name the setting that changes it, for operators' status output."""

from ppcfetch.archive.pace import PaceLimits, RequestKind

SEARCH_RATE_SETTING = "PPCFETCH_ARCHIVE_REQUESTS_PER_SECOND"


def describe_rate(limits: PaceLimits, request_kind: RequestKind = RequestKind.SEARCHES) -> str:
    """Return a clause such as "pictures are limited to 1 a second (PPCFETCH_…)"."""
    rate = limits.rates.get(request_kind)
    setting = SEARCH_RATE_SETTING
    if request_kind.is_preview:
        setting = "PPCFETCH_PREVIEWS_PER_SECOND"
    if not rate:
        return f"{request_kind} are not limited ({setting})"
    scope = " for each egress" if len(limits.egresses) > 1 else ""
    interval = ""
    if rate < 1:
        interval = f", one every {round(1 / rate, 1):g} s"
    limit = f"{round(rate, 5):g} a second{scope}{interval} ({setting})"
    if limits.is_billed and not request_kind.is_preview:
        limit += ", and by the provider's hourly limit"
    return f"{request_kind} are limited to {limit}"
