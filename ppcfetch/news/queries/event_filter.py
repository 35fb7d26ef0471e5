"""Say which events to read, and turn that request into SQL conditions on `events` for `selection`.

An e-mail asks for what is new since the last one: `EventFilter(after=812)`. *News* is the events
with a *position*, a serial number like that 812. A domain's history asks for days instead, such as
`EventFilter(first_day=may_1)`. That also selects *backfilled* events, which were worked out from
the domain's past, and have no position.

An advertiser is *unwanted* if a user has marked it as "somebody else". Its ads are a warning.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date, datetime
from enum import Enum, auto
from string.templatelib import Template

from ppcfetch.days import start_of_sql
from ppcfetch.infrastructure.database.sql import join_sql
from ppcfetch.news.queries.found_period import FoundPeriod
from ppcfetch.news_kinds import Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.store import MARKED_OTHER, viewer_verdicts_sql


@dataclass(frozen=True, slots=True)
class EventFilter:
    """Which events to read. An event must satisfy every limit that is set."""

    # Limits on when an event became news. Backfilled events satisfy none of them.
    after: int | None = None
    """The last position already seen (exclusive)."""
    until: int | None = None
    known_after: datetime | None = None

    found_in: FoundPeriod | None = None
    """The days on which an event became news, or on which one of a first check happened."""

    # Limits on when an event happened.
    first_day: date | None = None
    last_day: date | None = None
    skip_routine_before: date | None = None
    """Skip everyday new ads before this day. Those of a new or unwanted advertiser are kept."""
    first_day_except_warnings: date | None = None
    """Like `first_day`, but older ads of an unwanted advertiser pass if they were found since."""

    with_copy_change: bool | None = None
    """False excludes copy changes, for callers that load them through `biggest_changes`."""


class PeriodRule(Enum):
    """Which events belong to a period. An offer may begin in one week and be found in the next."""

    HAPPENED = auto()
    HAPPENED_OR_FOUND = auto()
    """Also the earlier events that became news in it, which no earlier report could have had."""
    FOUND = auto()
    """Only the events that were found in it, so that consecutive periods have each event once."""


def of_domains_sql(domains: Iterable[str]) -> Template:
    """Return the condition that a row belongs to one of the domains."""
    # Domain names are bound as one string and split in a subquery: an array of thousands would take
    # longer to send and to plan with than to look up.
    names = " ".join(domains)
    return t"domain = ANY(CAST((SELECT string_to_array({names}, ' ')) AS text[]))"


def passes_filter_sql(of_domains: Template, limits: EventFilter, viewer: int | None) -> Template:
    """Return the condition that an event passes a filter, ignoring `skip_routine_before`."""
    unwanted_advertisers = _unwanted_advertisers_sql(of_domains, viewer)
    is_unwanted = t"(domain, advertiser_id) IN ({unwanted_advertisers})"
    conditions = []
    if limits.after is not None:
        conditions.append(t"position > {limits.after}")
    if limits.until is not None:
        conditions.append(t"position <= {limits.until}")
    if limits.known_after is not None:
        conditions.append(t"is_news AND known_at > {limits.known_after}")
    if limits.found_in is not None:
        conditions.append(limits.found_in.has_event_sql)
    if limits.first_day is not None:
        conditions.append(t"day >= {limits.first_day}")
    if limits.last_day is not None:
        conditions.append(t"day <= {limits.last_day}")
    if limits.first_day_except_warnings is not None:
        first_day = limits.first_day_except_warnings
        first_moment = start_of_sql(t"CAST({first_day} AS date)")
        # A cached plan expects few rows in a range with two ends, and so uses the indexes.
        is_recent = t"day BETWEEN {first_day} AND 'infinity'"
        is_recent_warning = t"""
            is_news
            AND known_at BETWEEN {first_moment} AND 'infinity'
            AND kind IN ({Kind.NEW_ADS}, {Kind.ADVERTISER_ACTIVE})
            AND {is_unwanted}
        """
        conditions.append(t"({is_recent} OR ({is_recent_warning}))")
    if limits.with_copy_change is not None:
        # The column `move` has a copy change as JSON.
        conditions.append(t"(move IS NOT NULL) = {limits.with_copy_change}")

    asks_for_news = limits.after is not None or limits.known_after is not None or limits.found_in
    if asks_for_news:
        # `only_warns` marks ads that were found too late to be new. They still matter as a warning.
        conditions.append(t"(NOT only_warns OR {is_unwanted})")
    else:
        # A history omits an event about a whole headline once a backfilled event has replaced it.
        conditions.append(t"NOT is_superseded")
    conditions.append(t"NOT is_withdrawn")
    return join_sql(t" AND ", conditions)


def is_skipped_sql(
    of_domains: Template, limits: EventFilter, viewer: int | None, passes_filter: Template
) -> Template:
    """Return the condition that an event has new ads that `skip_routine_before` leaves out."""
    return t"""
        kind = {Kind.NEW_ADS}
        AND day < {limits.skip_routine_before}
        -- These advertisers are exempt, because their ads are reported by name.
        AND (domain, advertiser_id) NOT IN (
            {_unwanted_advertisers_sql(of_domains, viewer)}
            UNION ALL
            {_arrivals_sql(of_domains, passes_filter)}
        )
    """


def not_routine_sql(of_domains: Template, passes_filter: Template) -> Template:
    """Return the condition that an event is more than a known advertiser's everyday new ads."""
    return t"""
        (kind <> {Kind.NEW_ADS} OR (domain, advertiser_id) IN (
            -- Any user's verdict counts here. The viewer's own is applied after loading.
            SELECT domain, advertiser_id FROM ({MARKED_OTHER}) marked WHERE {of_domains}
            UNION ALL
            {_arrivals_sql(of_domains, passes_filter)}
        ))
    """


def _unwanted_advertisers_sql(of_domains: Template, viewer: int | None) -> Template:
    return t"""
        SELECT domain, advertiser_id
        FROM ({viewer_verdicts_sql(of_domains, viewer)}) viewer_verdicts
        WHERE verdict = {Verdict.OTHER}
    """


def _arrivals_sql(of_domains: Template, passes_filter: Template) -> Template:
    """Select the advertisers that became active, among the events that pass the filter."""
    return t"""
        SELECT domain, advertiser_id
        FROM events
        WHERE {of_domains} AND kind = {Kind.ADVERTISER_ACTIVE} AND {passes_filter}
    """
