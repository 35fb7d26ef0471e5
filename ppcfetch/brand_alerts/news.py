"""Turn the findings of brand alerts into news events, for the inbox, notifications and feeds.

A suspect is an advertiser or look-alike domain that uses a brand word. It is reported when it is
found, when its first ad with a brand word is found, and for each ad that is new, reworded, or
resumed after 30 days. Ads that were read before the alert's words were saved, or began more than
seven days before that, appear on the alert's page but are not new. A rival that a domain list has
already reported for naming the client (a mention) is not reported again for such old ads.

A span (an `EventFilter`) selects news by time or by position, the serial number of a news item.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, time, timedelta
from itertools import groupby
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import (
    FINDING_ADS_SQL,
    FINDINGS,
    QUOTE_SQL,
    UNCLEARED_SQL,
    AdExcerpt,
    Review,
    finding_name,
)
from ppcfetch.brand_alerts.mentions import read_mentions
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.days import ACTIVE_PERIOD, PACIFIC, archive_day, archive_day_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import user_alerts_sql
from ppcfetch.formatting import _, plural
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news.event import Event
from ppcfetch.news.queries.feed import FEED_PAGE_SIZE
from ppcfetch.news.queries.selection import EventFilter
from ppcfetch.news_kinds import Kind


@dataclass(frozen=True, slots=True)
class BrandNews:
    """A piece of news about one suspect, `target`."""

    domain: DomainName
    """The brand's domain."""
    target: DomainName
    name: str
    review: Review
    word: str
    found_at: datetime
    ads: int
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
        """The text of a rival's ad. Empty for an alert's suspect, which is quoted for review."""
        return self.quote.text if self.rival and self.quote else ""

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


# Aggregates a suspect's rows of `brand_ads` for the alert `brand`: their number, how many are news,
# how many of those are new ads, and the best quote.
_AD_TOTALS_SQL = t"""
count(creative_id) AS ads, count(*) FILTER (WHERE is_new) AS new_ads,
count(*) FILTER (WHERE is_new AND (
    -- The first check to store the ad was requested after the alert's words were saved.
    SELECT (SELECT asked_at FROM fetches WHERE id = first_fetch_id) >= brand.changed_at
        -- An old ad is not new because it was edited, has resumed or was listed late.
        AND {archive_day_sql(t"first_shown")}
            >= {archive_day_sql(t"brand_ads.found_at")} - {ACTIVE_PERIOD.days:literal}
    FROM ads WHERE advertiser_id = brand_ads.advertiser_id AND creative_id = brand_ads.creative_id
    ORDER BY first_fetch_id LIMIT 1
)) AS started_ads,
(array_agg({QUOTE_SQL} ORDER BY is_new DESC, from_picture, creative_id))[1] AS quote
"""


def read_brand_events(connection: Connection, user_id: int, span: EventFilter) -> list[Event]:
    """Return what a user's alerts and lists have found in a span, as one event per suspect."""
    alert_ids = run_sql(connection, user_alerts_sql(user_id), plan_once=True).scalars()
    alert_events = read_alert_events(connection, user_id, dict.fromkeys(alert_ids, span))
    return alert_events + read_mention_events(connection, user_id, span)


def read_mention_events(
    connection: Connection, user_id: int, span: EventFilter, list_id: int | None = None
) -> list[Event]:
    """Return an event per rival whose ads name a list's client, omitting ads that alerts report."""
    return [
        Event(
            Kind.BRAND,
            mention.client,
            mention.since or archive_day(mention.found_at),
            mention.found_at,
            position=mention.position,
            advertiser_id=mention.advertiser_id,
            ads=mention.ads,
            finding=BrandNews(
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
            ),
        )
        for mention in read_mentions(connection, user_id, span, list_id, with_alerted=False)
    ]


def read_alert_events(
    connection: Connection,
    user_id: int,
    spans: Mapping[int, EventFilter],
    list_id: int | None = None,
) -> list[Event]:
    """Return one event per brand and suspect. `spans` maps alert IDs to the span to read.

    `list_id` is the list whose mentions the reader gets too; None stands for all the user's lists.
    """
    rows = _select_news(connection, spans) if spans else ()
    # A span without limits introduces an alert to a new subscription, which has had no mentions.
    if EventFilter() not in spans.values():
        rows = _without_known_mentions(connection, rows, user_id, list_id)
    unique_names = read_disambiguated_names(connection, {row.target for row in rows})
    # Colleagues may each have an alert for the same brand. Reversing keeps the first duplicate.
    unique = {(row.domain, row.target): row for row in reversed(rows)}
    return [_alert_event(row, _build_news(row, unique_names)) for row in unique.values()]


def _select_news(connection: Connection, spans: Mapping[int, EventFilter]) -> Sequence[Row[Any]]:
    alert_ids = list(spans)
    after = [span.after for span in spans.values()]
    until = [span.until for span in spans.values()]
    since = [_span_start(span) for span in spans.values()]
    before = [
        span.last_day and datetime.combine(span.last_day, time.max, PACIFIC)
        for span in spans.values()
    ]
    # One row per alert and suspect with news in that alert's span, unless the user has cleared the
    # suspect. A suspect's first report counts all its ads, and later reports count only new ads.
    query = t"""
        WITH alert_span AS (
            -- The span of each alert has the positions in (after, until] and the times in
            -- (since, before].
            SELECT alert_id, coalesce(after, 0) AS after, coalesce(until, last_position()) AS until,
                coalesce(
                    since, CASE WHEN after IS NULL THEN timestamptz '-infinity' ELSE 'epoch' END
                ) AS since,
                coalesce(before, 'infinity') AS before
            FROM unnest(
                CAST({alert_ids} AS bigint[]), CAST({after} AS bigint[]), CAST({until} AS bigint[]),
                CAST({since} AS timestamptz[]), CAST({before} AS timestamptz[])
            ) AS span (alert_id, after, until, since, before)
        ), touched AS MATERIALIZED (
            -- The suspects that were found (is_found), or had an ad found, in the span.
            SELECT alert_span.*, target, bool_or(is_found) AS is_found, max(position) AS position,
                max(found_at) AS known_at
            FROM alert_span CROSS JOIN LATERAL (
                SELECT target, position, found_at, true AS is_found FROM brand_findings
                WHERE alert_id = alert_span.alert_id
                UNION ALL
                SELECT advertiser_id, position, found_at, false FROM brand_ads
                WHERE alert_id = alert_span.alert_id
            ) found
            WHERE position > after AND position <= until AND found_at > since AND found_at <= before
            GROUP BY alert_span.alert_id, after, until, since, before, target
        )
        SELECT brand.domain, finding.*, totals.*, touched.position, known_at,
            is_first OR is_found AS is_first
        FROM touched JOIN brand_alerts brand ON brand.id = touched.alert_id
        CROSS JOIN LATERAL (
            -- OFFSET 0 makes Postgres compute the review only for the touched suspects.
            SELECT * FROM ({FINDINGS}) findings
            WHERE alert_id = touched.alert_id AND target = touched.target OFFSET 0
        ) finding
        CROSS JOIN LATERAL (
            -- Whether the first ad of the suspect, found at said_at, falls in the span. A silent
            -- correction sets said_at to the epoch, which only a span without a start includes.
            SELECT said_at > since
                AND NOT EXISTS (SELECT FROM {FINDING_ADS_SQL} AND position <= after) AS is_first
        ) first_ad
        CROSS JOIN LATERAL (
            SELECT {_AD_TOTALS_SQL} FROM {FINDING_ADS_SQL} AND (is_new OR is_first)
                AND position > after AND position <= until AND found_at > since
                AND found_at <= before
        ) totals
        -- There must be ads to report, or the suspect is newly found and has a brand word in its
        -- name.
        WHERE review IN {UNCLEARED_SQL} AND (ads > 0 OR named IS NOT NULL AND is_found)
        ORDER BY new_ads DESC, ads DESC, brand.domain, finding.target
    """
    return run_sql(connection, query, plan_once=True).all()


def _alert_event(row: Row[Any], news: BrandNews) -> Event:
    return Event(
        Kind.BRAND,
        news.domain,
        archive_day(row.known_at),
        row.known_at,
        position=row.position,
        advertiser_id=news.target.advertiser_id,
        ads=news.ads,
        verdict=news.review.verdict,
        finding=replace(news, is_first=bool(row.is_first)),
    )


def read_brand_feed(
    connection: Connection, user_id: int, age: timedelta, most: int | None = FEED_PAGE_SIZE
) -> Sequence[Sequence[BrandNews]]:
    """Return the news of a user's alerts up to `age` old, grouped by alert and time found.

    The newest group comes first. `most` limits the number of groups; None returns all.
    """
    rows = _select_feed(connection, user_id, age, most)
    rows = _without_known_mentions(connection, rows, user_id)
    unique_names = read_disambiguated_names(connection, {row.target for row in rows})
    entries = groupby(rows, lambda row: row.entry)
    return [[_build_news(row, unique_names) for row in group] for _entry, group in entries]


def _select_feed(
    connection: Connection, user_id: int, age: timedelta, most: int | None
) -> Sequence[Row[Any]]:
    # One row per suspect and time at which something was found. Rows with the same alert and time
    # share an `entry` number, which counts from the newest.
    query = t"""
        SELECT * FROM (
            SELECT brand.domain, target, name, named, review, totals.*,
                dense_rank() OVER (ORDER BY totals.found_at DESC, brand.domain) AS entry
            FROM brand_alerts brand
            CROSS JOIN LATERAL (
                SELECT * FROM ({FINDINGS}) findings WHERE alert_id = brand.id OFFSET 0
            ) finding
            CROSS JOIN LATERAL (
                -- The new ads of the suspect, and its first ads.
                SELECT found_at, {_AD_TOTALS_SQL}
                FROM {FINDING_ADS_SQL} AND (is_new OR found_at = said_at)
                GROUP BY found_at
                UNION ALL
                -- A match by name, unless it coincided with the first ads.
                SELECT finding.found_at, 0, 0, 0, NULL
                WHERE named IS NOT NULL AND said_at IS DISTINCT FROM finding.found_at
            ) totals
            WHERE brand.id IN ({user_alerts_sql(user_id)}) AND review IN {UNCLEARED_SQL}
                AND totals.found_at > now() - CAST({age} AS interval)
        ) recent WHERE entry <= coalesce(CAST({most} AS bigint), entry)
        ORDER BY entry, ads DESC, target
    """
    return run_sql(connection, query).all()


def _without_known_mentions(
    connection: Connection, rows: Sequence[Row[Any]], user_id: int, list_id: int | None = None
) -> Sequence[Row[Any]]:
    """Drop the news that only repeats the ads which a list had reported before the alert."""
    if not any(row.ads and not row.new_ads for row in rows):
        return rows
    mentions = read_mentions(connection, user_id, EventFilter(), list_id)

    def is_known(row: Row[Any]) -> bool:
        return not row.new_ads and any(
            mention.client.name == row.domain
            and 0 < row.ads <= len(mention.known_before_alert)
            and AdExcerpt(*row.quote).creative_id in mention.known_before_alert
            for mention in mentions
        )

    return [row for row in rows if not is_known(row)]


def _span_start(span: EventFilter) -> datetime | None:
    starts = [span.known_after] if span.known_after else []
    if span.first_day:
        starts.append(datetime.combine(span.first_day, time.min, PACIFIC).astimezone(UTC))
    return max(starts, default=None)


def _build_news(row: Row[Any], unique_names: Mapping[str, str]) -> BrandNews:
    quote = row.quote and AdExcerpt(*row.quote)
    return BrandNews(
        domain=DomainName(row.domain),
        target=DomainName(row.target),
        name=finding_name(row),
        review=Review(row.review),
        word=quote.word if quote else row.named,
        found_at=row.found_at,
        ads=row.ads,
        new_ads=row.new_ads,
        started_ads=row.started_ads,
        quote=quote,
        twin_name=unique_names.get(row.target),
    )
