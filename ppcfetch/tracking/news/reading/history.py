"""The events of some days: in which order they are listed, and why some may be missing."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta

from babel.dates import format_interval
from sqlalchemy import Connection, text

from ppcfetch.activity.acts import FALLS
from ppcfetch.days import ACTIVE, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.selection import with_details
from ppcfetch.tracking.news.rows.ranking import Weight, is_warning, merge, weigh
from ppcfetch.tracking.news.words.descriptions import Line, describe
from ppcfetch.words import LOCALE, _, day, number

HEADLINE_DAYS = timedelta(days=14)
"""How long an event can be a domain's headline. A takedown is that until the ads are back."""

# The words of a partly checked domain stay queued until somebody agrees to read the rest.
_IS_UNFINISHED = text("""
SELECT EXISTS (
    SELECT FROM event_queue
    WHERE domain = ANY(CAST(:domains AS text[])) AND task IN ('past', 'activity')
) OR EXISTS (
    SELECT FROM preview_backlog WHERE domain = ANY(CAST(:domains AS text[])) AND ads > 0
) OR EXISTS (
    SELECT FROM wording_queue JOIN domains USING (domain)
    WHERE domain = ANY(CAST(:domains AS text[])) AND partly_read_at IS NULL
) OR EXISTS (
    SELECT FROM ad_versions WHERE domain = ANY(CAST(:domains AS text[])) AND pending IS NOT NULL
) OR EXISTS (
    SELECT FROM offer_queue WHERE domain = ANY(CAST(:domains AS text[]))
) OR EXISTS (
    SELECT FROM phrase_rules WHERE domain = ANY(CAST(:domains AS text[])) AND is_upgrading
)
""")

_NEIGHBOURS = text("""
SELECT
    (SELECT max(day) FROM events WHERE domain = :domain AND day < :first AND NOT is_superseded)
        AS earlier,
    (SELECT min(day) FROM events WHERE domain = :domain AND day > :last AND NOT is_superseded)
        AS later
""")


@dataclass(frozen=True, slots=True)
class Entry:
    """A row of a history."""

    days: str
    line: Line


def first_of_month_to(last: date) -> date:
    """Return the first of the 30 days that end with this one."""
    return last - min(ACTIVE - timedelta(days=1), last - date.min)


def headline_among(events: Iterable[Event], takedowns: Sequence[Event], on: date) -> Event | None:
    """Return what to say first about a domain on a day, given its events and lasting takedown.

    Once ads are back, what was found before is the headline only if it is a warning.
    """
    if takedowns:
        return takedowns[0]
    recent = [one for one in _still_news(list(events), on) if not (one.move and one.move.is_minor)]
    certain = merge(one for one in recent if one.kind is not Kind.TAKEN_DOWN)
    certain = [one for one in certain if not one.is_doubted]
    back_in = max((one.fetch_id for one in certain if one.ends_takedown), default=0)
    current = (one for one in certain if one.fetch_id >= back_in or is_warning(one))
    return next((one for one in current if weigh(one) <= Weight.CHANGED), None)


def by_day(ranked: Iterable[Event]) -> list[Event]:
    """Return ranked events with the warnings still first, and the others the latest first."""
    return sorted(ranked, key=lambda one: 0 if is_warning(one) else 1 + (date.max - one.day).days)


def first_day_of(event: Event) -> date:
    """Return when an event began. Merged new ads may have started on many days."""
    if event.kind is not Kind.NEW_ADS:
        return event.day
    return min(one.day for one in event.parts or (event,))


def read_entries(
    connection: Connection, events: Sequence[Event], now: datetime | None = None
) -> list[Entry]:
    """Return events in words, each with its day or days."""
    return [Entry(_days_of(one), describe(one, now)) for one in with_details(connection, events)]


def read_neighbours(
    connection: Connection, domain: DomainName, first: date, last: date
) -> tuple[date | None, date | None]:
    """Return the nearest days with events before and after a period."""
    values = {"domain": domain.name, "first": first, "last": last}
    earlier, later = connection.execute(_NEIGHBOURS, values).one()
    return earlier, later


def is_unfinished(connection: Connection, domains: Iterable[DomainName | str]) -> bool:
    """Return whether the past of any of these domains is being filled in, or its ads read."""
    return bool(connection.scalar(_IS_UNFINISHED, {"domains": list(map(str, domains))}))


def describe_wording_limit(previews: int, active: int) -> str:
    """Return that `PPCFETCH_PREVIEWS` hides wordings among so many ads; nothing if it does not."""
    if active <= previews:
        return ""
    if not previews:
        return _("Changes of wording are not tracked: this site reads only ads that are opened.")
    limit = _("Changes of wording may be missing: this site reads at most {} ads of a domain.")
    return limit.format(number(previews))


def _still_news(events: Sequence[Event], on: date) -> Iterable[Event]:
    """Return the recent events. A fall takes weeks to establish, and a later act outdates it."""
    last_act = max((one.day for one in events if one.act), default=on)
    return (
        one
        for one in events
        if on - _news_day(one) < (ACTIVE if one.kind in FALLS else HEADLINE_DAYS)
        and not (one.act and one.day < last_act)
    )


def _news_day(event: Event) -> date:
    """Return the day from which a headline ages: for a warning, the day on which it was found."""
    was_told = event.position is not None and is_warning(event)
    return archive_day(event.known_at) if was_told else event.day


def _days_of(event: Event) -> str:
    first, last = first_day_of(event), event.latest.day
    if first == last:
        return day(last)
    return str(format_interval(first, last, "yMMMd", locale=LOCALE))
