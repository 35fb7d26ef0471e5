"""Gather everything that a subscription's next notification may say. `preparation` then chooses.

For Monday's e-mail, that is the week's news, the findings of brand alerts, the state of each
domain, and sentences about late checks. A domain that is new to the subscription also gets
*introductions*, which name the third parties that were already advertising for it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import urlencode

from sqlalchemy import Connection

from ppcfetch.domains.domain_name import DomainName
from ppcfetch.formatting import sanitise_text
from ppcfetch.lists.grouping import read_first_list_by_domain
from ppcfetch.news.event import Event, NewsRow, as_row
from ppcfetch.news_kinds import Kind
from ppcfetch.notifications.brand_news import UnreportedBrandNews, read_brand_news
from ppcfetch.notifications.followed_domains import FollowedDomains, read_followed
from ppcfetch.notifications.introductions import (
    AdvertisersByDomain,
    introduce,
    read_existing_advertisers,
)
from ppcfetch.notifications.items import NotificationItem
from ppcfetch.notifications.paused_alerts import PauseNotes, read_pause_notes
from ppcfetch.notifications.period import Period, read_period
from ppcfetch.notifications.subscriptions import Subscription
from ppcfetch.notifications.unreported_news import UnreportedNews, read_unreported_news
from ppcfetch.notifications.watch_notes import WatchNotes, read_watch_notes


@dataclass(frozen=True, slots=True)
class Draft:
    """The material for one notification, and the database snapshot that it was read from."""

    connection: Connection
    subscription: Subscription
    period: Period
    followed: FollowedDomains
    watch_notes: WatchNotes  # Sentences about scheduled checks, such as "Checks have resumed".
    pause_notes: PauseNotes  # Sentences about brand alerts that have been paused.
    brands: UnreportedBrandNews
    news: UnreportedNews
    third_parties: AdvertisersByDomain  # Who already advertises for the newly covered domains.
    items: Sequence[NotificationItem]  # A line for each row of news and each introduction.

    @property
    def reported_domains(self) -> list[DomainName]:
        """The domains with something to report, most important first. Brand news does not count."""
        ranked = [item.row.domain for item in self.items if item.row.kind is not Kind.BRAND]
        return list(dict.fromkeys([*ranked, *self.third_parties]))

    @property
    def query_string(self) -> str:
        """The URL query that selects the same events in the inbox and the API."""
        query: dict[str, object]
        if self.period.is_test:
            query = {"since": self.period.since.date()}
        else:
            # The API and the inbox select events by their serial numbers.
            query = {"after": self.news.after_position, "until": self.period.last_position}
        if list_id := self.subscription.choice.list_id:
            query["list"] = list_id
        return urlencode(query)


def read_draft(connection: Connection, subscription: Subscription, *, is_test: bool) -> Draft:
    """Read the material for a subscription's next notification."""
    user_id = subscription.user_id
    period = read_period(connection, subscription, is_test=is_test)
    followed = read_followed(connection, subscription, period)
    brands = read_brand_news(connection, subscription, period)
    news = read_unreported_news(
        connection, subscription, period, followed, brand_events=brands.events
    )
    watch_notes = read_watch_notes(
        connection, subscription.id, user_id, may_reach_client=subscription.may_reach_client
    )
    pause_notes = read_pause_notes(
        connection, subscription.id, may_reach_client=subscription.may_reach_client
    )
    # A domain is also new if its first check has just ended, or if that check has read only some
    # of the ads and waits for the user's agreement or for searches.
    new_domains = {*followed.added, *news.newly_tracked, *watch_notes.partly_read}
    third_parties = read_existing_advertisers(connection, user_id, new_domains)
    # A program is also told about the accounts that probably belong to the domain's owner.
    introductions = introduce(
        third_parties, news.rows, period.now, with_likely_owners=subscription.is_json_webhook
    )
    return Draft(
        connection=connection,
        subscription=subscription,
        period=period,
        followed=followed,
        watch_notes=watch_notes,
        pause_notes=pause_notes,
        brands=brands,
        news=news,
        third_parties=third_parties,
        items=_build_items(connection, subscription, news.rows, introductions),
    )


def _build_items(
    connection: Connection,
    subscription: Subscription,
    rows: Sequence[NewsRow],
    introductions: Sequence[Event],
) -> list[NotificationItem]:
    """Label each event with its domain's list. Items that share a line ("New ads") go last."""
    domains = {event.domain.name for event in (*rows, *introductions)}
    list_names = dict.fromkeys(domains, "")
    if subscription.list_name:
        list_names = dict.fromkeys(domains, sanitise_text(subscription.list_name))
    elif domains:
        first_lists = read_first_list_by_domain(connection, subscription.user_id, domains)
        for domain, (_list_id, name) in first_lists.items():
            list_names[domain] = sanitise_text(name)
    items = [NotificationItem(event, list_names[event.domain.name]) for event in rows]
    items += [
        NotificationItem(as_row(event), list_names[event.domain.name], is_introduction=True)
        for event in introductions
    ]
    return sorted(items, key=lambda item: bool(item.shared_label))
