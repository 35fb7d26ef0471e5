"""Retired names of `ppcfetch.reporting.inbox`."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.inbox.followed import Failure, read_followed_domains
from ppcfetch.retired.feed import Entry, read_recent
from ppcfetch.retired.following import watched_by
from ppcfetch.retired.news import DomainNews, read_news
from ppcfetch.tracking.watches.news import read_now

PAGE = 30
"""Domains on a page of `read_followed`."""


@dataclass(frozen=True, slots=True)
class Followed:
    """One page of the domains that a person follows, those with the worst news first."""

    now: datetime
    count: int
    checked: int
    """Those that were checked since the moment."""
    news: Sequence[DomainNews]
    """The weightiest first, then domains without news."""
    failed: int
    failures: Sequence[Failure]

    @property
    def rows(self) -> Sequence[DomainNews]:
        """The domains with news. That one cannot be checked is no news, but a failure."""
        working = (replace(news, failing_since=None) for news in self.news)
        return [news for news in working if news.is_news]


def read_followed(connection: Connection, user_id: int, since: datetime, page: int = 1) -> Followed:
    """Return what is new for a person since a moment."""
    scope = read_followed_domains(connection, user_id, since)
    news = read_news(connection, list(map(DomainName, scope.domains)), since, viewer=user_id)
    shown = news[(page - 1) * PAGE : page * PAGE]
    now = read_now(connection)
    return Followed(now, scope.count, scope.checked, shown, scope.failed, scope.failures)


def read_own_feed(connection: Connection, user_id: int, age: timedelta) -> Sequence[Entry]:
    """Return the latest entries of a person's feed up to this age."""
    return read_recent(connection, watched_by(connection, user_id), age, user_id)
