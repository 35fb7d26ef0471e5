"""One domain in a report: who paid, and with which ads. Nothing is read of any other domain."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from sqlalchemy import Connection, Row, text

from ppcfetch.archive.ad_codes import FORMATS
from ppcfetch.catalogue.ads import CONTENT, WITH_CONTENT, stored_ad
from ppcfetch.catalogue.figures import SUMS
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.catalogue.views import StoredAd
from ppcfetch.catalogue.wordings import fold_ads
from ppcfetch.days import end_of, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.period import Period
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.news.reading.selection import Span, read_events
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts

PAYERS = 100
"""So many of the largest advertisers are counted, and as many of the newest."""
LOOKED_AT = 5_000
"""Ads of each format among which words are counted and examples are chosen."""
EXAMPLES = 24

_OVERLAPS = "last_shown >= :start AND (first_shown > :end) IS NOT TRUE"

_PAYERS = text(f"""
WITH held AS MATERIALIZED (SELECT * FROM domain_advertisers WHERE domain = :domain AND {_OVERLAPS})
SELECT advertiser_id, name, first_shown, counted.active, counted.new,
    EXISTS (
        SELECT FROM ad_days WHERE domain = :domain AND advertiser_id = listed.advertiser_id
            AND day = '-infinity' AND started > 0
    ) AS undated
FROM (
    (SELECT * FROM held ORDER BY ads DESC, advertiser_id LIMIT {PAYERS})
    UNION (SELECT * FROM held ORDER BY first_shown DESC NULLS LAST, advertiser_id LIMIT {PAYERS})
) listed
LEFT JOIN advertisers USING (advertiser_id)
CROSS JOIN LATERAL (
    SELECT {SUMS} FROM ad_days
    WHERE domain = :domain AND advertiser_id = listed.advertiser_id AND day > :quiet
) counted
WHERE counted.active > 0 ORDER BY counted.active DESC, advertiser_id
""")

# Among new ads advertisers take turns, so that a large one cannot hide a small one, and so do their
# formats. Of the older ones, those come first that had run longest by the end of the period.
_ADS = text(f"""
WITH latest AS MATERIALIZED (
    SELECT found.* FROM unnest(CAST(:formats AS smallint[])) AS wanted (format)
    CROSS JOIN LATERAL (
        SELECT * FROM ads WHERE domain = :domain AND format = wanted.format AND last_shown >= :start
        ORDER BY last_shown DESC NULLS LAST LIMIT {LOOKED_AT}
    ) found
), shown AS MATERIALIZED (
    SELECT latest.*, said.*, coalesce(first_shown >= :start, false) AS is_new,
        CASE WHEN first_shown < :start THEN least(last_shown, :end) - first_shown END AS age
    FROM latest LEFT JOIN LATERAL (
        SELECT coalesce(wording, encode(picture, 'hex')) AS face, wording IS NOT NULL AS has_words
        FROM ad_content
        WHERE domain = :domain AND advertiser_id = latest.advertiser_id
            AND creative_id = latest.creative_id
        OFFSET 0
    ) said ON true
    WHERE {_OVERLAPS}
), different AS (
    SELECT DISTINCT ON (is_new, advertiser_id, face) * FROM shown WHERE face IS NOT NULL
    ORDER BY is_new, advertiser_id, face,
        age DESC NULLS LAST, first_shown DESC NULLS LAST, creative_id
), by_format AS (
    SELECT *, row_number() OVER (
        PARTITION BY is_new, advertiser_id, format ORDER BY first_shown DESC NULLS LAST, creative_id
    ) AS round FROM different
), by_advertiser AS (
    SELECT *, row_number() OVER (
        PARTITION BY is_new, advertiser_id ORDER BY round, first_shown DESC NULLS LAST, creative_id
    ) AS turn FROM by_format
), kept AS (
    SELECT *, row_number() OVER (
        PARTITION BY is_new
        ORDER BY age DESC NULLS LAST, turn, first_shown DESC NULLS LAST, creative_id
    ) AS place FROM by_advertiser
)
SELECT kept.*, advertisers.name, {CONTENT}, totals.* FROM (
    SELECT count(*) AS looked_at, count(*) FILTER (WHERE has_words) AS with_words FROM shown
) totals
LEFT JOIN kept ON place <= {EXAMPLES}
LEFT JOIN advertisers ON advertisers.advertiser_id = kept.advertiser_id
{WITH_CONTENT}
ORDER BY place
""")


@dataclass(frozen=True, slots=True)
class PeriodPayer:
    """An advertiser with ads to the domain in the period."""

    name: str
    """Its ID if the name is hidden or unknown, and with a part of it if another has the same."""
    verdict: Verdict | None
    ads: int
    new: int
    first_shown: datetime | None
    may_be_earlier: bool
    is_new: bool


@dataclass(frozen=True, slots=True)
class Chapter:
    """What happened at a domain."""

    payers: Sequence[PeriodPayer]
    """Somebody else and newcomers first, then by their ads."""
    new: Sequence[StoredAd]
    """Different ads that began in the period and were read."""
    continuing: Sequence[StoredAd]
    """Likewise of those that began earlier, the longest running first."""
    looked_at: int
    with_words: int
    twins: Mapping[str, str] = field(default_factory=dict, hash=False)
    """What to call advertisers whose name another one has too."""


def read_chapter(
    connection: Connection, domain: DomainName, period: Period, author: int
) -> Chapter:
    """Return a domain's advertisers as the author sees them, and examples of its ads."""
    values = {
        "domain": domain.name,
        "formats": sorted(FORMATS),
        "start": start_of(period.first),
        "end": end_of(period.last),
        **period.values,
    }
    paying = {(domain.name, row.advertiser_id): row for row in connection.execute(_PAYERS, values)}
    rows = connection.execute(_ADS, values).all()
    accounts = read_accounts(connection, paying, author)
    twins = read_twins(
        connection, {row.advertiser_id for row in (*paying.values(), *rows)} - {None}
    )
    span = Span(first_day=period.first, last_day=period.last)
    came = read_events(connection, [domain], span, author, kinds={Kind.ADVERTISER_ACTIVE})
    newcomers = {one.advertiser_id for one in came if one.away_since is None}
    payers = [_payer(row, accounts[key].verdict, twins, newcomers) for key, row in paying.items()]
    new, continuing = (
        [same.face for same in fold_ads(stored_ad(row) for row in rows if row.is_new is is_new)]
        for is_new in (True, False)
    )
    payers.sort(key=lambda payer: (payer.verdict is not Verdict.OTHER, not payer.is_new))
    return Chapter(payers, new, continuing, rows[0].looked_at, rows[0].with_words, twins)


def _payer(
    row: Row[Any],
    verdict: Verdict | None,
    twins: Mapping[str, str],
    newcomers: Collection[str | None],
) -> PeriodPayer:
    return PeriodPayer(
        name=twins.get(row.advertiser_id) or row.name or row.advertiser_id,
        verdict=verdict,
        ads=row.active,
        new=row.new,
        first_shown=row.first_shown,
        may_be_earlier=row.undated,
        is_new=row.advertiser_id in newcomers,
    )
