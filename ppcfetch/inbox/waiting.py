"""Count and list the companies that a user has yet to review, for the inbox and the site's menu.

*Suspects*, which brand alerts found using the user's brand, come first. Unreviewed third-party
advertisers of the user's client domains ("strangers" in the database) follow.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.companies import Suspect, read_companies, without_listed_rivals
from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.followed import client_domains_sql
from ppcfetch.inbox.decisions import (
    MAX_QUESTIONS,
    Decision,
    group_by_advertiser,
    merge_decisions,
    read_suspects,
    with_example_ads,
)
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.lists.summary import (
    JOIN_SUMMARY_SQL,
    LACKS_SUMMARY_SQL,
    SUMMARY_BATCH_SIZE,
    summarise,
)
from ppcfetch.lists.third_parties import read_advertisers_by_key
from ppcfetch.verdicts.store import has_verdict_sql


@dataclass(frozen=True, slots=True)
class PendingDecisions:
    """The companies that a user has not reviewed yet."""

    count: int
    suspects: int
    """How many of the companies were found by brand alerts."""
    rows: Sequence[Decision] = ()
    """The review rows of the most urgent companies."""


def read_pending_decisions(connection: Connection, user_id: int, rows: int = 0) -> PendingDecisions:
    """Count the companies that await the user's review, and load up to `rows` of them."""
    suspects = without_listed_rivals(connection, user_id, read_companies(connection, user_id))
    unreviewed = _read_unreviewed(connection, user_id, suspects, limit=rows)
    domains_by_advertiser = dict(unreviewed.companies)
    keys = [
        (domain, advertiser_id)
        for advertiser_id, domains in domains_by_advertiser.items()
        for domain in sorted(domains)[:MAX_QUESTIONS]
    ]
    advertiser_rows = [
        replace(row, more=len(domains_by_advertiser[row.company.name][MAX_QUESTIONS:]))
        for row in group_by_advertiser(read_advertisers_by_key(connection, keys, user_id))
    ]
    suspect_rows = read_suspects(connection, suspects[:rows])
    shown = merge_decisions(suspect_rows, advertiser_rows)[:rows]
    count = len(suspects) + unreviewed.non_suspects
    return PendingDecisions(count, len(suspects), with_example_ads(connection, shown))


def _read_unreviewed(
    connection: Connection, user_id: int, companies: Sequence[Sequence[Suspect]], limit: int
) -> Row[Any]:
    """Read unreviewed advertisers from stored domain summaries, computing missing summaries."""
    suspects = [company[0].company for company in companies]
    result = _query_unreviewed(connection, user_id, suspects, limit, domains=[], advertiser_ids=[])
    if not result.missing:
        return result
    domains, advertiser_ids = [], []
    for summary in summarise(connection, result.missing):
        for advertiser_id in summary.strangers:
            domains.append(summary.domain)
            advertiser_ids.append(advertiser_id)
    return _query_unreviewed(
        connection, user_id, suspects, limit, domains=domains, advertiser_ids=advertiser_ids
    )


def _query_unreviewed(
    connection: Connection,
    user_id: int,
    suspects: list[str],
    limit: int,
    *,
    domains: list[str],
    advertiser_ids: list[str],
) -> Row[Any]:
    """Return one row about the third-party advertisers that the user has not classified.

    They are read from each client domain's summary (`lists.summary`), which is computed on demand
    and may be missing. `domains` and `advertiser_ids` hold the pairs from such missing summaries.
    """
    shown = suspects[:limit]
    query = t"""
        -- Each domain, with the third parties in its stored summary.
        WITH clients AS MATERIALIZED (
            -- Duplicates are removed last, because after grouping the planner always expects 200
            -- domains.
            SELECT DISTINCT domains.domain, domains.ads, strangers, partly_read_at,
                {LACKS_SUMMARY_SQL} OR partly_read_at IS NOT NULL AS is_missing
            FROM ({client_domains_sql(user_id)}) own JOIN domains USING (domain) {JOIN_SUMMARY_SQL}
            WHERE {is_domain_sql(t"domains.domain")}
                AND (strangers <> '{{}}' OR {LACKS_SUMMARY_SQL} OR partly_read_at IS NOT NULL)
        ), unreviewed AS (  -- One row per domain and advertiser.
            SELECT domain, ads, unnest(strangers) AS advertiser_id FROM clients WHERE NOT is_missing
            -- Where a summary is missing, the caller computes the pairs for a second run.
            UNION ALL
            SELECT domain, ads, advertiser_id
            FROM unnest(CAST({domains} AS text[]), CAST({advertiser_ids} AS text[]))
                AS fresh (domain, advertiser_id)
            JOIN clients USING (domain)
        ), companies AS MATERIALIZED (
            SELECT advertiser_id, array_agg(domain) AS domains, max(account.first_shown) AS newest,
                bool_or(account.ads * 2 <= unreviewed.ads) AS is_minor,  -- At most half of the ads.
                advertiser_id = ANY(CAST({suspects} AS text[])) AS is_suspect
            FROM unreviewed JOIN domain_advertisers account USING (domain, advertiser_id)
            WHERE NOT {has_verdict_sql(t"account.domain", t"account.advertiser_id", user_id)}
            GROUP BY advertiser_id
        )
        SELECT ARRAY(  -- The domains that the caller must summarise.
                (SELECT domain FROM clients WHERE is_missing ORDER BY 1
                    LIMIT {SUMMARY_BATCH_SIZE:literal})
                -- Partly checked domains never get a stored summary, so the limit exempts them.
                UNION SELECT domain FROM clients WHERE partly_read_at IS NOT NULL
            ) AS missing,
            (SELECT count(*) FROM companies WHERE NOT is_suspect) AS non_suspects,
            ARRAY(  -- The most urgent advertisers, as (advertiser ID, domains).
                SELECT jsonb_build_array(advertiser_id, domains) FROM companies
                WHERE NOT is_suspect OR advertiser_id = ANY(CAST({shown} AS text[]))
                ORDER BY is_suspect DESC, is_minor DESC, newest DESC NULLS LAST, advertiser_id
                LIMIT {limit}
            ) AS companies
    """
    return run_sql(connection, query, plan_once=True).one()
