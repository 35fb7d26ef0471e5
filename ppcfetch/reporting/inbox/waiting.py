"""What waits for a person's decision: findings of brand alerts, then advertisers to review."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.domains.targets import is_domain_sql
from ppcfetch.infrastructure.database.reading import planned_once
from ppcfetch.reporting.inbox.decisions import (
    MAX_QUESTIONS,
    Decision,
    group_payers,
    illustrate,
    merge,
    read_suspects,
)
from ppcfetch.tracking.brands.companies import Suspect, read_companies, without_listed_rivals
from ppcfetch.tracking.lists.strangers import read_chosen_payers
from ppcfetch.tracking.lists.summary import IS_MISSING, PER_ROUND, WITH_SUMMARY, summarise
from ppcfetch.tracking.scope import clients_of
from ppcfetch.verdicts.store import has_verdict_sql

# Those who pay for a minor part of a domain's ads come first, and of them the newest.
# Repeats are removed last: after grouping, the planner expects 200 domains however many there are.
# A partly read domain never gets a stored summary, so none of those can wait for the next sweep.
_STRANGERS = planned_once(f"""
WITH summed AS MATERIALIZED (
    SELECT DISTINCT domains.domain, domains.ads, strangers, partly_read_at,
        {IS_MISSING} OR partly_read_at IS NOT NULL AS is_missing
    FROM ({clients_of(":viewer")}) own JOIN domains USING (domain) {WITH_SUMMARY}
    WHERE {is_domain_sql("domains.domain")}
        AND (strangers <> '{{}}' OR {IS_MISSING} OR partly_read_at IS NOT NULL)
), unreviewed AS (
    SELECT domain, ads, unnest(strangers) AS advertiser_id FROM summed WHERE NOT is_missing
    UNION ALL
    SELECT domain, ads, advertiser_id
    FROM unnest(CAST(:domains AS text[]), CAST(:ids AS text[])) AS fresh (domain, advertiser_id)
    JOIN summed USING (domain)
), companies AS MATERIALIZED (
    SELECT advertiser_id, array_agg(domain) AS domains, max(held.first_shown) AS newest,
        bool_or(held.ads * 2 <= unreviewed.ads) AS is_minor,
        advertiser_id = ANY(CAST(:suspects AS text[])) AS is_suspect
    FROM unreviewed JOIN domain_advertisers held USING (domain, advertiser_id)
    WHERE NOT {has_verdict_sql("held.domain", "held.advertiser_id", ":viewer")}
    GROUP BY advertiser_id
)
SELECT ARRAY(
        (SELECT domain FROM summed WHERE is_missing ORDER BY 1 LIMIT {PER_ROUND})
        UNION SELECT domain FROM summed WHERE partly_read_at IS NOT NULL
    ) AS missing,
    (SELECT count(*) FROM companies WHERE NOT is_suspect) AS others,
    ARRAY(
        SELECT jsonb_build_array(advertiser_id, domains) FROM companies
        WHERE NOT is_suspect OR advertiser_id = ANY(CAST(:shown AS text[]))
        ORDER BY is_suspect DESC, is_minor DESC, newest DESC NULLS LAST, advertiser_id LIMIT :count
    ) AS companies
""")


@dataclass(frozen=True, slots=True)
class Waiting:
    """The companies that a person has not decided on."""

    count: int
    suspects: int
    """Those of them that brand alerts have found."""
    rows: Sequence[Decision] = ()
    """The worst of them."""


def read_waiting(connection: Connection, user_id: int, rows: int = 0) -> Waiting:
    """Return how many companies wait for a person, and at most this many rows."""
    companies = without_listed_rivals(connection, user_id, read_companies(connection, user_id))
    strangers = _read_strangers(connection, user_id, companies, rows)
    domains = dict(strangers.companies)
    keys = [(one, key) for key, own in domains.items() for one in sorted(own)[:MAX_QUESTIONS]]
    payers = [
        replace(row, more=len(domains[row.company.name][MAX_QUESTIONS:]))
        for row in group_payers(read_chosen_payers(connection, keys, user_id))
    ]
    shown = merge(read_suspects(connection, companies[:rows]), payers)[:rows]
    return Waiting(len(companies) + strangers.others, len(companies), illustrate(connection, shown))


def _read_strangers(
    connection: Connection, user_id: int, companies: Sequence[Sequence[Suspect]], rows: int
) -> Row[Any]:
    """Read them from the stored summaries, and sum up those domains that have none yet."""
    suspects = [company[0].company for company in companies]
    values = {"viewer": user_id, "suspects": suspects, "shown": suspects[:rows], "count": rows}
    found = connection.execute(_STRANGERS, {**values, "domains": [], "ids": []}).one()
    if not found.missing:
        return found
    fresh = [
        (one.domain, key) for one in summarise(connection, found.missing) for key in one.strangers
    ]
    arrays = {"domains": [one[0] for one in fresh], "ids": [one[1] for one in fresh]}
    return connection.execute(_STRANGERS, values | arrays).one()
