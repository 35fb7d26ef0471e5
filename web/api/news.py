"""The API view and models for news: changes in the ads of the domains that a user follows.

Each event, such as a launch of ads or a price cut, has a serial number, its *position*. A caller
polls by passing the last response's `position` as `after`. The docstrings of the view and the
models are published in the OpenAPI document.
"""

import re
from collections.abc import Mapping
from datetime import date, datetime
from typing import Any

from flask import request, url_for
from pydantic import Field, field_validator

from ppcfetch.inbox.news import NewsSelection
from ppcfetch.inbox.watched import NewsPage, WatchedDomainNews, read_news_page
from ppcfetch.news.event import DetailedRow
from ppcfetch.news.grouping.volume_rows import is_third_party_volume_change
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.news.sentences.volume_changes import volume_change_data
from ppcfetch.news_kinds import CopyChangeKind, Kind
from ppcfetch.verdicts import Verdict
from ppcfetch.watches.watch_list import read_news_start
from web.api.answers import Answer, KnownUntil, RunningAds, WithExtent
from web.api.questions import Question
from web.http.long_lists import open_list, wait_for_news
from web.http.visitor import require_user, services
from web.inbox.summary import event_sentences

_BIGINT_LIMIT = 10**18
_DATE_OR_TIMESTAMP_PATTERN = re.compile(r"\d{4}-\d\d-\d\d|\d{10}")
"""Pydantic also accepts a Unix timestamp as a date. Those of recent years have ten digits."""


class Since(Question):
    """The range, list and page of news to return."""

    since: date | None = Field(
        default=None,
        description="what happened or was found on or after this day; by default a week ago",
    )
    after: int | None = Field(
        default=None,
        ge=0,
        lt=_BIGINT_LIMIT,
        description="`position` of an earlier response: only what is new since then",
    )
    until: int | None = Field(default=None, ge=0, lt=_BIGINT_LIMIT, description="the last position")
    list: int | None = Field(
        default=None, ge=1, lt=_BIGINT_LIMIT, description="ID of a list, in place of all you follow"
    )
    page: int = Field(default=1, ge=1, lt=_BIGINT_LIMIT, description="of `events`")

    @field_validator("since", mode="before")
    @classmethod
    def _reject_bare_number(cls, value: object) -> object:
        """Refuse a number such as 0, which would be read as a day in 1970."""
        if isinstance(value, str) and not _DATE_OR_TIMESTAMP_PATTERN.match(value):
            raise ValueError("must be a day such as 2026-01-31")
        return value


class News(WithExtent):
    """A summary of the news about one domain or advertiser."""

    domain: str = Field(description="or the advertiser's ID")
    advertiser_id: str | None = Field(default=None, description="null for a domain")
    new: int
    gone_quiet: int
    running_ads: RunningAds = None
    active: int
    checked_at: datetime | None
    sentences: list[str] = Field(description="the most important first")
    tracked_since: date | None = Field(default=None, description="the day of its first check")
    known_until: KnownUntil = None


class NewsEvent(Answer):
    """Something that happened to a domain, or a finding of a brand alert."""

    id: int | None = Field(description="null for a finding")
    kind: Kind = Field(description="later releases may add kinds")
    domain: str = Field(description="or the advertiser's ID; for a finding, the brand's domain")
    day: date = Field(description="the Pacific day on which it happened; for an edit, was noticed")
    known_at: datetime
    advertiser_id: str | None
    account: Verdict | None = Field(description="whose account it is for you; null: not reviewed")
    ads: int
    creative_ids: list[str] = Field(
        description="of the newest of these ads; for a launch, a sample"
    )
    is_warning: bool
    is_doubted: bool = Field(description="a changed number was read from just one picture")
    sentence: str
    move: CopyChangeKind | None = Field(
        default=None, description="what happened to a phrase; later releases may add kinds"
    )
    running_before: int | None = Field(
        default=None, description="the running ads before a launch, a stop or the like"
    )
    running_after: int | None = Field(
        default=None, description="4 days after its last ads began or ended, or at the last check"
    )
    paid_by: str | None = Field(
        default=None, description="the largest payer, if most of its ads are not the owner's"
    )
    started: dict[str, int] | None = Field(default=None, description="its new ads by format")
    shared_words: str | None = Field(default=None, description="what most of those say")
    level: int | None = Field(
        default=None,
        description="1 claims a direction, 2 quotes two ads and may rise to 1, 3 quotes a new ad",
    )


class WatchedNews(Answer):
    """What is new on the domains that you follow; those without news or a warning are left out."""

    since: datetime
    watched: int
    domains: list[News]
    position: int = Field(default=0, description="pass it as `after` to miss and repeat nothing")
    events: list[NewsEvent] = Field(default=[], description="up to 500, the most important first")
    event_count: int = Field(default=0, description="on all pages")
    next: str | None = Field(default=None, description="the address of the next page of `events`")


def get_news(params: Since) -> WatchedNews:
    """Return what is new on the domains that you follow, the most important first."""
    selection, since = select_news(params)
    read, user_id = services().catalogue.read, require_user().id
    news_page = read(read_news_page, user_id, selection, since, also_since=params.since)
    summaries = []
    for entry in news_page.domains:
        if entry.events or entry.warning or entry.status.failing_since:
            summaries.append(_summarise_domain(entry, news_page.now))
    return WatchedNews(
        since=news_page.since,
        watched=news_page.watched,
        domains=summaries,
        position=news_page.position,
        events=[_serialise_event(event) for event in news_page.events],
        event_count=news_page.count,
        next=_next_page_url(params, news_page),
    )


def select_news(params: Since) -> tuple[NewsSelection, datetime]:
    """Return which news the user asks for and when it starts, after waiting if it is costly.

    Raises: NotFound for a list that the user may not see, TooManyRequests.
    """
    user_id = require_user().id
    if params.list:
        open_list(params.list, user_id)
    else:
        wait_for_news(user_id)
    since = services().catalogue.read(read_news_start, params.since)
    return NewsSelection(_event_span(params, since), params.list, params.page), since


def _event_span(params: Since, since: datetime) -> EventFilter:
    """Return the range of events to read. `after` overrides the default start of a week ago."""
    if params.after is not None and params.since is None:
        return EventFilter(after=params.after, until=params.until)
    return EventFilter(after=params.after, until=params.until, known_after=since)


def _next_page_url(params: Since, news_page: NewsPage) -> str | None:
    """Return the next page's URL, if any. `until` is pinned so that new events shift no pages."""
    if not news_page.has_more:
        return None
    arguments: dict[str, Any] = {
        **request.args,
        "until": news_page.position,
        "page": params.page + 1,
    }
    return url_for("api.get_news", **arguments)


def _summarise_domain(entry: WatchedDomainNews, now: datetime) -> News:
    return News(
        **entry.status.extent.fields,
        domain=entry.status.domain.name,
        advertiser_id=entry.status.domain.advertiser_id,
        new=entry.status.new,
        gone_quiet=entry.status.quiet,
        running_ads=entry.status.running_ads,
        active=entry.status.active,
        checked_at=entry.status.checked_at,
        sentences=list(event_sentences(entry, now)),
        tracked_since=entry.began,
        known_until=entry.status.extent.known_until,
    )


def _serialise_event(event: DetailedRow) -> NewsEvent:
    event_text = describe(event)
    move = level = paid_by = None
    if event.copy_change:  # The words of ads have changed.
        move, level = event.copy_change.kind, event.copy_change.level
    volume_fields: Mapping[str, Any] = {}
    if event.volume_change:  # The number of ads has changed: fill in `running_before` and the like.
        volume_fields = volume_change_data(event, event.volume_change)
    if is_third_party_volume_change(event):
        paid_by = event.advertiser_id
    return NewsEvent(
        id=event.id or None,
        kind=event.kind,
        domain=event.domain.name,
        day=event.day,
        known_at=event.known_at,
        advertiser_id=event.advertiser_id,
        account=event.verdict,
        ads=event.ads,
        creative_ids=list(event.creative_ids),
        is_warning=event_text.is_warning,
        is_doubted=event.is_doubted,
        sentence=str(event_text),
        move=move,
        level=level,
        paid_by=paid_by,
        **volume_fields,
    )
