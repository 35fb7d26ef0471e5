"""Count and list the companies that a user has yet to review, for the inbox and the site's menu.

Ada looks after `oak.example`, and her inbox asks her to classify two kinds of company, in this
order:

1. *Suspects*, which her brand alert found using the word "Oak".
2. *Third parties*, which advertise `oak.example` but are not its owner. They are listed in the
   column `strangers` of each domain's stored *summary*; see `lists.summary`.

A company of both kinds is counted once, as a suspect.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.brand_alerts.companies import read_companies, without_listed_rivals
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
    rows: Sequence[Decision] = ()


def read_pending_decisions(
    connection: Connection, user_id: int, max_rows: int = 0
) -> PendingDecisions:
    """Count the companies that await the user's review, and load up to `max_rows` of them."""
    suspects = without_listed_rivals(connection, user_id, read_companies(connection, user_id))
    # Each item of `suspects` is the findings about one company, which all have that company's ID.
    suspect_ids = [findings[0].company for findings in suspects]

    # One query counts the third parties, picks the most urgent, and finds missing summaries. It is
    # repeated only if there are any.
    third_parties = _select_third_parties(connection, user_id, suspect_ids, max_rows)
    if third_parties.domains_without_summary:
        # The result is incomplete. Compute the missing summaries, and ask again with their help.
        computed_pairs = []
        for summary in summarise(connection, third_parties.domains_without_summary):
            for advertiser_id in summary.unproven_ids:
                computed_pairs.append((summary.domain, advertiser_id))
        third_parties = _select_third_parties(
            connection, user_id, suspect_ids, max_rows, computed_pairs=computed_pairs
        )

    third_party_rows = _read_third_party_rows(connection, user_id, dict(third_parties.most_urgent))
    suspect_rows = read_suspects(connection, suspects[:max_rows])
    rows = merge_decisions(suspect_rows, third_party_rows)[:max_rows]
    return PendingDecisions(
        count=len(suspects) + third_parties.non_suspect_count,
        suspects=len(suspects),
        rows=with_example_ads(connection, rows),
    )


def _read_third_party_rows(
    connection: Connection, user_id: int, domains_by_advertiser: dict[str, list[str]]
) -> list[Decision]:
    """Return a review row per advertiser, which asks about its first `MAX_QUESTIONS` domains."""
    keys = []
    for advertiser_id, domains in domains_by_advertiser.items():
        for domain in sorted(domains)[:MAX_QUESTIONS]:
            keys.append((domain, advertiser_id))

    rows = []
    for row in group_by_advertiser(read_advertisers_by_key(connection, keys, user_id)):
        advertiser_id = row.company.name  # For an advertiser, the `name` is its ID.
        domain_count = len(domains_by_advertiser[advertiser_id])
        rows.append(replace(row, more=max(0, domain_count - MAX_QUESTIONS)))
    return rows


def _select_third_parties(
    connection: Connection,
    user_id: int,
    suspect_ids: list[str],
    max_rows: int,
    *,
    computed_pairs: Sequence[tuple[str, str]] = (),
) -> Row[Any]:
    """Return one row about the third parties that the user has not classified.

    `computed_pairs` has each (domain, advertiser ID) of summaries that were missing. The row has:

    - `most_urgent`: up to `max_rows` pairs of an advertiser's ID and its unreviewed domains.
    - `non_suspect_count`: the number of all third parties, except those in `suspect_ids`.
    - `domains_without_summary`: the next domains for which the caller must compute a summary.
    """
    computed_domains = [domain for domain, _advertiser in computed_pairs]
    computed_advertisers = [advertiser for _domain, advertiser in computed_pairs]
    shown_suspects = suspect_ids[:max_rows]
    third_parties_query = t"""
        WITH clients AS MATERIALIZED ({_client_summaries_sql(user_id)}),
        pairs AS (  -- One row per domain and third party.
            SELECT domain, ads AS domain_ads, unnest(strangers) AS advertiser_id
            FROM clients
            WHERE NOT lacks_summary
            UNION ALL
            SELECT domain, ads, advertiser_id
            FROM unnest(CAST({computed_domains} AS text[]), CAST({computed_advertisers} AS text[]))
                AS computed (domain, advertiser_id)
            JOIN clients USING (domain)
        ),
        third_parties AS MATERIALIZED (  -- One row per advertiser that still needs a verdict.
            SELECT advertiser_id, array_agg(domain) AS domains,
                max(account.first_shown) AS latest_start,
                bool_or(account.ads * 2 <= pairs.domain_ads) AS has_at_most_half_of_ads,
                advertiser_id = ANY(CAST({suspect_ids} AS text[])) AS is_suspect
            FROM pairs
            JOIN domain_advertisers account USING (domain, advertiser_id)
            WHERE NOT {has_verdict_sql(t"account.domain", t"account.advertiser_id", user_id)}
            GROUP BY advertiser_id
        )
        SELECT
            ARRAY(
                (
                    SELECT domain FROM clients WHERE lacks_summary
                    ORDER BY domain LIMIT {SUMMARY_BATCH_SIZE:literal}
                )
                -- A partly checked domain never gets a stored summary. If it counted towards the
                -- limit, it would take the same place every time.
                UNION SELECT domain FROM clients WHERE partly_read_at IS NOT NULL
            ) AS domains_without_summary,
            (SELECT count(*) FROM third_parties WHERE NOT is_suspect) AS non_suspect_count,
            ARRAY(
                SELECT jsonb_build_array(advertiser_id, domains)
                FROM third_parties
                WHERE NOT is_suspect OR advertiser_id = ANY(CAST({shown_suspects} AS text[]))
                -- An account with most of a domain's ads is probably the owner's, so it can wait.
                ORDER BY is_suspect DESC, has_at_most_half_of_ads DESC,
                    latest_start DESC NULLS LAST, advertiser_id
                LIMIT {max_rows}
            ) AS most_urgent
    """
    return run_sql(connection, third_parties_query, plan_once=True).one()


def _client_summaries_sql(user_id: int) -> Template:
    """Return a query of the user's client domains that have third parties, or lack a summary."""
    lacks_summary = t"({LACKS_SUMMARY_SQL} OR partly_read_at IS NOT NULL)"
    # DISTINCT comes after the joins. If it came first, PostgreSQL would plan the joins for its
    # default guess of 200 distinct domains, however many the user has.
    return t"""
        SELECT DISTINCT domains.domain, domains.ads, strangers, partly_read_at,
            {lacks_summary} AS lacks_summary
        FROM ({client_domains_sql(user_id)}) own
        JOIN domains USING (domain)
        {JOIN_SUMMARY_SQL}
        WHERE {is_domain_sql(t"domains.domain")} AND (strangers <> '{{}}' OR {lacks_summary})
    """
