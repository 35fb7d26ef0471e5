"""The tool `get_news`, which retells the news that the API gives for each followed domain."""

from collections.abc import Sequence
from datetime import date

from flask import url_for
from pydantic import Field

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.domains.targets import parse_target
from ppcfetch.formatting import day, number, plural
from ppcfetch.inbox.watched import NewsPage, WatchedDomainNews
from ppcfetch.news.queries.history import first_day_of
from ppcfetch.news.sentences.descriptions import describe
from ppcfetch.watches.domain_status import describe_failing
from web.api.news import Since, read_news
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


def get_news(arguments: NewsChoice) -> Answer:
    """What is new on all the domains that the user follows, or on those of one list.

    News includes launches, stops, changed prices and offers, and new advertisers. The most
    important comes first. Reading it here does not mark it as read.
    """
    news = read_news(Since(since=arguments.since, list=arguments.list_id))
    names = [entry.status.domain.name for entry in news.domains]
    news_causes = read_news_causes(names, news.since.date(), date.max)
    if arguments.domain:
        return _answer_for_domain(
            parse_target(arguments.domain), news, news_causes, arguments.start
        )

    notable = []
    quiet_until = []
    for entry in news.domains:
        known_until = entry.status.extent.known_until
        is_uncertain = entry.status.domain.name in news_causes or entry.status.failing_since
        began_late = describe_late_start(entry.began, news.since.date())
        if entry.events or is_uncertain or began_late or known_until is None:
            notable.append(entry)
        else:
            quiet_until.append(known_until)

    followed = plural(news.watched, "{} followed domain", "{} followed domains")
    lines = [f"News since {day(news.since)} on {followed}."]
    if quiet_until:
        lines.append(
            f"Not listed, because they have no news: {number(len(quiet_until))}. That covers what"
            f" Google had listed by {day(min(quiet_until))}."
        )
    if news_causes:
        lines.append(f"Listed with a warning that news may be missing: {number(len(news_causes))}.")

    items = []
    for entry in notable[arguments.start :][:MAX_ITEMS]:
        entry_lines = _describe_events(entry) or ["No news is known."]
        if len(entry_lines) > _MAX_EVENTS:
            entry_lines[_MAX_EVENTS:] = ["Left out: smaller news. Call again with this domain."]
        entry_lines += _describe_gaps(entry, news, news_causes)
        indented_lines = "".join(f"\n  {line}" for line in entry_lines)
        items.append(f"- {_name_target(entry)}{indented_lines}")
    return Answer(
        lines=lines,
        items=items,
        start=arguments.start,
        item_count=len(notable),
        url=url_for("watch_list.show", _external=True),
    )


def _answer_for_domain(
    domain: DomainName, news: NewsPage, news_causes: dict[str, str], start: int
) -> Answer:
    """Return all the news of one domain."""
    entries = [entry for entry in news.domains if entry.status.domain == domain]
    if not entries:
        problem = f"{domain.name} is not among the followed domains. Call get_domain for its news."
        return Answer(lines=[problem], url=history_address(domain))

    [entry] = entries
    items = [f"- {line}" for line in _describe_events(entry)]
    if entry.more:
        items.append(f"Left out: {count_more(entry.more)}. See the site.")
    count = plural(len(entry.events), "{} entry is known", "{} entries are known")
    return Answer(
        lines=[
            f"News since {day(news.since)} on {domain.name}: {count}.",
            *_describe_gaps(entry, news, news_causes),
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


def _describe_gaps(
    entry: WatchedDomainNews, news: NewsPage, news_causes: dict[str, str]
) -> Sequence[str]:
    """Say until which day a domain is known, and why its news may be missing."""
    status = entry.status
    news_cause = news_causes.get(status.domain.name, "")
    lines = [describe_limits(status.extent, news_cause)]
    if late_start := describe_late_start(entry.began, news.since.date()):
        lines.append(late_start)
    if status.failing_since and not (news_cause or status.extent.is_partial):
        lines.append(f"Warning: {describe_failing(status.failing_since, news.now)}.")
    return lines
