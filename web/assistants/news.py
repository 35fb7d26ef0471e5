"""The tool `get_news`, which retells the news that the API gives for each followed domain."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date, datetime

from flask import url_for
from pydantic import Field

from ppcfetch.domains.targets import parse_target
from ppcfetch.formatting import day, number, plural
from ppcfetch.inbox.followed import read_domains
from ppcfetch.inbox.watched import WatchedDomainNews, read_domain_news
from ppcfetch.news.queries.history import first_day_of
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.watches.domain_status import describe_failing, read_now
from web.api.news import Since, select_news
from web.api.questions import Day, Question
from web.assistants.answers import MAX_ITEMS, Answer, Start, quote
from web.assistants.lists import ListId
from web.assistants.sentences import (
    MAX_NAME_LENGTH,
    describe_late_start,
    describe_limits,
    describe_news,
    read_news_causes,
)
from web.http.visitor import require_user, services
from web.inbox.summary import count_more, history_address

_MAX_EVENTS = 5
"""In the news of all domains, each has at most this many events, to leave room for the others."""


class NewsChoice(Question):
    """The arguments of `get_news`."""

    since: Day = Field(default=None, description="by default a week ago")
    list_id: ListId | None = None
    domain: str | None = Field(
        default=None, description="a followed domain or advertiser's ID, to get all its news"
    )
    start: Start = 0


@dataclass(frozen=True, slots=True)
class _Scope:
    """The time that an answer covers."""

    since: datetime
    now: datetime
    news_causes: dict[str, str]
    """By domain, why news of that time may be missing."""


def get_news(arguments: NewsChoice) -> Answer:
    """What is new on all the domains that the user follows, or on those of one list.

    News includes launches, stops, changed prices and offers, and new advertisers. The most
    important comes first. Reading it here does not mark it as read.
    """
    read, user_id = services().catalogue.read, require_user().id
    selection, since = select_news(Since(since=arguments.since, list=arguments.list_id))
    names = read(read_domains, user_id, arguments.list_id)
    scope = _Scope(since, read(read_now), read_news_causes(names, since.date(), date.max))

    domain = None
    if arguments.domain:
        domain = parse_target(arguments.domain)
        if domain.name not in names:
            problem = (
                f"{domain.name} is not among the followed domains. Call get_domain for its news."
            )
            return Answer(lines=[problem], url=history_address(domain))
        names = [domain.name]

    def choose_shown(entries: Sequence[WatchedDomainNews]) -> Sequence[WatchedDomainNews]:
        if domain:
            return entries
        notable = [entry for entry in entries if _quiet_until(entry, scope) is None]
        return notable[arguments.start :][:MAX_ITEMS]

    entries, shown = read(
        read_domain_news,
        user_id,
        names,
        selection,
        since=since,
        also_since=arguments.since,
        choose=choose_shown,
    )
    if domain:
        return _answer_for_domain(shown[0], scope, arguments.start)
    return _answer_for_all(entries, shown, scope, arguments.start)


def _quiet_until(entry: WatchedDomainNews, scope: _Scope) -> date | None:
    """Return until which day a domain has no news, or None if it has news or needs a warning."""
    is_uncertain = entry.status.domain.name in scope.news_causes or entry.status.failing_since
    began_late = describe_late_start(entry.began, scope.since.date())
    if entry.rows or is_uncertain or began_late:
        return None
    return entry.status.extent.known_until


def _answer_for_all(
    entries: Sequence[WatchedDomainNews],
    shown: Sequence[WatchedDomainNews],
    scope: _Scope,
    start: int,
) -> Answer:
    """List the `shown` domains, which begin at position `start`, and count the quiet ones."""
    quiet_until = []
    for entry in entries:
        if known_until := _quiet_until(entry, scope):
            quiet_until.append(known_until)

    followed = plural(len(entries), "{} followed domain", "{} followed domains")
    lines = [f"News since {day(scope.since)} on {followed}."]
    if quiet_until:
        lines.append(
            f"Not listed, because they have no news: {number(len(quiet_until))}. That covers what"
            f" Google had listed by {day(min(quiet_until))}."
        )
    if scope.news_causes:
        warned = number(len(scope.news_causes))
        lines.append(f"Listed with a warning that news may be missing: {warned}.")

    items = []
    for entry in shown:
        entry_lines = _describe_events(entry) or ["No news is known."]
        if len(entry_lines) > _MAX_EVENTS:
            entry_lines[_MAX_EVENTS:] = ["Left out: smaller news. Call again with this domain."]
        entry_lines += _describe_gaps(entry, scope)
        indented_lines = "".join(f"\n  {line}" for line in entry_lines)
        items.append(f"- {_name_target(entry)}{indented_lines}")
    return Answer(
        lines=lines,
        items=items,
        start=start,
        item_count=len(entries) - len(quiet_until),
        url=url_for("watch_list.show", _external=True),
    )


def _answer_for_domain(entry: WatchedDomainNews, scope: _Scope, start: int) -> Answer:
    """Return all the news of one domain."""
    domain = entry.status.domain
    items = [f"- {line}" for line in _describe_events(entry)]
    if entry.more:
        items.append(f"Left out: {count_more(entry.more)}. See the site.")
    count = plural(len(entry.events), "{} entry is known", "{} entries are known")
    return Answer(
        lines=[
            f"News since {day(scope.since)} on {domain.name}: {count}.",
            *_describe_gaps(entry, scope),
        ],
        items=items[start:],
        start=start,
        item_count=len(items),
        url=history_address(domain),
    )


def _name_target(entry: WatchedDomainNews) -> str:
    """Name a followed domain, or a followed advertiser with its ID."""
    target = entry.status.domain
    if target.advertiser_id:
        return f"{quote(entry.status.title, MAX_NAME_LENGTH)} (ID {target.advertiser_id})"
    return target.name


def _describe_events(entry: WatchedDomainNews) -> list[str]:
    # Routine new ads of many days are merged into one event.
    return [
        describe_news(first_day_of(event), event.day, str(describe(event)))
        for event in entry.events
    ]


def _describe_gaps(entry: WatchedDomainNews, scope: _Scope) -> Sequence[str]:
    """Say until which day a domain is known, and why its news may be missing."""
    status = entry.status
    news_cause = scope.news_causes.get(status.domain.name, "")
    lines = [describe_limits(status.extent, news_cause)]
    if late_start := describe_late_start(entry.began, scope.since.date()):
        lines.append(late_start)
    if status.failing_since and not (news_cause or status.extent.is_partial):
        lines.append(f"Warning: {describe_failing(status.failing_since, scope.now)}.")
    return lines
