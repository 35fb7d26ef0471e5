"""Who else used a client's brand in a period: in ads, in a name, or by paying for its site.

The findings of the author's brand alerts count, and so do the client's own advertisers that are
somebody else, or new and not reviewed. Own accounts and partners never do.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date

from sqlalchemy import Connection, text

from ppcfetch.catalogue.figures import SUMS
from ppcfetch.catalogue.titles import read_twins
from ppcfetch.days import archive_day_sql, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.reporting.reports.report import Brief
from ppcfetch.tracking.brands.findings import FINDINGS, SUSPECT, Review, name_in
from ppcfetch.tracking.events.kinds import Kind
from ppcfetch.tracking.scope import alerts_of
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.store import MARKED_OTHER
from ppcfetch.words import plain

_FINDINGS = text(f"""
SELECT finding.*, used.* FROM brand_alerts brand
CROSS JOIN LATERAL (SELECT * FROM ({FINDINGS}) every WHERE alert_id = brand.id OFFSET 0) finding
CROSS JOIN LATERAL (
    SELECT count(*) AS ads, count(*) FILTER (WHERE first_shown >= :start) AS new,
        {archive_day_sql("min(first_shown)")} AS since, bool_or(to_client) AS to_client,
        (array_agg(
            jsonb_build_array(word, quote) ORDER BY from_picture, first_shown DESC, creative_id
        ))[1] AS said
    FROM brand_ads CROSS JOIN LATERAL (
        SELECT min(first_shown) AS first_shown, max(last_shown) AS last_shown,
            bool_or(domain = :client) AS to_client
        FROM ads
        WHERE advertiser_id = brand_ads.advertiser_id AND creative_id = brand_ads.creative_id
    ) shown
    WHERE alert_id = brand.id AND advertiser_id = finding.target
        AND last_shown >= :start AND (first_shown >= :after) IS NOT true
) used
WHERE brand.domain = :client AND brand.id IN ({alerts_of(":user")}) AND review IN {SUSPECT}
    AND (used.ads > 0 OR named IS NOT NULL AND finding.found_at < :after)
ORDER BY used.ads, review = 'other'
""")

# Anybody's verdict makes a candidate. The one that counts for the author is looked up afterwards.
_MARKED = text(f"SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = :client")

_ARRIVED = text(f"""
SELECT advertiser_id FROM events
WHERE domain = :client AND day > :recent AND day <= :until AND kind = '{Kind.ADVERTISER_ACTIVE}'
""")

_PAYING = text(f"""
SELECT advertiser_id AS target, name, {archive_day_sql("first_shown")} AS since, counted.active,
    counted.new, (
        SELECT headline FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
        WHERE domain = :client AND advertiser_id = paying.advertiser_id AND headline IS NOT NULL
            AND ads.last_shown >= :start AND (ads.first_shown >= :after) IS NOT true
        ORDER BY ads.first_shown DESC, creative_id LIMIT 1
    ) AS headline
FROM domain_advertisers paying LEFT JOIN advertisers USING (advertiser_id)
CROSS JOIN LATERAL (
    SELECT {SUMS} FROM ad_days
    WHERE domain = :client AND advertiser_id = paying.advertiser_id AND day > :quiet
) counted
WHERE domain = :client AND advertiser_id = ANY(CAST(:advertisers AS text[])) AND counted.active > 0
""")


@dataclass(frozen=True, slots=True)
class BrandUse:
    """An advertiser or a domain that used the brand."""

    target: str
    name: str
    is_other: bool
    """Whether somebody has confirmed that it is somebody else."""
    ads: int = 0
    """Those to the client's site if it pays for any, or else those with a brand word."""
    new: int = 0
    since: date | None = None
    to_client: bool = False
    quote: str = ""
    word: str = ""
    """The brand word in the quote, or without ads in the name."""


def read_brand_uses(
    connection: Connection, brief: Brief, only: Collection[str] | None = None
) -> Sequence[BrandUse]:
    """Return all uses, or `only` those of some targets: confirmed ones first, then by their ads."""
    if only is not None and not only:
        return []
    period = brief.period
    values = brief.values | period.values | {"start": period.start, "after": start_of(period.after)}
    found = {one.target: one for one in _findings(connection, values)}
    arrived = set(connection.scalars(_ARRIVED, values))
    targets = {*found, *arrived, *connection.scalars(_MARKED, values)}
    if only is not None:
        targets &= set(only)
    keys = [(brief.client.name, one) for one in targets if DomainName(one).advertiser_id]
    verdicts = {
        advertiser: account.verdict
        for (_client, advertiser), account in read_accounts(connection, keys, brief.user_id).items()
    }
    uses = {
        target: found[target]
        for target in targets & set(found)
        if verdicts.get(target) in {None, Verdict.OTHER}
    }
    paying = [
        one
        for one, verdict in verdicts.items()
        if verdict is Verdict.OTHER or (verdict is None and (one in arrived or one in uses))
    ]
    for row in connection.execute(_PAYING, values | {"advertisers": paying}):
        use = uses.get(row.target) or BrandUse(row.target, name_in(row), is_other=False)
        uses[row.target] = replace(
            use,
            is_other=use.is_other or verdicts[row.target] is Verdict.OTHER,
            ads=row.active,
            new=row.new,
            since=row.since,
            to_client=True,
            quote=use.quote or plain(row.headline),
        )
    twins = read_twins(connection, set(uses))
    named = [replace(one, name=twins.get(one.target, one.name)) for one in uses.values()]
    return sorted(named, key=lambda one: (not one.ads, not one.is_other, -one.ads, one.target))


def _findings(connection: Connection, values: Mapping[str, object]) -> Iterator[BrandUse]:
    """Yield a target once for each alert that has found it, the most telling last."""
    for row in connection.execute(_FINDINGS, values):
        word, quote = row.said or (row.named, "")
        yield BrandUse(
            target=row.target,
            name=name_in(row),
            is_other=row.review == Review.OTHER,
            ads=row.ads,
            new=row.new,
            since=row.since,
            to_client=bool(row.to_client),
            quote=plain(quote),
            word=word,
        )
