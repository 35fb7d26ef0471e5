"""Store and read early counts: a domain's running ads as known before its first complete check.

The count is stored when a check ends incomplete, and the site displays it. `lifecycle.early_count`
has the rules.
"""

from collections.abc import Collection, Mapping
from dataclasses import asdict
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.archive.ad_codes import FORMATS_BY_CODE
from ppcfetch.checks.lifecycle.coverage import Coverage
from ppcfetch.checks.lifecycle.early_count import EarlyCount, choose_count
from ppcfetch.days import ARCHIVE_LAG, PACIFIC, archive_day
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.driver import RawConnection, run_prepared
from ppcfetch.infrastructure.database.sql import run_sql

# One row: the ads running on the `day` of the check (all `stored`, and those that it `found`).
# An ad is running if it had started by then and was shown within `lag` days.
_COUNT_RUNNING_ADS = b"""
SELECT fetches.domain, fetches.pages, running.stored, running.found,
    early_count, early_count_day, is_early_count_exact
FROM fetches JOIN domains USING (domain), CAST(%(day)s AS date) AS day, LATERAL (
    SELECT count(*) AS stored, count(*) FILTER (WHERE last_fetch_id = fetches.id) AS found
    FROM ads
    WHERE format = ANY(CAST(%(formats)s AS smallint[])) AND domain = fetches.domain
        AND last_shown >= CAST(day - %(lag)s AS timestamp) AT TIME ZONE %(zone)s
        AND (first_shown >= CAST(day + 1 AS timestamp) AT TIME ZONE %(zone)s) IS NOT true
) running
WHERE fetches.id = %(fetch)s
"""

_STORE_COUNT = b"""
UPDATE domains
SET early_count = %(ads)s, early_count_day = %(day)s, is_early_count_exact = %(is_exact)s
WHERE domain = %(domain)s
"""


def store_early_count(raw: RawConnection, check_id: int, coverage: Coverage) -> None:
    """Count the running ads of a check that has just ended. The caller has locked its domain."""
    day = archive_day(coverage.as_of)
    values = {
        "fetch": check_id,
        "day": day,
        "formats": sorted(FORMATS_BY_CODE),
        "zone": PACIFIC.key,
        "lag": ARCHIVE_LAG.days,
    }
    [check] = run_prepared(raw, _COUNT_RUNNING_ADS, values).fetchall()
    running_ads = check.found if coverage.is_exact else check.stored
    counted = EarlyCount(running_ads, day, coverage.is_exact)
    chosen = choose_count(_stored_count(check), counted, check.pages)
    run_prepared(raw, _STORE_COUNT, {"domain": check.domain, **asdict(chosen)})


def read_early_counts(
    connection: Connection, domains: Collection[DomainName]
) -> Mapping[DomainName, EarlyCount]:
    """Return the counts of the domains without a complete check, except for "at least 0"."""
    names = [str(domain) for domain in domains]
    # One row per domain: its stored count, and a lower bound (`ads`) on the `day` of its latest
    # check.
    select_counts = t"""
        SELECT domain, early_count, early_count_day, is_early_count_exact, latest.day, active_pages,
            (
                -- `ended` counts the ads last shown on a day, and the advertiser '' stands for all.
                SELECT CAST(coalesce(sum(ended), 0) AS bigint) FROM ad_days
                WHERE domain = domains.domain AND advertiser_id = ''
                    AND day >= latest.day - {ARCHIVE_LAG.days}
            ) AS ads
        FROM domains, LATERAL (
            SELECT
                CAST(max(coalesce(finished_at, now())) AT TIME ZONE {PACIFIC.key} AS date) AS day,
                max(pages) FILTER (WHERE state = 'active') AS active_pages
            FROM fetches
            WHERE domain = domains.domain AND found > 0
        ) latest
        WHERE domain = ANY(CAST({names} AS text[])) AND checked_at IS NULL AND ads > 0
        ORDER BY domain
    """
    counts = {}
    for row in run_sql(connection, select_counts):
        count = _stored_count(row)
        # A check stores its count only when it ends, and some stored checks have none.
        if count is None or row.active_pages:
            count = choose_count(count, EarlyCount(row.ads, row.day), row.active_pages or 0)
        if count.ads or count.is_exact:
            counts[DomainName(row.domain)] = count
    return counts


def _stored_count(row: Row[Any]) -> EarlyCount | None:
    if row.early_count_day is None:
        return None
    return EarlyCount(row.early_count, row.early_count_day, row.is_early_count_exact)
