"""Present a domain's events on pages and in reports: choose a headline, and list the history.

The *headline* is the one event to show first, such as "Oak launched 25 video ads". *Warnings*
outrank other events: ads by an advertiser marked as "somebody else", use of a client's brand, or a
*takedown* (almost all ads have left Google's archive).
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, timedelta

from babel.dates import format_interval
from sqlalchemy import Connection

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.days import ACTIVE_PERIOD, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import LOCALE, _, day, number
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event, NewsRow, as_row
from ppcfetch.news.grouping.ranking import is_warning, merge, weigh
from ppcfetch.news.queries.details import with_details
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news.sentences.line import EventText
from ppcfetch.news_kinds import Kind, Weight

MAX_HEADLINE_AGE = timedelta(days=14)
"""How long an event can be a domain's headline. A takedown stays until the ads are back."""


@dataclass(frozen=True, slots=True)
class HistoryRow:
    """A row of a history: a formatted date or date range, and the event's text."""

    days: str
    line: EventText


def start_of_30_days(last: date) -> date:
    """Return the first of the 30 days that end with `last`, but no earlier than `date.min`."""
    days_before = ACTIVE_PERIOD - timedelta(days=1)
    if last < date.min + days_before:
        return date.min
    return last - days_before


def headline_among(events: Iterable[Event], takedowns: Sequence[Event], on: date) -> NewsRow | None:
    """Return a domain's ongoing takedown, or else its top important event as of the day `on`."""
    if takedowns:
        return as_row(takedowns[0])
    candidates = []
    for event in _recent_events(list(events), on):
        is_minor_change = event.copy_change and event.copy_change.is_minor
        if not is_minor_change and event.kind is not Kind.TAKEN_DOWN:
            candidates.append(event)
    confirmed_rows = [row for row in merge(candidates) if not row.is_doubted]

    # Once a takedown has ended, what was found before its end qualifies only as a warning.
    # Later checks have higher IDs.
    ads_back_check_id = max(
        (row.check_id for row in confirmed_rows if row.ends_takedown), default=0
    )
    for row in confirmed_rows:
        if row.check_id < ads_back_check_id and not is_warning(row):
            continue
        # A headline must matter at least as much as a price change. Lower weights matter more.
        if weigh(row) <= Weight.CHANGED:
            return row
    return None


def sort_for_history(ranked: Iterable[NewsRow]) -> list[NewsRow]:
    """Sort ranked events: warnings first, in their given order, then the others newest first."""
    warnings, others = [], []
    for row in ranked:
        if is_warning(row):
            warnings.append(row)
        else:
            others.append(row)
    return warnings + sorted(others, key=lambda row: row.day, reverse=True)


def first_day_of(event: NewsRow) -> date:
    """Return when an event began. Merged new ads may have started on many days."""
    if event.kind is not Kind.NEW_ADS:
        return event.day
    return min(part.day for part in event.parts_or_self)


def read_entries(connection: Connection, events: Sequence[NewsRow]) -> list[HistoryRow]:
    """Load the events' details, and return a history row for each."""
    return [
        HistoryRow(_format_days(event), describe(event))
        for event in with_details(connection, events)
    ]


def read_neighbours(
    connection: Connection, domain: DomainName, first: date, last: date
) -> tuple[date | None, date | None]:
    """Return the nearest days with events before and after a period."""
    is_listed = t"domain = {domain.name} AND NOT is_superseded"
    statement = t"""
        SELECT (SELECT max(day) FROM events WHERE {is_listed} AND day < {first}),
            (SELECT min(day) FROM events WHERE {is_listed} AND day > {last})
    """
    earlier, later = run_sql(connection, statement).one()
    return earlier, later


def is_unfinished(connection: Connection, domains: Iterable[DomainName | str]) -> bool:
    """Return whether any of the domains is still being backfilled or having its ads analysed."""
    names = list(map(str, domains))
    of_domains = t"domain = ANY(CAST({names} AS text[]))"
    # Texts are ignored if they wait for a check that may never come; see `watches.known_days`.
    statement = t"""
        SELECT EXISTS (  -- Events are still to be worked out from the domain's past or ad counts.
            SELECT FROM event_queue WHERE {of_domains} AND task IN ('past', 'activity')
        ) OR EXISTS (  -- Ads are still to be downloaded.
            SELECT FROM preview_backlog WHERE {of_domains} AND ads > 0
        ) OR EXISTS (  -- Ad texts are still to be analysed.
            SELECT FROM wording_queue JOIN domains USING (domain)
            WHERE {of_domains}
                AND partly_read_at IS NULL  -- Not waiting for a user to agree to a complete check.
                AND gap_after IS NULL  -- Not waiting for a check that reads all running ads.
        ) OR EXISTS (
            SELECT FROM ad_versions JOIN domains USING (domain)
            WHERE {of_domains} AND pending IS NOT NULL AND gap_after IS NULL
        ) OR EXISTS (
            SELECT FROM offer_queue WHERE {of_domains}
        ) OR EXISTS (  -- An upgrade is applying new rules to the domain's phrases.
            SELECT FROM phrase_rules WHERE {of_domains} AND is_upgrading
        )
    """
    return bool(run_sql(connection, statement, plan_once=True).scalar())


def describe_wording_limit(previews: int, active: int) -> str:
    """Return a caveat if the `active` ads exceed the limit `PPCFETCH_PREVIEWS`; otherwise ""."""
    if active <= previews:
        return ""
    if not previews:
        return _("Changes of wording are not tracked: this site reads only ads that are opened.")
    template = _("Changes of wording may be missing: this site reads at most {} ads of a domain.")
    return template.format(number(previews))


def _recent_events(events: Sequence[Event], on: date) -> Iterable[Event]:
    """Yield the events recent enough for a headline, but of volume changes only the latest."""
    last_volume_change = max((event.day for event in events if event.volume_change), default=on)
    for event in events:
        # Cutbacks and stops qualify for longer, because they take weeks to confirm.
        max_age = ACTIVE_PERIOD if event.kind in FALL_KINDS else MAX_HEADLINE_AGE
        is_outdated = event.volume_change is not None and event.day < last_volume_change
        if on - _news_day(event) < max_age and not is_outdated:
            yield event


def _news_day(event: Event) -> date:
    """Return the day from which a headline ages: for a warning, the day on which it was found."""
    if not event.is_backfilled and is_warning(event):
        return archive_day(event.known_at)
    return event.day


def _format_days(event: NewsRow) -> str:
    first, last = first_day_of(event), event.latest.day
    if first == last:
        return day(last)
    return str(format_interval(first, last, "yMMMd", locale=LOCALE))
