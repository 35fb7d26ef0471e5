"""What the client and its rivals did in a report's period."""

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from sqlalchemy import Connection

from ppcfetch.domain_name import DomainName
from ppcfetch.events.event import Event
from ppcfetch.events.history import Entry, read_entries
from ppcfetch.events.kinds import Kind
from ppcfetch.events.ranking import Weight, group, is_routine, merge, weigh
from ppcfetch.events.selection import Span, read_events
from ppcfetch.events.takedowns import read_takedowns
from ppcfetch.reports.period import Period
from ppcfetch.words import _

_OF_ONE_WEIGHT = 12
"""Events that a domain with a chapter lists, so that many new advertisers hide no price cut."""
_OF_FURTHER_RIVALS = 2
"""Events that any other domain lists."""


@dataclass(frozen=True, slots=True)
class Changes:
    """The events of one domain, the worst first. Its figures stand for the routine new ads."""

    domain: DomainName
    entries: Sequence[Entry]
    more: int
    """How many are not listed."""


def read_changes(
    connection: Connection,
    domains: Collection[DomainName],
    period: Period,
    author: int,
    *,
    in_detail: Collection[DomainName],
) -> Sequence[Changes]:
    """Return the domains where something happened, the one with the worst first.

    An earlier takedown that still lasts is among the events, since it explains the figures.
    """
    span = Span(first_day=period.first, last_day=period.last)
    events = read_events(connection, domains, span, author, summed=True)
    events += [one for one in read_takedowns(connection, domains) if one.day < period.first]
    by_domain = group((one for one in merge(events) if not is_routine(one)), lambda one: one.domain)
    listed = {
        domain: _some_of_each_weight(ranked) if domain in in_detail else ranked[:_OF_FURTHER_RIVALS]
        for domain, ranked in by_domain.items()
    }
    shown = [one for some in listed.values() for one in some]
    entries = map(_dated, shown, read_entries(connection, shown))
    return [
        Changes(domain, [next(entries) for _one in some], len(by_domain[domain]) - len(some))
        for domain, some in listed.items()
    ]


def _dated(event: Event, entry: Entry) -> Entry:
    """Of new ads that were added up, only the last day is known."""
    is_sum = event.kind is Kind.NEW_ADS
    return replace(entry, days=_("until {}").format(entry.days)) if is_sum else entry


def _some_of_each_weight(ranked: Sequence[Event]) -> list[Event]:
    counts: Counter[Weight] = Counter()
    some = []
    for event in ranked:
        counts[weigh(event)] += 1
        if counts[weigh(event)] <= _OF_ONE_WEIGHT:
            some.append(event)
    return some
