"""Prepare the inbox's news for its templates: the title, the opening sentence and the links.

The URL selects one of three kinds of news:

- By default, the inbox shows what the user has not yet marked as read.
- `?since=2026-05-01` shows the news from that day on, whether read or not.
- `?after=120&until=135` shows the events between two positions again. After "Mark as read", a link
  of this kind leads back to what was marked.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from functools import cache, partial
from typing import Any

from flask import request, url_for

from ppcfetch.ad_volume.volume_changes import FALL_KINDS
from ppcfetch.catalogue.wordings import diff_words
from ppcfetch.catalogue.words import count_targets
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import _
from ppcfetch.inbox.followed import FollowedDomains
from ppcfetch.inbox.news import InboxNews, NewsSelection
from ppcfetch.news.event import Event, NewsRow
from ppcfetch.news.grouping.ranking import group_events, is_routine, is_update, split_minor
from ppcfetch.news.sentences.copy_changes import opening_sentence
from ppcfetch.news.sentences.descriptions import name_day, since_tracking_began
from ppcfetch.news.sentences.sentences import count_rows, describe_row
from ppcfetch.watches.watches import MAX_WATCHES
from web.http.visitor import require_user, services
from web.inbox.summary import count_new_ads, count_warnings, title_of
from web.rendering.formatting import day_near

MAX_FORM_DOMAINS = 20
"""A form of the inbox may name at most this many domains."""
MAX_NEWLY_TRACKED = 5
"""How many domains are listed with the day on which their tracking began."""


@dataclass(frozen=True, slots=True)
class NewsSection:
    """What `inbox/lead.html` and `inbox/news.html` show around the events."""

    title: str
    opening: str
    """A sentence about the biggest change."""
    update_count: int
    new_ads: str
    """A sentence that counts the new ads."""
    counted_from: str | None
    """The day before which new ads are not counted, after a long absence."""
    can_mark_read: bool
    newly_tracked: Mapping[str, Sequence[Event]]
    """The events with which the tracking of domains began, by a phrase that names the day."""
    more_newly_tracked: int
    outdated: Sequence[DomainName]
    """The unchecked domains of which the user has not requested a check yet."""
    url_args: Mapping[str, Any]

    def url(self, **changes: Any) -> str:
        """Return the URL of the same news with some arguments changed, such as `page=2`."""
        return url_for("pages.home", **{**self.url_args, **changes})


def is_unread_selected(selection: NewsSelection) -> bool:
    """Return whether the URL asks for the unread news, rather than by day or by position."""
    return not selection.span.first_day and "after" not in request.args


def wants_all_counted() -> bool:
    """Return whether the user has asked to count the new ads of a long absence too."""
    return "count" in request.args


def build_news_section(
    news: InboxNews,
    followed: FollowedDomains,
    selection: NewsSelection,
    *,
    since: datetime,
    now: datetime,
) -> NewsSection:
    """Describe the selected news, which begins at `since`."""
    today = archive_day(now)
    if selection.span.first_day:
        title = _("New since {}").format(name_day(selection.span.first_day, today))
    elif is_unread_selected(selection):
        title = title_of(since, now)
    else:
        title = _("What was new")
    counted_from = None
    if selection.span.skip_routine_before:
        counted_from = name_day(selection.span.skip_routine_before, today)

    is_all_lists = selection.list_id is None
    has_something_to_mark = bool(
        news.all_rows or news.tracking_starts or selection.span.skip_routine_before
    )
    newly_tracked = {}
    events_by_day = group_events(news.tracking_starts[:MAX_NEWLY_TRACKED], lambda event: event.day)
    for day, events in events_by_day.items():
        newly_tracked[since_tracking_began(day, today)] = events
    return NewsSection(
        title=title,
        opening=opening_sentence(news.opening, news.all_rows),
        update_count=sum(is_update(event) for event in news.all_rows),
        new_ads=count_new_ads(news.all_rows, followed.count if is_all_lists else None),
        counted_from=counted_from,
        can_mark_read=is_unread_selected(selection) and is_all_lists and has_something_to_mark,
        newly_tracked=newly_tracked,
        more_newly_tracked=len(news.tracking_starts[MAX_NEWLY_TRACKED:]),
        outdated=_domains_to_check(followed),
        url_args=_url_args(news, selection),
    )


def news_functions(selection: NewsSelection, today: date) -> dict[str, object]:
    """Return the functions with which the templates group, count and describe events."""
    return {
        "split_minor": split_minor,
        "routine_of": _routine_events,
        "count_rows": count_rows,
        "count_warnings": count_warnings,
        "count_targets": count_targets,
        "describe": describe_row,
        "changes": diff_words,
        "short_day": cache(partial(day_near, known=today)),
        "noticed_on": partial(_noticed_on, selection),
    }


def _domains_to_check(followed: FollowedDomains) -> list[DomainName]:
    if not followed.unchecked_names:
        return []
    requested = services().requesters.requested_domains(require_user().id, MAX_WATCHES)
    unrequested = [domain for domain in followed.unchecked_names if domain not in requested]
    return unrequested[:MAX_FORM_DOMAINS]


def _url_args(news: InboxNews, selection: NewsSelection) -> dict[str, Any]:
    """Return the arguments of a link to the same news. `url_for` omits those that are None."""
    url_args: dict[str, Any] = {
        "since": selection.span.first_day,
        "after": None,
        "until": None,
        "list": selection.list_id,
        "count": None,
    }
    if not is_unread_selected(selection):
        url_args["after"] = selection.span.after
    if not selection.span.first_day:
        # Further pages end at the same event, so news that arrives meanwhile is not marked read.
        url_args["until"] = news.position
    if wants_all_counted():
        url_args["count"] = "all"
    return url_args


def _routine_events(events: Sequence[NewsRow]) -> list[NewsRow]:
    return [event for event in events if is_routine(event)]


def _noticed_on(selection: NewsSelection, event: Event) -> date | None:
    """Return the day on which a stop or cutback was detected, often weeks after it happened.

    Return None for other events, and if the user has selected news by date.
    """
    if event.kind in FALL_KINDS and not selection.span.first_day:
        return archive_day(event.known_at)
    return None
