"""Which news the address of the inbox, or of its file, asks for."""

from contextlib import suppress
from dataclasses import replace
from datetime import date

from flask import request

from ppcfetch.catalogue.figures import RECENT
from ppcfetch.reporting.inbox.news import Selection
from ppcfetch.tracking.news.reading.selection import Span
from ppcfetch.tracking.watches.news import read_now
from ppcfetch.tracking.watches.visits import Visit
from web.http.visitor import services

_MAX_DIGITS = 18


def selection_of(visit: Visit) -> Selection:
    """Return the day or the positions in the address, otherwise what is unread.

    Invalid values are ignored.
    """
    if day := chosen_day():
        span = Span(first_day=day)
    else:
        after = whole_number(request.args.get("after"))
        span = _unread(visit) if after is None else Span(after=after)
        span = replace(span, until=whole_number(request.args.get("until")))
    page = whole_number(request.args.get("page")) or 1
    return Selection(span, whole_number(request.args.get("list")), page)


def chosen_day() -> date | None:
    """Return the day in the address since which news is wanted."""
    with suppress(ValueError):
        return date.fromisoformat(request.args.get("since", ""))
    return None


def whole_number(text: str | None) -> int | None:
    """Return a number that the database can hold, and None for any other text."""
    is_number = text and text.isascii() and text.isdigit() and len(text) <= _MAX_DIGITS
    return int(text) if text and is_number else None


def _unread(visit: Visit) -> Span:
    if visit.seen_position is not None:
        return Span(after=visit.seen_position)
    return Span(known_after=visit.before or services().catalogue.read(read_now) - RECENT)
