"""What alerts have to report since a moment, for messages and feeds.

A suspect is reported when it is found, when its first ad with a brand word is, and for each new ad.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import groupby
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.brands.findings import FINDINGS, ITS_ADS, QUOTE, SUSPECT, Quote, Review, name_in
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.domain_name import DomainName
from ppcfetch.following.feed import MOST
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

_SINCE = text(f"""
SELECT brand.domain, finding.*, said.*
FROM unnest(CAST(:alerts AS bigint[]), CAST(:since AS timestamptz[])) AS asked (id, told)
CROSS JOIN coalesce(told, '-infinity') AS since
JOIN brand_alerts brand ON brand.id = asked.id AND news_at > since
JOIN ({FINDINGS}) finding ON alert_id = brand.id
CROSS JOIN LATERAL (
    SELECT {_SUMS} FROM {ITS_ADS} AND found_at > since AND (is_new OR said_at > since)
) said
WHERE review IN {SUSPECT} AND (ads > 0 OR named IS NOT NULL AND finding.found_at > since)
ORDER BY new_ads DESC, ads DESC, brand.domain, target
""")

_RECENT = text(f"""
SELECT * FROM (
    SELECT brand.domain, target, name, named, review, said.*,
        dense_rank() OVER (ORDER BY said.found_at DESC, brand.domain) AS entry
    FROM brand_alerts brand JOIN ({FINDINGS}) finding ON alert_id = brand.id
    CROSS JOIN LATERAL (
        SELECT found_at, {_SUMS} FROM {ITS_ADS} AND (is_new OR found_at = said_at) GROUP BY found_at
        UNION ALL
        SELECT finding.found_at, 0, 0, NULL
        WHERE named IS NOT NULL AND said_at IS DISTINCT FROM finding.found_at
    ) said
    WHERE brand.user_id = :user AND review IN {SUSPECT}
        AND said.found_at > now() - CAST(:age AS interval)
) recent WHERE entry <= {MOST} ORDER BY entry, ads DESC, target
""")


def read_brand_news(
    connection: Connection, since: Mapping[int, datetime | None]
) -> Sequence[BrandNews]:
    """Return the news of alerts, new ads first. Without a moment, that is all that stands."""
    values = {"alerts": list(since), "since": list(since.values())}
    rows = connection.execute(_SINCE, values).all() if since else ()
    twins = read_twins(connection, {row.target for row in rows})
    return [_news(row, twins) for row in rows]


def read_brand_feed(
    connection: Connection, user_id: int, age: timedelta
) -> Sequence[Sequence[BrandNews]]:
    """Return a person's latest news, grouped by the alert and the moment that found it."""
    rows = connection.execute(_RECENT, {"user": user_id, "age": age}).all()
    twins = read_twins(connection, {row.target for row in rows})
    entries = groupby(rows, lambda row: row.entry)
    return [[_news(row, twins) for row in same] for _entry, same in entries]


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
