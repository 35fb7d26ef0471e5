"""Find the third parties that used a client's brand in a period, for the client's report.

There are two sources: the findings of the author's brand alerts (brand words in an ad or a name),
and advertisers that ran ads to the client's site and are either new and unreviewed, or have the
verdict "somebody else". Advertisers with the verdict "own account" or "partner" never count.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.findings import (
    EDITED_BEFORE_FOUND_SQL,
    FINDINGS,
    UNCLEARED_SQL,
    Review,
    finding_name,
)
from ppcfetch.catalogue.titles import read_disambiguated_names
from ppcfetch.days import archive_day_sql, start_of
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.followed import kept_alerts_sql, user_alerts_sql
from ppcfetch.formatting import sanitise_text
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.news_kinds import Kind
from ppcfetch.reports.report import ReportOptions
from ppcfetch.verdicts import Verdict
from ppcfetch.verdicts.accounts import read_accounts
from ppcfetch.verdicts.store import MARKED_OTHER


@dataclass(frozen=True, slots=True)
class BrandUse:
    """An advertiser or a domain that used the brand."""

    target: str
    """The advertiser ID or domain name."""
    name: str
    is_other: bool
    """Whether a user has confirmed that the target is unrelated to the client."""
    ads: int = 0
    """The number of ads to the client's site if `to_client`, or else of ads with a brand word."""
    new: int = 0
    since: date | None = None
    to_client: bool = False
    quote: str = ""
    word: str = ""
    """The brand word found in `quote`, or in the target's name if it has no ads."""


def read_brand_uses(
    connection: Connection, options: ReportOptions, only: Collection[str] | None = None
) -> Sequence[BrandUse]:
    """Return the uses of the client's brand, optionally `only` for the given targets.

    Uses with ads come first; within those, confirmed uses, then by descending ad count.
    """
    if only is not None and not only:
        return []
    client, period = options.client.name, options.period
    findings = {use.target: use for use in _read_findings(connection, options)}
    query = t"""
        SELECT advertiser_id FROM events
        WHERE domain = {client} AND day > {period.day_before} AND day <= {period.last}
            AND kind = {Kind.ADVERTISER_ACTIVE}
    """
    arrived = set(run_sql(connection, query).scalars())
    # Advertisers that any user marked as somebody else. The author's verdict is looked up
    # afterwards.
    query = t"SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = {client}"
    targets = {*findings, *arrived, *run_sql(connection, query).scalars()}
    if only is not None:
        targets &= set(only)
    verdicts = _read_verdicts(connection, options, targets)
    uses = {
        target: findings[target]
        for target in targets & set(findings)
        if verdicts.get(target) in {None, Verdict.OTHER}
    }
    # An unreviewed advertiser counts only if it is new, or a brand alert has found it.
    third_parties = [
        advertiser
        for advertiser, verdict in verdicts.items()
        if verdict is Verdict.OTHER
        or (verdict is None and (advertiser in arrived or advertiser in uses))
    ]
    for row in _read_client_advertisers(connection, options, third_parties):
        use = uses.get(row.target) or BrandUse(row.target, finding_name(row), is_other=False)
        uses[row.target] = replace(
            use,
            is_other=use.is_other or verdicts[row.target] is Verdict.OTHER,
            ads=row.active,
            new=row.new,
            since=row.since,
            to_client=True,
            quote=use.quote or sanitise_text(row.headline),
        )
    unique_names = read_disambiguated_names(connection, set(uses))
    named_uses = [
        replace(use, name=unique_names.get(use.target, use.name)) for use in uses.values()
    ]
    return sorted(named_uses, key=lambda use: (not use.ads, not use.is_other, -use.ads, use.target))


def _read_verdicts(
    connection: Connection, options: ReportOptions, targets: Collection[str]
) -> dict[str, Verdict | None]:
    """Return the author's verdict on each target that is an advertiser, rather than a domain."""
    keys = [(options.client.name, target) for target in targets if DomainName(target).advertiser_id]
    accounts = read_accounts(connection, keys, options.user_id)
    return {advertiser: account.verdict for (_client, advertiser), account in accounts.items()}


def _read_client_advertisers(
    connection: Connection, options: ReportOptions, advertisers: list[str]
) -> Sequence[Row[Any]]:
    client, period = options.client.name, options.period
    after = start_of(period.after)
    # One row per given advertiser with ads to the client's site: ad counts and the newest headline.
    query = t"""
        SELECT advertiser_id AS target, name, {archive_day_sql(t"first_shown")} AS since,
            counted.active,
            counted.new, (
                SELECT headline FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
                WHERE domain = {client} AND advertiser_id = paying.advertiser_id
                    AND headline IS NOT NULL
                    AND ads.last_shown >= {period.start}
                    AND (ads.first_shown >= {after}) IS NOT true
                ORDER BY ads.first_shown DESC, creative_id LIMIT 1
            ) AS headline
        FROM domain_advertisers paying LEFT JOIN advertisers USING (advertiser_id)
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql} FROM ad_days
            WHERE domain = {client} AND advertiser_id = paying.advertiser_id
                AND day > {period.day_before}
        ) counted
        WHERE domain = {client} AND advertiser_id = ANY(CAST({advertisers} AS text[]))
            AND counted.active > 0
    """
    return run_sql(connection, query).all()


def _read_findings(connection: Connection, options: ReportOptions) -> Iterator[BrandUse]:
    """Yield one use per alert and target, the use with the most ads last so that it wins."""
    client, period = options.client.name, options.period
    after = start_of(period.after)
    # One row per brand alert and target (advertiser or domain) that has a brand word in its name
    # (`named`) or in ads of the period, unless a review has cleared it. `OFFSET 0` makes the
    # planner look up each alert separately.
    query = t"""
        SELECT finding.*, used.* FROM brand_alerts brand
        CROSS JOIN LATERAL (
            SELECT * FROM ({FINDINGS}) every WHERE alert_id = brand.id OFFSET 0
        ) finding
        CROSS JOIN LATERAL (
            SELECT count(*) AS ads, count(*) FILTER (WHERE first_shown >= {period.start}) AS new,
                {archive_day_sql(t"min(coalesce(edited_at, first_shown))")} AS since,
                bool_or(to_client) AS to_client,
                -- One example, as the pair of brand word and quotation.
                (array_agg(
                    jsonb_build_array(word, quote)
                    ORDER BY from_picture, first_shown DESC, creative_id
                ))[1] AS said
            FROM brand_ads CROSS JOIN LATERAL (
                SELECT min(first_shown) AS first_shown, max(last_shown) AS last_shown,
                    bool_or(domain = {client}) AS to_client,
                    max({EDITED_BEFORE_FOUND_SQL}) AS edited_at
                FROM ads LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
                WHERE advertiser_id = brand_ads.advertiser_id
                    AND creative_id = brand_ads.creative_id
            ) shown
            WHERE alert_id = brand.id AND advertiser_id = finding.target
                AND last_shown >= {period.start}
                AND (first_shown >= {after}) IS NOT true -- Or no start date.
        ) used
        WHERE brand.domain = {client} AND brand.id IN ({_alerts_sql(options)})
            AND review IN {UNCLEARED_SQL}
            AND (used.ads > 0 OR named IS NOT NULL AND finding.found_at < {after})
        ORDER BY used.ads, review = 'other'
    """
    for row in run_sql(connection, query):
        word, quote = row.said or (row.named, "")
        yield BrandUse(
            target=row.target,
            name=finding_name(row),
            is_other=row.review == Review.OTHER,
            ads=row.ads,
            new=row.new,
            since=row.since,
            to_client=bool(row.to_client),
            quote=sanitise_text(quote),
            word=word,
        )


def _alerts_sql(options: ReportOptions) -> Template:
    """Return a query of the author's alerts. Pausing an alert takes nothing out of a sent link."""
    if options.listed_by is not None:
        return kept_alerts_sql(options.user_id)
    return user_alerts_sql(options.user_id)
