"""Delete expired records in batches, as part of the workers' periodic maintenance.

docs/retention.md lists each table's retention time. Pictures are limited by size instead of age.

A check (a row in `fetches`) is one download of a domain's ads. A domain with ads always keeps its
last check and its last complete check, because its page shows them. Ads may refer to a deleted
check: IDs still give the order of checks, and `fetch_times` keeps the end time.

A domain is *tracked* if it is in any list, watch or brand alert, even a paused one. It is *wanted*
if a user also wants it kept up to date. `ppcfetch.followed` defines both.
"""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from string.templatelib import Template
from typing import Any

from sqlalchemy import Connection, Engine, Row

from ppcfetch.evidence.kept import KEPT_PICTURES
from ppcfetch.followed import is_in_list_watch_or_alert_sql, is_wanted_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
from ppcfetch.infrastructure.database.sql import run_sql
from ppcfetch.name_search.forgetting import prune_suggestions


@dataclass(frozen=True, slots=True)
class RetentionPolicy:
    """How long records are kept after their end."""

    checks: timedelta
    """The retention time of checks, audit entries, and domains without any ads."""
    jobs: timedelta
    page_log: timedelta
    batch: int = 1000
    """The maximum number of rows that one batch examines or deletes."""
    picture_bytes: int = 2**30
    """The disk space for ad pictures, not counting those kept as evidence."""


# No domain or check refers to the advertiser. Hidden ones stay, so that they remain hidden.
_IS_UNUSED_ADVERTISER = t"""
NOT hidden AND NOT EXISTS (
    SELECT FROM domain_advertisers
    WHERE domain_advertisers.advertiser_id = advertisers.advertiser_id
) AND NOT EXISTS (SELECT FROM domains WHERE domain = advertiser_id)
"""

_START_CURSOR = (datetime.min.replace(tzinfo=UTC), 0)
"""The end time and ID that come before every check."""


class Pruner:
    """Deletes records that are older than their retention time.

    Checks and advertisers are scanned with a cursor that persists between calls, so that a million
    retained rows cost no more per call than a thousand.
    """

    def __init__(self, engine: Engine, policy: RetentionPolicy, *, skip: int = 0) -> None:
        """After a call that finds nothing to delete, the next `skip` calls do nothing."""
        self._skips_when_idle = skip
        self._skips_left = 0
        self._engine = engine
        self._policy = policy
        self._check_cursor = _START_CURSOR
        self._advertiser_cursor = ""

    def prune(self, time_limit: timedelta) -> int:
        """Delete batches for about `time_limit`, at least one per table; return the row count.

        Rows deleted along with another row, such as the jobs of a check, are not counted.
        """
        if self._skips_left:
            self._skips_left -= 1
            return 0
        deadline = time.monotonic() + time_limit.total_seconds()
        policy = self._policy
        tasks: list[Callable[[], int]] = [
            partial(self._delete, _delete_page_log_sql(policy.page_log, policy.batch)),
            partial(self._delete, _delete_finished_jobs_sql(policy.jobs, policy.batch)),
            partial(self._delete, _delete_dead_jobs_sql(policy.jobs, policy.batch)),
            self._prune_checks,
            partial(self._delete, _delete_sessions_sql(policy.batch)),
            partial(self._delete, _delete_password_links_sql(policy.batch)),
            partial(self._delete, _delete_audit_entries_sql(policy.checks, policy.batch)),
            partial(self._delete, _delete_spending_sql(policy.batch)),
            partial(self._delete, _delete_hidden_pictures_sql(policy.batch)),
            partial(self._delete, _evict_pictures_sql(policy.picture_bytes, policy.batch)),
            partial(self._delete, _delete_empty_days_sql(policy.batch)),
            self._prune_advertisers,
            partial(prune_suggestions, self._engine, policy.batch),
        ]
        total = 0
        while tasks:
            productive_tasks = []
            for task in tasks:
                deleted = task()
                total += deleted
                if deleted:
                    productive_tasks.append(task)
            if time.monotonic() >= deadline:
                break
            tasks = productive_tasks  # Only these may have more to delete.
        if not total:
            self._skips_left = self._skips_when_idle
        return total

    def _delete(self, statement: Template) -> int:
        with translate_db_errors(), self._engine.begin() as connection:
            return run_sql(connection, statement).rowcount

    def _prune_checks(self) -> int:
        """Delete the next batch of expired checks, their jobs, and the domains left empty."""
        age, count = self._policy.checks, self._policy.batch
        with translate_db_errors(), self._engine.begin() as connection:
            rows = _select_old_checks(connection, age, self._check_cursor, count)
            if len(rows) == count:
                self._check_cursor = (rows[-1].finished_at, rows[-1].id)
            else:
                self._check_cursor = _START_CURSOR
            expired = [row for row in rows if row.is_expired]
            if not expired:
                return 0
            ids = [row.id for row in expired]
            domains = sorted({row.domain for row in expired})
            _delete_jobs_of_checks(connection, ids)
            # The lock keeps new checks from being added to a domain that is about to be deleted.
            lock_domains = t"""
                SELECT domain FROM domains WHERE domain = ANY(CAST({domains} AS text[])) AND ads = 0
                ORDER BY domain
                FOR UPDATE SKIP LOCKED
            """
            locked = run_sql(connection, lock_domains).scalars().all()
            deleted = len(_delete_checks(connection, ids))
            delete_domains = t"""
                DELETE FROM domains WHERE domain = ANY(CAST({locked} AS text[]))
                    AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain)
            """
            return deleted + run_sql(connection, delete_domains).rowcount

    def _prune_advertisers(self) -> int:
        with translate_db_errors(), self._engine.begin() as connection:
            next_advertisers_query = t"""
                SELECT advertiser_id, {_IS_UNUSED_ADVERTISER} AS unused
                FROM advertisers WHERE advertiser_id > {self._advertiser_cursor}
                ORDER BY advertiser_id LIMIT {self._policy.batch}
            """
            rows = run_sql(connection, next_advertisers_query).all()
            if len(rows) == self._policy.batch:
                self._advertiser_cursor = rows[-1].advertiser_id
            else:
                self._advertiser_cursor = ""
            unused = [row.advertiser_id for row in rows if row.unused]
            if not unused:
                return 0
            return delete_unused_advertisers(connection, unused)


def delete_unused_advertisers(connection: Connection, advertiser_ids: list[str]) -> int:
    """Delete those of the advertisers that nothing refers to, and return how many they were."""
    # Waits for transactions that are saving ads, since one may add an advertiser's first ad.
    run_sql(connection, t"LOCK TABLE advertisers IN SHARE ROW EXCLUSIVE MODE")
    statement = t"""
        DELETE FROM advertisers
        WHERE advertiser_id = ANY(CAST({advertiser_ids} AS text[])) AND {_IS_UNUSED_ADVERTISER}
    """
    return run_sql(connection, statement).rowcount


def _delete_jobs_of_checks(connection: Connection, ids: list[int]) -> None:
    # Jobs are locked before checks, as everywhere. If a concurrent retry has already reactivated a
    # job, both the job and its check are kept.
    statement = t"""
        WITH old AS (
            SELECT id FROM jobs
            WHERE id IN (SELECT job_id FROM fetches WHERE id = ANY(CAST({ids} AS bigint[])))
                AND state NOT IN ('queued', 'running')
            ORDER BY id
            FOR UPDATE
        )
        DELETE FROM jobs USING old WHERE jobs.id = old.id
    """
    run_sql(connection, statement)


def _delete_checks(connection: Connection, ids: list[int]) -> Sequence[Row[Any]]:
    statement = t"""
        WITH deleted AS (
            DELETE FROM fetches WHERE id = ANY(CAST({ids} AS bigint[])) AND state <> 'active'
                AND NOT EXISTS (SELECT FROM jobs WHERE jobs.id = fetches.job_id)
            RETURNING id, finished_at, found
        ), end_times AS (
            INSERT INTO fetch_times SELECT id, finished_at FROM deleted WHERE found > 0
            ON CONFLICT DO NOTHING
        )
        SELECT id FROM deleted
    """
    return run_sql(connection, statement).all()


def _select_old_checks(
    connection: Connection, age: timedelta, cursor: tuple[datetime, int], count: int
) -> Sequence[Row[Any]]:
    """Return the next checks that are older than `age`, and whether each may be deleted."""
    after_time, after_id = cursor
    cutoff = t"statement_timestamp() - CAST({age} AS interval)"
    is_tracked = is_in_list_watch_or_alert_sql(t"fetches.domain")

    # The next check is compared with the checks that broke off since the last complete one.
    is_needed_for_comparison = t"""
        fetches.broke_off AND fetches.id > coalesce(domains.complete_fetch_id, 0)
    """
    is_last_complete = t"fetches.id IS NOT DISTINCT FROM domains.complete_fetch_id"
    has_successor = t"""
        EXISTS (
            SELECT FROM fetches AS later
            WHERE later.domain = fetches.domain AND later.id > fetches.id AND (
                -- Usually any later check will do.
                fetches.state <> 'done' OR NOT {is_tracked}
                -- A tracked domain keeps one old complete check, to show what was new in the next.
                -- So the later check must be complete and old as well.
                OR EXISTS (
                    SELECT FROM complete_checks WHERE id = later.id AND finished_at < {cutoff}
                )
            )
        )
    """
    is_superseded = t"""
        NOT ({is_needed_for_comparison}) AND NOT ({is_last_complete}) AND {has_successor}
    """
    # If a domain has no ads, no recent check and is not tracked, even its last check expires.
    # `attempted_at` is null if all its checks were refused.
    last_attempt = t"coalesce(domains.attempted_at, fetches.finished_at)"
    is_domain_unused = t"domains.ads = 0 AND {last_attempt} < {cutoff} AND NOT {is_tracked}"

    query = t"""
        SELECT fetches.id, fetches.domain, fetches.finished_at,
            ({is_superseded}) OR ({is_domain_unused}) AS is_expired
        FROM fetches JOIN domains ON domains.domain = fetches.domain
        WHERE fetches.state <> 'active' AND fetches.finished_at < {cutoff}
            AND (fetches.finished_at, fetches.id) > ({after_time}, {after_id})
        ORDER BY fetches.finished_at, fetches.id LIMIT {count}
    """
    return run_sql(connection, query).all()


def _delete_page_log_sql(age: timedelta, count: int) -> Template:
    return t"""
        DELETE FROM page_log WHERE (job_id, page) IN (
            SELECT job_id, page FROM page_log
            WHERE written_at < statement_timestamp() - CAST({age} AS interval)
            ORDER BY written_at LIMIT {count}
        )
    """


def _delete_finished_jobs_sql(age: timedelta, count: int) -> Template:
    # A check that stopped at its spending limit keeps its job for as long as it can be continued.
    return t"""
        WITH old AS (
            SELECT id FROM jobs WHERE id IN (
                SELECT id FROM jobs
                WHERE state IN ('done', 'cancelled')
                    AND finished_at < statement_timestamp() - CAST({age} AS interval)
                    AND (id IN (SELECT job_id FROM stopped_checks)) IS NOT true
                ORDER BY finished_at, id LIMIT {count}
            )
            ORDER BY id
            FOR UPDATE
        )
        DELETE FROM jobs USING old WHERE jobs.id = old.id
    """


def _delete_dead_jobs_sql(age: timedelta, count: int) -> Template:
    # A dead (permanently failed) job is kept as long as its check, if any, so that it can be
    # retried.
    return t"""
        DELETE FROM jobs WHERE state = 'dead' AND id IN (
            SELECT id FROM jobs
            WHERE state = 'dead' AND finished_at < statement_timestamp() - CAST({age} AS interval)
                AND NOT EXISTS (SELECT FROM fetches WHERE fetches.job_id = jobs.id)
            ORDER BY id LIMIT {count}
            FOR UPDATE
        )
    """


def _delete_sessions_sql(count: int) -> Template:
    return t"""
        DELETE FROM sessions WHERE token_hash IN (
            SELECT token_hash FROM sessions
            WHERE expires_at <= statement_timestamp()
            ORDER BY expires_at LIMIT {count}
        )
    """


def _delete_password_links_sql(count: int) -> Template:
    return t"""
        DELETE FROM password_links WHERE token_hash IN (
            SELECT token_hash FROM password_links WHERE expires_at <= statement_timestamp()
            LIMIT {count}
        )
    """


def _delete_audit_entries_sql(age: timedelta, count: int) -> Template:
    # IDs are in time order, so scanning by ID needs no index on `at`.
    return t"""
        DELETE FROM audit WHERE id IN (
            SELECT id FROM (SELECT id, at FROM audit ORDER BY id LIMIT {count}) oldest
            WHERE at < statement_timestamp() - CAST({age} AS interval)
        )
    """


def _delete_spending_sql(count: int) -> Template:
    return t"""
        DELETE FROM spending WHERE id IN (
            SELECT id FROM spending WHERE sent_at < statement_timestamp() - interval '100 days'
            ORDER BY sent_at LIMIT {count}
        )
    """


def _delete_hidden_pictures_sql(count: int) -> Template:
    # A picture that showed a hidden advertiser name is detached from its ads, and must go even if
    # space remains. The hour's delay protects new pictures, which are stored just before being
    # attached.
    return t"""
        DELETE FROM pictures WHERE EXISTS (SELECT FROM hidden_names) AND hash IN (
            SELECT hash FROM pictures
            WHERE stored_at < now() - interval '1 hour'
                AND NOT EXISTS (SELECT FROM ad_content WHERE picture = hash)
                AND NOT EXISTS (SELECT FROM earlier_pictures WHERE picture = hash)
                AND NOT EXISTS (SELECT FROM report_pictures WHERE picture = hash)
            LIMIT {count} FOR UPDATE SKIP LOCKED
        )
    """


def _evict_pictures_sql(max_bytes: int, count: int) -> Template:
    """Delete up to `count` pictures, in `deletion_order`, until the rest fit `max_bytes`."""
    # One row per picture of a tracked domain.
    tracked_pictures = t"""
        SELECT picture, bool_or(is_wanted) AS is_wanted
        FROM ad_content
        JOIN (
            SELECT domain, {is_wanted_sql(t"domains.domain")} AS is_wanted FROM domains
            WHERE {is_in_list_watch_or_alert_sql(t"domains.domain")}
            OFFSET 0  -- Test each domain once, rather than once for each ad.
        ) tracked_domains USING (domain)
        WHERE picture IS NOT NULL
        GROUP BY picture
    """
    deletion_order = t"""
        -- Pictures of the last hour go last, since they may be on screen or await OCR. Protecting
        -- those of a whole day could fill the space and evict all pictures of wanted domains.
        stored_at > now() - interval '1 hour',
        -- Untracked domains (NULL) go first, then merely tracked (false), then wanted (true).
        is_wanted NULLS FIRST,
        stored_at, hash
    """
    return t"""
        WITH evidence AS MATERIALIZED ({KEPT_PICTURES}),
        ordinary AS NOT MATERIALIZED (
            -- Evidence is exempt and not counted, since it could leave no space for other pictures.
            SELECT * FROM pictures WHERE NOT EXISTS (SELECT FROM evidence WHERE picture = hash)
        ),
        overflow AS MATERIALIZED (
            SELECT coalesce(sum(octet_length(body)), 0) - {max_bytes} AS excess_bytes FROM ordinary
        ),
        oldest AS MATERIALIZED (
            -- One row per picture. `freed` is its size plus that of all pictures that go before it.
            SELECT hash, octet_length(body) AS bytes,
                sum(octet_length(body)) OVER (ORDER BY {deletion_order}) AS freed
            FROM ordinary
            LEFT JOIN ({tracked_pictures}) tracked ON tracked.picture = ordinary.hash
            WHERE (SELECT excess_bytes FROM overflow) > 0
            ORDER BY freed LIMIT {count}
        )
        DELETE FROM pictures USING overflow, oldest
        WHERE pictures.hash = oldest.hash AND (
            -- Deleting only the earlier pictures would not free enough.
            freed - bytes < excess_bytes
            -- An extra hundredth is freed, so that not every call has to sort all pictures.
            OR freed <= excess_bytes + {max_bytes} / 100
        )
    """


def _delete_empty_days_sql(count: int) -> Template:
    # A day's counts drop to zero when its ads are seen again on a later day. Rows that a running
    # check has locked are skipped.
    return t"""
        DELETE FROM ad_days WHERE (domain, advertiser_id, day, format) IN (
            SELECT domain, advertiser_id, day, format FROM ad_days
            WHERE started = 0 AND ended = 0 ORDER BY domain LIMIT {count}
            FOR UPDATE SKIP LOCKED
        )
    """
