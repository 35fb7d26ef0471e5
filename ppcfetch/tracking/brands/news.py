"""What brand alerts have to report, for the inbox, notifications and feeds.

A suspect is reported when it is found, when its first ad with a brand word is, and for each new ad.
So is an ad that is reworded, or resumed after 30 days. Ads that were read before the words were
saved, or began more than seven days before that, only join the page.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, time, timedelta
from itertools import groupby
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.catalogue.titles import read_twins
from ppcfetch.days import PACIFIC, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.tracking.brands.findings import (
    FINDINGS,
    ITS_ADS,
    QUOTE,
    SUSPECT,
    Quote,
    Review,
    name_in,
)
from ppcfetch.tracking.brands.mentions import read_mentions
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.event import Event
from ppcfetch.tracking.news.reading.feed import MOST
from ppcfetch.tracking.news.reading.selection import Span
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.words import _, plural


@dataclass(frozen=True, slots=True)
class BrandNews:
    """What there is to say about one suspect."""

    domain: DomainName
    """The brand's."""
    target: DomainName
    name: str
    review: Review
    word: str
    found_at: datetime
    ads: int
    new_ads: int
    """Those of `ads` that did not simply stand there before the alert."""
    quote: Quote | None
    twin_name: str | None = None
    """Its name with a part of its ID, if another advertiser has the same."""
    is_first: bool = False
    """Whether the suspect is reported for the first time."""
    rival: DomainName | None = None
    """The listed rival whose account the suspect is, if its list found it and no alert."""

    @property
    def path(self) -> str:
        """The page with the evidence."""
        if self.rival and self.quote:
            return f"/ads/{self.target.name}/{self.quote.creative_id}"
        return f"/brands/{self.domain.name}/suspects/{self.target.name}"

    @property
    def quotation(self) -> str:
        """A rival's words. Those of an alert's suspect stand in its row for deciding."""
        return self.quote.text if self.rival and self.quote else ""

    @property
    def label(self) -> str:
        """What people read as the suspect's name."""
        return self.twin_name or self.name

    @property
    def claim(self) -> str:
        """What follows the suspect's name in a sentence."""
        if not self.ads:
            return _("has “{}” in its name").format(self.word)
        if self.ads == self.new_ads:
            ads = plural(self.ads, "{} new ad", "{} new ads")
        else:
            ads = plural(self.ads, "{} ad", "{} ads")
        return _("uses “{}” in {}").format(self.word, ads)


_SUMS = f"""
count(creative_id) AS ads, count(*) FILTER (WHERE is_new) AS new_ads,
(array_agg({QUOTE} ORDER BY is_new DESC, from_picture, creative_id))[1] AS quote
"""

# Whoever was found quietly has said it since the epoch, which only a span without limits includes.
_IN_SPAN = planned_once(f"""
WITH asked AS (
    SELECT alert_id, coalesce(after, 0) AS after, coalesce(until, last_position()) AS until,
        coalesce(since, CASE WHEN after IS NULL THEN timestamptz '-infinity' ELSE 'epoch' END)
            AS since,
        coalesce(before, 'infinity') AS before
    FROM unnest(
        CAST(:alerts AS bigint[]), CAST(:after AS bigint[]), CAST(:until AS bigint[]),
        CAST(:since AS timestamptz[]), CAST(:before AS timestamptz[])
    ) AS span (alert_id, after, until, since, before)
), touched AS MATERIALIZED (
    SELECT asked.*, target, bool_or(is_found) AS is_found, max(position) AS position,
        max(found_at) AS known_at
    FROM asked CROSS JOIN LATERAL (
        SELECT target, position, found_at, true AS is_found FROM brand_findings
        WHERE alert_id = asked.alert_id
        UNION ALL
        SELECT advertiser_id, position, found_at, false FROM brand_ads
        WHERE alert_id = asked.alert_id
    ) found
    WHERE position > after AND position <= until AND found_at > since AND found_at <= before
    GROUP BY asked.alert_id, after, until, since, before, target
)
SELECT brand.domain, finding.*, said.*, touched.position, known_at, is_first OR is_found AS is_first
FROM touched JOIN brand_alerts brand ON brand.id = touched.alert_id
CROSS JOIN LATERAL (
    SELECT * FROM ({FINDINGS}) every
    WHERE alert_id = touched.alert_id AND target = touched.target OFFSET 0
) finding
CROSS JOIN LATERAL (
    SELECT said_at > since AND NOT EXISTS (SELECT FROM {ITS_ADS} AND position <= after) AS is_first
) earlier
CROSS JOIN LATERAL (
    SELECT {_SUMS} FROM {ITS_ADS} AND (is_new OR is_first)
        AND position > after AND position <= until AND found_at > since AND found_at <= before
) said
WHERE review IN {SUSPECT} AND (ads > 0 OR named IS NOT NULL AND is_found)
ORDER BY new_ads DESC, ads DESC, brand.domain, finding.target
""")

_ALERTS = planned_once(alerts_of(":user"))

_RECENT = text(f"""
SELECT * FROM (
    SELECT brand.domain, target, name, named, review, said.*,
        dense_rank() OVER (ORDER BY said.found_at DESC, brand.domain) AS entry
    FROM brand_alerts brand
    CROSS JOIN LATERAL (SELECT * FROM ({FINDINGS}) every WHERE alert_id = brand.id OFFSET 0) finding
    CROSS JOIN LATERAL (
        SELECT found_at, {_SUMS} FROM {ITS_ADS} AND (is_new OR found_at = said_at) GROUP BY found_at
        UNION ALL
        SELECT finding.found_at, 0, 0, NULL
        WHERE named IS NOT NULL AND said_at IS DISTINCT FROM finding.found_at
    ) said
    WHERE brand.id IN ({alerts_of(":user")}) AND review IN {SUSPECT}
        AND said.found_at > now() - CAST(:age AS interval)
) recent WHERE entry <= coalesce(CAST(:most AS bigint), entry) ORDER BY entry, ads DESC, target
""")


def read_brand_events(connection: Connection, user_id: int, span: Span) -> list[Event]:
    """Return what a person's alerts and lists have found in a span, one event a suspect."""
    alerts = connection.scalars(_ALERTS, {"user": user_id})
    found = read_alert_events(connection, dict.fromkeys(alerts, span))
    return found + read_mention_events(connection, user_id, span)


def read_mention_events(
    connection: Connection, user_id: int, span: Span, list_id: int | None = None
) -> list[Event]:
    """Return an event for each rival that names a client, unless an alert reports its ads."""
    return [
        Event(
            Kind.BRAND,
            one.client,
            one.since or archive_day(one.found_at),
            one.found_at,
            position=one.position,
            advertiser_id=one.advertiser_id,
            ads=one.ads,
            finding=BrandNews(
                domain=one.client,
                target=DomainName(one.advertiser_id),
                name=one.name,
                review=Review.UNKNOWN,
                word=one.quote.word,
                found_at=one.found_at,
                ads=one.ads,
                new_ads=0,
                quote=one.quote,
                is_first=True,
                rival=one.rival,
            ),
        )
        for one in read_mentions(connection, user_id, span, list_id, with_alerted=False)
    ]


def read_alert_events(connection: Connection, spans: Mapping[int, Span]) -> list[Event]:
    """Return what some alerts have found, given a span for the ID of each."""
    # Colleagues may each have an alert for the same brand.
    once = {(found[1].domain, found[1].target): found for found in _read(connection, spans)[::-1]}
    return [
        Event(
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
        for row, news in once.values()
    ]


def read_brand_feed(
    connection: Connection, user_id: int, age: timedelta, most: int | None = MOST
) -> Sequence[Sequence[BrandNews]]:
    """Return the latest news of the alerts that a person sees, by alert and moment of finding.

    Of those groups the latest `most` are returned, or with None all.
    """
    rows = connection.execute(_RECENT, {"user": user_id, "age": age, "most": most}).all()
    twins = read_twins(connection, {row.target for row in rows})
    entries = groupby(rows, lambda row: row.entry)
    return [[_news(row, twins) for row in same] for _entry, same in entries]


def _read(connection: Connection, spans: Mapping[int, Span]) -> list[tuple[Row[Any], BrandNews]]:
    values = {
        "alerts": list(spans),
        "after": [span.after for span in spans.values()],
        "until": [span.until for span in spans.values()],
        "since": [_start(span) for span in spans.values()],
        "before": [
            span.last_day and datetime.combine(span.last_day, time.max, PACIFIC)
            for span in spans.values()
        ],
    }
    rows = connection.execute(_IN_SPAN, values).all() if spans else ()
    twins = read_twins(connection, {row.target for row in rows})
    return [(row, replace(_news(row, twins), is_first=bool(row.is_first))) for row in rows]


def _start(span: Span) -> datetime | None:
    starts = [span.known_after] if span.known_after else []
    if span.first_day:
        starts.append(datetime.combine(span.first_day, time.min, PACIFIC).astimezone(UTC))
    return max(starts, default=None)


def _news(row: Row[Any], twins: Mapping[str, str]) -> BrandNews:
    quote = row.quote and Quote(*row.quote)
    return BrandNews(
        domain=DomainName(row.domain),
        target=DomainName(row.target),
        name=name_in(row),
        review=Review(row.review),
        word=quote.word if quote else row.named,
        found_at=row.found_at,
        ads=row.ads,
        new_ads=row.new_ads,
        quote=quote,
        twin_name=twins.get(row.target),
    )
