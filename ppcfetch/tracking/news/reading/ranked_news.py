"""Read news in the one order that works: select events, fold them into rows, then add details.

The inbox, notifications, a list's page and reports all call `read_ranked_news`. Folding needs every
event of a row, so a page is cut only afterwards, and details are read only for that page.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from itertools import chain, islice

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import ACTS, Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.act_reading import without_payers
from ppcfetch.tracking.news.reading.biggest_moves import read_biggest_moves
from ppcfetch.tracking.news.reading.follow_ups import with_follow_ups
from ppcfetch.tracking.news.reading.selection import (
    REPORTED,
    Span,
    read_acts,
    read_events,
    with_details,
)
from ppcfetch.tracking.news.rows.ranking import biggest_move, merge


@dataclass(frozen=True, slots=True)
class AllEvents:
    """Selects every event of some domains in a span, for a person who keeps up with them."""

    domains: Collection[DomainName | str]
    span: Span
    summed: bool = False
    """Whether new ads are only counted, which keeps a long span cheap."""
    skipped_until: Mapping[str, datetime] = field(default_factory=dict)
    """For some domains, a time up to which their events are left out."""


@dataclass(frozen=True, slots=True)
class BiggestEvents:
    """Selects the events of a period without routine new ads, and only the biggest moves."""

    moves_of_each: Mapping[DomainName, int]
    """The domains, and for how many rows of each the moves are read."""
    first_day: date
    last_day: date
    kinds: Collection[Kind] = REPORTED
    """The kinds that are wanted besides moves and acts."""

    # The report links of earlier releases change these:
    with_acts: bool = True
    with_payers: bool = True
    """Whether acts of other accounts than the domain's own are selected."""
    of_any_reach: bool = False


@dataclass(frozen=True, slots=True)
class _Selected:
    stored: Sequence[Event]
    events: Sequence[Event]
    further: Counter[tuple[str, str]] = field(default_factory=Counter)
    changed: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class RankedNews:
    """Rows of news, the most important first. A row has no names, words or ads until `detailed`."""

    _connection: Connection
    rows: Sequence[Event]
    began: Sequence[Event]
    """The first checks of domains, which are no rows."""
    stored: Sequence[Event]
    """The selected events as they are stored, in no order. Of `BiggestEvents`, without moves."""
    further: Counter[tuple[str, str]]
    """How many rows of moves `BiggestEvents` has left unread, by domain and kind."""
    changed: frozenset[str]
    """The domains in which `BiggestEvents` has met any move, if only a minor one."""

    def detailed(self, *sections: Sequence[Event], ads: int = 1) -> list[list[Event]]:
        """Return the rows of each section of a page with their details, which are read at once."""
        rows = iter(with_details(self._connection, list(chain(*sections)), ads))
        return [list(islice(rows, len(one))) for one in sections]

    def opening(self, among: Iterable[Event]) -> Event | None:
        """Return the biggest move or act among some rows, with its details."""
        biggest = biggest_move(among)
        return biggest and with_details(self._connection, [biggest])[0]


def read_ranked_news(
    connection: Connection,
    wanted: AllEvents | BiggestEvents,
    viewer: int,
    *,
    beside: Sequence[Event] = (),
    adapt: Callable[[Sequence[Event]], Sequence[Event]] = list,
) -> RankedNews:
    """Return the wanted events, folded into rows and ranked for a viewer.

    The events `beside` them come from elsewhere, such as the findings of brand alerts. Before all
    are folded, `adapt` may leave some out or mark them, for example as a client's or a rival's.
    """
    if isinstance(wanted, AllEvents):
        selected = _select_all(connection, wanted, viewer, beside, adapt=adapt)
    else:
        selected = _select_biggest(connection, wanted, viewer, beside)
    events = adapt(selected.events)
    return RankedNews(
        connection,
        rows=merge(one for one in events if one.kind is not Kind.TRACKING_BEGAN),
        began=[one for one in events if one.kind is Kind.TRACKING_BEGAN],
        stored=[one for one in selected.stored if one.kind is not Kind.TRACKING_BEGAN],
        further=selected.further,
        changed=selected.changed,
    )


def _select_all(
    connection: Connection,
    wanted: AllEvents,
    viewer: int,
    beside: Sequence[Event],
    *,
    adapt: Callable[[Sequence[Event]], Sequence[Event]],
) -> _Selected:
    span, kinds = wanted.span, {*REPORTED, Kind.TRACKING_BEGAN}
    found = read_events(connection, wanted.domains, span, viewer, kinds=kinds, summed=wanted.summed)
    stored = [
        one
        for one in found
        if (until := wanted.skipped_until.get(one.domain.name)) is None or one.known_at > until
    ]
    events = with_follow_ups(connection, [*stored, *beside], span.after, viewer, adapt=adapt)
    return _Selected(stored, events)


def _select_biggest(
    connection: Connection, wanted: BiggestEvents, viewer: int, beside: Sequence[Event]
) -> _Selected:
    """Select the moves last, since those that stand under an act take no row of their own."""
    domains, first, last = wanted.moves_of_each, wanted.first_day, wanted.last_day
    span, kinds = Span(first_day=first, last_day=last, with_move=False), {*wanted.kinds} - ACTS
    stored = read_events(connection, domains, span, viewer, kinds=kinds, summed=True, routine=False)
    if wanted.with_acts:
        acts = read_acts(connection, domains, first, last, viewer=viewer)
        stored += acts if wanted.with_payers else without_payers(acts)
    events, further, changed = [*stored, *beside], Counter[tuple[str, str]](), frozenset[str]()
    for most in set(domains.values()):
        moves = read_biggest_moves(
            connection,
            {one: first for one in domains if domains[one] == most},
            last,
            viewer,
            of_each=most,
            with_explained=not wanted.with_acts,
            beside=events,
            of_any_reach=wanted.of_any_reach,
        )
        events, further, changed = moves.events, further + moves.further, changed | moves.changed
    if not wanted.with_acts:  # Without the row of a stop, the endings that it explains keep theirs.
        events = [replace(one, is_explained=False) if one.is_explained else one for one in events]
    return _Selected(stored, events, further, changed)
