"""Find the third parties that used a client's brand in a period, for the client's report.

Ada's client is Oak. Her report tells Oak about two kinds of use:

- A *finding* of one of her brand alerts: an advertiser or a domain with "Oak" in its ads or name.
- An advertiser that ran ads to Oak's own site, if Ada's verdict on it is "somebody else", or if it
  is new and she has not reviewed it yet.

The advertiser or domain is called the *target*. An advertiser with the verdict "own account" or
"partner" never counts.
"""

from collections.abc import Collection, Sequence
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
from ppcfetch.followed import alerts_including_paused_sql, user_alerts_sql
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
    """How many of those ads were first shown in the period."""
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
    findings = _read_findings(connection, options)
    new_advertisers = _read_new_advertisers(connection, options)
    targets = {*findings, *new_advertisers, *_read_marked_as_other(connection, options)}
    if only is not None:
        targets &= set(only)
    verdicts = _read_verdicts(connection, options, targets)

    # Begin with the findings of the brand alerts, except own accounts and partners.
    uses = {}
    for target, finding in findings.items():
        if target in targets and verdicts.get(target) in {None, Verdict.OTHER}:
            uses[target] = finding

    # Add the ads that third parties ran to the client's site. An unreviewed advertiser counts only
    # if it is new, or a brand alert has found it.
    third_parties = []
    for advertiser, verdict in verdicts.items():
        is_suspect = advertiser in new_advertisers or advertiser in uses
        if verdict is Verdict.OTHER or (verdict is None and is_suspect):
            third_parties.append(advertiser)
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
    return sorted(named_uses, key=_most_serious_first)


def _most_serious_first(use: BrandUse) -> tuple[bool, bool, int, str]:
    has_only_a_name = use.ads == 0
    is_unconfirmed = not use.is_other
    return has_only_a_name, is_unconfirmed, -use.ads, use.target


def _read_new_advertisers(connection: Connection, options: ReportOptions) -> set[str]:
    """Return the advertisers that began or resumed advertising the client's site in the period."""
    select_advertisers = t"""
        SELECT advertiser_id
        FROM events
        WHERE domain = {options.client.name}
            AND day > {options.period.day_before}
            AND day <= {options.period.last}
            AND kind = {Kind.ADVERTISER_ACTIVE}
    """
    return set(run_sql(connection, select_advertisers).scalars())


def _read_marked_as_other(connection: Connection, options: ReportOptions) -> set[str]:
    """Return the advertisers that any user, not only the author, has marked as somebody else."""
    select_advertisers = t"""
        SELECT advertiser_id FROM ({MARKED_OTHER}) marked WHERE domain = {options.client.name}
    """
    return set(run_sql(connection, select_advertisers, plan_once=True).scalars())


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
    """Return one row for each of the advertisers with ads to the client's site in the period."""
    if not advertisers:
        return []
    client, period = options.client.name, options.period
    period_end = start_of(period.after)
    newest_headline = t"""
        SELECT headline
        FROM ad_content JOIN ads USING (domain, advertiser_id, creative_id)
        WHERE domain = {client}
            AND advertiser_id = domain_advertisers.advertiser_id
            AND headline IS NOT NULL
            AND ads.last_shown >= {period.start}
            AND (ads.first_shown >= {period_end}) IS NOT true  -- It began in time, or is undated.
        ORDER BY ads.first_shown DESC, creative_id
        LIMIT 1
    """
    select_advertisers = t"""
        SELECT advertiser_id AS target, name, {archive_day_sql(t"first_shown")} AS since,
            ad_counts.active, ad_counts.new, ({newest_headline}) AS headline
        FROM domain_advertisers
        LEFT JOIN advertisers USING (advertiser_id)
        CROSS JOIN LATERAL (
            SELECT {period.counts_sql}
            FROM ad_days
            WHERE domain = {client}
                AND advertiser_id = domain_advertisers.advertiser_id
                AND day > {period.day_before}
        ) ad_counts
        WHERE domain = {client}
            AND advertiser_id = ANY(CAST({advertisers} AS text[]))
            AND ad_counts.active > 0
    """
    return run_sql(connection, select_advertisers).all()


def _read_findings(connection: Connection, options: ReportOptions) -> dict[str, BrandUse]:
    """Return what the author's brand alerts have found for the period, by target."""
    period_end = start_of(options.period.after)
    # One row per alert and target that has a brand word in ads of the period, or in its name
    # (`named`), unless a review has cleared it.
    select_findings = t"""
        SELECT finding.*, ad_summary.*
        FROM brand_alerts
        CROSS JOIN LATERAL (
            SELECT * FROM ({FINDINGS}) all_findings
            WHERE alert_id = brand_alerts.id
            OFFSET 0  -- Makes the planner look up each alert separately.
        ) finding
        CROSS JOIN LATERAL ({_ad_summary_sql(options)}) ad_summary
        WHERE brand_alerts.domain = {options.client.name}
            AND brand_alerts.id IN ({_alerts_sql(options)})
            AND review IN {UNCLEARED_SQL}
            AND (ad_summary.ads > 0 OR (named IS NOT NULL AND finding.found_at < {period_end}))
        ORDER BY ad_summary.ads, review = 'other'  -- The strongest evidence comes last.
    """
    findings = {}
    for row in run_sql(connection, select_findings, plan_once=True):
        if row.example:
            word, quote = row.example
        else:
            word, quote = row.named, ""  # The brand word is in the target's name only.
        # If several alerts have found a target, its last row wins, which has the most ads.
        findings[row.target] = BrandUse(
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
    return findings


def _ad_summary_sql(options: ReportOptions) -> Template:
    """Sum up in one row the ads of the outer query's `finding` that ran in the period."""
    period = options.period
    period_end = start_of(period.after)
    return t"""
        SELECT count(*) AS ads,
            count(*) FILTER (WHERE first_shown >= {period.start}) AS new,
            {archive_day_sql(t"min(coalesce(edited_at, first_shown))")} AS since,
            bool_or(to_client) AS to_client,
            -- The brand word and quotation of the newest ad, preferably not read from a picture.
            (array_agg(
                jsonb_build_array(word, quote) ORDER BY from_picture, first_shown DESC, creative_id
            ))[1] AS example
        FROM brand_ads
        CROSS JOIN LATERAL (
            -- An ad has a row for each domain to which it leads.
            SELECT min(first_shown) AS first_shown,
                max(last_shown) AS last_shown,
                bool_or(domain = {options.client.name}) AS to_client,
                max({EDITED_BEFORE_FOUND_SQL}) AS edited_at
            FROM ads LEFT JOIN ad_content USING (domain, advertiser_id, creative_id)
            WHERE advertiser_id = brand_ads.advertiser_id AND creative_id = brand_ads.creative_id
        ) ad
        WHERE alert_id = brand_alerts.id
            AND advertiser_id = finding.target
            AND last_shown >= {period.start}
            AND (first_shown >= {period_end}) IS NOT true  -- It began in time, or is undated.
    """


def _alerts_sql(options: ReportOptions) -> Template:
    """Return a query of the IDs of the author's brand alerts.

    A user's alerts are paused while the user is only a guest. A link that the user has already sent
    keeps its findings all the same.
    """
    if options.is_sent:
        return alerts_including_paused_sql(options.user_id)
    return user_alerts_sql(options.user_id)
