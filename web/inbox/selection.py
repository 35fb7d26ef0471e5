"""Parse the query parameters that select news in the inbox and in its CSV download."""

from contextlib import suppress
from dataclasses import replace
from datetime import date

from flask import request

from ppcfetch.days import RECENT_PERIOD
from ppcfetch.inbox.news import NewsSelection
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.watches.domain_status import read_now
from ppcfetch.watches.visits import Visit
from web.http.visitor import services

_MAX_DIGITS = 18


def parse_news_selection(visit: Visit) -> NewsSelection:
    """Return the news that the URL selects, by default the unread news. Ignore invalid values.

    `since` is a date. It overrides `after` and `until`, which are events' serial numbers.
    """
    if day := chosen_day():
        span = EventFilter(first_day=day)
    else:
        after = parse_whole_number(request.args.get("after"))
        span = _unread_span(visit) if after is None else EventFilter(after=after)
        span = replace(span, until=parse_whole_number(request.args.get("until")))
    page = parse_whole_number(request.args.get("page")) or 1
    return NewsSelection(span, parse_whole_number(request.args.get("list")), page)


def chosen_day() -> date | None:
    """Return the date in `?since=`, or None if it is missing or invalid."""
    with suppress(ValueError):
        return date.fromisoformat(request.args.get("since", ""))
    return None


def parse_whole_number(text: str | None) -> int | None:
    """Parse a non-negative integer that fits a PostgreSQL bigint; None for any other text."""
    if text and text.isascii() and text.isdigit() and len(text) <= _MAX_DIGITS:
        return int(text)
    return None


def _unread_span(visit: Visit) -> EventFilter:
    if visit.seen_position is not None:
        return EventFilter(after=visit.seen_position)
    since = visit.before or services().catalogue.read(read_now) - RECENT_PERIOD
    return EventFilter(known_after=since)
