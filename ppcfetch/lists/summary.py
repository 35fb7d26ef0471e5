"""Compute and cache the numbers that a domain list shows for each domain.

A list's page shows, for each of up to 10,000 domains, how many ads are active and who runs them.
Computing that for every visit is too slow, so each check stores its domain's *summary* as it ends.

A summary is as of the domain's last complete check; *active* ads are those shown in the 30 days
before it. A check that stops halfway makes the stored summary stale. Queries then compute it on
demand, until a worker's periodic call of `store_missing_summaries` replaces it.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import datetime
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.catalogue.figures import ALL_ADVERTISERS
from ppcfetch.catalogue.figures_by_domain import ACTIVE_AFTER, JOIN_FIGURES_SQL
from ppcfetch.days import archive_day_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.verdicts.accounts import read_records
from ppcfetch.verdicts.store import AdvertiserKey

# The next three fragments need `domains` and `domain_advertisers advertiser` in their query.
IS_ACTIVE = t"""
coalesce({archive_day_sql(t"advertiser.last_shown")} > {ACTIVE_AFTER}, false)
"""

ACTIVE_ADS = t"""(
    SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
    WHERE ad_days.domain = advertiser.domain AND ad_days.advertiser_id = advertiser.advertiser_id
        AND day > {ACTIVE_AFTER}
)"""
"""Counts the active ads of `advertiser`. `ended` counts the ads last shown on `day`."""
NEWEST_FIRST = t"advertiser.first_shown DESC NULLS LAST, advertiser.advertiser_id"

JOIN_SUMMARY_SQL = t"""
LEFT JOIN domain_summaries summary ON summary.domain = domains.domain
"""
LACKS_SUMMARY_SQL = t"""
(domains.checked_at IS NOT NULL AND summary.attempted_at IS DISTINCT FROM domains.attempted_at)
"""
"""Whether a checked domain has no stored summary, or only a stale one. Both tables store when the
last check ended, as `attempted_at`, so they differ if a check has ended since the summary."""

SUMMARY_BATCH_SIZE = 200
"""One call of `store_missing_summaries` stores at most this many summaries."""
TOP_ADVERTISERS = 50
"""The advertiser with the most active ads is sought among only this many of the largest."""


@dataclass(frozen=True, slots=True)
class ListRowSummary:
    """A domain's numbers and advertisers, before any user's verdicts on advertisers are applied."""

    domain: str
    check_id: int | None
    active: int
    active_advertiser_count: int
    advertiser_id: str | None
    """The advertiser with the most active ads."""
    name: str | None
    is_own_account: bool
    """Whether the stored ads prove that this advertiser is the domain's own account."""
    first_shown: datetime | None
    last_shown: datetime | None
    attempted_at: datetime | None = None
    new: int = 0
    """The number of ads first shown in the 7 days before the check."""
    own_account_ids: Sequence[str] = ()
    """The IDs of the active advertisers that are proven to be the domain's own accounts."""
    unproven_ids: Sequence[str] = ()
    """The IDs of all other active advertisers, the newest first."""
    quiet: int = 0
    """The number of ads that became inactive in the 7 days before the check."""


def summarise(connection: Connection, domains: Sequence[str]) -> Sequence[ListRowSummary]:
    """Compute the summaries of domains, without reading or writing the cache."""
    rows = _compute_summaries(connection, domains)
    keys: set[AdvertiserKey] = set()
    for row in rows:
        for advertiser_id in row.active_ids or ():
            keys.add((row.domain, advertiser_id))
        if row.advertiser_id:
            keys.add((row.domain, row.advertiser_id))
    records = read_records(connection, list(keys))
    own_accounts = {key for key, record in records.items() if record.proof}
    return [_summary_from_row(row, own_accounts) for row in rows]


def store_summaries(connection: Connection, domains: Sequence[str]) -> None:
    """Store the summaries of those domains that have a complete check."""
    for summary in summarise(connection, domains):
        if summary.check_id is not None:
            _upsert_summary(connection, summary)


def store_missing_summaries(engine: Engine) -> int:
    """Store a batch of missing or stale summaries that lists and inboxes need; return how many."""
    stale_domains = t"""
        SELECT domains.domain FROM domains {JOIN_SUMMARY_SQL}
        WHERE {LACKS_SUMMARY_SQL} AND domains.domain IN (
            SELECT domain FROM list_domains
            UNION ALL SELECT domain FROM watches
            UNION ALL SELECT domain FROM brand_alerts
        )
        LIMIT {SUMMARY_BATCH_SIZE:literal}
        -- No check of these domains can end meanwhile, so no newer summary is overwritten.
        FOR SHARE OF domains SKIP LOCKED
    """
    with translate_db_errors(), engine.begin() as connection:
        if missing := run_sql(connection, stale_domains).scalars().all():
            store_summaries(connection, missing)
    return len(missing)


def _compute_summaries(connection: Connection, domains: Sequence[str]) -> Sequence[Row[Any]]:
    summaries = t"""
        SELECT asked.domain, domains.complete_fetch_id AS fetch_id, domains.attempted_at,
            counted.*,  -- `active`, `new` and `quiet`
            all_advertisers.active_ids, all_advertisers.first_shown, all_advertisers.last_shown,
            most_active.advertiser_id, advertisers.name
        FROM (
            SELECT unnest(CAST({list(domains)} AS text[])) AS domain,
                {ALL_ADVERTISERS:literal} AS advertiser_id
        ) asked
        JOIN domains ON domains.domain = asked.domain
        {JOIN_FIGURES_SQL}  -- Counts the ads of `asked`, as `counted`.
        CROSS JOIN LATERAL (
            SELECT array_agg(advertiser.advertiser_id ORDER BY {NEWEST_FIRST})
                    FILTER (WHERE {IS_ACTIVE}) AS active_ids,
                min(first_shown) AS first_shown,
                max(last_shown) AS last_shown
            FROM domain_advertisers advertiser
            WHERE advertiser.domain = asked.domain AND advertiser.ads > 0
        ) all_advertisers
        LEFT JOIN LATERAL ({_most_active_advertiser_sql(t"asked.domain")}) most_active ON true
        LEFT JOIN advertisers ON advertisers.advertiser_id = most_active.advertiser_id
    """
    return run_sql(connection, summaries).all()


def _most_active_advertiser_sql(domain: Template) -> Template:
    return t"""
        SELECT candidate.advertiser_id
        FROM (
            -- Counting active ads takes a query for each advertiser, so count only the likeliest.
            SELECT advertiser.advertiser_id, advertiser.ads
            FROM domain_advertisers advertiser
            WHERE advertiser.domain = {domain} AND advertiser.ads > 0
            ORDER BY {IS_ACTIVE} DESC, advertiser.ads DESC, advertiser.advertiser_id
            LIMIT {TOP_ADVERTISERS:literal}
        ) candidate
        CROSS JOIN LATERAL (
            SELECT coalesce(sum(ended), 0) AS ads
            FROM ad_days
            WHERE domain = {domain} AND advertiser_id = candidate.advertiser_id
                AND day > {ACTIVE_AFTER}
        ) active
        ORDER BY active.ads DESC, candidate.ads DESC, candidate.advertiser_id
        LIMIT 1
    """


def _upsert_summary(connection: Connection, summary: ListRowSummary) -> None:
    upsert = t"""
        INSERT INTO domain_summaries (domain, fetch_id, active, payers, advertiser_id, own,
            first_shown, last_shown, attempted_at, new, namesakes, strangers, quiet)
        VALUES ({summary.domain}, {summary.check_id}, {summary.active},
            {summary.active_advertiser_count}, {summary.advertiser_id}, {summary.is_own_account},
            {summary.first_shown}, {summary.last_shown}, {summary.attempted_at}, {summary.new},
            {summary.own_account_ids}, {summary.unproven_ids}, {summary.quiet})
        ON CONFLICT (domain) DO UPDATE SET
            fetch_id = excluded.fetch_id, active = excluded.active, payers = excluded.payers,
            advertiser_id = excluded.advertiser_id, own = excluded.own,
            first_shown = excluded.first_shown, last_shown = excluded.last_shown,
            attempted_at = excluded.attempted_at, new = excluded.new,
            namesakes = excluded.namesakes, strangers = excluded.strangers, quiet = excluded.quiet
    """
    run_sql(connection, upsert)


def _summary_from_row(row: Row[Any], own_accounts: Collection[AdvertiserKey]) -> ListRowSummary:
    active_ids = row.active_ids or ()
    own_ids, unproven_ids = [], []
    for advertiser_id in active_ids:
        if (row.domain, advertiser_id) in own_accounts:
            own_ids.append(advertiser_id)
        else:
            unproven_ids.append(advertiser_id)
    return ListRowSummary(
        domain=row.domain,
        check_id=row.fetch_id,
        active=row.active,
        active_advertiser_count=len(active_ids),
        advertiser_id=row.advertiser_id,
        name=row.name,
        is_own_account=(row.domain, row.advertiser_id) in own_accounts,
        first_shown=row.first_shown,
        last_shown=row.last_shown,
        attempted_at=row.attempted_at,
        new=row.new,
        own_account_ids=own_ids,
        unproven_ids=unproven_ids,
        quiet=row.quiet,
    )
