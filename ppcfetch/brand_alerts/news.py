"""Turn what brand alerts have found into news, for the inbox, notifications and feeds.

Ada has an alert for the word "Oak". When the advertiser Tents Ltd begins to use it, her inbox says
that Tents Ltd "uses “Oak” in 3 new ads". Such an advertiser, or a look-alike domain, is a
*suspect*. It is reported when it is found, when its first ad with a brand word is found, and again
for each ad that is new, reworded, or resumed after 30 days. Old ads only appear on the alert's
page; `brand_alerts.hits` decides which ads are news.

A domain list gives similar news without an alert: a *mention* is a rival's ads that name a client.
A rival that was reported for a mention is not reported again by an alert for the same old ads.

A *span* is an `EventFilter`, which selects news by time or by position (its serial number).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from itertools import groupby
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import AdExcerpt, Review, finding_name
from ppcfetch.brand_alerts.mentions import Mention, read_mentions
from ppcfetch.brand_alerts.news_queries import select_feed, select_news
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.days import archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.queries.event_filter import EventFilter
from ppcfetch.news.queries.feed import FEED_PAGE_SIZE
from ppcfetch.news_kinds import Kind

_ALL_TIME = EventFilter()
"""The span without any limit."""


@dataclass(frozen=True, slots=True)
class BrandNews:
    """A piece of news about one suspect."""

    domain: DomainName
    """The brand's domain."""
    target: DomainName
    """The suspect: an advertiser's ID, or a look-alike domain."""
    name: str
    review: Review
    word: str
    found_at: datetime
    ads: int
    """The number of ads with a brand word that this piece of news is about."""
    new_ads: int
    """How many of `ads` are news: they recently began, resumed or were edited."""
    quote: AdExcerpt | None
    twin_name: str | None = None
    """The name plus part of the ID, if another advertiser has the same name."""
    is_first: bool = False
    """Whether the suspect is reported for the first time."""
    rival: DomainName | None = None
    """The rival that owns the account, if the news comes from a domain list instead of an alert."""
    started_ads: int = 0
    """How many of `new_ads` a sentence may call new: recent, and not stored before the alert."""

    @property
    def path(self) -> str:
        """The URL path of the rival's ad, or of the page with the suspect's ads."""
        if self.rival and self.quote:
            return f"/ads/{self.target.name}/{self.quote.creative_id}"
        return f"/brands/{self.domain.name}/suspects/{self.target.name}"

    @property
    def quotation(self) -> str:
        """The text of a rival's ad. Empty for an alert's suspect, even if that has a `quote`."""
        if self.rival and self.quote:
            return self.quote.text
        return ""

    @property
    def label(self) -> str:
        """The suspect's display name."""
        return self.twin_name or self.name

    @property
    def claim(self) -> str:
        """The words that follow the suspect's name, such as "uses “Oak” in 3 new ads"."""
        if not self.ads:
            return _("has “{}” in its name").format(self.word)
        if self.ads == self.started_ads:
            ads = plural(self.ads, "{} new ad", "{} new ads")
        else:
            ads = plural(self.ads, "{} ad", "{} ads")
        return _("uses “{}” in {}").format(self.word, ads)


def read_brand_events(connection: Connection, user_id: int, span: EventFilter) -> list[Event]:
    """Return what a user's alerts and lists have found in a span, as one event per suspect."""
    alert_events = read_own_alert_events(connection, user_id, span)
    return alert_events + read_mention_events(connection, user_id, span)


def read_own_alert_events(connection: Connection, user_id: int, span: EventFilter) -> list[Event]:
    """Return what all of a user's alerts have found in a span, as one event per suspect."""
    alert_ids = run_sql(connection, user_alerts_sql(user_id), plan_once=True).scalars()
    return read_alert_events(connection, user_id, dict.fromkeys(alert_ids, span))


def read_mention_events(
    connection: Connection, user_id: int, span: EventFilter, list_id: int | None = None
) -> list[Event]:
    """Return an event per rival whose ads name a list's client, omitting ads that alerts report."""
    mentions = read_mentions(connection, user_id, span, list_id, omit_alerted_ads=True)
    return [_mention_event(mention) for mention in mentions]


def read_alert_events(
    connection: Connection,
    user_id: int,
    spans: Mapping[int, EventFilter],
    list_id: int | None = None,
) -> list[Event]:
    """Return one event per brand and suspect. `spans` maps alert IDs to the span to read.

    `list_id` is the list whose mentions the reader gets too; None stands for all the user's lists.
    """
    rows: Sequence[Row[Any]] = ()
    if spans:
        rows = select_news(connection, spans)

    # A span without limits is the first message of a new subscription. Its reader has not been
    # told of any mention yet, so nothing is a repetition.
    is_introduction = _ALL_TIME in spans.values()
    if not is_introduction:
        rows = _without_reported_mentions(connection, rows, user_id, list_id)

    unique_names = read_disambiguated_names(connection, {row.target for row in rows})
    # Colleagues may each have an alert for the same brand. Reversing keeps the first duplicate.
    first_rows = {(row.domain, row.target): row for row in reversed(rows)}
    return [_alert_event(row, unique_names) for row in first_rows.values()]


def read_brand_feed(
    connection: Connection, user_id: int, age: timedelta, most: int | None = FEED_PAGE_SIZE
) -> Sequence[Sequence[BrandNews]]:
    """Return the news of a user's alerts up to `age` old, grouped by alert and time found.

    The newest group comes first. `most` limits the number of groups; None returns all.
    """
    rows = select_feed(connection, user_id, age, most)
    rows = _without_reported_mentions(connection, rows, user_id)
    unique_names = read_disambiguated_names(connection, {row.target for row in rows})
    entries = []
    for _number, entry_rows in groupby(rows, key=lambda row: row.entry):
        entries.append([_build_news(row, unique_names) for row in entry_rows])
    return entries


def _without_reported_mentions(
    connection: Connection, rows: Sequence[Row[Any]], user_id: int, list_id: int | None = None
) -> Sequence[Row[Any]]:
    """Drop the news about old ads that a list had already reported before the alert found them."""
    if not any(_has_only_old_ads(row) for row in rows):
        return rows
    mentions = read_mentions(connection, user_id, _ALL_TIME, list_id)
    return [row for row in rows if not _repeats_a_mention(row, mentions)]


def _has_only_old_ads(row: Row[Any]) -> bool:
    return bool(row.ads) and not row.new_ads


def _repeats_a_mention(row: Row[Any], mentions: Sequence[Mention]) -> bool:
    """Return whether an earlier mention had the row's quoted ad, and at least as many ads."""
    if not _has_only_old_ads(row):
        return False
    quoted_ad = AdExcerpt(*row.quote).creative_id
    for mention in mentions:
        if mention.client.name != row.domain:
            continue
        reported_ads = mention.known_before_alert
        if quoted_ad in reported_ads and row.ads <= len(reported_ads):
            return True
    return False


def _build_news(row: Row[Any], unique_names: Mapping[str, str]) -> BrandNews:
    if row.quote:
        quote = AdExcerpt(*row.quote)
        word = quote.word
    else:
        quote = None
        word = row.named  # The brand word in the suspect's name.
    return BrandNews(
        domain=DomainName(row.domain),
        target=DomainName(row.target),
        name=finding_name(row),
        review=Review(row.review),
        word=word,
        found_at=row.found_at,
        ads=row.ads,
        new_ads=row.new_ads,
        started_ads=row.started_ads,
        quote=quote,
        twin_name=unique_names.get(row.target),
    )


def _alert_event(row: Row[Any], unique_names: Mapping[str, str]) -> Event:
    news = replace(_build_news(row, unique_names), is_first=bool(row.is_first))
    return Event(
        Kind.BRAND,
        news.domain,
        archive_day(row.known_at),
        row.known_at,
        position=row.position,
        advertiser_id=news.target.advertiser_id,
        ads=news.ads,
        verdict=news.review.verdict,
        finding=news,
    )


def as_brand_news(mention: Mention) -> BrandNews:
    """Return a mention as the news that pages, messages and rows describe."""
    return BrandNews(
        domain=mention.client,
        target=DomainName(mention.advertiser_id),
        name=mention.name,
        review=Review.UNKNOWN,
        word=mention.quote.word,
        found_at=mention.found_at,
        ads=mention.ads,
        new_ads=0,
        quote=mention.quote,
        is_first=True,
        rival=mention.rival,
    )


def _mention_event(mention: Mention) -> Event:
    return Event(
        Kind.BRAND,
        mention.client,
        mention.since or archive_day(mention.found_at),
        mention.found_at,
        position=mention.position,
        advertiser_id=mention.advertiser_id,
        ads=mention.ads,
        finding=as_brand_news(mention),
    )
