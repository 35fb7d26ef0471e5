"""Read the part of a domain's page that changes during a check of the domain's ads.

A user looks up oak.example and watches the number of ads grow. Meanwhile the page polls for its
*progress*: the counts, the latest checks, and the work that is pending. The progress is a
`DomainPage` without the ads and their figures, which `domain_page` adds for a full page.

An advertiser's page works the same way, with the advertiser's ID in place of the domain's name.
"""

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from sqlalchemy import Connection, Row

from ppcfetch.catalogue.backlog import read_backlog
from ppcfetch.catalogue.extent import EXTENT_COLUMNS, JOIN_COUNT_SQL, extent_of
from ppcfetch.catalogue.failing import IS_FAILING_SQL
from ppcfetch.catalogue.profiles import read_profiles
from ppcfetch.catalogue.revisions import REVISION_SQL
from ppcfetch.catalogue.views import DomainPage, PreviewProgress, WaitStatus
from ppcfetch.catalogue.wait_status import read_wait_status
from ppcfetch.checks.lifecycle.check import Check, Freshness
from ppcfetch.checks.lifecycle.postgres.checks import (
    CHECK_COLUMNS,
    check_from_row,
    find_check,
    total_of,
)
from ppcfetch.checks.lifecycle.postgres.forgotten import is_forgotten_sql
from ppcfetch.domains.domain_name import DomainName
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.pool import Pool

_MAX_LISTED_CHECKS = 10


def read_progress(connection: Connection, domain: DomainName, lease: timedelta) -> DomainPage:
    """Return a page with only the fields of the progress. The cost is the same for any domain.

    `lease` is how long a worker may go without a heartbeat before it counts as gone.
    """
    row = _read_domain_row(connection, domain)
    advertiser = None
    if domain.advertiser_id:
        advertiser = read_profiles(connection, [domain.name]).get(domain.name)
    if row.domain is None:
        return DomainPage(
            domain,
            row.now,
            is_looked_up=False,
            is_forgotten=row.is_forgotten,
            advertiser=advertiser,
        )

    checks = _read_latest_checks(connection, domain, row.now)
    complete = {check.id: check for check in checks}.get(row.complete_check_id)
    if row.complete_check_id and not complete:  # It is older than the listed checks.
        complete = find_check(connection, row.complete_check_id)
    waiting = WaitStatus()
    if checks:
        waiting = read_wait_status(connection, checks[0], row.now, lease)
    previews_pool = None
    if row.previews_pool:
        previews_pool = Pool(row.previews_pool)
    return DomainPage(
        domain=domain,
        now=row.now,
        is_failing=row.is_failing,
        freshness=Freshness(row.checked_at, row.attempted_at),
        total=total_of(row),
        extent=extent_of(row),
        ads=row.ads,
        advertiser_count=row.advertisers,
        checks=tuple(checks),
        last_complete=complete,
        waiting=waiting,
        previews=PreviewProgress(pool=previews_pool, is_looking_up=row.is_looking_up),
        backlog=read_backlog(connection, [domain.name]),
        revision=row.revision,
        advertiser=advertiser,
        is_unlisted=row.is_unlisted,
        promoted_at=row.promoted_at,
    )


def read_progress_with_preview_count(
    connection: Connection, domain: DomainName, lease: timedelta
) -> DomainPage:
    """Like `read_progress`, but also set `previews.read`, which is slow for a large domain."""
    page = read_progress(connection, domain, lease)
    if not page.is_looked_up:
        return page
    query = t"SELECT count(*) FROM ad_content WHERE domain = {domain.name} AND state <> 'waiting'"
    read_count = run_sql(connection, query, plan_once=True).scalar_one()
    return replace(page, previews=replace(page.previews, read=read_count))


def _read_domain_row(connection: Connection, domain: DomainName) -> Row[Any]:
    """Return the row of a domain's progress. An unknown domain has the time and a null `domain`."""
    query = t"""
        WITH pending_jobs AS NOT MATERIALIZED (
            SELECT kind, pool, task FROM jobs
            WHERE subject = {domain.name} AND state IN ('queued', 'running')
                AND kind <> 'walk'  -- Leaves out the jobs of checks, to match a partial index.
        )
        SELECT clock.now, domains.domain, domains.ads, domains.advertisers, domains.checked_at,
            domains.attempted_at, domains.complete_fetch_id AS complete_check_id,
            -- For `extent_of` (are all ads stored, or a part?) and `total_of` (the archive's own
            -- count).
            {EXTENT_COLUMNS},
            -- The page's links depend on which domains are unlisted (hidden from search engines),
            -- so its revision includes a checksum of them.
            concat({REVISION_SQL}, (SELECT sum(hashtextextended(domain, 0)) FROM unlisted_domains))
                AS revision,
            EXISTS (SELECT FROM unlisted_domains WHERE domain = {domain.name}) AS is_unlisted,
            {is_forgotten_sql(t"{domain.name}")} AS is_forgotten,
            {IS_FAILING_SQL} AS is_failing,
            -- The pool of workers that downloads the previews (ads' texts and pictures), if any.
            (SELECT pool FROM pending_jobs WHERE kind = 'previews' LIMIT 1) AS previews_pool,
            -- Whether a user waits for a job that looks up where the ads ran.
            EXISTS (
                SELECT FROM pending_jobs WHERE kind = 'countries' AND task -> 'person' IS NOT NULL
            ) AS is_looking_up,
            (
                -- When the active check was given priority. If the scheduler has resumed the check
                -- since, which resets `asked_at`, that priority has ended.
                SELECT promoted_at FROM fetches
                WHERE domain = {domain.name} AND state = 'active' AND promoted_at >= asked_at
            ) AS promoted_at
        FROM (SELECT clock_timestamp() AS now) clock
        LEFT JOIN domains ON domain = {domain.name}
        {JOIN_COUNT_SQL}  -- The latest count of running ads, which is part of the extent.
    """
    return run_sql(connection, query, plan_once=True).one()


def _read_latest_checks(connection: Connection, domain: DomainName, now: datetime) -> list[Check]:
    # The table `fetches` has one row for each check.
    query = t"""
        SELECT {CHECK_COLUMNS} FROM fetches WHERE domain = {domain.name}
        ORDER BY id DESC LIMIT {_MAX_LISTED_CHECKS}
    """
    checks = map(check_from_row, run_sql(connection, query, plan_once=True))
    # Sort by end time: a retried check has an older ID, but is the one that users want to see.
    return sorted(checks, key=lambda check: check.finished_at or now, reverse=True)
