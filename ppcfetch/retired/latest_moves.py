"""The biggest moves that a few domains have made lately, however long ago they were checked."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date

from sqlalchemy import Connection, text

from ppcfetch.tracking.events.kinds import ACT_KINDS, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.history import is_unfinished, start_of_30_days
from ppcfetch.tracking.news.reading.selection import EventFilter, read_events, with_details
from ppcfetch.tracking.news.rows.ranking import group_events, is_update, merge, rank

_OF_A_DOMAIN = 2

_IS_BEING_CHECKED = text("""
SELECT EXISTS (SELECT FROM fetches WHERE state = 'active' AND domain = ANY(:domains))
""")


@dataclass(frozen=True, slots=True)
class _LatestMoves:
    moves: Sequence[Event]
    """The biggest first, with their details."""
    is_unfinished: bool
    """Whether ads are being checked or read, so that more may follow."""


def read_latest_moves(connection: Connection, domains: Sequence[str]) -> _LatestMoves:
    """Return each domain's latest act, and its biggest changes of 30 days up to the latest."""
    is_checking = connection.scalar(_IS_BEING_CHECKED, {"domains": list(domains)})
    may_grow = is_checking or is_unfinished(connection, domains)
    events = read_events(
        connection, domains, EventFilter(), kinds={*ACT_KINDS, Kind.WORDING_CHANGED}
    )
    changes = [one for one in events if one.move and is_update(one)]
    first_day = start_of_30_days(max((one.day for one in changes), default=date.min))
    by_domain = group_events(
        merge(one for one in changes if one.day >= first_day), lambda one: one.domain
    )
    acts = sorted(merge(one for one in events if one.act), key=lambda one: one.day)
    latest_acts = {one.domain: one for one in acts}.values()
    biggest = rank(
        [*latest_acts, *(one for own in by_domain.values() for one in own[:_OF_A_DOMAIN])]
    )
    return _LatestMoves(with_details(connection, biggest), may_grow)
