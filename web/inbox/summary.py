"""Format the headings and summary phrases of the inbox, its feeds and its CSV download."""

from collections.abc import Mapping, Sequence
from datetime import UTC, date, datetime, timedelta

from flask import url_for

from ppcfetch.catalogue.words import count_targets
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _, number, plural
from ppcfetch.inbox.watched import WatchedDomainNews
from ppcfetch.news.event import Event
from ppcfetch.news.grouping.ranking import is_warning
from ppcfetch.news.sentences.descriptions import describe, name_day
from ppcfetch.watches.domain_status import describe_failing, format_past_day

DAY = timedelta(days=1)


def title_of(since: datetime, now: datetime) -> str:
    """Return the heading "New since ...", with a day, or with a time if `since` is today."""
    if since.date() == now.date() and since != _midnight(now.date()):
        return _("New since {} UTC").format(f"{since:%H:%M}")
    return _("New since {}").format(format_past_day(since, now))


def start_day_choices(
    since: datetime, before: datetime | None, now: datetime
) -> Mapping[str, date | None]:
    """Return alternative start days for the news by label: Monday, the 1st, and 30 days ago.

    `before` is when the user last read the news. That option has the value None.
    """
    today = archive_day(now)
    # On a Monday or the 1st, offer the previous Monday or month instead of today.
    monday = today - (today.weekday() or 7) * DAY
    month = (today - DAY).replace(day=1)
    days = sorted({monday, month, today - 30 * DAY} - {since.date()}, reverse=True)
    days_by_label: dict[str, date | None] = {name_day(day, today): day for day in days}
    if before is not None and since != before:
        return {_("you last read it"): None, **days_by_label}
    return days_by_label


def count_warnings(events: Sequence[Event]) -> str:
    """Return a phrase such as "2 warnings", or "" if no event is a warning."""
    count = sum(map(is_warning, events))
    return plural(count, "{} warning", "{} warnings") if count else ""


def count_new_ads(events: Sequence[Event], followed: int | None) -> str:
    """Return a phrase such as "5 new ads on 2 of your 8 domains", or "" if there are none."""
    targets = {event.domain for event in events if event.new_ads}
    if not targets:
        return ""
    if any(target.advertiser_id for target in targets):
        # No number: an ad may be new for both its domain and its advertiser.
        return _("There are new ads for {}").format(count_targets(list(targets)))
    ads = plural(sum(event.new_ads for event in events), "{} new ad", "{} new ads")
    if followed is None:
        return _("{} on {}").format(ads, count_targets(list(targets)))
    if followed == 1:
        return _("{} on the domain you follow").format(ads)
    return _("{} on {} of your {} domains").format(ads, number(len(targets)), number(followed))


def event_sentences(watched: WatchedDomainNews, now: datetime) -> Sequence[str]:
    """Return a sentence per event of a domain, then a link to omitted events and any warning."""
    status = watched.status
    sentences = [str(describe(event, now)) for event in watched.events]
    if watched.more:
        sentences.append(f"{count_more(watched.more)}: {history_address(status.domain)}")
    if watched.warning:
        sentences.append(watched.warning)
    elif status.failing_since:
        sentences.append(describe_failing(status.failing_since, now))
    return sentences


def count_more(events: int) -> str:
    """Return a phrase such as "3 more events"."""
    return plural(events, "{} more event", "{} more events")


def history_address(domain: DomainName) -> str:
    """Return the absolute URL of the page that lists all events of a domain."""
    return url_for("domains.show_history", domain=domain.name, _external=True)


def _midnight(day: date) -> datetime:
    return datetime(day.year, day.month, day.day, tzinfo=UTC)
