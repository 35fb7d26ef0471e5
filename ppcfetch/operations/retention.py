"""Delete expired records in batches, as part of the workers' periodic maintenance.

docs/retention.md lists each table's retention time. Pictures are limited by size instead of age.

A check (a row in `fetches`) is one download of a domain's ads. A domain with ads always keeps its
last check and its last complete check, because its page shows them. Ads may refer to a deleted
check: IDs still give the order of checks, and `fetch_times` keeps the end time.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial

from sqlalchemy import Engine, TextClause, text

from ppcfetch.evidence.kept import KEPT_PICTURES
from ppcfetch.followed import is_tracked_sql, is_wanted_sql
from ppcfetch.infrastructure.database.engine import translate_db_errors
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


_DELETE_PAGE_LOG = text("""
DELETE FROM page_log WHERE (job_id, page) IN (
    SELECT job_id, page FROM page_log
    WHERE written_at < statement_timestamp() - CAST(:age AS interval)
    ORDER BY written_at LIMIT :count
)
""")

_DELETE_SPENDING = text("""
DELETE FROM spending WHERE id IN (
    SELECT id FROM spending WHERE sent_at < statement_timestamp() - interval '100 days'
    ORDER BY sent_at LIMIT :count
)
""")

_DELETE_SESSIONS = text("""
DELETE FROM sessions WHERE token_hash IN (
    SELECT token_hash FROM sessions
    WHERE expires_at <= statement_timestamp() - CAST(:age AS interval)
    ORDER BY expires_at LIMIT :count
)
""")

_DELETE_PASSWORD_LINKS = text("""
DELETE FROM password_links WHERE token_hash IN (
    SELECT token_hash FROM password_links WHERE expires_at <= statement_timestamp() LIMIT :count
)
""")

# A check that stopped at its spending limit keeps its job for as long as it can be continued.
_DELETE_FINISHED_JOBS = text("""
WITH old AS (
    SELECT id FROM jobs WHERE id IN (
        SELECT id FROM jobs
        WHERE state IN ('done', 'cancelled')
            AND finished_at < statement_timestamp() - CAST(:age AS interval)
            AND (id IN (SELECT job_id FROM stopped_checks)) IS NOT true
        ORDER BY finished_at, id LIMIT :count
    )
    ORDER BY id
    FOR UPDATE
)
DELETE FROM jobs USING old WHERE jobs.id = old.id
""")

# A dead (permanently failed) job is kept as long as its check, if any, so that it can be retried.
_DELETE_DEAD_JOBS = text("""
DELETE FROM jobs WHERE state = 'dead' AND id IN (
    SELECT id FROM jobs
    WHERE state = 'dead' AND finished_at < statement_timestamp() - CAST(:age AS interval)
        AND NOT EXISTS (SELECT FROM fetches WHERE fetches.job_id = jobs.id)
    ORDER BY id LIMIT :count
    FOR UPDATE
)
""")

_AGE_CUTOFF = "statement_timestamp() - CAST(:age AS interval)"

# An old check is superseded if its domain has a later check, with three exceptions.
_IS_SUPERSEDED = f"""
-- 1. Checks that broke off since the last complete one stay, as the next is compared with them.
NOT (fetches.broke_off AND fetches.id > coalesce(domains.complete_fetch_id, 0))
-- 2. The last complete check stays.
AND fetches.id IS DISTINCT FROM domains.complete_fetch_id
AND EXISTS (
    SELECT FROM fetches AS later
    WHERE later.domain = fetches.domain AND later.id > fetches.id AND (
        -- 3. A followed domain keeps one old complete check, to show what was new in the next.
        fetches.state <> 'done' OR NOT {is_tracked_sql("fetches.domain")}
        OR EXISTS (SELECT FROM complete_checks WHERE id = later.id AND finished_at < {_AGE_CUTOFF})
    )
)
"""  # noqa: S608 -- interpolates only constants

# One row per check older than `:age`, after the cursor (`:at`, `:id`).
_SELECT_OLD_CHECKS = text(f"""
SELECT fetches.id, fetches.domain, fetches.finished_at, ({_IS_SUPERSEDED}) OR (
    -- All checks expire if the domain has no ads, no recent check and no followers.
    domains.ads = 0 AND domains.attempted_at < {_AGE_CUTOFF}
        AND NOT {is_tracked_sql("fetches.domain")}
) AS is_expired
FROM fetches JOIN domains ON domains.domain = fetches.domain
WHERE fetches.state <> 'active' AND fetches.finished_at < {_AGE_CUTOFF}
    AND (fetches.finished_at, fetches.id) > (:at, :id)
ORDER BY fetches.finished_at, fetches.id LIMIT :count
""")  # noqa: S608 -- interpolates only constants

# Jobs are locked before checks, as everywhere. If a concurrent retry has already reactivated a job,
# both the job and its check are kept.
_DELETE_JOBS_OF_CHECKS = text("""
WITH old AS (
    SELECT id FROM jobs
    WHERE id IN (SELECT job_id FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])))
        AND state NOT IN ('queued', 'running')
    ORDER BY id
    FOR UPDATE
)
DELETE FROM jobs USING old WHERE jobs.id = old.id
""")

# The lock keeps new checks from being added to a domain that is about to be deleted.
_LOCK_DOMAINS = text("""
SELECT domain FROM domains WHERE domain = ANY(CAST(:domains AS text[])) AND ads = 0
ORDER BY domain
FOR UPDATE SKIP LOCKED
""")

_DELETE_CHECKS = text("""
WITH deleted AS (
    DELETE FROM fetches WHERE id = ANY(CAST(:ids AS bigint[])) AND state <> 'active'
        AND NOT EXISTS (SELECT FROM jobs WHERE jobs.id = fetches.job_id)
    RETURNING id, finished_at, found
), end_times AS (
    INSERT INTO fetch_times SELECT id, finished_at FROM deleted WHERE found > 0
    ON CONFLICT DO NOTHING
)
SELECT id FROM deleted
""")

_DELETE_DOMAINS = text("""
DELETE FROM domains WHERE domain = ANY(CAST(:domains AS text[]))
    AND NOT EXISTS (SELECT FROM fetches WHERE fetches.domain = domains.domain)
""")

# IDs are in time order, so scanning by ID needs no index on `at`.
_DELETE_AUDIT_ENTRIES = text("""
DELETE FROM audit WHERE id IN (
    SELECT id FROM (SELECT id, at FROM audit ORDER BY id LIMIT :count) oldest
    WHERE at < statement_timestamp() - CAST(:age AS interval)
)
""")

# Deletes pictures until they fit in `:bytes`, oldest first. Pictures of listed domains go later,
# and those of watched domains later still.
_EVICT_PICTURES = text(f"""
WITH evidence AS MATERIALIZED ({KEPT_PICTURES}), ordinary AS NOT MATERIALIZED (
    -- Evidence is exempt and not counted, since it could leave no space for other pictures.
    SELECT * FROM pictures WHERE NOT EXISTS (SELECT FROM evidence WHERE picture = hash)
), overflow AS MATERIALIZED (
    SELECT coalesce(sum(octet_length(body)), 0) - :bytes AS excess_bytes FROM ordinary
), oldest AS MATERIALIZED (
    -- One row per picture in deletion order, with the running total of freed bytes.
    SELECT hash, octet_length(body) AS bytes, sum(octet_length(body)) OVER (
        -- Pictures of the last hour go last, since they may be on screen or await OCR. Protecting
        -- those of a whole day could fill the space and evict all pictures of watched domains.
        ORDER BY stored_at > now() - interval '1 hour', is_wanted NULLS FIRST, stored_at, hash
    ) AS freed
    FROM ordinary LEFT JOIN (
        -- is_wanted is true for watched domains and false for merely listed ones. Others get NULL.
        SELECT picture, bool_or(is_wanted) AS is_wanted
        FROM ad_content JOIN (
            SELECT domain, {is_wanted_sql("domains.domain")} AS is_wanted FROM domains
            WHERE {is_tracked_sql("domains.domain")}
            OFFSET 0
        ) listed USING (domain)
        WHERE picture IS NOT NULL GROUP BY picture
    ) preferred ON preferred.picture = ordinary.hash
    WHERE (SELECT excess_bytes FROM overflow) > 0
    ORDER BY freed LIMIT :count
)
DELETE FROM pictures USING overflow, oldest
WHERE pictures.hash = oldest.hash AND (
    freed - bytes < excess_bytes  -- Deleting only the earlier pictures would not free enough.
    -- An extra hundredth is freed, so that not every call has to sort all pictures.
    OR freed <= excess_bytes + :bytes / 100
)
""")  # noqa: S608 -- interpolates only constants

# A picture that showed a hidden advertiser name is detached from its ads, and must go even if space
# remains. The hour's delay protects new pictures, which are stored just before being attached.
_DELETE_HIDDEN_PICTURES = text("""
DELETE FROM pictures WHERE EXISTS (SELECT FROM hidden_names) AND hash IN (
    SELECT hash FROM pictures
    WHERE stored_at < now() - interval '1 hour'
        AND NOT EXISTS (SELECT FROM ad_content WHERE picture = hash)
        AND NOT EXISTS (SELECT FROM earlier_pictures WHERE picture = hash)
        AND NOT EXISTS (SELECT FROM report_pictures WHERE picture = hash)
    LIMIT :count FOR UPDATE SKIP LOCKED
)
""")

# A day's counts drop to zero when its ads are seen again on a later day. Rows that a running check
# has locked are skipped.
_DELETE_EMPTY_DAYS = text("""
DELETE FROM ad_days WHERE (domain, advertiser_id, day, format) IN (
    SELECT domain, advertiser_id, day, format FROM ad_days
    WHERE started = 0 AND ended = 0 ORDER BY domain LIMIT :count
    FOR UPDATE SKIP LOCKED
)
""")

# No domain or check refers to the advertiser. Hidden ones stay, so that they remain hidden.
_IS_UNUSED_ADVERTISER = """
NOT hidden AND NOT EXISTS (
    SELECT FROM domain_advertisers AS d WHERE d.advertiser_id = advertisers.advertiser_id
) AND NOT EXISTS (SELECT FROM domains WHERE domain = advertiser_id)
"""

_SELECT_NEXT_ADVERTISERS = text(f"""
SELECT advertiser_id, {_IS_UNUSED_ADVERTISER} AS unused
FROM advertisers WHERE advertiser_id > :after ORDER BY advertiser_id LIMIT :count
""")  # noqa: S608 -- interpolates only constants

# Waits for transactions that are saving ads, since one may add an advertiser's first ad.
_LOCK_ADVERTISERS = text("LOCK TABLE advertisers IN SHARE ROW EXCLUSIVE MODE")

_DELETE_UNUSED_ADVERTISERS = text(f"""
DELETE FROM advertisers WHERE advertiser_id = ANY(CAST(:ids AS text[])) AND {_IS_UNUSED_ADVERTISER}
""")  # noqa: S608 -- interpolates only constants

_START_CURSOR = (datetime.min.replace(tzinfo=UTC), 0)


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
            partial(self._delete, _DELETE_PAGE_LOG, age=policy.page_log),
            partial(self._delete, _DELETE_FINISHED_JOBS, age=policy.jobs),
            partial(self._delete, _DELETE_DEAD_JOBS, age=policy.jobs),
            self._prune_checks,
            partial(self._delete, _DELETE_SESSIONS, age=timedelta(0)),
            partial(self._delete, _DELETE_PASSWORD_LINKS),
            partial(self._delete, _DELETE_AUDIT_ENTRIES, age=policy.checks),
            partial(self._delete, _DELETE_SPENDING),
            partial(self._delete, _DELETE_HIDDEN_PICTURES),
            partial(self._delete, _EVICT_PICTURES, bytes=policy.picture_bytes),
            partial(self._delete, _DELETE_EMPTY_DAYS),
            self._prune_advertisers,
            partial(prune_suggestions, self._engine, policy.batch),
        ]
        total = 0
        while tasks:
            counts = [(task, task()) for task in tasks]
            total += sum(count for _, count in counts)
            # Repeat only the tasks that deleted something.
            tasks = [task for task, count in counts if count and time.monotonic() < deadline]
        self._skips_left = 0 if total else self._skips_when_idle
        return total

    def _delete(self, statement: TextClause, **parameters: object) -> int:
        with translate_db_errors(), self._engine.begin() as connection:
            parameters["count"] = self._policy.batch
            return connection.execute(statement, parameters).rowcount

    def _prune_checks(self) -> int:
        """Delete the next batch of expired checks, their jobs, and the domains left empty."""
        after_time, after_id = self._check_cursor
        age, count = self._policy.checks, self._policy.batch
        with translate_db_errors(), self._engine.begin() as connection:
            parameters = {"age": age, "at": after_time, "id": after_id, "count": count}
            rows = connection.execute(_SELECT_OLD_CHECKS, parameters).all()
            has_more = len(rows) == count
            self._check_cursor = (rows[-1].finished_at, rows[-1].id) if has_more else _START_CURSOR
            expired = [row for row in rows if row.is_expired]
            if not expired:
                return 0
            ids = {"ids": [row.id for row in expired]}
            domains = sorted({row.domain for row in expired})
            connection.execute(_DELETE_JOBS_OF_CHECKS, ids)
            locked = connection.scalars(_LOCK_DOMAINS, {"domains": domains}).all()
            deleted = len(connection.execute(_DELETE_CHECKS, ids).all())
            return deleted + connection.execute(_DELETE_DOMAINS, {"domains": locked}).rowcount

    def _prune_advertisers(self) -> int:
        parameters = {"after": self._advertiser_cursor, "count": self._policy.batch}
        with translate_db_errors(), self._engine.begin() as connection:
            rows = connection.execute(_SELECT_NEXT_ADVERTISERS, parameters).all()
            has_more = len(rows) == self._policy.batch
            self._advertiser_cursor = rows[-1].advertiser_id if has_more else ""
            unused = [row.advertiser_id for row in rows if row.unused]
            if not unused:
                return 0
            connection.execute(_LOCK_ADVERTISERS)
            return connection.execute(_DELETE_UNUSED_ADVERTISERS, {"ids": unused}).rowcount
